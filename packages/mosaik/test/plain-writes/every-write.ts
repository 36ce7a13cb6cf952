import { z } from "zod";
import {
  defineCell,
  defineEventLog,
  defineList,
  defineMap,
  defineOnce,
  definePriorityQueue,
  defineQueue,
  defineSet,
  type Node,
} from "../../src/index.ts";

export const schema = z.number();
export const Counts = defineMap("counts", { schema });
export const Refined = defineMap("refined", { schema: schema.refine((count) => count >= 0) });
export const Mails = defineQueue("mails", { schema });
export const Lines = defineEventLog("lines", { schema });
export const Cache = defineMap("cache", { schema, limit: { entries: 10, whenFull: "evict" } });

export const addOne = (count: number): number => count + 1;

/** Gives each kind of collection something to change, and returns a call of each method that writes. */
export async function prepareEveryWrite(node: Node): Promise<(() => Promise<unknown>)[]> {
  const [counts, refined, cache, mails, lines, cell, once, set, list, heap] = await Promise.all([
    node.open(Counts),
    node.open(Refined),
    node.open(Cache),
    node.open(Mails),
    node.open(Lines),
    node.open(defineCell("cell", { schema })),
    node.open(defineOnce("once", { schema })),
    node.open(defineSet("set", { schema })),
    node.open(defineList("list", { schema })),
    node.open(definePriorityQueue("heap", { schema })),
  ]);
  await Promise.all([counts.set("old", 1), list.push(1), mails.add(1, { id: "old" })]);
  const many = Array.from({ length: 2_500 }, (_, at) => at);
  const { signal } = new AbortController();
  const ttlMs = 60_000;
  return [
    () => counts.set("a", 1),
    () => counts.set("a", 1, { signal, keepTtl: true }),
    () => counts.set("a", 1, { ttlMs }),
    () => counts.setIfAbsent("a", 1),
    () => counts.setMany(many.map((at) => [`${at}`, at])),
    () => counts.increment("a"),
    () => counts.increment("a", 1, { ttlMs }),
    () => counts.update("a", addOne, { initial: 0 }),
    () => counts.update("a", addOne, { initial: 0, signal, ttlMs }),
    () => counts.compareAndSet("old", 1, 2),
    () => counts.compareAndSet("a", undefined, 2, { ttlMs }),
    () => counts.delete("old"),
    () => counts.deleteMany(["old"]),
    () => counts.expire("old", ttlMs),
    () => counts.clear(),
    () => refined.increment("a"),
    () => refined.increment("a", 1, { signal, ttlMs }),
    () => cache.set("a", 1),
    () => cell.set(1),
    () => cell.setIfAbsent(1),
    () => cell.update(addOne, { initial: 0 }),
    () => cell.compareAndSet(1, 2),
    () => cell.increment(),
    () => cell.expire(ttlMs),
    () => cell.delete(),
    () => once.setIfAbsent(1),
    () => set.add(1),
    () => set.addMany([1], { ttlMs }),
    () => set.expire(1, ttlMs),
    () => set.delete(1),
    () => set.deleteMany([1]),
    () => set.clear(),
    () => list.push(2),
    () => list.pushMany([2]),
    () => list.unshift(2),
    () => list.insert(0, 2),
    () => list.set(0, 2),
    () => list.compareAndSet(0, 1, 2),
    () => list.swap(0, 0),
    () => list.expire(0, ttlMs),
    () => list.remove(0),
    () => list.pop(),
    () => list.shift(),
    () => list.truncate(0),
    () => list.clear(),
    () => heap.set("a", 1, { priority: 1 }),
    () => heap.setIfAbsent("a", 1, { priority: 1 }),
    () => heap.setMany([{ key: "a", value: 1, priority: 1 }]),
    () => heap.setPriority("a", 2),
    () => heap.setValue("a", 2),
    () => heap.compareAndSet("a", 1, 2),
    () => heap.expire("a", ttlMs),
    () => heap.popMin(),
    () => heap.popMax(),
    () => heap.delete("a"),
    () => heap.deleteMany(["a"]),
    () => heap.deleteRange({ below: 10 }),
    () => heap.clear(),
    () => mails.add(1),
    () => mails.add(1, { signal }),
    () => mails.add(1, { id: "new" }),
    () => mails.addMany(many.map((value) => ({ value }))),
    () => mails.retry("old"),
    () => mails.retryMany(["old"]),
    () => mails.promote("old"),
    () => mails.cancel("old"),
    () => mails.cancelMany({ state: "waiting" }),
    () => mails.remove("old"),
    () => mails.removeMany({ state: "waiting" }),
    () => mails.restart("old"),
    () => mails.sendFailuresTo(null),
    () => mails.pause(),
    () => lines.append(1),
    () => lines.append(1, { signal }),
    () => lines.appendMany([{ value: 1 }]),
    () => node.data.drop("counts"),
    () => node.transaction((tx) => tx.open(Counts).set("a", 1)),
    () => node.transaction((tx) => tx.open(Counts).increment("old")),
    () => node.transaction((tx) => tx.open(Mails).add(1)),
    () => Promise.all([counts.get("a"), counts.set("a", 1)]),
  ];
}
