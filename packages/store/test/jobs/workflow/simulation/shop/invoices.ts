// A map whose schema changes with the releases of the shop.
import { isMosaikError } from "@mosaik/primitives";
import type { Process } from "@mosaik/simulator";
import { z } from "zod";
import { defineList, defineMap } from "../../../../../src/index.ts";
import type { Step } from "../../../../../src/work/jobs/index.ts";
import type { Books } from "./books.ts";
import type { Order, Release } from "./plan.ts";

const OldInvoice = z.object({
  isPaid: z.boolean(),
  method: z.enum(["card", "wallet"]).catch("card"),
  weight: z.number().catch(0),
  tags: z
    .array(z.enum(["urgent"]))
    .optional()
    .catch(undefined),
  locale: z.string().transform((locale) => locale.slice(0, 2)),
  address: z.object({ city: z.string() }),
  lines: z.array(z.object({ cents: z.int() })),
});
type OldInvoice = z.infer<typeof OldInvoice>;

/** The new release has added a field at each level, and values that the old release reads as something else. */
const Invoice = z.object({
  isPaid: z.boolean(),
  method: z.enum(["card", "wallet", "voucher"]),
  weight: z.union([z.number(), z.string()]),
  tags: z.array(z.string()),
  locale: z.string(),
  currency: z.string().default("EUR"),
  address: z.object({ city: z.string(), country: z.string().optional() }),
  lines: z.array(z.object({ cents: z.int(), isGift: z.boolean().default(false) })),
});
type Invoice = z.infer<typeof Invoice>;

const OldInvoices = defineMap("shop-invoices", { schema: OldInvoice });
export const Invoices = defineMap("shop-invoices", { schema: Invoice });

/** The invoices as they are stored, which the model can read even if a release has damaged them. */
export const StoredInvoices = defineMap("shop-invoices", {
  schema: z.looseObject({ isPaid: z.boolean() }),
});

/** A list with a copy of the invoice of one order. */
export const copiesOf = (order: number, schema: z.ZodType = Invoice) =>
  defineList(`shop-copies-${order}`, { schema });

/** What the website writes for each order. */
export const newInvoice: Invoice = {
  isPaid: false,
  method: "voucher",
  weight: "12 kg",
  tags: ["fragile"],
  locale: "en-US",
  currency: "USD",
  address: { city: "Boston", country: "US" },
  lines: [{ cents: 900, isGift: true }],
};

/** Tries a change by which the old release would lose what it does not know. The model finds it if it succeeds. */
async function tryToLoseFields(node: Process["node"], order: number, books: Books): Promise<void> {
  const key = String(order);
  const invoices = OldInvoices.createHandle(node.data.client);
  const Copies = copiesOf(order, OldInvoice);
  const changes = [
    () => invoices.update(key, (old) => ({ ...old, weight: old.weight + 1 })),
    () => invoices.update(key, (old) => ({ ...old, tags: [...(old.tags ?? []), "urgent"] })),
    () => invoices.update(key, (old) => ({ ...old, locale: old.locale.toUpperCase() })),
    () =>
      node.transaction(async (tx) => {
        const invoice = await tx.open(OldInvoices).get(key);
        await tx.open(OldInvoices).delete(key);
        if (invoice !== undefined) await tx.open(OldInvoices).set(key, invoice);
      }),
    () => node.transaction(async (tx) => tx.open(Copies).push(await tx.open(Copies).shift())),
    async () => {
      const copies = Copies.createHandle(node.data.client);
      books.unfinishedMoves++;
      const copy = await copies.shift();
      if (copy !== undefined) await copies.push(copy).catch(ignoreRefusal);
      books.unfinishedMoves--;
    },
  ];
  await changes[order % changes.length]?.().catch(ignoreRefusal);
}

function ignoreRefusal(error: unknown): void {
  if (!isMosaikError(error, "REJECTED")) throw error;
}

/** Marks the invoice of an order as paid, in one of the ways in which people change a value. */
export async function markPaid(
  { node }: Pick<Process, "node">,
  release: Release,
  { number }: Order,
  books: Books,
  step: Step,
): Promise<void> {
  // The code below is that of both releases, and uses only what the old one knows.
  const definition = (release === "old" ? OldInvoices : Invoices) as typeof OldInvoices;
  const key = String(number);
  const pay = (invoice: OldInvoice): OldInvoice => ({ ...invoice, isPaid: true });
  if (release === "old") await tryToLoseFields(node, number, books);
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
