/** @module-tag slow */

import { silentLogger } from "@mosaik/primitives";
import { defineEventLog, defineQueue } from "mosaik";
import { createTestNode, type TestNode } from "mosaik/testing";
import { beforeEach, expect, it } from "vitest";
import { z } from "zod";
import { createOutbox } from "../../src/postgres/index.ts";
import { startTwoSpaces } from "../stores/cluster.ts";
import { db, neverDeleting, resetDatabase } from "./pglite.ts";
import { countReceipts } from "./receipts.ts";

const logs = {
  default: defineEventLog("orders", { schema: z.string() }),
  events: defineEventLog("clicks", { schema: z.string(), space: "events" }),
};

beforeEach(resetDatabase);

const append = (node: TestNode, space: keyof typeof logs, text = "a") =>
  db.transaction((tx) => createOutbox(node).append(tx, logs[space], text));
const lengthOf = async (node: TestNode, space: keyof typeof logs) =>
  (await (await node.open(logs[space])).status()).nextOffset;
const rowsLeft = async () =>
  (await db.query<{ target: string; error: string }>("SELECT target, error FROM mosaik.outbox"))
    .rows;
const problemsOf = (node: TestNode) => node.status.value.problems.map(({ name }) => name);

it("one transaction reaches several spaces, and creates each target in that of its definition", async () => {
  await using site = await startTwoSpaces();
  const { node, cluster } = site;
  const outbox = createOutbox(node);
  const Mails = defineQueue("mails", { schema: z.string(), space: "events" });
  await db.transaction(async (tx) => {
    await outbox.add(tx, Mails, "ann");
    for (const log of Object.values(logs)) await outbox.append(tx, log, "a");
  });
  createOutbox(await cluster.addNode()).relay(db);
  await cluster.advance(3_000);
  expect(await rowsLeft()).toEqual([]);
  const places = await Promise.all(["mails", "clicks", "orders"].map(site.placeOf));
  expect(places).toEqual([["events"], ["events"], ["default"]]);
});

it("a data node that stands in for every space takes the rows of all", async () => {
  await using node = await createTestNode({ log: silentLogger });
  createOutbox(node).relay(db);
  await append(node, "events");
  await append(node, "default");
  await node.advance(1_000);
  expect([await lengthOf(node, "events"), await lengthOf(node, "default")]).toEqual([1, 1]);
});

it("a row that was added and not deleted is not added again after its target has moved", async () => {
  await using site = await startTwoSpaces();
  const { node, cluster } = site;
  await append(node, "default");
  const first = createOutbox(node).relay(neverDeleting);
  await cluster.advance(3_000);
  await cluster.advanceUntil(first.close());
  expect([await lengthOf(node, "default"), (await rowsLeft()).length]).toEqual([1, 1]);

  await site.move("events", "orders");
  createOutbox(await cluster.addNode()).relay(db);
  await cluster.advance(3_000);
  expect([await lengthOf(node, "default"), await rowsLeft()]).toEqual([1, []]);
  expect(await site.placeOf("orders##outbox.receipts")).toEqual(["events"]);
  expect(await countReceipts(node, logs.default)).toBe(0);
});

it.each([
  ["default", "events"],
  ["events", "default"],
] as const)("while %s is down, the rows for %s pass its backlog at once", async (down, up) => {
  await using site = await startTwoSpaces();
  const { node, cluster, dataNodes } = site;
  await Promise.all(Object.values(logs).map((log) => node.open(log)));
  const first = createOutbox(node).relay(db);
  const second = await cluster.addNode();
  for (const space of [down, up]) await append(node, space);
  await cluster.advance(3_000);
  cluster.crash(dataNodes[down]);
  await append(node, down);
  await db.exec(`INSERT INTO mosaik.outbox (target, payload)
    SELECT target, payload FROM mosaik.outbox, generate_series(1, 999)`);

  let length = 1;
  async function expectToPass(): Promise<void> {
    for (let round = 0; round < 4; round++) {
      await append(node, up);
      await cluster.advance(300);
      expect(await lengthOf(node, up)).toBe(++length);
      await cluster.advance(5_000);
    }
  }
  await expectToPass();
  // So they do for a relay that starts during the outage.
  await cluster.advanceUntil(first.close());
  createOutbox(second).relay(db);
  await cluster.advance(2_000);
  await expectToPass();

  await cluster.restart(dataNodes[down]);
  await cluster.advance(30_000);
  expect([await lengthOf(node, down), await rowsLeft()]).toEqual([1_001, []]);
  expect(problemsOf(second)).toEqual([]);
});

it("the rows of a frozen target wait without delaying others, and follow it", async () => {
  await using site = await startTwoSpaces();
  const { node, cluster } = site;
  const Mails = defineQueue("mails", { schema: z.string() });
  createOutbox(node).relay(db);
  for (const space of ["default", "events"] as const) await append(node, space);
  await cluster.advance(3_000);
  await site.freeze("events", "orders");
  await append(node, "default");
  await append(node, "events");
  await db.transaction((tx) => createOutbox(node).add(tx, Mails, "ann"));
  await cluster.advance(500);
  expect(await rowsLeft()).toEqual([{ target: "orders", error: null }]);

  await cluster.advance(5_000); // The leader would call the move off after seven seconds.
  await site.move("events", "orders");
  await cluster.advance(5_000);
  expect([await lengthOf(node, "default"), await rowsLeft()]).toEqual([2, []]);
  expect(problemsOf(node)).toEqual([]);
});

it("a full space has its rows held, and the others pass", async () => {
  await using site = await startTwoSpaces({ quotaBytes: 1_048_576 });
  const { node, cluster } = site;
  for (let count = 0; count < 4; count++) await append(node, "events", "x".repeat(400_000));
  await append(node, "default");
  createOutbox(node).relay(db);
  await cluster.advance(3_000);
  expect(await lengthOf(node, "default")).toBe(1);
  const held = { target: "clicks", error: expect.stringMatching(/^QUOTA_EXCEEDED/) };
  expect(await rowsLeft()).toEqual([held, held]);
});

it("rows with a misspelt space are held, and follow the first row of the corrected definition", async () => {
  await using site = await startTwoSpaces();
  const { node, cluster } = site;
  const outbox = createOutbox(node);
  const Misspelt = defineEventLog("clicks", { schema: z.string(), space: "evnets" });
  await db.transaction((tx) => outbox.append(tx, Misspelt, "a"));
  await db.exec(`INSERT INTO mosaik.outbox (target, payload)
    SELECT target, payload FROM mosaik.outbox, generate_series(1, 299)`);
  outbox.relay(db);
  await cluster.advance(30_000);
  const errors = new Set((await rowsLeft()).map(({ error }) => error));
  expect([...errors]).toEqual([expect.stringMatching(/^UNAVAILABLE.*evnets.*events/)]);
  expect(problemsOf(node)).toContain("outbox.held");

  await append(node, "events");
  await cluster.advance(30_000);
  // The backoff of held rows follows PostgreSQL's clock, which virtual time does not move.
  await db.exec("UPDATE mosaik.outbox SET retry_at = now() WHERE error IS NOT NULL");
  await cluster.advance(15_000);
  expect([await lengthOf(node, "events"), await rowsLeft()]).toEqual([301, []]);
  expect(problemsOf(node)).toEqual([]);
});

it("a relay stops reporting the outage of a space in which another relay leads", async () => {
  await using site = await startTwoSpaces();
  const { node, cluster, dataNodes } = site;
  const majority = [
    await cluster.addNode({ space: "events" }),
    await cluster.addNode({ space: "events" }),
  ];
  await node.open(logs.events);
  createOutbox(node).relay(db);
  await cluster.advance(5_000);
  // This relay takes over the lead in `events`, and then reads no more rows.
  createOutbox(await cluster.addNode(), { notify: false }).relay(db, { pollIntervalMs: 60_000 });
  await cluster.advance(1_000);
  cluster.partition([node, dataNodes.default]);
  await cluster.advance(15_000);
  cluster.heal();
  await cluster.advance(5_000);
  await append(node, "events");
  await cluster.advance(1_000);
  for (const each of majority) cluster.pause(each);
  await cluster.advance(13_000);
  expect(problemsOf(node)).toContain("outbox.stalled");
  for (const each of majority) cluster.resume(each);
  await cluster.advance(10_000);
  expect(problemsOf(node)).toEqual([]);
});

it("a relay goes on after its target was dropped, and refuses a name that is too long", async () => {
  await using node = await createTestNode({ log: silentLogger });
  createOutbox(node).relay(db);
  await append(node, "default");
  await node.advance(1_000);
  await node.data.drop("orders");
  expect(await node.data.list()).toEqual([]);
  await append(node, "default");
  await node.advance(1_000);
  expect([await lengthOf(node, "default"), problemsOf(node)]).toEqual([1, []]);

  const Long = defineQueue("x".repeat(112), { schema: z.string() });
  const adding = db.transaction((tx) => createOutbox(node).add(tx, Long, "ann"));
  await expect(adding).rejects.toThrow(/at most 111 characters/);
});
