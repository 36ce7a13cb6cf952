import { discovery } from "@mosaik/discovery";
import { downloadSnapshot, groups, uploadSnapshot } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { createLogger } from "@mosaik/primitives";
import { diagnostics } from "@mosaik/transport";
import * as v from "valibot";
import { expect, test } from "vitest";
import type { NodeInit } from "../../../discovery/test/simulated-network.ts";
import { modelEngine } from "../../src/engine/disk/memory/index.ts";
import { deleteEntry } from "../../src/engine/entry-operations.ts";
import { call } from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { defineMap, keyspaceClient } from "../../src/index.ts";
import { type DataNodeWiring, wiredDataNode } from "../../src/internal.ts";
import { builtInKinds, latestLevel } from "../../src/server/kinds.ts";
import { moveData } from "../../src/server/mover/mover.ts";
import { type Cluster, inCluster, leaderOf, type Server } from "../cluster.ts";
import { newWrite, nextLevel, nextRelease, releaseAfterNext } from "./next-release.ts";

const Stock = defineMap("stock", { schema: v.number() });
const next = { registry: nextRelease };
const previous = { registry: new Registry(builtInKinds, latestLevel) };

/** Starts a data node that can take and restore backups. */
function startInspectable(cluster: Cluster, options: DataNodeWiring, init?: NodeInit) {
  return cluster.start(
    {
      discovery: discovery(),
      groups: groups(),
      diagnostics: diagnostics(),
      dataNode: wiredDataNode({ engine: modelEngine, storage: cluster.newStorage(), ...options }),
      ...keyspaceClient(),
    },
    init,
  );
}

type Inspectable = Awaited<ReturnType<typeof startInspectable>>;

function levelOf({ dataNode }: Server | Inspectable): number | undefined {
  return dataNode.group.status.value.machineVersion;
}

function untilSettled(cluster: Cluster, ...nodes: (Server | Inspectable)[]): Promise<unknown> {
  return cluster.until(() => nodes.every(({ dataNode }) => dataNode.settled), 60_000);
}

async function backUp(node: Inspectable): Promise<Uint8Array[]> {
  await using inspection = await node.diagnostics.inspect(node.peer);
  const parts: Uint8Array[] = [];
  for await (const part of downloadSnapshot(inspection, node.dataNode.group.id)) parts.push(part);
  return parts;
}

async function restore(
  node: Inspectable,
  backup: Uint8Array[] | AsyncIterable<Uint8Array>,
): Promise<void> {
  await using inspection = await node.diagnostics.inspect(node.peer);
  await uploadSnapshot(inspection, node.dataNode.group.id, backup);
}

test("a new space begins at the latest level, and tells a data node of the previous release what to do", () =>
  inCluster(async (cluster) => {
    const founder = await cluster.dataNode({ ...next, founders: 2 });
    await cluster.dataNode({ ...next, founders: 2 });
    expect(await founder.data.client.run(call(Stock, newWrite, null))).toBe(nextLevel);
    const { dataNode } = await cluster.dataNode({ founders: 2 });
    const alarm = () => dataNode.spaces.get("default")?.group.status.value.alarms[0];
    await cluster.until(() => alarm() !== undefined, 60_000);
    expect(alarm()?.reason).toBe(
      `the group is at level ${nextLevel}, and this member knows ${latestLevel}: install the release of the others`,
    );
  }));

test.each(["disk", "memory"])(
  "a space refuses a backup of a later level, and a restore during a rollout keeps its level (%s)",
  { tags: "slow" },
  async (where) => {
    const storage = () => (where === "memory" ? { storage: memoryStorage() } : {});
    let later: Uint8Array[] = [];
    await inCluster(async (cluster) => {
      const node = await startInspectable(cluster, { ...next, ...storage(), founders: 1 });
      await (await node.open(Stock)).set("nail", 2);
      later = await backUp(node);
      await restore(node, later);
    });
    await inCluster(async (cluster) => {
      const old = await startInspectable(cluster, { ...storage(), founders: 2 });
      const upgraded = await startInspectable(cluster, { ...next, ...storage(), founders: 2 });
      const stock = await old.open(Stock);
      await stock.set("nail", 1);
      await expect(restore(old, later)).rejects.toMatchObject({
        code: "INCOMPATIBLE",
        message: expect.stringMatching(
          `^on ${old.peer.slice(0, 8)}.* this release knows only level ${latestLevel}`,
        ),
      });
      await expect(restore(upgraded, later)).rejects.toMatchObject({
        code: "INCOMPATIBLE",
        message: expect.stringContaining(`is still at level ${latestLevel}`),
      });
      await restore(upgraded, await backUp(upgraded));
      await cluster.sleep(70_000);
      await untilSettled(cluster, old, upgraded);
      expect([old, upgraded].map(levelOf)).toEqual([latestLevel, latestLevel]);
      expect(await stock.get("nail")).toBe(1);
    });
  },
);

test("a backup of an earlier level rises to the level of its destination", () =>
  inCluster(async (cluster) => {
    const old = await startInspectable(cluster, { founders: 1 });
    await (await old.open(Stock)).set("nail", 1);
    const backup = await backUp(old);
    await old.close();
    const upgraded = await startInspectable(
      cluster,
      { ...next, founders: 1 },
      { seededWith: "none" },
    );
    await untilSettled(cluster, upgraded);
    await restore(upgraded, backup);
    expect(await (await upgraded.open(Stock)).get("nail")).toBe(1);
    expect(levelOf(upgraded)).toBe(nextLevel);
  }));

test.each(["closed", "killed"])(
  "data nodes that were %s jump over two levels at once, and replay their journals by the old rules",
  (how) =>
    inCluster(async (cluster) => {
      const nodes = await cluster.dataNodes();
      const client = await cluster.client();
      const stock = await client.open(Stock);
      await stock.set("nail", 1);
      const deleteMissing = () => client.data.client.run(call(Stock, deleteEntry, "missing"));
      expect(await deleteMissing()).toBe(false);
      if (how === "closed") await Promise.all(nodes.map((node) => node.close()));
      else for (const node of nodes) cluster.kill(node);

      const later = { registry: releaseAfterNext };
      const upgraded = await Promise.all(nodes.map((node) => cluster.restart(node, {}, later)));
      await cluster.until(() => upgraded.every((node) => levelOf(node) === nextLevel + 1), 60_000);
      expect(await stock.get("nail")).toBe(1);
      // What the skipped level has brought is in force too.
      expect(await deleteMissing()).toBe(true);
      expect(await client.data.client.run(call(Stock, newWrite, null))).toBe(nextLevel + 1);

      const [first] = upgraded;
      if (first === undefined) return expect.unreachable();
      await first.close();
      await expect(cluster.restart(first, {}, next)).rejects.toThrow("knows only level");
    }),
);

test("a backup jumps over two levels at once", () =>
  inCluster(async (cluster) => {
    const old = await startInspectable(cluster, { founders: 1 });
    await (await old.open(Stock)).set("nail", 1);
    const backup = await backUp(old);
    await old.close();
    const options = { registry: releaseAfterNext, founders: 1 };
    const upgraded = await startInspectable(cluster, options, { seededWith: "none" });
    await untilSettled(cluster, upgraded);
    await restore(upgraded, backup);
    expect(await (await upgraded.open(Stock)).get("nail")).toBe(1);
    expect(levelOf(upgraded)).toBe(nextLevel + 1);
  }));

test("a set moves only to a space that has reached the level of its source", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const source = await cluster.dataNode({ ...next, founders: 1 });
    const target = await cluster.dataNode({ founders: 1, space: "orders" });
    await cluster.until(() => source.data.client.spaces().served.includes("orders"), 60_000);
    await (await source.open(Stock)).set("nail", 1);
    const move = () => moveData(source.data.client, { collections: ["stock"], to: "orders" });
    await expect(move()).rejects.toThrow('upgrade all data nodes of "orders" first');
    await target.close();
    const upgraded = await cluster.restart(target, {}, next);
    await cluster.until(() => levelOf(upgraded) === nextLevel, 20_000);
    expect(await move()).toMatchObject({ entries: 1 });
  }),
);

test("an unused key space in memory gives way to a key space of an earlier level", () =>
  inCluster(async (cluster) => {
    const old = await cluster.dataNode({ founders: 1, storage: memoryStorage() });
    await (await old.open(Stock)).set("nail", 1);
    const alone = await cluster.dataNode(
      { ...next, founders: 1, storage: memoryStorage() },
      { seededWith: "none" },
    );
    await cluster.until(() => levelOf(alone) === nextLevel, 20_000);
    await cluster.client(); // It knows both, and so introduces them.
    await cluster.until(() => old.dataNode.group.status.value.members.length === 2, 60_000);
    await untilSettled(cluster, old, alone);
    expect(levelOf(alone)).toBe(latestLevel);
  }));

test(
  "a leader that has stored a raise alone drops it when the others have gone back",
  { tags: "slow" },
  () =>
    inCluster(
      async (cluster) => {
        const nodes: Server[] = [await cluster.dataNode(next), await cluster.dataNode(next)];
        const old = await cluster.dataNode();
        await untilSettled(cluster, ...nodes, old);
        await old.close();
        await cluster.sleep(5_000);
        const leader = leaderOf(nodes);
        const { status } = leader.dataNode.group;
        const beforeRaise = status.value.lastPosition;
        const others: Server[] = [
          ...nodes.filter((one) => one !== leader),
          await cluster.restart(old, {}, next),
        ];
        await cluster.until(() => status.value.lastPosition > beforeRaise, 20_000);
        for (const node of others) cluster.kill(node);
        await cluster.sleep(100);
        cluster.kill(leader);
        const back = await Promise.all(others.map((node) => cluster.restart(node, {}, previous)));
        await cluster.within(30_000, Promise.all(back.map((node) => node.data.list())));
        await expect(cluster.restart(leader, {}, previous)).rejects.toThrow("knows only level");

        const returned = await cluster.restart(leader, {}, next);
        await untilSettled(cluster, returned, ...back);
        await returned.close();
        back.push(await cluster.restart(leader, {}, previous));
        await untilSettled(cluster, ...back);
        expect(back.map(levelOf)).toEqual([latestLevel, latestLevel, latestLevel]);
      },
      { latencyMs: [20, 25] },
    ),
);

test(
  "a former member of the previous release is not added again, and is told why",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const old = await cluster.dataNode({ founders: 1, storage: memoryStorage() });
      await untilSettled(cluster, old);
      const start = () => cluster.dataNode({ ...next, founders: 1, storage: memoryStorage() });
      const nodes = [await start(), await start(), await start()];
      await untilSettled(cluster, old, ...nodes);
      await cluster.sleep(5_000);
      cluster.pause(old);
      await cluster.until(() => nodes.every((node) => levelOf(node) === nextLevel), 120_000);
      const sizes = new Set([3]);
      leaderOf(nodes).dataNode.group.status.subscribe(({ members }) => sizes.add(members.length));
      cluster.resume(old);
      await cluster.sleep(30_000);
      expect([...sizes]).toEqual([3]);
      expect(old.dataNode.group.status.value.alarms[0]?.reason).toContain(
        `the group is at level ${nextLevel}`,
      );
    }),
);

test("a restore is refused if the level rises during its upload", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const node = await startInspectable(cluster, { ...next, founders: 2 });
    const old = await cluster.dataNode({ founders: 2 });
    await untilSettled(cluster, node, old);
    const backup = await backUp(node);
    async function* slowly() {
      yield* backup.slice(0, -1);
      await cluster.sleep(500);
      await old.close();
      await cluster.restart(old, {}, next);
      await cluster.until(() => levelOf(node) === nextLevel, 20_000);
      yield* backup.slice(-1);
    }
    await expect(restore(node, slowly())).rejects.toThrow("has changed during this upload");
    await restore(node, backup);
    expect(levelOf(node)).toBe(nextLevel);
  }),
);

test.each([
  ["with a log", 1],
  ["without a log", 3],
])(
  "a restore on a data node %s waits for an old one, even across a restart",
  { tags: "slow" },
  async (_, founders) => {
    let backup: Uint8Array[] = [];
    await inCluster(async (cluster) => {
      const source = await startInspectable(cluster, { founders: 1 });
      await (await source.open(Stock)).set("nail", 1);
      backup = await backUp(source);
    });
    await inCluster(async (cluster) => {
      const old = await cluster.dataNode({ founders });
      await cluster.sleep(5_000);
      const options = { ...next, founders, storage: cluster.newStorage() };
      const init = { secretKey: new Uint8Array(32).fill(7) };
      const node = await startInspectable(cluster, options, init);
      await cluster.sleep(15_000);
      cluster.pause(old);
      await restore(node, backup);
      cluster.kill(old);
      expect(levelOf(node)).toBe(latestLevel);
      await node.close();
      const restarted = await startInspectable(cluster, options, init);
      await cluster.sleep(20_000);
      expect(levelOf(restarted)).toBe(latestLevel);
      await cluster.until(() => levelOf(restarted) === nextLevel, 60_000);
    });
  },
);

test.each(["is upgraded", "gets a rival"])(
  "a space keeps its only replica until the old data node that could take it %s",
  { tags: "slow" },
  (how) =>
    inCluster(async (cluster) => {
      const options = { founders: 1, replicas: 1 };
      const holder = await cluster.dataNode({ ...options, ...next });
      const stock = await (await cluster.client()).open(Stock);
      await stock.set("nail", 1);
      const old = await cluster.dataNode(options);
      await cluster.sleep(5_000);
      await expect(holder.dataNode.leave()).rejects.toThrow("upgrade that data node");
      expect(old.dataNode.spaces.has("default")).toBe(false);
      expect(holder.dataNode.group.status.value.members).toMatchObject([{ peer: holder.peer }]);
      await stock.set("nail", 2);
      if (how === "is upgraded") {
        await old.close();
        await cluster.restart(old, {}, next);
      } else await cluster.dataNode({ ...options, ...next });
      await cluster.within(60_000, holder.dataNode.leave());
      await holder.close();
      expect(await stock.get("nail")).toBe(2);
    }),
);

test(
  "an old holder that has missed a restore and the rise is told why it gets no copy",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const node = await startInspectable(cluster, { ...next, founders: 2 });
      const old = await cluster.dataNode({ founders: 2 });
      await untilSettled(cluster, node, old);
      const backup = await backUp(node);
      cluster.kill(old);
      await restore(node, backup);
      await cluster.until(() => levelOf(node) === nextLevel, 90_000);
      const lines: string[] = [];
      const log = createLogger((level, _name, text) => void (level === "warn" && lines.push(text)));
      const returned = await cluster.restart(old, { log });
      await cluster.sleep(70_000);
      expect(lines.join()).toContain(`the group is at level ${nextLevel}`);
      expect(lines.join()).not.toContain("start the other");
      await returned.close();
      const upgraded = await cluster.restart(old, {}, next);
      await cluster.until(
        () => upgraded.dataNode.spaces.get("default")?.group.status.value.online === true,
        30_000,
      );
    }),
);

test(
  "an old data node in memory logs its refusal once, and does not ask for other members",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      await untilSettled(
        cluster,
        await cluster.dataNode({ ...next, founders: 1, storage: memoryStorage() }),
      );
      const lines: string[] = [];
      const log = createLogger((level, _name, text) => void (level === "warn" && lines.push(text)));
      await cluster.dataNode({ storage: memoryStorage() }, { log });
      await cluster.sleep(70_000);
      expect(lines.filter((line) => line.includes("is at level"))).toHaveLength(1);
      expect(lines.join()).not.toContain("start the other");
    }),
);
