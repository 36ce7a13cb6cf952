import { defineEventLog, type Node } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Sale = z.object({ customer: z.string(), city: z.string(), amount: z.number() });
const Sales = defineEventLog("sales", { schema: Sale });

/** Opens the log as the first example of the guide leaves it. */
async function openSales(node: Node) {
  const sales = await node.open(Sales);
  await sales.append({ customer: "ann", city: "Bonn", amount: 30 }, { id: "sale-1", key: "ann" });
  return sales;
}

export const context = {
  Sale: () => Sale,
  Sales: () => Sales,
  sales: openSales,
  billing: async (node) => {
    const sales = await openSales(node);
    await new Promise((handled) => sales.work("billing", handled));
    return sales.consumerGroup("billing");
  },
  sendInvoice: () => async (_sale: z.infer<typeof Sale>, _idempotencyKey: string) => {},
  signal: () => AbortSignal.timeout(100),
} satisfies Context;
