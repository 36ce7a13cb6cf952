/** @module-tag slow */

import { silentLogger } from "@mosaik/primitives";
import { defineQueue } from "mosaik";
import { createTestCluster, createTestNode, type TestNode } from "mosaik/testing";
import { beforeEach, expect, it } from "vitest";
import { z } from "zod";
import { downloadSnapshot, uploadSnapshot } from "../../../groups/src/index.ts";
import { createOutbox, type OutboxNode, outboxSql } from "../../src/postgres/index.ts";
import { startTwoSpaces } from "../stores/cluster.ts";
import { db, intercepted, resetDatabase } from "./pglite.ts";

const Mails = defineQueue("mails", { schema: z.string() });

beforeEach(resetDatabase);

/** All test nodes have the same network name, and the seed decides the cluster id of their data. */
const startWithData = (seed: number) => createTestNode({ seed, log: silentLogger });

function renamed(node: TestNode, name: string): OutboxNode {
  return { network: name, data: node.data, lead: node.lead, discovery: node.discovery };
}

const send = (node: OutboxNode, queue = Mails) =>
  db.transaction((tx) => createOutbox(node).add(tx, queue, "ann"));
const waitingIn = async (node: TestNode, queue = Mails) =>
  (await (await node.open(queue)).counts()).waiting;
const problemsOf = (node: TestNode) => node.status.value.problems.map(({ name }) => name);
const rowsLeft = async () => (await db.query("SELECT attempts FROM mosaik.outbox")).rows;

async function recordedSpaces(): Promise<string[]> {
  const sql =
    "SELECT jsonb_object_keys(cluster_ids) AS space FROM mosaik.outbox_owner ORDER BY space";
  return (await db.query<{ space: string }>(sql)).rows.map(({ space }) => space);
}

/** Runs a relay for long enough to bind the table. */
async function bindTo(node: TestNode): Promise<void> {
  const relay = createOutbox(node).relay(db);
  await node.advance(3_000);
  await node.advanceUntil(relay.close());
}

it("the first insert gives the table to its network, and the data nodes are not asked", async () => {
  await using cluster = await createTestCluster({ log: silentLogger });
  const node = await cluster.addNode();
  for (const dataNode of cluster.dataNodes) cluster.crash(dataNode);
  await send(renamed(node, "shop's"));
  await expect(send(renamed(node, "blog"))).rejects.toMatchObject({
    code: "WRONG_NETWORK",
    message: expect.stringMatching(
      /belongs to the network "shop's", so nothing was added for "blog"/,
    ),
  });
  expect(await rowsLeft()).toHaveLength(1);
});

it("a table belongs to the network that has created it, whoever calls createTable later", async () => {
  await using node = await startWithData(1);
  await db.exec("DROP SCHEMA mosaik CASCADE");
  for (const name of ["shop", "blog"]) await createOutbox(renamed(node, name)).createTable(db);
  await db.exec(outboxSql());
  await expect(send(renamed(node, "blog"))).rejects.toThrow(/belongs to the network "shop"/);
});

it.each([
  ["another network name", "blog", /belongs to the network "test", and this is "blog"/],
  ["the same name and other data", "test", /also named "test", but has other data/],
])("a relay with %s leaves the rows alone, and says why", async (_, name, reason) => {
  await using shop = await startWithData(1);
  await using other = await startWithData(2);
  await bindTo(shop);
  await send(shop);
  createOutbox(renamed(other, name)).relay(db);
  await other.advance(10_000);
  expect(other.status.value.problems).toMatchObject([
    { name: "outbox.refused", message: expect.stringMatching(reason) },
  ]);
  expect([await other.data.list(), await rowsLeft()]).toEqual([[], [{ attempts: 0 }]]);

  createOutbox(shop).relay(db);
  await shop.advance(1_000);
  expect(await waitingIn(shop)).toBe(1);
});

it("a laptop is refused by a table whose data has no default space", async () => {
  await using laptop = await startWithData(2);
  await db.exec(
    `INSERT INTO mosaik.outbox_owner (network, cluster_ids) VALUES ('test', '{"jobs": "7"}')`,
  );
  await send(laptop);
  createOutbox(laptop).relay(db);
  await laptop.advance(10_000);
  expect([problemsOf(laptop), await laptop.data.list()]).toEqual([["outbox.refused"], []]);
});

it("a space that has come back empty gets no rows, and the other spaces get theirs", async () => {
  await using site = await startTwoSpaces();
  const { node, cluster } = site;
  const Clicks = defineQueue("clicks", { schema: z.string(), space: "events" });
  await bindTo(node);
  await db.exec(`UPDATE mosaik.outbox_owner SET cluster_ids = cluster_ids || '{"events": "lost"}'`);
  for (const queue of [Mails, Clicks]) await send(node, queue);
  createOutbox(node).relay(db);
  await cluster.advance(10_000);
  expect([await waitingIn(node), await waitingIn(node, Clicks)]).toEqual([1, 0]);
  expect([problemsOf(node), await rowsLeft()]).toEqual([["outbox.refused"], [{ attempts: 0 }]]);
});

it("a restore into new data nodes keeps the table, even if the backup is older than its first relay", async () => {
  await using lost = await createTestCluster({ seed: 1, dataNodes: 1, log: silentLogger });
  const former = await lost.leader();
  const backup: Uint8Array[] = [];
  async function onGroup(
    node: TestNode,
    act: (
      ...given: [Parameters<typeof uploadSnapshot>[0], Parameters<typeof uploadSnapshot>[1]]
    ) => Promise<unknown>,
  ): Promise<void> {
    await using inspection = await node.diagnostics.inspect(node.peer);
    await node.advanceUntil(act(inspection, node.dataNode?.group.id ?? expect.unreachable()));
  }
  await onGroup(former, async (inspection, group) => {
    for await (const part of downloadSnapshot(inspection, group)) backup.push(part);
  });
  await bindTo(former);
  await send(former);

  await using fresh = await createTestCluster({ seed: 2, dataNodes: 1, log: silentLogger });
  const early = await fresh.addNode();
  createOutbox(early).relay(db);
  await fresh.advance(5_000);
  expect([problemsOf(early), await rowsLeft()]).toEqual([["outbox.refused"], [{ attempts: 0 }]]);
  fresh.crash(early);

  await onGroup(await fresh.leader(), (inspection, group) =>
    uploadSnapshot(inspection, group, backup),
  );
  await fresh.advance(10_000);
  const node = await fresh.addNode();
  createOutbox(node).relay(db);
  await fresh.advance(10_000);
  expect([await waitingIn(node), problemsOf(node)]).toEqual([1, []]);
});

it("bind gives the table and its rows to another network, and stops the relay that is running", async () => {
  await using shop = await startWithData(1);
  await using next = await startWithData(2);
  const store = renamed(next, "store");
  createOutbox(shop, { notify: false }).relay(db);
  await shop.advance(3_000);
  createOutbox(store).relay(db);
  await next.advance(3_000);
  await db.transaction((tx) => createOutbox(shop, { notify: false }).add(tx, Mails, "ann"));
  const found = await next.advanceUntil(createOutbox(store).bind(db));
  expect(found).toEqual({ formerNetwork: "test", waitingRows: 1 });

  await shop.advance(10_000);
  expect([problemsOf(shop), await waitingIn(shop)]).toEqual([["outbox.refused"], 0]);
  await expect(send(shop)).rejects.toThrow(/belongs to the network "store"/);
  await next.advance(3_000);
  expect([problemsOf(next), await waitingIn(next)]).toEqual([[], 1]);
});

it("a relay with takeOver takes the table from other data, but does not take it back", async () => {
  await using first = await startWithData(1);
  await using second = await startWithData(2);
  for (const node of [first, second]) {
    createOutbox(node, { notify: false }).relay(db, { takeOver: true });
    await node.advance(3_000);
  }
  await send(first);
  await first.advance(10_000);
  expect([problemsOf(first), await waitingIn(first)]).toEqual([["outbox.refused"], 0]);
  await second.advance(3_000);
  expect([problemsOf(second), await waitingIn(second)]).toEqual([[], 1]);
});

it("a relay leaves the table of another network alone before that network's first relay has run", async () => {
  await using node = await startWithData(1);
  await send(renamed(node, "shop"));
  createOutbox(node).relay(db);
  await node.advance(1_000);
  expect([problemsOf(node), await waitingIn(node)]).toEqual([["outbox.refused"], 0]);
});

it("a copy of the data under another network name is refused", async () => {
  await using node = await startWithData(1);
  await bindTo(node);
  await send(node);
  createOutbox(renamed(node, "staging")).relay(db);
  await node.advance(1_000);
  expect([problemsOf(node), await waitingIn(node)]).toEqual([["outbox.refused"], 0]);
});

it("a new space joins the owner only if a recorded space of its network has the recorded data", async () => {
  await using site = await startTwoSpaces();
  await bindTo(site.node);
  expect(await recordedSpaces()).toEqual(["default", "events"]);
  await db.exec(`UPDATE mosaik.outbox_owner SET cluster_ids = '{"default": "other"}'`);
  await bindTo(site.node);
  expect(await recordedSpaces()).toEqual(["default"]);
});

it("a takeover leaves no space to the former owner", async () => {
  await using node = await startWithData(1);
  await db.exec(
    `INSERT INTO mosaik.outbox_owner (network, cluster_ids) VALUES ('test', '{"jobs": "7"}')`,
  );
  createOutbox(node).relay(db, { takeOver: true });
  await node.advance(1_000);
  expect(await recordedSpaces()).toEqual(["default"]);
});

it("bind tries again if the owner changes just before its update", async () => {
  await using node = await startWithData(1);
  let updates = 0;
  const racing = intercepted(async (sql) => {
    if (sql.includes("outbox replace") && ++updates === 1)
      await db.exec("UPDATE mosaik.outbox_owner SET id = gen_random_uuid(), network = 'blog'");
    return db.exec(sql);
  });
  const { formerNetwork } = await node.advanceUntil(createOutbox(node).bind(racing));
  expect([formerNetwork, await recordedSpaces()]).toEqual(["blog", ["default"]]);
});

/** Replaces the tables by new tables with the same rows, as restoring a dump into the same database does. */
async function restoreDump(): Promise<void> {
  await db.exec(`ALTER SCHEMA mosaik RENAME TO dumped; ${outboxSql()}
    INSERT INTO mosaik.outbox OVERRIDING SYSTEM VALUE SELECT * FROM dumped.outbox;
    INSERT INTO mosaik.outbox_owner SELECT * FROM dumped.outbox_owner;
    DROP SCHEMA dumped CASCADE`);
}

it.each([
  ["run", 2],
  ["discard", 1],
] as const)(
  "a logical copy delivers nothing, even with takeOver, until bind says %s",
  async (waitingRows, jobs) => {
    await using node = await startWithData(1);
    const outbox = createOutbox(node);
    await send(node);
    await restoreDump();
    outbox.relay(db, { takeOver: true });
    await expect(node.advanceUntil(outbox.bind(db))).rejects.toMatchObject({
      code: "INVALID_CONFIG",
    });
    await expect(outbox.bind(db, { waitingRows: "drop" as never })).rejects.toThrow(TypeError);
    await node.advance(3_000);
    expect([problemsOf(node), await waitingIn(node)]).toEqual([["outbox.copied"], 0]);

    await node.advanceUntil(outbox.bind(db, { waitingRows }));
    await send(node);
    await node.advance(3_000);
    expect([problemsOf(node), await waitingIn(node), await rowsLeft()]).toEqual([[], jobs, []]);
  },
);

it("a leading relay stops when a dump is restored into its database", async () => {
  await using node = await startWithData(1);
  createOutbox(node).relay(db);
  await node.advance(3_000);
  await restoreDump();
  await send(node);
  await node.advance(3_000);
  expect([problemsOf(node), await waitingIn(node)]).toEqual([["outbox.copied"], 0]);
});

it("a relay does not claim a table whose restore has not yet reached the owner", async () => {
  await using node = await startWithData(1);
  await send(node);
  await db.exec(
    "DELETE FROM mosaik.outbox_owner; ALTER TABLE mosaik.outbox_owner DROP CONSTRAINT outbox_owner_pkey",
  );
  await bindTo(node);
  expect((await db.query("SELECT id FROM mosaik.outbox_owner")).rows).toEqual([]);
  expect(await waitingIn(node)).toBe(0);
});
