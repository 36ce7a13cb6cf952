import { inspect } from "node:util";
import { cborCodec, jsonCodec, superjsonCodec } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineMap, type SharedMap, type Transaction } from "../../src/index.ts";
import { defineQueue } from "../../src/jobs/define-queue.ts";
import { all, withClients } from "../clients.ts";
import type { Client } from "../cluster.ts";

const Order = z.object({
  id: z.string(),
  n: z.int(),
  lines: z.array(z.object({ sku: z.string().trim(), count: z.int() })),
});
type Order = z.infer<typeof Order>;
const Orders = defineMap("orders", { schema: Order });
type Orders = ReturnType<typeof Orders.createTransactionHandle>;
const Mails = defineQueue("mails", { schema: z.object({ id: z.string() }) });
const Audit = defineMap("audit", { schema: z.object({ id: z.string() }) });

const lineOf = (sku: string) => ({ sku, count: 1, gift: sku });
const a = { id: "a", n: 1, lines: [lineOf("a1"), lineOf("a2")], currency: "USD" };
const b = { id: "b", n: 2, lines: [lineOf("b1"), lineOf("b2")], currency: "GBP" };
const c = { id: "c", n: 3, lines: [] };
const added = { sku: "new", count: 1 };
const refusal = { code: "REJECTED", data: { reason: "unknown-fields" } };

const five = (order: Order): Order => ({ ...order, n: 5 });
const rebuilt = ({ id, lines }: Order): Order => ({ id, n: 5, lines });
const shortened = (order: Order): Order => ({ ...order, lines: order.lines.slice(1) });
const doubled = (order: Order): Order => ({
  ...order,
  lines: order.lines.map((line) => ({ ...line, count: 2 })),
});
const get = async (orders: Pick<Orders, "get">, key = "a") => (await orders.get(key)) as Order;

type Write = (orders: SharedMap<string, Order>, node: Client) => Promise<unknown>;

function inTransaction(
  write: (orders: Orders, read: Record<"a" | "b" | "c", Order>, tx: Transaction) => Promise<void>,
): Write {
  return (_, node) =>
    node.transaction(async (tx) => {
      const orders = tx.open(Orders);
      const read = { a: await get(orders), b: await get(orders, "b"), c: await get(orders, "c") };
      await write(orders, read, tx);
    });
}

/** Runs a test in which a newer release has written three orders. */
function withOrders(
  run: (
    orders: SharedMap<string, Order>,
    raw: SharedMap<string, unknown>,
    node: Client,
  ) => Promise<void>,
): Promise<void> {
  return withClients(async (node) => {
    const raw = await node.open(defineMap("orders", { schema: z.unknown() }));
    await raw.setMany(Object.entries({ a, b, c }));
    await run(await node.open(Orders), raw, node);
  });
}

test.each<[string, Write, changes: object | "refused"]>([
  ["an update with a spread", (orders) => orders.update("a", five), { a: five(a) }],
  [
    "an update in place",
    (orders) =>
      orders.update("a", (order) => {
        for (const line of order.lines) line.count = 2;
        return order;
      }),
    { a: doubled(a) },
  ],
  ["an update with a new object", (orders) => orders.update("a", rebuilt), { a: five(a) }],
  [
    "appending an item",
    (orders) => orders.update("a", (order) => ({ ...order, lines: [...order.lines, added] })),
    { a: { ...a, lines: [...a.lines, added] } },
  ],
  ["removing an item", (orders) => orders.update("a", shortened), { a: shortened(a) }],
  ["spreading items", (orders) => orders.update("a", doubled), { a: doubled(a) }],
  [
    "removing an item and adding another",
    (orders) =>
      orders.update("a", (order) => ({ ...order, lines: [...order.lines.slice(1), added] })),
    "refused",
  ],
  [
    "an update with structuredClone",
    (orders) => orders.update("a", (order) => five(structuredClone(order))),
    "refused",
  ],
  [
    "spreading items in compareAndSet",
    async (orders) => {
      const order = await get(orders);
      await orders.compareAndSet("a", order, doubled(order));
    },
    { a: doubled(a) },
  ],
  [
    "a plain set with a spread",
    async (orders) => orders.set("a", five(await get(orders))),
    { a: five(a) },
  ],
  [
    "a new object in a transaction",
    inTransaction(async (orders, read) => {
      await orders.set("a", rebuilt(read.a));
    }),
    { a: five(a) },
  ],
  [
    "a rename",
    inTransaction(async (orders, read) => {
      await orders.set("d", read.a);
      await orders.delete("a");
    }),
    { a: undefined, d: a },
  ],
  [
    "a rename with a spread",
    inTransaction(async (orders, read) => {
      await orders.set("d", five(read.a));
      await orders.delete("a");
    }),
    { a: undefined, d: five(a) },
  ],
  [
    "a copy with a spread",
    inTransaction(async (orders, read) => {
      await orders.set("d", five(read.a));
    }),
    { d: five(a) },
  ],
  [
    "a deletion with a job",
    inTransaction(async (orders, read, tx) => {
      await orders.delete("a");
      await tx.open(Mails).add({ id: read.a.id });
    }),
    { a: undefined },
  ],
  [
    "a deletion with an audit entry",
    inTransaction(async (orders, read, tx) => {
      await orders.delete("a");
      await tx.open(Audit).set("x", { id: read.a.id });
    }),
    { a: undefined },
  ],
  [
    "a deletion with another update",
    inTransaction(async (orders, read) => {
      await orders.delete("a");
      await orders.update(read.b.id, five);
    }),
    { a: undefined, b: five(b) },
  ],
  [
    "a swap with spreads",
    inTransaction(async (orders, read) => {
      await orders.set("a", five(read.b));
      await orders.set("b", five(read.a));
    }),
    { a: five(b), b: five(a) },
  ],
  [
    "a swap with a value without such fields",
    inTransaction(async (orders, read) => {
      await orders.set("a", read.c);
      await orders.set("c", read.a);
    }),
    { a: c, c: a },
  ],
  [
    "a rename with a new object, which loses the currency",
    inTransaction(async (orders, read) => {
      await orders.set("d", rebuilt(read.a));
      await orders.delete("a");
    }),
    { a: undefined, d: rebuilt(a) },
  ],
])("an old release gets the documented outcome of %s", { tags: "slow" }, (_, write, changes) =>
  withOrders(async (orders, raw, node) => {
    if (changes === "refused") await expect(write(orders, node)).rejects.toMatchObject(refusal);
    else await write(orders, node);
    expect(Object.fromEntries(await all(raw))).toEqual({
      a,
      b,
      c,
      ...(changes !== "refused" && changes),
    });
  }),
);

test("only an object with such fields has the symbol, and neither logs nor codecs show them", () =>
  withOrders(async (orders) => {
    const order = await get(orders);
    // A second copy of the package finds only a registered symbol.
    expect(Object.getOwnPropertySymbols(order)).toEqual([Symbol.for("mosaik.unknownFields")]);
    expect(Object.getOwnPropertySymbols(await get(orders, "c"))).toEqual([]);
    expect(inspect(order, { depth: null, showHidden: true })).not.toMatch(/USD|currency|gift/);
    for (const codec of [jsonCodec, superjsonCodec, cborCodec])
      expect(codec.encode(order)).toEqual(codec.encode(Order.parse(a)));
  }));

test("the values of replicas, and the results and initial values of updates, carry them", () =>
  withOrders(async (orders, raw) => {
    const initial = (await orders.replica()).get("a") as Order;
    await orders.set("e", await orders.update("d", five, { initial }));
    expect(await raw.get("e")).toEqual(five(a));
  }));

test("another collection gets them only in the transaction that has read them", () =>
  withOrders(async (_, __, node) => {
    // A record rejects a key that is a symbol.
    const Archive = defineMap("archive", { schema: z.record(z.string(), z.unknown()) });
    const order = await node.transaction(async (tx) => {
      const order = await get(tx.open(Orders));
      await tx.open(Archive).set("1", { ...order });
      return order;
    });
    const archive = await node.open(Archive);
    await archive.set("2", order);
    await node.transaction((tx) => tx.open(Archive).set("3", order));
    expect(await all(archive.values())).toEqual([a, Order.parse(a), Order.parse(a)]);
  }));

test("a wider definition prefers them to its default, but not to the writer's value", () =>
  withOrders(async (orders, raw, node) => {
    const schema = Order.extend({ currency: z.string().default("EUR") });
    const wider = await node.open(defineMap("orders", { schema }));
    await wider.set("d", await get(orders));
    await wider.set("e", { ...(await get(orders)), currency: "CHF" });
    expect(await raw.getMany(["d", "e"])).toEqual([a, { ...a, currency: "CHF" }]);
  }));

test.each([
  ["changed", { ...a, currency: "CHF" }],
  ["removed", Order.parse(a)],
])("compareAndSet does not bring back fields that were %s after the read", (_, newer) =>
  withOrders(async (orders, raw) => {
    const order = await get(orders);
    await raw.set("a", newer);
    expect(await orders.compareAndSet("a", order, doubled(order))).toBe(true);
    expect(await raw.get("a")).toEqual(doubled(newer));
  }),
);

test("a swap within a value gives no fields to an object that had none", () =>
  withOrders(async (_, raw, node) => {
    const Pair = z.object({ left: Order, right: Order });
    const pairs = await node.open(defineMap("orders", { schema: Pair }));
    const swap = ({ left, right }: z.infer<typeof Pair>) => ({ left: right, right: left });
    await raw.set("p", { left: a, right: c });
    const swapped = await pairs.update("p", swap);
    expect(await raw.get("p")).toEqual({ left: c, right: a });
    await pairs.compareAndSet("p", swapped, swap(swapped));
    expect(await raw.get("p")).toEqual({ left: a, right: c });
  }));

test("items that the schema alters keep their fields, or are refused if they cannot be told apart", () =>
  withOrders(async (orders, raw) => {
    const padded = (order: Order) => ({
      ...order,
      lines: order.lines.map((line) => ({ ...line, sku: ` ${line.sku}` })),
    });
    await expect(orders.set("a", padded(await get(orders)))).rejects.toMatchObject(refusal);
    await orders.update("a", (order) => padded(shortened(order)));
    expect(await raw.get("a")).toEqual(shortened(a));
  }));
