// An exchange whose workers keep the order books in memory: see docs/guides/owners.md.
import { addAbortListener } from "node:events";
import { crc32 } from "node:zlib";
import { defineFunction, defineMap, type Leadership, type Node } from "mosaik";
import { z } from "zod";

const Name = z.string().max(100);
const Order = z.object({ market: Name, trader: Name, cents: z.int() });
export type Order = z.infer<typeof Order>;

const shardCount = 64;
const placeIn = (shard: number) =>
  defineFunction(`place-${shard}`, { input: Order, output: z.int() });

/** Resolves with the number of the order in its market. */
export function place(node: Node, order: Order): Promise<number> {
  return node.functions.call(placeIn(crc32(order.market) % shardCount), order);
}

export function startWorker(node: Node): void {
  for (let shard = 0; shard < shardCount; shard++) {
    void node.lead(`books-${shard}`, (lock) => keepBooks(node, shard, lock), { spread: true });
  }
}

/** The key of an order is its shard, its market and its number. */
export const Orders = defineMap("orders", {
  key: z.tuple([z.int(), z.string(), z.int()]),
  schema: Order,
});

async function keepBooks(node: Node, shard: number, lock: Leadership): Promise<void> {
  const books = new Map<string, Order[]>();
  function addToBook(order: Order): number {
    const book = books.get(order.market) ?? [];
    books.set(order.market, book);
    return book.push(order);
  }
  const orders = await node.open(Orders);
  for await (const [, order] of orders.entries({ prefix: [shard] })) addToBook(order);

  const ended = Promise.withResolvers<unknown>();
  addAbortListener(lock.signal, ended.resolve);
  let saved: Promise<unknown> = Promise.resolve();
  async function place(order: Order): Promise<number> {
    const number = addToBook(order);
    const save = () =>
      node.transaction((tx) => tx.open(Orders).set([shard, order.market, number], order), { lock });
    saved = saved.then(save);
    saved.catch(ended.reject);
    await saved;
    return number;
  }
  node.functions.serve(placeIn(shard), place);
  await ended.promise;
}
