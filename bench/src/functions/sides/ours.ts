import { createNode, defineFunction } from "mosaik";
import type { TelemetryFactory } from "mosaik/advanced";
import { type CallSide, Order, Price, priceOf } from "../calls.ts";

const Quote = defineFunction("quote", { input: Order, output: Price });

const start = (seeds: readonly string[], telemetry: TelemetryFactory | undefined) =>
  createNode({ network: "bench", listen: ["127.0.0.1:0"], mdns: false, seeds, telemetry });

/** A function with schemas for its input and output, called through the public API with default options. */
export const ourSide = (telemetry?: TelemetryFactory): CallSide => ({
  async serve() {
    const node = await start([], telemetry);
    node.functions.serve(Quote, priceOf);
    return node.invite();
  },
  async connect(addresses) {
    const { functions: calls } = await start(addresses, telemetry);
    await calls.when.available(Quote, { atLeast: addresses.length });
    return (order) => calls.call(Quote, order);
  },
});
