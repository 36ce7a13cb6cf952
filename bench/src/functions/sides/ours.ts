import { discovery } from "@mosaik/discovery";
import { defineFunction, functions } from "@mosaik/functions";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { type CallSide, type Order, type Price, priceOf } from "../calls.ts";

const Quote = defineFunction<Order, Price>("quote");

const start = (seeds: readonly string[]) =>
  composeNode({
    network: "bench",
    seeds,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { discovery: discovery(), functions: functions() },
  });

/** `@mosaik/functions` over the libp2p transport (TLS), defaults. */
export const ourSide: CallSide = {
  async serve() {
    const node = await start([]);
    node.functions.serve(Quote, priceOf);
    return node.addresses[0] ?? "";
  },
  async connect(addresses) {
    const { functions: calls } = await start(addresses);
    await calls.when.available(Quote, { atLeast: addresses.length });
    return (order) => calls.call(Quote, order);
  },
};
