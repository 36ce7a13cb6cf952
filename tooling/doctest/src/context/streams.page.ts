import { defineStream } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";
import { finishedConsumer, context as streams } from "./streams.ts";

const Quotes = defineStream("quotes", {
  schema: z.object({ symbol: z.string(), price: z.number() }),
});
const quote = { symbol: "EURUSD", price: 1.2 };

export const context = {
  Orders: streams.Orders,
  ship: streams.ship,
  Quotes: () => Quotes,
  quotes: () => [quote],
  // Before `producer`, because a node has one producer for each stream at a time.
  consumer: (node) => finishedConsumer(node, Quotes, quote),
  producer: (node) => node.streams.produce(Quotes, { onlineWhen: { atLeast: 0 } }),
} satisfies Context;
