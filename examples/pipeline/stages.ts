// Three stages that convert payments to euros and book them: see docs/guides/pipelines.md.
import { defineCell, defineEventLog, defineStream, type Node } from "mosaik";
import { z } from "zod";

const Row = z.object({ id: z.number(), version: z.number(), account: z.string() });
const Payment = Row.extend({ dollarCents: z.number() });
const Entry = Row.extend({ euroCents: z.number() });
type Payment = z.infer<typeof Payment>;
export type Entry = z.infer<typeof Entry>;

const byAccount = (item: { account: string }) => item.account;
const Payments = defineStream("payments", { schema: Payment, partitionBy: byAccount });
const Entries = defineStream("entries", { schema: Entry, partitionBy: byAccount });

export function startSource(node: Node) {
  return node.streams.produce(Payments, { requiredGroups: ["converters"] });
}

function convert({ dollarCents, ...row }: Payment): Entry {
  return { ...row, euroCents: Math.round(dollarCents * 0.9) };
}

export function startConverter(node: Node): void {
  const entries = node.streams.produce(Entries, { requiredGroups: ["ledger"] });
  node.streams.workBatches(
    Payments,
    "converters",
    (payments, { signal }) => entries.sendMany(payments.map(convert), { until: "handled", signal }),
    { concurrency: 8 },
  );
}

interface Database {
  readonly book: (entries: readonly Entry[]) => Promise<void>;
  readonly reject: (entry: Entry, error: Error) => Promise<void>;
}

export function startLedger(node: Node, { book, reject }: Database): void {
  node.streams.workBatches(Entries, "ledger", book, { size: 500, onDeadLetter: reject });
}

/** Returns some payments from a position on, and waits if there are none yet. */
type Feed = (position: number, signal: AbortSignal) => Promise<Payment[]>;

export const Cursor = defineCell("payments.cursor", { schema: z.number() });

export async function followFeed(node: Node, feed: Feed, first = 0): Promise<void> {
  const payments = startSource(node);
  const cursor = await node.open(Cursor);
  void node.lead("source", async ({ signal }) => {
    while (!signal.aborted) {
      const stored = await cursor.get();
      const position = stored ?? first;
      const range = await feed(position, signal);
      await payments.sendMany(range, { until: "handled", signal });
      // If an operator has moved the cursor meanwhile, that position stands.
      await cursor.compareAndSet(stored, position + range.length);
    }
  });
}

export const PaymentLog = defineEventLog("payments", { schema: Payment });

export async function followLog(node: Node): Promise<void> {
  const log = await node.open(PaymentLog);
  const feed: Feed = async (offset, signal) => {
    const { nextOffset } = await log.status({ signal });
    const count = Math.min(nextOffset - offset, 1_000);
    const range: Payment[] = [];
    for await (const { value } of log.read({ start: { offset }, signal })) {
      range.push(value);
      if (range.length >= count) break;
    }
    return range;
  };
  await followFeed(node, feed, (await log.status()).firstOffset);
}
