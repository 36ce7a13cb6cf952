// A feed of snapshots and deltas that can be recorded: see docs/guides/views.md.
import { defineEventLog, defineStream, defineView, type Node } from "mosaik";
import { z } from "zod";

/** The quantity that is on offer at each price. */
export type Book = Map<number, number>;

const Update = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("snapshot"), levels: z.map(z.number(), z.number()) }),
  z.object({ kind: z.literal("delta"), price: z.number(), change: z.number() }),
]);
type Update = z.infer<typeof Update>;

export const Updates = defineStream("book", { schema: Update });
export const History = defineEventLog("book", { schema: Update });

function apply(book: Book, update: Update): Book {
  if (update.kind === "snapshot") return new Map(update.levels);
  const quantity = (book.get(update.price) ?? 0) + update.change;
  if (quantity === 0) book.delete(update.price);
  else book.set(update.price, quantity);
  return book;
}

/** Publishes a book, and then its changes. */
export async function runFeed(
  node: Node,
  opening: Book,
  changes: AsyncIterable<{ price: number; change: number }>,
): Promise<void> {
  const producer = node.streams.produce(Updates, { recent: { items: 1_000 } });
  const book = new Map(opening);
  let deltas = 0;
  await producer.send({ kind: "snapshot", levels: book });
  for await (const change of changes) {
    const delta = { kind: "delta", ...change } as const;
    await producer.send(delta);
    apply(book, delta);
    // More often than `recent` forgets, so that a late recorder finds a snapshot.
    if (++deltas % 500 === 0) await producer.send({ kind: "snapshot", levels: book });
  }
  await producer.close();
}

/** The book is `null` until the first snapshot, because deltas alone mean nothing. */
export const CurrentBook = defineView("book", {
  from: History,
  key: () => "book",
  initial: (): Book | null => null,
  reduce: (book, update) =>
    book === null && update.kind === "delta" ? null : apply(new Map(book), update),
});
