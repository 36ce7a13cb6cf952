// A map whose schema changes with the releases of the shop.
import { isMosaikError } from "@mosaik/primitives";
import type { Process } from "@mosaik/simulator";
import { z } from "zod";
import { defineMap } from "../../../../../src/index.ts";
import type { Step } from "../../../../../src/work/jobs/index.ts";
import type { Order, Release } from "./plan.ts";

const OldInvoice = z.object({
  isPaid: z.boolean(),
  method: z.enum(["card", "wallet"]).catch("card"),
  address: z.object({ city: z.string() }),
  lines: z.array(z.object({ cents: z.int() })),
});
type OldInvoice = z.infer<typeof OldInvoice>;

/** The new release has added a field at each level, and a method of payment that the old release reads as a card. */
const Invoice = z.object({
  isPaid: z.boolean(),
  method: z.enum(["card", "wallet", "voucher"]),
  currency: z.string().default("EUR"),
  address: z.object({ city: z.string(), country: z.string().optional() }),
  lines: z.array(z.object({ cents: z.int(), isGift: z.boolean().default(false) })),
});
export type Invoice = z.infer<typeof Invoice>;

const OldInvoices = defineMap("shop-invoices", { schema: OldInvoice });
export const Invoices = defineMap("shop-invoices", { schema: Invoice });

/** What the website writes for each order. */
export const newInvoice: Invoice = {
  isPaid: false,
  method: "voucher",
  currency: "USD",
  address: { city: "Boston", country: "US" },
  lines: [{ cents: 900, isGift: true }],
};

/** Marks the invoice of an order as paid, in one of the ways in which people change a value. */
export async function markPaid(
  { node }: Pick<Process, "node">,
  release: Release,
  { number }: Order,
  step: Step,
): Promise<void> {
  // The code below is that of both releases, and uses only what the old one knows.
  const definition = (release === "old" ? OldInvoices : Invoices) as typeof OldInvoices;
  const key = String(number);
  const pay = (invoice: OldInvoice): OldInvoice => ({ ...invoice, isPaid: true });
  const way = (["update", "transaction", "compareAndSet", "set"] as const)[number % 4];
  if (way === "transaction") {
    return step.transaction(async (tx) => {
      const invoice = await tx.open(definition).get(key);
      if (invoice !== undefined) await tx.open(definition).set(key, pay(invoice));
    });
  }
  const invoices = definition.createHandle(node.data.client);
  const invoice = way === "update" ? undefined : await invoices.get(key);
  try {
    if (invoice === undefined) await invoices.update(key, pay);
    else if (way === "set") await invoices.set(key, pay(invoice));
    else await invoices.compareAndSet(key, invoice, pay(invoice));
  } catch (error) {
    // Only the old release's `set` may be refused, and the error advises `update`.
    if (!isMosaikError(error, "REJECTED") || way !== "set" || release !== "old") throw error;
    await invoices.update(key, pay);
  }
}
