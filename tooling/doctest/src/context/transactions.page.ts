import { defineMap } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Credit = defineMap("credit", { schema: z.number() });
const Orders = defineMap("orders", { schema: z.object({ customer: z.string(), cents: z.int() }) });
const Stock = defineMap("stock", { schema: z.number().min(0) });

export const context = {
  Credit: () => Credit,
  Orders: () => Orders,
  Stock: async (node) => {
    await (await node.open(Stock)).set("tea", 7);
    return Stock;
  },
} satisfies Context;
