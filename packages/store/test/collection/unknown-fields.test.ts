import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import {
  defineCell,
  defineList,
  defineMap,
  definePriorityQueue,
  type SharedMap,
} from "../../src/index.ts";
import { all, withClients } from "../clients.ts";
import type { Client, Cluster } from "../cluster.ts";

const Old = z.object({ state: z.string(), lines: z.array(z.object({ sku: z.string() })) });
type Old = z.infer<typeof Old>;
const New = z.object({
  state: z.string(),
  lines: z.array(z.object({ sku: z.string(), isGift: z.boolean().optional() })),
  currency: z.string().default("EUR"),
});
const OldOrders = defineMap("orders", { schema: Old });
const NewOrders = defineMap("orders", { schema: New });

const stored = { state: "new", lines: [{ sku: "nail", isGift: true }], currency: "USD" };
const read: Old = { state: "new", lines: [{ sku: "nail" }] };
const paid: Old = { ...read, state: "paid" };
const kept = { ...stored, state: "paid" };
const refusal = {
  code: "REJECTED",
  data: { reason: "unknown-fields", fields: ["lines[0].isGift", "currency"] },
};

interface Releases {
  /** The node of the old release. */
  readonly node: Client;
  readonly old: SharedMap<string, Old>;
  readonly current: ReturnType<typeof NewOrders.createHandle>;
  readonly cluster: Cluster;
}

/** Runs a test in which the new release has written the order "7". */
function withReleases(run: (releases: Releases) => Promise<void>): Promise<void> {
  return withClients(async (node, other, cluster) => {
    const current = await other.open(NewOrders);
    await current.set("7", stored);
    await run({ node, old: await node.open(OldOrders), current, cluster });
  });
}

describe("an old release keeps the fields that it does not know", () => {
  const ways: Record<string, (releases: Releases) => Promise<unknown>> = {
    update: ({ old }) => old.update("7", (order) => ({ ...order, state: "paid" })),
    compareAndSet: ({ old }) => old.compareAndSet("7", read, paid),
    "update in a transaction": ({ node }) =>
      node.transaction((tx) => tx.open(OldOrders).update("7", () => paid)),
    "two sets after a get in a transaction": ({ node }) =>
      node.transaction(async (tx) => {
        await tx.open(OldOrders).get("7");
        await tx.open(OldOrders).set("7", { ...read, state: "paying" });
        await tx.open(OldOrders).set("7", paid);
      }),
    "setMany after an iteration in a transaction": ({ node }) =>
      node.transaction(async (tx) => {
        const orders = tx.open(OldOrders);
        await orders.setMany((await all(orders)).map(([key]) => [key, paid]));
      }),
  };
  test.each(Object.entries(ways))("in %s", (_, pay) =>
    withReleases(async (releases) => {
      await pay(releases);
      expect(await releases.current.get("7")).toEqual(kept);
    }),
  );

  test("or refuses a change that leaves their place in doubt", () =>
    withReleases(async ({ old, current }) => {
      const changed = { ...read, lines: [{ sku: "pin" }, ...read.lines] };
      const error = { code: "REJECTED", data: { key: "7", fields: ["lines[0].isGift"] } };
      await expect(old.update("7", () => changed)).rejects.toMatchObject(error);
      await expect(old.compareAndSet("7", read, changed)).rejects.toMatchObject(error);
      expect(await current.get("7")).toEqual(stored);
    }));

  type Orders = ReturnType<typeof OldOrders.createTransactionHandle>;
  test.each<[string, (orders: Orders) => Promise<unknown>]>([
    ["delete and set", (orders) => orders.delete("7").then(() => orders.set("7", paid))],
    ["set and delete", (orders) => orders.set("8", paid).then(() => orders.deleteMany(["7"]))],
    ["clear and add", (orders) => orders.clear().then(() => orders.setIfAbsent("8", paid))],
  ])("or refuses a transaction that may move the value with %s", (_, move) =>
    withReleases(async ({ node, current }) => {
      const moving = node.transaction(async (tx) => {
        await tx.open(OldOrders).get("7");
        await move(tx.open(OldOrders));
      });
      await expect(moving).rejects.toMatchObject(refusal);
      expect(await all(current)).toEqual([["7", stored]]);
    }),
  );

  test("and a refused removal has no effect if the transaction goes on", () =>
    withReleases(async ({ node, old, current }) => {
      await old.get("7");
      await node.transaction(async (tx) => {
        await tx.open(OldOrders).set("8", paid);
        await expect(tx.open(OldOrders).delete("7")).rejects.toMatchObject(refusal);
      });
      expect(await current.get("7")).toEqual(stored);
    }));

  test("unless it only deletes the entry, or deletes another", () =>
    withReleases(async ({ node, old, current }) => {
      await old.set("8", read);
      await node.transaction(async (tx) => {
        await tx.open(OldOrders).update("7", () => paid);
        await tx.open(OldOrders).delete("8");
      });
      expect(await all(current)).toEqual([["7", kept]]);
      await node.transaction((tx) => tx.open(OldOrders).delete("7"));
      expect(await current.size()).toBe(0);
    }));

  test('unless its definition says "drop"', () =>
    withReleases(async ({ node, current }) => {
      const cache = await node.open(defineMap("orders", { schema: Old, unknownFields: "drop" }));
      for (const write of [() => cache.update("7", () => paid), () => cache.set("7", paid)]) {
        await current.set("7", stored);
        await write();
        expect(await current.get("7")).toEqual({ ...paid, currency: "EUR" });
      }
      const unknownFields = "strip" as never;
      expect(() => defineMap("orders", { schema: Old, unknownFields })).toThrow('"keep" or "drop"');
    }));
});

describe("a plain set", () => {
  test("reads nothing as long as its node has read no unknown field", () =>
    withReleases(async ({ node, old, current }) => {
      await old.set("8", read);
      await old.get("8");
      const reads = vi.spyOn(node.data.client, "read");
      await old.set("7", paid);
      await node.transaction((tx) => tx.open(OldOrders).set("8", paid));
      expect(reads).not.toHaveBeenCalled();
      expect(await current.get("7")).toEqual({ ...paid, currency: "EUR" });
    }));

  const sources: Record<string, (releases: Releases) => Promise<unknown>> = {
    get: ({ old }) => old.get("7"),
    getMany: ({ old }) => old.getMany(["7"]),
    "an iteration": ({ old }) => all(old.values()),
    "a transaction": ({ node }) => node.transaction((tx) => tx.open(OldOrders).get("7")),
    "another handle": async ({ node }) => (await node.open(OldOrders)).get("7"),
    "a replica": async ({ old }) => (await old.replica()).get("7"),
    "a watch": async ({ old, current, cluster }) => {
      const next = old.watch({ key: "7" }).next();
      await cluster.sleep(100);
      await Promise.all([current.set("7", stored), next]);
    },
  };
  test.each(Object.entries(sources))("refuses to erase what %s has stripped", (_, source) =>
    withReleases(async (releases) => {
      const { node, old, current } = releases;
      await source(releases);
      await expect(old.set("7", paid, { keepTtl: true })).rejects.toMatchObject(refusal);
      await expect(old.set("7", paid)).rejects.toThrow(/"7".*isGift, currency.*update\(\)/);
      await expect(old.setMany(Object.entries({ 6: paid, 7: paid }))).rejects.toMatchObject(
        refusal,
      );
      const blind = node.transaction((tx) => tx.open(OldOrders).set("7", paid));
      await expect(blind).rejects.toMatchObject(refusal);
      expect(await all(current)).toEqual([["7", stored]]);
    }),
  );

  test("that has to look first still writes other values, and keeps its place among the writes", () =>
    withReleases(async ({ node, old }) => {
      await (await node.open(defineMap("orders", { schema: z.string() }))).set("9", "unreadable");
      await old.get("7");
      using events = old.watch();
      const abort = new AbortController();
      const writes = Promise.allSettled([
        old.set("8", read),
        old.set("7", paid),
        old.set("6", paid, { signal: abort.signal }),
        old.delete("8"),
        old.set("9", paid),
      ]);
      abort.abort();
      expect((await writes).map(({ status }) => status[0]).join("")).toBe("frrff");
      const next = async () => (await events.next()).value.changes[0];
      expect([await next(), await next(), await next()]).toMatchObject([
        { kind: "set", key: "8" },
        { kind: "deleted", key: "8" },
        { kind: "set", key: "9" },
      ]);
    }));

  test("is not refused for a field that the schema hides in an instance", () =>
    withClients(async (node) => {
      class Sealed {
        readonly #content: unknown;
        constructor(content: unknown) {
          this.#content = content;
        }
        open(): unknown {
          return this.#content;
        }
        toJSON(): unknown {
          return { content: this.#content };
        }
      }
      const sealing = z.object({ content: z.unknown() }).transform((it) => new Sealed(it.content));
      const schema = z.union([z.instanceof(Sealed), sealing]);
      const letters = await node.open(defineMap("letters", { schema }));
      for (const content of ["hello", "bye"]) {
        await letters.set("ann", { content });
        expect((await letters.get("ann"))?.open()).toBe(content);
      }
    }));

  test("that was refused does not delay the closing of its node", () =>
    withReleases(async ({ node, old, cluster }) => {
      await old.get("7");
      const refused = expect(old.set("7", paid)).rejects.toMatchObject(refusal);
      await cluster.within(200, node.data.client.close());
      await refused;
    }));
});

describe("an object that is removed and added again", () => {
  const OldList = defineList("orders", { schema: Old });
  const NewList = defineList("orders", { schema: New });

  test("keeps its unknown fields in a list, while a copy is the caller's own value", () =>
    withClients(async (node) => {
      const [old, current] = [await node.open(OldList), await node.open(NewList)];
      await current.pushMany([stored, stored, stored, stored]);
      await old.push((await old.shift()) as Old);
      await old.unshift(Object.assign((await old.pop()) as Old, { state: "paid" }));
      const taken = (await old.remove(1)) as Old;
      await node.transaction((tx) => tx.open(OldList).pushMany([taken]));
      await old.push({ ...((await old.remove(1)) as Old) });
      expect(await all(current)).toEqual([kept, stored, stored, { ...read, currency: "EUR" }]);
    }));

  test("is refused after a change that would lose them, until that is undone", () =>
    withClients(async (node) => {
      const [old, current] = [await node.open(OldList), await node.open(NewList)];
      await current.push(stored);
      const order = (await old.shift()) as Old;
      order.lines.unshift({ sku: "pin" });
      const data = { fields: ["lines[0].isGift"], bytes: expect.any(Uint8Array) };
      await expect(old.push(order)).rejects.toMatchObject({ code: "REJECTED", data });
      order.lines.shift();
      await old.push(order);
      expect(await all(current)).toEqual([stored]);
    }));

  test("keeps a field with a generated fallback", () =>
    withClients(async (node) => {
      let count = 0;
      const schema = z.object({ state: z.number().catch(() => ++count) });
      const old = await node.open(defineList("orders", { schema }));
      const current = await node.open(NewList);
      await current.push(stored);
      await old.push((await old.shift()) as { state: number });
      expect(await all(current)).toEqual([stored]);
    }));

  test("keeps them in a transaction, which refuses a copy", () =>
    withClients(async (node) => {
      const current = await node.open(NewList);
      await (await node.open(OldList)).push(paid);
      await current.push(stored);
      const rotate = (change: (order: Old) => Old) =>
        node.transaction(async (tx) => {
          const old = tx.open(OldList);
          for (let left = 3; left > 0; left--) await old.push(change((await old.shift()) as Old));
        });
      await expect(rotate((order) => ({ ...order }))).rejects.toMatchObject(refusal);
      await rotate((order) => order);
      expect(await all(current)).toEqual([stored, { ...paid, currency: "EUR" }]);
    }));

  test("keeps them in a priority queue, whose evictions are never refused", () =>
    withClients(async (node) => {
      const OldQueue = definePriorityQueue("orders", { schema: Old, capacity: 1 });
      const old = await node.open(OldQueue);
      const current = await node.open(definePriorityQueue("orders", { schema: New }));
      await current.set(1, "a", stored);
      await old.set(2, "b", (await old.popMin())?.value as Old);
      expect(await all(current)).toEqual([{ priority: 2, key: "b", value: stored }]);
      await node.transaction((tx) => tx.open(OldQueue).set(3, "c", paid));
      expect(await all(old)).toEqual([{ priority: 3, key: "c", value: paid }]);
    }));
});

describe("the same holds for", () => {
  test("a cell", () =>
    withClients(async (node) => {
      const current = await node.open(defineCell("order", { schema: New }));
      const old = await node.open(defineCell("order", { schema: Old }));
      await current.set(stored);
      expect(await old.update(() => paid)).toEqual(paid);
      await expect(old.set(read)).rejects.toMatchObject(refusal);
      expect(await current.get()).toEqual(kept);
    }));

  test("a list", () =>
    withClients(async (node) => {
      const OldList = defineList("orders", { schema: Old });
      const current = await node.open(defineList("orders", { schema: New }));
      const old = await node.open(OldList);
      await current.pushMany([stored, stored]);
      expect(await old.compareAndSet(0, read, paid)).toBe(true);
      await expect(old.set(1, paid)).rejects.toMatchObject(refusal);
      await node.transaction(async (tx) => {
        await tx.open(OldList).at(1);
        await tx.open(OldList).set(1, paid);
      });
      await Promise.all([old.push(read), old.set(2, paid)]);
      expect(await all(current)).toEqual([kept, kept, { ...paid, currency: "EUR" }]);
    }));

  test("a priority queue", () =>
    withClients(async (node) => {
      const OldQueue = definePriorityQueue("orders", { schema: Old });
      const current = await node.open(definePriorityQueue("orders", { schema: New }));
      const old = await node.open(OldQueue);
      await current.set(1, "a", stored);
      await current.set(2, "b", stored);
      expect(await old.compareAndSet("a", read, paid)).toBe(true);
      await expect(old.set(3, "b", paid)).rejects.toMatchObject(refusal);
      await expect(old.setValue("b", paid)).rejects.toMatchObject({ data: { key: "b" } });
      await node.transaction(async (tx) => {
        await tx.open(OldQueue).max();
        await tx.open(OldQueue).set(0, "b", paid);
      });
      expect(await all(current)).toEqual([
        { priority: 0, key: "b", value: kept },
        { priority: 1, key: "a", value: kept },
      ]);
    }));
});
