import { defineStream } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";
import { finishedConsumer } from "./streams.ts";

const Quote = z.object({ symbol: z.string(), price: z.number() });
const Quotes = defineStream("quotes", { schema: Quote });

export const context = {
  Quote: () => Quote,
  Quotes: () => Quotes,
  // Before `producer`, because a node has one producer for each stream at a time.
  consumer: (node) => finishedConsumer(node, Quotes, { symbol: "EURUSD", price: 1.2 }),
  producer: (node) => node.streams.produce(Quotes, { onlineWhen: { atLeast: 0 } }),
} satisfies Context;
