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
const kept = { ...stored, note: "called" };

const ways: Record<string, (node: Client, next: Old) => Promise<unknown>> = {
  update: async (node, next) => (await node.open(Orders)).update("7", () => next),
  compareAndSet: async (node, next) => (await node.open(Orders)).compareAndSet("7", read, next),
  "a transaction": (node, next) =>
    node.transaction(async (tx) => {
      await tx.open(Orders).get("7");
      await tx.open(Orders).set("7", next);
    }),
};

test.each(Object.entries(ways))(
  "%s keeps a field with a fallback, unless it changes it",
  (_, write) =>
    withClients(async (node) => {
      const current = await node.open(defineMap("orders", raw));
      await current.set("7", stored);
      await write(node, noted);
      expect(await current.get("7")).toEqual(kept);
      await current.set("7", stored);
      await write(node, { ...read, status: "paid" });
      expect(await current.get("7")).toEqual({ ...stored, status: "paid" });
    }),
);

test('a plain set after a get is refused, unless the definition says "drop"', () =>
  withClients(async (node) => {
    const current = await node.open(defineMap("orders", raw));
    await current.set("7", { status: "refunded", note: "" });
    const orders = await node.open(Orders);
    await orders.get("7");
    await expect(orders.set("7", noted)).rejects.toMatchObject({
      code: "REJECTED",
      data: { reason: "unknown-fields", fields: ["status"] },
    });
    const cache = await node.open(defineMap("orders", { schema: Old, unknownFields: "drop" }));
    await cache.update("7", () => noted);
    expect(await current.get("7")).toEqual(noted);
  }));

test("a generated fallback is not written back", () =>
  withClients(async (node) => {
    let count = 0;
    const schema = z.object({ id: z.number().catch(() => ++count), note: z.string() });
    const Numbered = defineMap("orders", { schema });
    const current = await node.open(defineMap("orders", raw));
    await current.set("7", { id: "A-7", note: "" });
    await (await node.open(Numbered)).update("7", (order) => ({ ...order, note: "first" }));
    expect(await current.get("7")).toEqual({ id: "A-7", note: "first" });
    await node.transaction(async (tx) => {
      const order = await tx.open(Numbered).get("7");
      for (const note of ["second", "third"])
        await tx.open(Numbered).set("7", { id: order?.id ?? 0, note });
    });
    expect(await current.get("7")).toEqual({ id: "A-7", note: "third" });
  }));

test("cells, lists and priority queues keep such a field too", () =>
  withClients(async (node) => {
    const old = { schema: Old };
    const cell = await node.open(defineCell("cell", raw));
    const list = await node.open(defineList("list", raw));
    const ranks = await node.open(definePriorityQueue("ranks", raw));
    await Promise.all([cell.set(stored), list.push(stored), ranks.set(1, "a", stored)]);
    await (await node.open(defineCell("cell", old))).update(() => noted);
    await (await node.open(defineList("list", old))).compareAndSet(0, read, noted);
    await (await node.open(definePriorityQueue("ranks", old))).compareAndSet("a", read, noted);
    const values = [await cell.get(), await list.at(0), (await ranks.get("a"))?.value];
    expect(values).toEqual([kept, kept, kept]);
  }));
