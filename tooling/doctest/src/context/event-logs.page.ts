import { defineEventLog, defineMap } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Orders = defineEventLog("orders", {
  schema: z.object({ order: z.string(), type: z.enum(["created", "paid"]) }),
});

export const context = {
  Accounts: () => defineMap("accounts", { schema: z.number() }),
  Counts: () => defineMap("counts", { schema: z.number() }),
  Orders: () => Orders,
  event: () => ({ order: "A-7", type: "paid" as const }),
  orders: (node) => node.open(Orders),
} satisfies Context;
