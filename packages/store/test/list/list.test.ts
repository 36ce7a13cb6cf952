import { outside } from "@mosaik/primitives/internal";
import { describe, expect, inject, test, vi } from "vitest";
import { z } from "zod";
import { readListItem } from "../../src/collections/list/operations.ts";
import { defineList, type ListHandle, type SharedList } from "../../src/index.ts";
import { all, withClients } from "../clients.ts";
import { checkModel, modelTtlMs } from "../collection/ordered-model.ts";

const Numbers = defineList("numbers", { schema: z.number() });
const upTo = (length: number) => Array.from({ length }, (_, at) => at);

interface Item {
  readonly value: number;
  readonly hasTtl: boolean;
}

function step(
  list: ListHandle<number>,
  items: Item[],
  below: (limit: number) => number,
): [Promise<unknown>, unknown] {
  const someIndex = () => below(2 * items.length + 4) - items.length - 2;
  const [index, other, value, hasTtl] = [someIndex(), someIndex(), below(1_000), below(3) === 0];
  const options = { ttlMs: hasTtl ? modelTtlMs : undefined };
  const item = { value, hasTtl };
  const [found, second] = [items.at(index), items.at(other)];
  const replace = (at: number, next: Item) => void items.splice(at, 1, next);
  switch (below(17)) {
    case 0:
      return [list.push(value, options), void items.push(item)];
    case 1:
      return [list.unshift(value, options), void items.unshift(item)];
    case 2:
      return [
        list.pushMany([value, 7, 8], options),
        void items.push(item, { value: 7, hasTtl }, { value: 8, hasTtl }),
      ];
    case 3:
    case 4: {
      const isValid = found !== undefined || index === items.length;
      return [
        list.insert(index, value, options),
        isValid ? void items.splice(index, 0, item) : "REJECTED",
      ];
    }
    case 5:
      return [list.set(index, value, options), found ? replace(index, item) : "REJECTED"];
    case 6:
      return [
        list.set(index, value, { keepTtl: true }),
        found ? replace(index, { ...found, value }) : "REJECTED",
      ];
    case 7: {
      const expected = (below(2) === 0 ? found : second)?.value ?? -1;
      if (found?.value === expected) replace(index, { ...found, value });
      return [list.compareAndSet(index, expected, value), found?.value === expected];
    }
    case 8:
      if (found === undefined || second === undefined) return [list.swap(index, other), "REJECTED"];
      replace(index, second);
      return [list.swap(index, other), replace(other, found)];
    case 9:
      return [list.remove(index), found && items.splice(index, 1)[0]?.value];
    case 10:
      return [list.pop(), items.pop()?.value];
    case 11:
      return [list.shift(), items.shift()?.value];
    case 12:
      if (found !== undefined) replace(index, { ...found, hasTtl });
      return [list.expire(index, options.ttlMs), found !== undefined];
    case 13:
      return [
        Promise.all([
          list.at(index),
          list.size(),
          list.ttl(index).then((ms) => ms && ms <= modelTtlMs),
        ]),
        [found?.value, items.length, found?.hasTtl],
      ];
    case 14: {
      if (value < 50) return [list.clear(), void items.splice(0)];
      const length = Math.max(0, items.length + 1 - below(4));
      return [list.truncate(length), items.splice(length).length];
    }
    default: {
      const to = hasTtl ? undefined : other;
      return [
        all(list.values({ start: index, end: to })),
        items.slice(index, to).map((one) => one.value),
      ];
    }
  }
}

/** Follows a list with a replica, and with a copy that is built from the events of a watcher. */
async function follow(list: SharedList<number>) {
  const replica = await list.replica();
  const watched = new Map<string, number>();
  void (async () => {
    for await (const event of list.watch({ after: replica.version })) {
      for (const change of event.kind === "changed" ? event.changes : []) {
        if (change.kind === "set") watched.set(change.position, change.value);
        else if ("position" in change) watched.delete(change.position);
        else watched.clear();
      }
    }
  })();
  return async (items: readonly Pick<Item, "value">[]) => {
    const values = items.map(({ value }) => value);
    expect(await all(list)).toEqual(values);
    expect([[...replica], replica.size, [...replica.values({ start: -3 })]]).toEqual([
      values,
      values.length,
      values.slice(-3),
    ]);
    expect(values.map((_, at) => replica.at(at))).toEqual(values);
    expect([...watched].sort(([a], [b]) => (a < b ? -1 : 1))).toEqual([...replica.entries()]);
  };
}

describe("a list", () => {
  test.each([1, 2, 3].slice(0, inject("seedsMax")))(
    "behaves like an array, also in transactions, replicas and watchers (seed %i)",
    { tags: "slow" },
    (seed) => checkModel(seed, { definition: Numbers, step, follow }),
  );

  test.each([
    ["in the middle", (size: number) => size >> 1],
    ["after the first value", () => 1],
    ["before the last value", () => -1],
  ])(
    "keeps its order and its TTLs through hundreds of insertions %s",
    { tags: "slow" },
    (_where, indexFor) =>
      withClients(async (node, _other, cluster) => {
        const list = await node.open(Numbers);
        const compare = await follow(list);
        const items = [{ value: -2 }, { value: -4 }];
        await list.pushMany([-2, -4]);
        const insert = (handle: ListHandle<number>, value: number) => {
          const index = indexFor(items.length);
          items.splice(index, 0, { value });
          return handle.insert(index, value, { ttlMs: value % 2 === 0 ? undefined : 5_000 });
        };
        await Promise.all(upTo(300).map((value) => insert(list, value)));
        await node.transaction((tx) =>
          Promise.all(upTo(200).map((value) => insert(tx.open(Numbers), 300 + value))),
        );
        await compare(items);
        await cluster.sleep(5_100);
        await compare(items.filter(({ value }) => value % 2 === 0));
      }),
  );

  test("gives each value to one of many concurrent callers, with one write each", () =>
    withClients(async (node, other) => {
      const lists = [await node.open(Numbers), await other.open(Numbers)];
      await lists[0]?.pushMany(upTo(50));
      const writes = vi.spyOn(node.data.client, "write");
      const taken = await Promise.all(lists.flatMap((list) => upTo(25).map(() => list.shift())));
      expect(new Set(taken)).toEqual(new Set(upTo(50)));
      expect(writes).toHaveBeenCalledTimes(25);
    }));

  test("reads, slices and truncates across pages", { tags: "slow" }, () =>
    withClients(async (node) => {
      const list = await node.open(Numbers);
      const stored = upTo(2_500);
      await list.pushMany(stored);
      const read = (handle: ListHandle<number>) =>
        Promise.all([
          handle.at(1_100),
          handle.at(2_400),
          handle.at(-2_400),
          handle.at(2_500),
          all(handle.values({ start: 5, end: -5 })),
        ]);
      const expected = [1_100, 2_400, 100, undefined, stored.slice(5, -5)];
      expect(await read(list)).toEqual(expected);
      expect(await node.transaction((tx) => read(tx.open(Numbers)))).toEqual(expected);
      expect(await list.truncate(3)).toBe(2_497);
      expect(await all(list)).toEqual([0, 1, 2]);
    }),
  );

  test("refuses an index that is too far from both ends before it walks there", () => {
    const table = {
      get: () => undefined,
      scan: () => expect.unreachable(),
      count: () => 1_000_000,
      bound: () => Number.POSITIVE_INFINITY,
    };
    const context = {
      now: 0,
      level: 1,
      epoch: 0,
      peer: "",
      collections: () => [],
      locate: () => ({ kind: "here" }) as const,
      checkPlace: () => {},
      has: () => true,
      boundsOf: () => undefined,
      table: () => table,
    };
    expect(() => readListItem.run(table, 500_000, context, Numbers)).toThrow(
      "20000 values away from both ends",
    );
  });

  test("lets a transaction take from the start while others push at the end", () =>
    withClients(async (node) => {
      const list = await node.open(Numbers);
      await list.pushMany([1, 2]);
      await node.transaction(async (tx) => {
        await tx.open(Numbers).shift();
        await outside(() => list.push(3));
      });
      expect(await all(list)).toEqual([2, 3]);
    }));

  test("hands over the bytes of a removed value that it cannot read, and keeps it in a transaction", () =>
    withClients(async (node) => {
      const Texts = defineList("numbers", { schema: z.string() });
      await (await node.open(Numbers)).push(1);
      const unreadable = {
        code: "UNREADABLE_VALUE",
        data: { collection: "numbers", bytes: expect.any(Uint8Array) },
      };
      await expect(node.transaction((tx) => tx.open(Texts).pop())).rejects.toMatchObject(
        unreadable,
      );
      await expect((await node.open(Texts)).pop()).rejects.toMatchObject(unreadable);
      expect(await (await node.open(Numbers)).size()).toBe(0);
    }));

  test("refuses bad input with the name of the list, and changes nothing", () =>
    withClients(async (node) => {
      const list = await node.open(Numbers);
      for (const handle of [list, await list.replica()]) {
        expect(() => handle.values({ end: 0.5 })).toThrow("must be an integer");
        // @ts-expect-error the indexes are options
        expect(() => handle.values(-10)).toThrow("write values({ start, end })");
        // @ts-expect-error the indexes are options
        expect(() => handle.values(undefined, 10)).toThrow("write values({ start, end })");
      }
      await expect(list.at(0.5)).rejects.toThrow(
        'an index of "numbers" must be an integer, got 0.5',
      );
      await expect(list.insert(1, 1)).rejects.toThrow(
        'collection "numbers": the index 1 is outside the list of 0 values',
      );
      await expect(list.pushMany([1, "2" as never])).rejects.toMatchObject({
        code: "INVALID_VALUE",
        data: { collection: "numbers", field: "value" },
      });
      expect(await list.size()).toBe(0);
    }));
});
