import { discovery } from "@mosaik/discovery";
import { defineFunction, functions } from "@mosaik/functions";
import { composeNode, type TelemetryFactory } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { type CallSide, type Order, type Price, priceOf } from "../calls.ts";

const Quote = defineFunction<Order, Price>("quote");

const start = (seeds: readonly string[], telemetry: TelemetryFactory | undefined) =>
  composeNode({
    network: "bench",
    seeds,
    telemetry,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { discovery: discovery(), functions: functions() },
  });

/** `@mosaik/functions` over the libp2p transport (TLS), defaults. */
export const ourSide = (telemetry?: TelemetryFactory): CallSide => ({
  async serve() {
    const node = await start([], telemetry);
    node.functions.serve(Quote, priceOf);
    return node.addresses[0] ?? "";
  },
  async connect(addresses) {
    const { functions: calls } = await start(addresses, telemetry);
    await calls.when.available(Quote, { atLeast: addresses.length });
    return (order) => calls.call(Quote, order);
  },
});
