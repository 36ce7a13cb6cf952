import { defineMap, defineQueue, defineSignal } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";

const Mails = defineQueue("mails", { schema: z.object({ to: z.string() }) });
const Orders = defineQueue("orders", { schema: z.object({ item: z.string(), price: z.number() }) });
const Reports = defineQueue("reports", { schema: z.string() });

async function sendMail(
  _to: string,
  _options?: { idempotencyKey?: string; signal?: AbortSignal },
): Promise<void> {}

export const context = {
  Approval: () => defineSignal("approval", { schema: z.boolean() }),
  Labels: () => defineQueue("labels", { schema: z.string(), result: z.string() }),
  Mails: () => Mails,
  Statuses: () => defineMap("statuses", { schema: z.string() }),
  Stock: () => defineMap("stock", { schema: z.number() }),
  mails: (node) => node.open(Mails),
  orders: (node) => node.open(Orders),
  reports: (node) => node.open(Reports),
  payments: () => ({
    charge: async (_amount: number, _options: { idempotencyKey: string }) => ({ id: "payment-1" }),
    refund: async (_id: string, _options: { idempotencyKey: string }) => {},
  }),
  sendMail: () => sendMail,
  to: () => "ann@example.com",
} satisfies Context;
