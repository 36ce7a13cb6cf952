import { defineFunction } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Quote = defineFunction("pricing.quote", {
  input: z.object({ sku: z.string() }),
  output: z.object({ cents: z.number() }),
  errors: { UnknownSku: z.object({ sku: z.string() }) },
});
const Evict = defineFunction("cache.evict", { input: z.string() });

/** `Quote` and `Evict` are served by the example's node. `Price` and `Order` are left for the examples to serve. */
export const context = {
  Quote: (node) => {
    node.functions.serve(Quote, ({ sku }) => {
      if (sku !== "A1") throw Quote.error("UnknownSku", { sku });
      return { cents: 350 };
    });
    return Quote;
  },
  Evict: (node) => {
    node.functions.serve(Evict, () => {});
    return Evict;
  },
  Order: () => defineFunction("order", { input: z.string(), output: z.number() }),
  Price: () =>
    defineFunction("price", {
      input: z.string(),
      output: z.number(),
      errors: { UnknownSku: z.object({ sku: z.string() }) },
    }),
  prices: () => new Map([["A1", 350]]),
} satisfies Context;
