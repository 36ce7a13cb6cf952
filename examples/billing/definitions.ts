import { defineQueue, defineSignal, failureNoticeSchema } from "mosaik";
import { z } from "zod";

export const dayMs = 86_400_000;
export const Name = z.string().regex(/^[\w-]{1,64}$/);
export const Invoice = z.object({ customer: Name, cents: z.int32().positive() });

/** Each invoice has one workflow, with the id of its row. */
export const Invoices = defineQueue("invoices", { schema: Invoice, totalTimeoutMs: 10 * dayMs });
export const Paid = defineSignal("paid", { schema: z.object({ payment: Name }) });
export const Failures = defineQueue("failed-invoices", { schema: failureNoticeSchema });

/** The key of a webhook is its customer, so an endpoint that is down delays no other customer. */
export const Webhooks = defineQueue("webhooks", {
  schema: z.object({ customer: Name, invoice: Name, status: z.enum(["open", "paid", "failed"]) }),
  timeoutMs: 10_000,
});
