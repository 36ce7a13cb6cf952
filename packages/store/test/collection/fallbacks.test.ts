import { jsonCodec, superjsonCodec } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineCell, defineList, defineMap, definePriorityQueue } from "../../src/index.ts";
import { withClients } from "../clients.ts";
import type { Client } from "../cluster.ts";

const Old = z.object({ status: z.enum(["open", "paid"]).catch("open"), note: z.string() });
type Old = z.infer<typeof Old>;
const Orders = defineMap("orders", { schema: Old });
const raw = { schema: z.unknown() };

const stored = { status: "refunded", note: "", currency: "USD" };
const read: Old = { status: "open", note: "" };
const noted: Old = { ...read, note: "called" };

const refusal = { code: "REJECTED", data: { reason: "unknown-fields", fields: ["status"] } };

const ways: Record<string, (node: Client, next: Old) => Promise<unknown>> = {
  update: async (node, next) => (await node.open(Orders)).update("7", () => next),
  compareAndSet: async (node, next) => (await node.open(Orders)).compareAndSet("7", read, next),
  "a transaction": (node, next) =>
    node.transaction(async (tx) => {
      await tx.open(Orders).get("7");
      await tx.open(Orders).set("7", next);
    }),
};

test.each(Object.entries(ways))("%s is refused if a field was read with a fallback", (_, write) =>
  withClients(async (node) => {
    const current = await node.open(defineMap("orders", raw));
    await current.set("7", stored);
    await expect(write(node, noted)).rejects.toMatchObject(refusal);
    await expect(write(node, { ...read, status: "paid" })).rejects.toMatchObject(refusal);
    expect(await current.get("7")).toEqual(stored);
  }),
);

test('a plain set overwrites it, and so does an update whose definition says "drop"', () =>
  withClients(async (node) => {
    const current = await node.open(defineMap("orders", raw));
    await current.set("7", { status: "refunded", note: "" });
    const orders = await node.open(Orders);
    await orders.get("7");
    await orders.set("7", noted);
    expect(await current.get("7")).toEqual(noted);
    await current.set("7", stored);
    const cache = await node.open(defineMap("orders", { schema: Old, unknownFields: "drop" }));
    await cache.update("7", () => noted);
    expect(await current.get("7")).toEqual(noted);
  }));

test("the fallback of an object is not mixed into a stored object with other fields", () =>
  withClients(async (node) => {
    const size = z.object({ width: z.int() }).catch({ width: 0 });
    const current = await node.open(defineMap("orders", raw));
    const old = await node.open(defineMap("orders", { schema: Old.extend({ size }) }));
    await current.set("7", { ...read, size: { radius: 3 } });
    await old.update("7", (order) => ({ ...order, note: "called" }));
    expect(await current.get("7")).toEqual({ ...noted, size: { radius: 3 } });
  }));

test("a transaction cannot move an object with a field that the schema has replaced in place", () =>
  withClients(async (node) => {
    const reopen = (order: unknown) => Object.assign(order as object, { status: "open" });
    const schema = z.preprocess(reopen, Old.loose());
    const current = await node.open(defineList("orders", raw));
    const List = defineList("orders", { schema });
    await current.push(stored);
    const moving = node.transaction(async (tx) => tx.open(List).push(await tx.open(List).shift()));
    await expect(moving).rejects.toMatchObject(refusal);
    expect(await current.at(0)).toEqual(stored);
  }));

test.each([superjsonCodec, jsonCodec])("a fallback of undefined is refused with $id", (codec) =>
  withClients(async (node) => {
    const schema = z.array(z.object({ status: z.literal("open").optional().catch(undefined) }));
    await (await node.open(defineCell("orders", { ...raw, codec }))).set([stored]);
    const old = await node.open(defineCell("orders", { schema, codec }));
    await expect(old.update((orders) => orders)).rejects.toMatchObject({
      data: { fields: ["[0].status"] },
    });
  }),
);

test("a generated fallback is not written back", () =>
  withClients(async (node) => {
    let count = 0;
    const schema = z.object({ id: z.number().catch(() => ++count), note: z.string() });
    const Numbered = defineMap("orders", { schema });
    const current = await node.open(defineMap("orders", raw));
    await current.set("7", { id: "A-7", note: "" });
    const updating = (await node.open(Numbered)).update("7", (order) => ({ ...order, note: "x" }));
    await expect(updating).rejects.toMatchObject({ data: { fields: ["id"] } });
    expect(await current.get("7")).toEqual({ id: "A-7", note: "" });
  }));

test.each([superjsonCodec, jsonCodec])(
  "a schema that normalizes can change what it has written with $id",
  { tags: "slow" },
  (codec) =>
    withClients(async (node) => {
      const schema = z.object({
        name: z.string().trim().toLowerCase(),
        at: z.array(z.coerce.date()),
        id: z.int().default(7),
      });
      const users = await node.open(defineMap("users", { schema, codec }));
      await users.set("a", { name: " Ann ", at: ["2026-01-01"] });
      const read = await users.update("a", (user) => ({
        ...user,
        name: " Bob",
        at: [5, ...user.at],
      }));
      expect(await users.compareAndSet("a", read, { name: "Cy", at: [6] })).toBe(true);
      await users.set("a", { name: "Di ", at: [8] });
      expect(await users.get("a")).toEqual({ name: "di", at: [new Date(8)], id: 7 });
    }),
);

test("a migration names the fields that it converts, and the others stay protected", () =>
  withClients(async (node) => {
    const Former = Old.extend({ version: z.literal(1), euros: z.int() });
    const schema = z.union([
      Old.extend({ version: z.literal(2), cents: z.int() }),
      Former.transform(({ euros, ...rest }) => ({
        ...rest,
        version: 2 as const,
        cents: 100 * euros,
      })),
    ]);
    const current = await node.open(defineMap("orders", raw));
    await current.set("7", { ...stored, status: "paid", version: 1, euros: 9 });
    const discount = async (convertedFields?: string[]) => {
      const orders = await node.open(defineMap("orders", { schema, convertedFields }));
      return orders.update("7", (order) => ({ ...order, cents: order.cents - 1 }));
    };
    await expect(discount()).rejects.toThrow(/version.*convertedFields/);
    await discount(["version", "euros"]);
    expect(await current.get("7")).toEqual({ ...stored, status: "paid", version: 2, cents: 899 });
    expect(() => defineMap("orders", { schema, convertedFields: "euros" as never })).toThrow(
      TypeError,
    );
  }));

test("compareAndSet ignores the order of a Set or a Map", () =>
  withClients(async (node) => {
    const cell = await node.open(defineCell("cell", raw));
    const of = (...ids: number[]) => [new Set(ids), new Map(ids.map((id) => [id, { id }]))];
    await cell.set(of(1, 2));
    expect(await cell.compareAndSet(of(3, 1), "next")).toBe(false);
    expect(await cell.compareAndSet(of(2, 1), "next")).toBe(true);
  }));

test("cells, lists and priority queues refuse such a write too", () =>
  withClients(async (node) => {
    const old = { schema: Old };
    const cell = await node.open(defineCell("cell", raw));
    const list = await node.open(defineList("list", raw));
    const ranks = await node.open(definePriorityQueue("ranks", raw));
    await Promise.all([
      cell.set(stored),
      list.push(stored),
      ranks.set("a", stored, { priority: 1 }),
    ]);
    const writes = [
      async () => (await node.open(defineCell("cell", old))).update(() => noted),
      async () => (await node.open(defineList("list", old))).compareAndSet(0, read, noted),
      async () =>
        (await node.open(definePriorityQueue("ranks", old))).compareAndSet("a", read, noted),
    ];
    for (const write of writes) await expect(write()).rejects.toMatchObject(refusal);
    const values = [await cell.get(), await list.at(0), (await ranks.get("a"))?.value];
    expect(values).toEqual([stored, stored, stored]);
  }));
