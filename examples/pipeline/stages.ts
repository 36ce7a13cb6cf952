// Three stages that convert payments to euros and book them: see docs/guides/pipelines.md.
import { defineEventLog, defineStream, type Node } from "mosaik";
import { z } from "zod";

const Payment = z.object({ id: z.number(), account: z.string(), dollarCents: z.number() });
const Entry = z.object({ id: z.number(), account: z.string(), euroCents: z.number() });
export type Entry = z.infer<typeof Entry>;

const byAccount = (item: { account: string }) => item.account;
const Payments = defineStream("payments", { schema: Payment, partitionBy: byAccount });
const Entries = defineStream("entries", { schema: Entry, partitionBy: byAccount });

export function startSource(node: Node) {
  return node.streams.produce(Payments, { requiredGroups: ["converters"] });
}

export function startConverter(node: Node): void {
  const entries = node.streams.produce(Entries, { requiredGroups: ["ledger"] });
  node.streams.work(
    Payments,
    "converters",
    async ({ id, account, dollarCents }, { signal }) => {
      const euroCents = Math.round(dollarCents * 0.9); // a real converter would look up the rate
      await entries.send({ id, account, euroCents }, { until: "handled", signal });
    },
    { concurrency: 64 },
  );
}

export function startLedger(node: Node, book: (entry: Entry) => Promise<void>): void {
  node.streams.work(Entries, "ledger", book, { concurrency: 16 });
}

export const PaymentLog = defineEventLog("payments", { schema: Payment });

export async function startDurableSource(node: Node): Promise<void> {
  const payments = startSource(node);
  const log = await node.open(PaymentLog);
  log.work(
    "sources",
    (payment, { signal }) => payments.send(payment, { until: "handled", signal }),
    { concurrency: 64 },
  );
}
