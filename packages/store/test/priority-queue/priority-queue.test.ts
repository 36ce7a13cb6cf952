import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import {
  definePriorityQueue,
  type PriorityEntry,
  type PriorityQueueHandle,
  type PriorityRange,
  type SharedPriorityQueue,
} from "../../src/index.ts";
import { all, withClients } from "../clients.ts";
import { checkModel, modelTtlMs } from "../collection/ordered-model.ts";

const defineScores = (keepHighest?: number) =>
  definePriorityQueue("scores", { schema: z.number(), keepHighest });
const Scores = defineScores();
const numbered = (length: number) =>
  Array.from({ length }, (_, at) => ({ priority: at, key: `k${at}`, value: at }));

type Entry = PriorityEntry<string, number>;
type Item = Entry & { readonly hasTtl: boolean };

const entryOf = (item: Item | undefined) =>
  item && { priority: item.priority, key: item.key, value: item.value };
const byRank = (a: Entry, b: Entry) => a.priority - b.priority || (a.key < b.key ? -1 : 1);

function step(
  keepHighest: number,
  queue: PriorityQueueHandle<string, number>,
  items: Item[],
  below: (limit: number) => number,
): [Promise<unknown>, unknown] {
  const somePriority = () => (below(21) - 10) / 2;
  const someKey = () => `k${below(25)}`;
  const [priority, key, value, hasTtl] = [somePriority(), someKey(), below(3), below(3) === 0];
  const options = { ttlMs: hasTtl ? modelTtlMs : undefined };
  const found = items.find((item) => item.key === key);
  const someLimit = () => (below(2) === 0 ? undefined : somePriority());
  const range: PriorityRange = {
    atLeast: someLimit(),
    above: someLimit(),
    atMost: someLimit(),
    below: someLimit(),
  };
  const isInRange = ({ priority: p }: Item) =>
    p >= (range.atLeast ?? p) &&
    p > (range.above ?? p - 1) &&
    p <= (range.atMost ?? p) &&
    p < (range.below ?? p + 1);
  const remove = (isGone: (item: Item) => boolean) =>
    items.splice(0, items.length, ...items.filter((item) => !isGone(item))).length - items.length;
  const put = (item: Item): boolean => {
    remove((one) => one.key === item.key);
    items.push(item);
    items.sort(byRank);
    return items.length <= keepHighest || items.shift() !== item;
  };
  const change = (changed: Partial<Item>) => found !== undefined && put({ ...found, ...changed });
  const item = { priority, key, value, hasTtl };
  switch (below(18)) {
    case 0:
      return [
        queue.set(key, value, { priority, keepTtl: true }),
        put({ ...item, hasTtl: found?.hasTtl ?? false }),
      ];
    case 1:
      return [
        queue.setIfAbsent(key, value, { ...options, priority }),
        found === undefined && put(item),
      ];
    case 2: {
      const many = [
        item,
        { ...item, key: someKey() },
        { ...item, key: someKey(), priority: somePriority() },
      ];
      return [queue.setMany(many, options), void many.map(put)];
    }
    case 3:
      return [queue.setPriority(key, priority), change({ priority })];
    case 4:
      return [queue.setValue(key, value), change({ value })];
    case 5:
      return [queue.compareAndSet(key, value, 2), found?.value === value && change({ value: 2 })];
    case 6:
      return [
        queue.compareAndSet(key, value, undefined),
        remove((one) => one === found && one.value === value) === 1,
      ];
    case 7:
      return hasTtl
        ? [queue.popMin(), entryOf(items.shift())]
        : [queue.popMax(), entryOf(items.pop())];
    case 8:
      if (hasTtl)
        return [
          queue.deleteMany([key, key, "k0"]),
          remove((one) => one === found || one.key === "k0"),
        ];
      return [queue.delete(key), remove((one) => one === found) === 1];
    case 9:
      return below(20) === 0 || Object.values(range).every((bound) => bound === undefined)
        ? [queue.clear(), void items.splice(0)]
        : [queue.deleteRange(range), remove(isInRange)];
    case 10:
      return [queue.expire(key, options.ttlMs), change({ hasTtl })];
    case 11:
      return [
        Promise.all([
          queue.get(key),
          queue.has(key),
          queue.ttl(key).then((ms) => ms && ms <= modelTtlMs),
        ]),
        [entryOf(found), found !== undefined, found?.hasTtl],
      ];
    case 12:
      return [
        Promise.all([queue.min(), queue.max(), queue.size()]),
        [entryOf(items[0]), entryOf(items.at(-1)), items.length],
      ];
    case 13: {
      const [selected, limit] = [items.filter(isInRange).map(entryOf), below(8)];
      const expected = (hasTtl ? selected.reverse() : selected).slice(0, limit);
      return [all(queue.entries({ ...range, reverse: hasTtl, limit })), expected];
    }
    default:
      return [queue.set(key, value, { ...options, priority }), put(item)];
  }
}

/** Follows a priority queue with a replica, and with a copy that is built from the events of a watcher. */
async function follow(queue: SharedPriorityQueue<string, number>) {
  const replica = await queue.replica();
  const watched = new Map<string, Entry>();
  void (async () => {
    for await (const event of queue.watch({ after: replica.version })) {
      for (const change of event.kind === "changed" ? event.changes : []) {
        if (change.kind === "set") {
          const { priority, key, value } = change;
          watched.set(key, { priority, key, value });
        } else if ("key" in change) watched.delete(change.key);
        else watched.clear();
      }
    }
  })();
  return async (items: readonly Item[]) => {
    const entries = items.map(entryOf);
    expect(await all(queue)).toEqual(entries);
    expect([[...replica], replica.size, replica.min(), replica.max()]).toEqual([
      entries,
      entries.length,
      entries[0],
      entries.at(-1),
    ]);
    expect(items.map(({ key }) => replica.get(key))).toEqual(entries);
    expect([...watched.values()].sort(byRank)).toEqual(entries);
  };
}

describe("a priority queue", () => {
  test.each([
    [1, undefined],
    [2, 12],
    [3, 4],
  ])(
    "behaves like a sorted array, also in transactions, replicas and watchers (seed %i, keepHighest %s)",
    { tags: "slow" },
    (seed, keepHighest) =>
      checkModel(seed, {
        definition: defineScores(keepHighest),
        step: step.bind(null, keepHighest ?? Number.POSITIVE_INFINITY),
        follow,
      }),
  );

  test("gives each entry to one of many concurrent callers, with one write each", () =>
    withClients(async (node, other) => {
      const queues = [await node.open(Scores), await other.open(Scores)];
      await queues[0]?.setMany(numbered(50));
      const writes = vi.spyOn(node.data.client, "write");
      const taken = await Promise.all(
        queues.flatMap((queue) => numbered(25).map(() => queue.popMin())),
      );
      expect(new Set(taken)).toEqual(new Set(numbered(50)));
      expect(writes).toHaveBeenCalledTimes(25);
    }));

  test(
    "reads and deletes across pages, and a transaction needs few requests for that",
    { tags: "slow" },
    () =>
      withClients(async (node) => {
        const queue = await node.open(Scores);
        const stored = numbered(1_500);
        await queue.setMany(stored);
        expect(await all(queue)).toEqual(stored);
        const reads = vi.spyOn(node.data.client, "read");
        const popped = await node.transaction(async (tx) => {
          const inside = tx.open(Scores);
          const first = await Promise.all(numbered(100).map(() => inside.popMin()));
          return [...first, ...(await all(inside))];
        });
        expect(popped).toEqual(stored);
        expect(reads.mock.calls.length).toBeLessThanOrEqual(12);
        expect(await queue.deleteRange({ below: 1_499 })).toBe(1_399);
        expect(await all(queue)).toEqual(stored.slice(-1));
      }),
  );

  test("keeps its entries when `keepHighest` is lowered, until the next write", () =>
    withClients(async (node) => {
      await (await node.open(Scores)).setMany(numbered(5));
      const smaller = await node.open(Scores);
      await smaller.configure({ keepHighest: 2 });
      expect(await smaller.size()).toBe(5);
      expect(await smaller.set("late", 1, { priority: 1 })).toBe(false);
      expect(await all(smaller)).toEqual(numbered(5).slice(-2));
    }));

  test(
    "refuses bad input with the name of the priority queue, and changes nothing",
    { tags: "slow" },
    () =>
      withClients(async (node) => {
        const queue = await node.open(Scores);
        await queue.set("ann", 1, { priority: 1 });
        for (const method of ["set", "setIfAbsent"] as const) {
          // @ts-expect-error the priority is an option
          const writing = queue[method](2, "bob", 1);
          await expect(writing).rejects.toThrow(`write ${method}(key, value, { priority })`);
        }
        expect(() => defineScores(0)).toThrow(
          'keepHighest of "scores" must be an integer of at least 1',
        );
        await expect(queue.set("bob", 1, { priority: Number.NaN })).rejects.toThrow(
          'a priority of "scores" must be a finite number',
        );
        await expect(queue.set("k".repeat(1_530), 1, { priority: 1 })).rejects.toMatchObject({
          code: "TOO_LARGE",
          data: { collection: "scores", field: "key" },
        });
        await expect(queue.deleteRange({ to: 0 } as never)).rejects.toThrow(
          'did you mean "atMost"',
        );
        await expect(queue.deleteRange(undefined as never)).rejects.toThrow(TypeError);
        await expect(queue.deleteRange({ below: undefined })).rejects.toThrow("call clear()");
        expect(await queue.size()).toBe(1);
      }),
  );
});
