import { defineList, defineMap, type Node } from "mosaik";
import { z } from "zod";
import { openTexts } from "../data/network.ts";

/** A call that a greedy client makes again and again, and how many of them it keeps pending. */
interface Flood {
  readonly pending: number;
  call(number: number): Promise<unknown>;
}

/** The map of the polite client. */
export const Sessions = defineMap("sessions", { schema: z.string() });

const rows = Array.from({ length: 1_000 }, (_, at) => [`row-${at}`, "x"] as const);

/** Opens a map of 1,000 entries. */
async function openRows(node: Node) {
  const map = await openTexts(node);
  await map.setMany(rows);
  return map;
}

/** Prepares each kind of flood. */
export const floods = {
  async "small-writes"(node) {
    const map = await openRows(node);
    return { pending: 4_096, call: (number) => map.set(`row-${number % 1_000}`, "x") };
  },
  async "bulk-writes"(node) {
    const map = await openRows(node);
    return { pending: 64, call: () => map.setMany(rows) };
  },
  async "large-writes"(node) {
    const map = await openRows(node);
    const value = "x".repeat(400_000);
    return { pending: 16, call: (number) => map.set(`row-${number % 16}`, value) };
  },
  async "list-writes"(node) {
    const list = await node.open(defineList("line", { schema: z.number() }));
    await list.pushMany(Array.from({ length: 30_000 }, (_, at) => at));
    return { pending: 256, call: (number) => list.set(15_000, number) };
  },
  async "small-reads"(node) {
    const map = await openRows(node);
    return { pending: 4_096, call: (number) => map.get(`row-${number % 1_000}`) };
  },
  async "bulk-reads"(node) {
    const map = await openRows(node);
    const keys = rows.map(([key]) => key);
    return { pending: 64, call: () => map.getMany(keys) };
  },
  /** It ignores the changes. With `map.watch()`, it would exhaust its own processor before the data node's. */
  async watches(node) {
    let next = Promise.withResolvers<void>();
    const changes = (): void => next.resolve();
    const listener = { changes, resync: changes, failed: (error: Error) => next.reject(error) };
    for (let left = 2_000; left > 0; left--) node.data.client.subscribe(Sessions, {}, listener);
    const call = (): Promise<void> => {
      next = Promise.withResolvers();
      return next.promise;
    };
    return { pending: 1, call };
  },
} satisfies Record<string, (node: Node) => Promise<Flood>>;

export type FloodName = keyof typeof floods;
