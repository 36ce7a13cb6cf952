import { defineEventLog, defineView } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Sales = defineEventLog("sales", {
  schema: z.object({ city: z.string(), amount: z.number() }),
});
const Revenue = defineView("revenue", {
  from: Sales,
  key: (sale) => sale.city,
  initial: () => 0,
  reduce: (total, sale) => total + sale.amount,
});

export const context = {
  Sales: () => Sales,
  Revenue: () => Revenue,
  sales: (node) => node.open(Sales),
  revenue: async (node) => {
    const { offset } = await (await node.open(Sales)).append({ city: "Bonn", amount: 30 });
    const view = node.views.fold(Revenue);
    await view.when.reaches(offset);
    return view;
  },
} satisfies Context;
