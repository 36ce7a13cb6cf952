import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, defineView, removeEntry } from "../../src/index.ts";
import { createTestCluster, createTestNode, type TestNode } from "../../src/testing.ts";
import { nextUnhandled } from "./unhandled.ts";

const Events = defineEventLog("events", { schema: z.string() });

/** Folds events such as "ann joins". It reads the view after each event, which must not hide a mistake. */
async function foldCustomers(node: TestNode, events: readonly string[], orders = 0) {
  const defaultRights = ["read"];
  const noRights: string[] = [];
  const Customers = defineView("customers", {
    from: Events,
    key: (event) => event.split(" ")[0],
    initial: () => ({ orders: Array.from({ length: orders }, () => 0), rights: noRights }),
    reduce: (entry, event) => {
      if (event.endsWith("joins")) entry.rights = defaultRights;
      if (event.endsWith("leaves")) entry.rights = noRights;
      if (event.endsWith("pushes")) entry.rights.push("admin");
      if (event.endsWith("copies")) entry.rights = [...entry.rights, "admin"];
      if (event.endsWith("meddles")) defaultRights.push("admin");
      return entry;
    },
  });
  const log = await node.open(Events);
  const view = node.views.fold(Customers);
  let rights: string[][] = [];
  for (const event of events) {
    await view.when.reaches((await log.append(event)).offset);
    rights = [...view.entries()].map(([, entry]) => entry.rights);
  }
  return rights;
}

const shared = 'the entry "ann" of the view "customers" shares with the entry "bob"';

test.each([
  { events: ["ann joins", "bob joins", "ann pushes"], orders: 3, message: shared },
  { events: ["ann joins", "bob joins", "ann pushes"], orders: 3_000, message: shared },
  { events: ["ann joins", "ann pushes", "bob joins"], orders: 3, message: shared },
  { events: ["ann joins", "bob meddles"], orders: 3, message: "without an event for that entry" },
  { events: ["ann leaves", "ann pushes"], orders: 3, message: "which `initial` of the view" },
])("changing an object of another entry fails the test: $events, $orders orders", async (row) => {
  const unhandled = nextUnhandled();
  const node = await createTestNode();
  await foldCustomers(node, row.events, row.orders);
  await expect(node.close()).rejects.toThrow(row.message);
  expect(String(await unhandled)).toContain(row.message);
});

test("entries may share a constant that reduce never changes", async () => {
  await using node = await createTestNode();
  const rights = await foldCustomers(node, ["ann joins", "bob joins", "ann copies", "ann pushes"]);
  expect(rights).toEqual([["read", "admin", "admin"], ["read"]]);
});

test("nodes and later folds may share initial values, parts of events and immutable instances", async () => {
  class Currency {
    lookups = 0; // like a cache, it is no part of the value
    toJSON() {
      this.lookups++;
      return "EUR";
    }
  }
  const defaults = { currency: new Currency(), notes: [] as string[] };
  const schema = z.string().transform((text) => ({ text, ...defaults }));
  const empty = { events: [] as z.output<typeof schema>[] };
  const Histories = defineView("histories", {
    from: defineEventLog("events", { schema }),
    key: ({ text }) => text.split(" ")[0],
    initial: () => empty,
    reduce: (entry, event) => {
      if (event.text.endsWith("leaves")) return removeEntry;
      if (event.text.endsWith("resets")) return empty;
      if (event.text.endsWith("spreads")) return { ...empty };
      entry.events.push(event);
      for (const { notes } of entry.events) notes.push(event.text);
      return entry;
    },
  });
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const [one, other] = [await cluster.addNode(), await cluster.addNode()];
  const log = await one.open(Events);
  for (const verb of ["buys", "resets", "buys", "spreads", "buys", "leaves", "buys", "buys"])
    for (const name of ["ann", "bob"]) await log.append(`${name} ${verb}`);
  for (const node of [one, other, one]) {
    await using view = node.views.fold(Histories);
    await view.catchUp();
    expect(view.size).toBe(2);
  }
});
