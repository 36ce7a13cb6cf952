import { discovery } from "@mosaik/discovery";
import { downloadSnapshot, groups, uploadSnapshot } from "@mosaik/groups";
import { memoryStorage } from "@mosaik/groups/memory";
import { diagnostics } from "@mosaik/transport";
import * as v from "valibot";
import { expect, test } from "vitest";
import type { NodeInit } from "../../../discovery/test/simulated-network.ts";
import { modelEngine } from "../../src/engine/disk/memory/index.ts";
import { call } from "../../src/engine/operation.ts";
import { defineMap, keyspaceClient } from "../../src/index.ts";
import { type DataNodeWiring, wiredDataNode } from "../../src/internal.ts";
import { latestLevel } from "../../src/server/kinds.ts";
import { moveData } from "../../src/server/mover/mover.ts";
import { type Cluster, inCluster, type Server } from "../cluster.ts";
import { newWrite, nextLevel, nextRelease } from "./next-release.ts";

const Stock = defineMap("stock", { schema: v.number() });
const next = { registry: nextRelease };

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

async function restore(node: Inspectable, backup: Uint8Array[]): Promise<void> {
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
      await expect(restore(old, later)).rejects.toThrow(
        `this release knows only level ${latestLevel}`,
      );
      await expect(restore(upgraded, later)).rejects.toThrow(`is still at level ${latestLevel}`);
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

test("a set moves only to a space that has reached the level of its source", () =>
  inCluster(async (cluster) => {
    const source = await cluster.dataNode({ ...next, founders: 1 });
    const target = await cluster.dataNode({ founders: 1, space: "orders" });
    await cluster.until(() => source.data.client.spaces().includes("orders"), 60_000);
    await (await source.open(Stock)).set("nail", 1);
    const move = () => moveData(source.data.client, { collections: ["stock"], to: "orders" });
    await expect(move()).rejects.toThrow('upgrade all data nodes of "orders" first');
    await target.close();
    const upgraded = await cluster.restart(target, {}, next);
    await cluster.until(() => levelOf(upgraded) === nextLevel, 20_000);
    expect(await move()).toMatchObject({ entries: 1 });
  }));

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
