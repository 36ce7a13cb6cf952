import { defineMap, definePriorityQueue } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Results = defineMap("results", {
  key: z.tuple([z.string(), z.number()]),
  schema: z.object({ points: z.number() }),
});
const Best = definePriorityQueue("best", { schema: z.string(), keepHighest: 100 });

export const context = {
  best: (node) => node.open(Best),
  results: (node) => node.open(Results),
} satisfies Context;
