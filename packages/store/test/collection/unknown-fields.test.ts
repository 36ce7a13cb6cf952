import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import {
  defineCell,
  defineList,
  defineMap,
  defineOnce,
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
const pay = (order?: Old): Old => ({ ...(order as Old), state: "paid" });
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
    "compareAndSet in a transaction": ({ node }) =>
      node.transaction((tx) => tx.open(OldOrders).compareAndSet("7", read, paid)),
    "update in a transaction": ({ node }) =>
      node.transaction((tx) => tx.open(OldOrders).update("7", pay)),
    "two sets after a get in a transaction": ({ node }) =>
      node.transaction(async (tx) => {
        const order = await tx.open(OldOrders).get("7");
        await tx.open(OldOrders).set("7", { ...pay(order), state: "paying" });
        await tx.open(OldOrders).set("7", pay(order));
        await tx.open(OldOrders).set("8", read);
      }),
    "setMany after an iteration in a transaction": ({ node }) =>
      node.transaction(async (tx) => {
        const orders = tx.open(OldOrders);
        await orders.setMany((await all(orders)).map(([key, order]) => [key, pay(order)]));
      }),
  };
  test.each(Object.entries(ways))("in %s", (_, way) =>
    withReleases(async (releases) => {
      await way(releases);
      expect(await releases.current.get("7")).toEqual(kept);
    }),
  );

  test("or refuses a change that leaves their place in doubt", () =>
    withReleases(async ({ old, current }) => {
      const changed = { ...read, lines: [{ sku: "pin" }, ...read.lines] };
      const error = { code: "REJECTED", data: { key: "7", fields: ["lines[0].isGift"] } };
      await expect(old.update("7", () => changed)).rejects.toMatchObject(error);
      await expect(old.update("7", () => paid)).rejects.toMatchObject(error);
      await expect(old.compareAndSet("7", read, structuredClone(changed))).rejects.toMatchObject(
        error,
      );
      expect(await current.get("7")).toEqual(stored);
    }));

  type Orders = ReturnType<typeof OldOrders.createTransactionHandle>;
  test("or refuses a copy although the original has a backup", () =>
    withReleases(async ({ node, current }) => {
      const afterBackup = (of: string, write: (orders: Orders) => Promise<unknown>) =>
        node.transaction(async (tx) => {
          const orders = tx.open(OldOrders);
          await orders.get("7");
          await orders.set("backup", (await orders.get(of)) as Old);
          await write(orders);
        });
      await expect(afterBackup("7", (orders) => orders.set("7", paid))).rejects.toThrow("isGift");
      expect(await current.get("7")).toEqual(stored);
    }));

  test("or refuses what a wider definition has read", () =>
    withReleases(async ({ node }) => {
      const narrowing = node.transaction(async (tx) =>
        tx.open(OldOrders).set("7", (await tx.open(NewOrders).get("7")) as Old),
      );
      await expect(narrowing).rejects.toThrow("isGift");
    }));

  test("in a move to another collection", () =>
    withReleases(async ({ node }) => {
      const Archive = defineList("archive", { schema: Old });
      const move = (pass: (order: Old) => Old) =>
        node.transaction(async (tx) => {
          const [orders, archive] = [tx.open(OldOrders), tx.open(Archive)];
          const order = await orders.update("7", pay);
          await Promise.all([archive.push(read), orders.delete("7"), archive.push(pass(order))]);
        });
      await move((order) => ({ ...order }));
      expect(await (await node.open(defineList("archive", { schema: New }))).at(1)).toEqual(kept);
    }));

  test("in a move to a value that is written once", () =>
    withReleases(async ({ node }) => {
      await node.transaction(async (tx) => {
        const order = (await tx.open(OldOrders).get("7")) as Old;
        await tx.open(defineOnce("first", { schema: Old })).setIfAbsent(order);
        await tx.open(OldOrders).delete("7");
      });
      expect(await (await node.open(defineOnce("first", { schema: New }))).get()).toEqual(stored);
    }));

  test("unless it only deletes the entry, or deletes another", () =>
    withReleases(async ({ node, old, current }) => {
      await old.set("8", read);
      await node.transaction(async (tx) => {
        await tx.open(OldOrders).update("7", pay);
        await tx.open(OldOrders).delete("8");
      });
      expect(await all(current)).toEqual([["7", kept]]);
      await node.transaction((tx) => tx.open(OldOrders).delete("7"));
      expect(await current.size()).toBe(0);
    }));

  test('unless its definition says "drop"', () =>
    withReleases(async ({ node, current }) => {
      const cache = await node.open(defineMap("orders", { schema: Old, unknownFields: "drop" }));
      for (const write of [() => cache.update("7", pay), () => cache.set("7", paid)]) {
        await current.set("7", stored);
        await write();
        expect(await current.get("7")).toEqual({ ...paid, currency: "EUR" });
      }
      const unknownFields = "strip" as never;
      expect(() => defineMap("orders", { schema: Old, unknownFields })).toThrow('"keep" or "drop"');
    }));
});

describe("the items of an array", () => {
  const [gift, plain, pin] = [
    { sku: "nail", isGift: true },
    { sku: "nail" },
    { sku: "pin", isGift: false },
  ];
  type Lines = Old["lines"];

  test.each<[string, (lines: Lines) => Lines, unknown[]]>([
    ["filtered", (lines) => lines.filter((_, at) => at > 0), [plain, pin]],
    ["reversed", (lines) => lines.reverse(), [pin, plain, gift]],
    [
      "put behind a new item",
      (lines) => [{ sku: "nut" }, ...lines],
      [{ sku: "nut" }, gift, plain, pin],
    ],
    [
      "changed in place",
      (lines) => lines.map((line) => Object.assign(line, plain)),
      [gift, plain, { ...pin, ...plain }],
    ],
  ])("keep their own fields when they are %s", (_, change, lines) =>
    withReleases(async ({ node, old, current }) => {
      for (const key of "78") await current.set(key, { ...stored, lines: [gift, plain, pin] });
      const edit = (order: Old): Old => ({ ...order, lines: change(order.lines) });
      await old.update("7", edit);
      await node.transaction(async (tx) => {
        await tx.open(OldOrders).set("8", edit((await tx.open(OldOrders).get("8")) as Old));
      });
      for (const key of "78") expect(await current.get(key)).toEqual({ ...stored, lines });
    }),
  );

  test("are not mixed up by a schema that sorts them", () =>
    withReleases(async ({ node, current }) => {
      const lines = Old.shape.lines.transform((all) =>
        all.toSorted((a, b) => a.sku.localeCompare(b.sku)),
      );
      const sorted = await node.open(defineMap("orders", { schema: Old.extend({ lines }) }));
      await sorted.update("7", (order) => ({
        ...order,
        lines: [...order.lines, { sku: "axe" }],
      }));
      expect((await current.get("7"))?.lines).toEqual([{ sku: "axe" }, ...stored.lines]);
    }));

  test("move to another key as copies", () =>
    withReleases(async ({ node, current }) => {
      const move = (pass: (lines: Lines) => Lines) =>
        node.transaction(async (tx) => {
          const orders = tx.open(OldOrders);
          const empty = { ...read, lines: [] };
          const { lines } = (await orders.get("7")) as Old;
          await orders.set("7", empty);
          await orders.update("8", (order) => ({ ...order, lines: pass(lines) }), {
            initial: empty,
          });
        });
      await move((lines) => lines.map((line) => ({ ...line })));
      expect((await current.get("8"))?.lines).toEqual(stored.lines);
    }));
});

describe("a copy in the place of another object", () => {
  const Task = z.object({ id: z.string() });
  const Desk = Task.extend({ now: Task, next: Task, tray: z.object({ tasks: z.array(Task) }) });
  type Desk = z.infer<typeof Desk>;
  const Desks = defineMap("desks", { schema: Desk });
  const task = (id: string) => ({ id, owner: id });
  const deskOf = (id: string) => ({
    ...task(id),
    now: task(`${id}1`),
    next: task(`${id}2`),
    tray: { tasks: [task(`${id}3`)] },
  });
  const emptied = (desk: Desk): Desk => ({ ...desk, tray: { tasks: [] } });
  type Change = (a: Desk, b: Desk) => [string, Desk][];

  async function write(node: Client, change: Change): Promise<unknown[]> {
    const raw = await node.open(defineMap("desks", { schema: z.unknown() }));
    for (const key of "ab") await raw.set(key, deskOf(key));
    await node.transaction(async (tx) => {
      const desks = tx.open(Desks);
      for (const [key, desk] of change(
        (await desks.get("a")) as Desk,
        (await desks.get("b")) as Desk,
      ))
        await desks.set(key, desk);
    });
    return all(raw.values());
  }

  test.each<[string, Change]>([
    [
      "is swapped",
      (a, b) => [
        ["a", { ...a, now: { ...a.next }, next: { ...a.now } }],
        ["b", b],
      ],
    ],
    [
      "contained the removed item",
      (a, b) => [
        ["a", { ...emptied(a), id: "idle" }],
        ["b", b],
      ],
    ],
    [
      "only loses items",
      (a, b) => [
        ["a", emptied(a)],
        ["b", emptied(b)],
      ],
    ],
    [
      "undoes a write",
      (a, b) => [
        ["a", { ...a, id: "busy" }],
        ["a", { ...a }],
        ["b", b],
      ],
    ],
  ])("keeps the fields if it %s", (_, change) =>
    withClients(async (node) => {
      expect(await write(node, change)).toEqual([
        ...new Map(change(deskOf("a"), deskOf("b"))).values(),
      ]);
    }),
  );
});

test("a transfer keeps the fields of both accounts, even if their balances trade places", () =>
  withClients(async (node) => {
    const Accounts = defineMap("accounts", { schema: z.object({ cents: z.int() }) });
    const raw = await node.open(defineMap("accounts", { schema: z.unknown() }));
    await raw.set("a", { cents: 100, owner: "Ann" });
    await raw.set("b", { cents: 90, owner: "Bob" });
    await node.transaction(async (tx) => {
      await tx.open(Accounts).update("a", ({ cents }) => ({ cents: cents - 10 }));
      await tx.open(Accounts).update("b", ({ cents }) => ({ cents: cents + 10 }));
    });
    expect(await all(raw.values())).toEqual([
      { cents: 90, owner: "Ann" },
      { cents: 100, owner: "Bob" },
    ]);
  }));

test("compareAndSet names a generated default that is not stored yet", () =>
  withReleases(async ({ node }) => {
    let last = 0;
    const schema = Old.extend({ id: z.int().default(() => ++last) });
    const orders = await node.open(defineMap("orders", { schema }));
    const swap = () =>
      orders.get("7").then((order) => orders.compareAndSet("7", order, pay(order)));
    await expect(swap()).rejects.toThrow("generates a default");
    await orders.update("7", (order) => order);
    expect(await swap()).toBe(true);
  }));

test("an update in a transaction validates a stored value without unknown fields only once", () =>
  withClients(async (node) => {
    const check = vi.fn((_: Old) => true);
    const Orders = defineMap("orders", { schema: Old.refine(check) });
    await (await node.open(OldOrders)).set("7", read);
    await node.transaction((tx) => tx.open(Orders).update("7", pay));
    expect(check.mock.calls.filter(([order]) => order.state === "new")).toHaveLength(1);
  }));

test("a definition that has declared the fields does not warn of them", () =>
  withReleases(async ({ node }) => {
    const warn = vi.spyOn(node.data.client.context.log, "warn").mockClear();
    const convertedFields = ["currency", "lines[].isGift"];
    for (const declared of [{ convertedFields }, { unknownFields: "drop" as const }])
      await (await node.open(defineMap("orders", { schema: Old, ...declared }))).get("7");
    expect(warn).not.toHaveBeenCalled();
  }));

describe("a plain set of a new object", () => {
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
  test.each(Object.entries(sources))(
    "erases what %s has stripped with one warning",
    { tags: "slow" },
    (_, source) =>
      withReleases(async (releases) => {
        const { node, old, current } = releases;
        const warn = vi.spyOn(node.data.client.context.log, "warn").mockClear();
        await current.set("8", stored);
        await source(releases);
        expect(warn.mock.calls).toMatchObject([[expect.any(String), refusal.data]]);
        await old.get("8");
        expect(warn).toHaveBeenCalledOnce();
        await old.set("7", paid);
        await node.transaction((tx) => tx.open(OldOrders).set("8", paid));
        for (const key of "78")
          expect(await current.get(key)).toEqual({ ...paid, currency: "EUR" });
      }),
  );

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
});

describe("an object that is removed and added again", () => {
  const OldList = defineList("orders", { schema: Old });
  const NewList = defineList("orders", { schema: New });

  test("keeps its unknown fields outside a transaction", () =>
    withClients(async (node) => {
      const [old, current] = [await node.open(OldList), await node.open(NewList)];
      await current.push(stored);
      await old.push((await old.shift()) as Old);
      expect(await all(current)).toEqual([stored]);
    }));

  test("keeps them in a transaction", () =>
    withClients(async (node) => {
      const current = await node.open(NewList);
      await (await node.open(OldList)).push(paid);
      await current.push(stored);
      const rotate = (change: (order: Old) => Old) =>
        node.transaction(async (tx) => {
          const old = tx.open(OldList);
          for (let left = 3; left > 0; left--) await old.push(change((await old.shift()) as Old));
        });
      await rotate((order) => order);
      expect(await all(current)).toEqual([stored, { ...paid, currency: "EUR" }]);
    }));

  test("keeps them in a priority queue, whose evictions are never refused", () =>
    withClients(async (node) => {
      const OldQueue = definePriorityQueue("orders", { schema: Old, keepHighest: 1 });
      const old = await node.open(OldQueue);
      const current = await node.open(definePriorityQueue("orders", { schema: New }));
      await current.set("a", stored, { priority: 1 });
      await node.transaction(async (tx) => {
        await tx
          .open(OldQueue)
          .set("b", (await tx.open(OldQueue).popMin())?.value as Old, { priority: 2 });
      });
      expect(await all(current)).toEqual([{ priority: 2, key: "b", value: stored }]);
      await node.transaction((tx) => tx.open(OldQueue).set("c", paid, { priority: 3 }));
      expect(await all(old)).toEqual([{ priority: 3, key: "c", value: paid }]);
    }));
});

describe("the same holds for", () => {
  test("a cell", () =>
    withClients(async (node) => {
      const current = await node.open(defineCell("order", { schema: New }));
      const old = await node.open(defineCell("order", { schema: Old }));
      await current.set(stored);
      expect(await old.update(pay)).toMatchObject(paid);
      expect(await current.get()).toEqual(kept);
    }));

  test("a list", () =>
    withClients(async (node) => {
      const OldList = defineList("orders", { schema: Old });
      const current = await node.open(defineList("orders", { schema: New }));
      const old = await node.open(OldList);
      await current.pushMany([stored, stored]);
      expect(await old.compareAndSet(0, read, paid)).toBe(true);
      await node.transaction(async (tx) => {
        await tx
          .open(OldList)
          .set(-1, { state: "paid", lines: pay(await tx.open(OldList).at(1)).lines });
      });
      await Promise.all([old.push(read), old.set(2, paid)]);
      expect(await all(current)).toEqual([kept, kept, { ...paid, currency: "EUR" }]);
    }));

  test("a priority queue", () =>
    withClients(async (node) => {
      const OldQueue = definePriorityQueue("orders", { schema: Old });
      const current = await node.open(definePriorityQueue("orders", { schema: New }));
      const old = await node.open(OldQueue);
      await current.set("a", stored, { priority: 1 });
      await current.set("b", stored, { priority: 2 });
      expect(await old.compareAndSet("a", read, paid)).toBe(true);
      await node.transaction(async (tx) => {
        await tx
          .open(OldQueue)
          .set(
            "b",
            { state: "paid", lines: pay((await tx.open(OldQueue).max())?.value).lines },
            { priority: 0 },
          );
      });
      expect(await all(current)).toEqual([
        { priority: 0, key: "b", value: kept },
        { priority: 1, key: "a", value: kept },
      ]);
    }));
});
