import { defineMap, definePriorityQueue } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Results = defineMap("results", {
  key: z.tuple([z.string(), z.number()]),
  schema: z.object({ points: z.number() }),
});
const Best = definePriorityQueue("best", { schema: z.string(), keepHighest: 100 });
const Codes = defineMap("login-codes", { schema: z.string() });
const Stock = defineMap("stock", { schema: z.number().min(0) });

export const context = {
  best: (node) => node.open(Best),
  codes: (node) => node.open(Codes),
  db: () => ({
    loadProduct: async (_id: string) => ({ name: "Nail", cents: 3 }),
    updatePrice: async (_id: string, _cents: number) => {},
  }),
  results: (node) => node.open(Results),
  stock: (node) => node.open(Stock),
} satisfies Context;
