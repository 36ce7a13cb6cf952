import { downloadSnapshot, uploadSnapshot } from "@mosaik/groups";
import {
  DrainAction,
  PlacementSection,
  RecreateAction,
  RetireAction,
} from "@mosaik/store/internal";
import { defineMap, silentLogger } from "mosaik";
import { watchNetwork } from "mosaik/operations";
import { createTestCluster, type TestCluster, type TestNode } from "mosaik/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { collect } from "../../../store/test/jobs/setup.ts";

const mapIn = (space: string) => defineMap(`in-${space}`, { schema: z.string(), space });
const heldBy = (node: TestNode) => [...(node.dataNode?.spaces.keys() ?? [])];

async function membersOf(cluster: TestCluster, space: string) {
  const { dataNode } = await cluster.leader(space);
  return dataNode?.spaces.get(space)?.group.status.value.members ?? [];
}

async function addNodes(cluster: TestCluster, count: number, space: string | string[]) {
  const nodes: TestNode[] = [];
  while (nodes.length < count) nodes.push(await cluster.addNode({ space }));
  return nodes;
}

test("six data nodes hold more than three", { tags: "slow" }, async () => {
  const spaces = ["default", "a", "b", "c"];
  await using cluster = await createTestCluster({
    space: spaces,
    quotaBytes: 2_000_000,
    log: silentLogger,
  });
  const client = await cluster.addNode();
  let stored = 0;
  const fill = async (): Promise<number> => {
    // The spaces grow evenly, because a single one could take most of a machine.
    for (let before = -1; stored > before; ) {
      before = stored;
      for (const space of spaces) {
        const map = await client.open(mapIn(space));
        const add = () =>
          map.set(`${stored}`, "x".repeat(40_000)).then(
            () => true,
            () => false,
          );
        if (await add()) stored++;
      }
    }
    return stored;
  };
  // A machine has room for 49 entries, and each share ends with less than one entry of free room.
  expect(await fill()).toBeOneOf([46, 47, 48, 49]);
  await addNodes(cluster, 3, spaces);
  await cluster.advance(3_600_000);
  expect(cluster.dataNodes.map((node) => heldBy(node).length).sort()).toEqual([2, 2, 2, 2, 2, 2]);
  expect(await fill()).toBeGreaterThanOrEqual(64);
});

test("the default space has three voters among seven data nodes, even if five have founded it", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster({ dataNodes: 5 });
  await addNodes(cluster, 2, "default");
  const orders = await (await cluster.addNode()).open(mapIn("default"));
  await cluster.advance(10_000);
  const members = await membersOf(cluster, "default");
  expect(members.map(({ voting }) => voting)).toEqual([true, true, true]);
  expect(cluster.dataNodes.filter((node) => heldBy(node).length > 0)).toHaveLength(3);
  expect(cluster.dataNodes.map(({ dataNode }) => dataNode?.unreadySpace)).toEqual(
    Array(7).fill(undefined),
  );
  cluster.crash(await cluster.leader());
  await orders.set("a", "paid");
});

test("a holder that stays dead is replaced, and deletes its files when it returns", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster();
  const [dead] = cluster.dataNodes as [TestNode];
  const fourth = await cluster.addNode({ space: "default" });
  expect(heldBy(fourth)).toEqual([]);
  cluster.crash(dead);
  await cluster.advance(100_000);
  expect(heldBy(fourth)).toEqual([]);
  await cluster.advance(30_000);
  const peers = (await membersOf(cluster, "default")).map(({ peer }) => peer);
  expect(peers.sort()).toEqual(
    cluster.dataNodes
      .slice(1)
      .map(({ peer }) => peer)
      .sort(),
  );
  await cluster.restart(dead);
  await cluster.advance(3_000);
  expect([heldBy(dead), dead.dataNode?.unreadySpace]).toEqual([[], undefined]);
});

test("a data node that has left is given nothing again, also after a restart", {
  tags: "slow",
}, async () => {
  const spaces = ["default", "events"];
  await using cluster = await createTestCluster({ space: spaces, latencyMs: [20, 60] });
  const events = await (await cluster.addNode()).open(mapIn("events"));
  await events.set("a", "kept");
  for (const old of [...cluster.dataNodes]) {
    await expect(
      cluster.advanceUntil(old.dataNode?.leave() ?? Promise.reject()),
    ).rejects.toMatchObject({
      code: "REJECTED",
      message: expect.stringContaining("needs another data node for its 3 replicas"),
    });
    await cluster.addNode({ space: spaces });
    await cluster.advanceUntil(old.dataNode?.leave() ?? Promise.reject());
    expect(heldBy(old)).toEqual([]);
    await cluster.restart(old);
  }
  await cluster.advance(60_000);
  expect(cluster.dataNodes.map(heldBy)).toEqual([[], [], [], spaces, spaces, spaces]);
  expect(await events.get("a")).toBe("kept");
});

test("a restore neither revives a drain that was undone, nor undoes a later one", async () => {
  await using cluster = await createTestCluster();
  const leader = await cluster.leader();
  const { id } = leader.dataNode?.group ?? expect.unreachable();
  await using inspection = await leader.diagnostics.inspect(leader.peer);
  const drain = ({ peer }: TestNode, isDrained: boolean) =>
    cluster.advanceUntil(inspection.act(DrainAction, { peer, isDrained }));
  const [earlier, later] = (await addNodes(cluster, 2, "default")) as [TestNode, TestNode];
  await drain(earlier, true);
  const backup = await cluster.advanceUntil(collect(downloadSnapshot(inspection, id)));
  await drain(later, true);
  await drain(earlier, false);
  await cluster.advanceUntil(uploadSnapshot(inspection, id, backup));
  await cluster.advance(5_000);
  const { plan } = await cluster.advanceUntil(inspection.read(PlacementSection));
  expect(Object.keys(plan?.drains ?? {})).toEqual([later.peer]);
});

test("a holder that has missed the retirement of its space does not bring it back", {
  tags: "slow",
}, async () => {
  const spaces = ["default", "events"];
  await using cluster = await createTestCluster({ space: spaces });
  const former = await cluster.addNode();
  await (await former.open(mapIn("events"))).set("a", "old");
  await cluster.advanceUntil(former.close());
  const planner = await cluster.leader();
  const absent = cluster.dataNodes.find((node) => node !== planner) as TestNode;
  cluster.crash(absent);
  await cluster.advance(60_000);
  await using inspection = await planner.diagnostics.inspect(planner.peer);
  await cluster.advanceUntil(inspection.act(RetireAction, { space: "events", force: true }));
  await cluster.advanceUntil(inspection.act(RecreateAction, { space: "events" }));
  await cluster.addNode({ space: spaces });
  const client = await cluster.addNode();
  const events = await client.open(mapIn("events"));
  await events.set("b", "new");
  await cluster.restart(absent);
  await cluster.advance(30_000);
  const { problems } = await cluster.advanceUntil(watchNetwork(client).settle());
  expect(problems.filter(({ severity }) => severity === "error")).toEqual([]);
  expect([await events.get("a"), await events.get("b")]).toEqual([undefined, "new"]);
});

test.for(["default", "events"])(
  "the space %s is saved and restored while it is being copied to a new machine",
  { tags: "slow" },
  async (space) => {
    const spaces = ["default", "events"];
    await using cluster = await createTestCluster({ space: spaces, latencyMs: [20, 40] });
    const map = await (await cluster.addNode()).open(mapIn(space));
    for (let at = 0; at < 30; at++) await map.set(`${at}`, "x".repeat(100_000));
    await map.set("a", "saved");
    const leader = await cluster.leader(space);
    const { id } = leader.dataNode?.spaces.get(space)?.group ?? expect.unreachable();
    await using inspection = await leader.diagnostics.inspect(leader.peer);
    const newcomer = await cluster.addNode({ space: spaces });
    const old = cluster.dataNodes.find((node) => node !== leader) ?? expect.unreachable();
    const leaving = old.dataNode?.leave().catch((error: unknown) => error);
    const copy = () => newcomer.dataNode?.spaces.get(space)?.group.status.value;
    await cluster.advanceUntil(() => copy()?.catchUp !== undefined);

    // The copy cannot end while the new machine is paused.
    cluster.pause(newcomer);
    const backup: Uint8Array[] = [];
    const save = async () => {
      for await (const part of downloadSnapshot(inspection, id)) backup.push(part);
    };
    await cluster.advanceUntil(save());
    await map.set("a", "discarded");
    await cluster.advanceUntil(uploadSnapshot(inspection, id, backup));
    cluster.resume(newcomer);
    await cluster.advanceUntil(Promise.resolve(leaving));
    await cluster.advanceUntil(old.dataNode?.leave() ?? Promise.reject());
    await cluster.advanceUntil(() => cluster.dataNodes.every(({ dataNode }) => dataNode?.settled));

    expect([heldBy(old), heldBy(newcomer)]).toEqual([[], spaces]);
    cluster.crash(leader);
    expect([await map.get("a"), await map.size()]).toEqual(["saved", 31]);
  },
);
