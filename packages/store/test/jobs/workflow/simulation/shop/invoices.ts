// A map whose schema changes with the releases of the shop.
import { isMosaikError } from "@mosaik/primitives";
import { invariant, isSameValue } from "@mosaik/primitives/internal";
import type { Process } from "@mosaik/simulator";
import { defineList, defineMap } from "@mosaik/store";
import type { Step } from "@mosaik/store/jobs";
import { z } from "zod";
import type { Order, Release } from "./plan.ts";

const OldInvoice = z.object({
  isPaid: z.boolean(),
  address: z.object({ city: z.string() }),
  lines: z.array(z.object({ cents: z.int() })),
});
type OldInvoice = z.infer<typeof OldInvoice>;

/** The new release has added a field at each level. */
const Invoice = z.object({
  isPaid: z.boolean(),
  method: z.enum(["card", "wallet", "voucher"]),
  currency: z.string().default("EUR"),
  address: z.object({ city: z.string(), country: z.string().optional() }),
  lines: z.array(z.object({ cents: z.int(), isGift: z.boolean().default(false) })),
});
type Invoice = z.infer<typeof Invoice>;

const OldInvoices = defineMap("shop-invoices", { schema: OldInvoice });
const MisreadInvoices = defineMap("shop-invoices", {
  schema: OldInvoice.extend({ method: z.enum(["card", "wallet"]).catch("card") }),
});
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
  currency: "USD",
  address: { city: "Boston", country: "US" },
  lines: [
    { cents: 900, isGift: true },
    { cents: 900, isGift: false },
  ],
};

/** Tries a change by which the old release would lose what it does not know. The model finds it if it succeeds. */
async function tryToLoseFields(node: Process["node"], order: number): Promise<void> {
  const key = String(order);
  const invoices = OldInvoices.createHandle(node.data.client);
  const Copies = copiesOf(order, OldInvoice);
  const changes = [
    async () => {
      const misread = MisreadInvoices.createHandle(node.data.client);
      await misread.update(key, (old) => ({ ...old, method: "card" as const }));
      invariant(false, "an update has confirmed a fallback");
    },
    () => invoices.update(key, (old) => ({ ...old, lines: old.lines.map(() => ({ cents: 1 })) })),
    () =>
      node.transaction(async (tx) => {
        await tx
          .open(OldInvoices)
          .update(key, (old) => ({ ...old, lines: old.lines.toReversed() }));
        await tx.open(Invoices).update(key, (now) => ({ ...now, lines: now.lines.toReversed() }));
      }),
    () =>
      node.transaction(async (tx) => {
        const invoice = await tx.open(OldInvoices).get(key);
        await tx.open(OldInvoices).delete(key);
        if (invoice !== undefined) await tx.open(OldInvoices).set(key, { ...invoice });
      }),
    () =>
      node.transaction(async (tx) => {
        const [copies, drafts] = [tx.open(Copies), tx.open(OldInvoices)];
        await drafts.set(`moved-${key}`, (await copies.shift()) as OldInvoice);
        await copies.push(await drafts.get(`moved-${key}`));
      }),
    async () => {
      // No other run uses this key, unless it is a run of the same order, which writes the same values.
      const draft = `draft-${key}`;
      await Invoices.createHandle(node.data.client).setIfAbsent(draft, newInvoice);
      const read = OldInvoice.parse(await invoices.get(draft));
      await invoices.set(draft, read).catch(ignoreRefusal);
      const stored = await StoredInvoices.createHandle(node.data.client).get(draft);
      invariant(isSameValue(stored, read), "a plain set has not stored its value");
    },
  ];
  await changes[order % changes.length]?.().catch(ignoreRefusal);
}

/** Writes the copy of an invoice back with a plain `set`, which must keep its unknown fields. */
async function rewriteCopy(node: Process["node"], order: number): Promise<void> {
  const copies = copiesOf(order, OldInvoice).createHandle(node.data.client);
  const copy = await copies.at(0);
  if (copy !== undefined) await copies.set(0, { ...copy });
}

function ignoreRefusal(error: unknown): void {
  if (!isMosaikError(error, "REJECTED")) throw error;
}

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
  const pay = (invoice: OldInvoice): OldInvoice => ({
    ...invoice,
    isPaid: true,
    // The new release knows the country, so a new address would remove it.
    address: release === "old" ? { city: invoice.address.city } : invoice.address,
    lines: invoice.lines.map((line) => ({ ...line })),
  });
  if (release === "old") {
    await rewriteCopy(node, number);
    await tryToLoseFields(node, number);
  }
  const way = (["update", "transaction", "compareAndSet"] as const)[number % 3];
  if (way === "transaction") {
    return step.transaction(async (tx) => {
      const invoice = await tx.open(definition).get(key);
      if (invoice !== undefined) await tx.open(definition).set(key, pay(invoice));
    });
  }
  const invoices = definition.createHandle(node.data.client);
  const invoice = way === "update" ? undefined : await invoices.get(key);
  if (invoice === undefined) await invoices.update(key, pay);
  else await invoices.compareAndSet(key, invoice, pay(invoice));
}
