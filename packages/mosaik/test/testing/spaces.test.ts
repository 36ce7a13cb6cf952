import { defineEventLog } from "mosaik";
import { createTestCluster, createTestNode, type TestNode } from "mosaik/testing";
import { expect, test } from "vitest";
import { z } from "zod";

const Clicks = defineEventLog("clicks", { schema: z.string(), space: "events" });

const membersOf = (node: TestNode, space: string) =>
  node.dataNode?.spaces.get(space)?.group.status.value.members.map(({ peer }) => peer);

test("each space has a group of its own data nodes", { tags: "slow" }, async () => {
  await using cluster = await createTestCluster({ space: ["default", "jobs"] });
  const added = [];
  for (let count = 0; count < 3; count++) added.push(await cluster.addNode({ space: "events" }));
  await cluster.advanceUntil(() => cluster.dataNodes.every((node) => node.dataNode?.settled));
  const first = cluster.dataNodes.slice(0, 3).map(({ peer }) => peer);
  expect(membersOf(await cluster.leader(), "default")?.sort()).toEqual(first.sort());
  expect(membersOf(await cluster.leader("jobs"), "jobs")?.sort()).toEqual(first);
  expect(membersOf(await cluster.leader("events"), "events")?.sort()).toEqual(
    added.map(({ peer }) => peer).sort(),
  );
});

test("a test node serves a list of spaces", async () => {
  await using node = await createTestNode({ space: ["events", "default"] });
  expect([...(node.dataNode?.spaces.keys() ?? [])]).toEqual(["events", "default"]);
  expect(node.dataNode?.group.id).toBe(node.dataNode?.spaces.get("events")?.group.id);
  await node.advanceUntil(() => node.dataNode?.settled === true);
});

test("a node that was added before a space notices when that space fails", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const app = await cluster.addNode();
  await cluster.addNode({ space: "events" });
  const clicks = await app.open(Clicks);
  expect(await app.data.list()).toMatchObject([{ name: "clicks", space: "events" }]);
  cluster.crash(await cluster.leader("events"));
  await expect(clicks.append("/cart")).rejects.toMatchObject({
    code: expect.stringMatching(/^(UNAVAILABLE|UNKNOWN_OUTCOME)$/),
  });
});

test("a node that was paused while a space was added uses that space", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const app = await cluster.addNode();
  cluster.pause(app);
  const events = await cluster.addNode({ space: "events" });
  cluster.resume(app);
  await app.open(Clicks);
  expect(await events.data.list()).toMatchObject([{ name: "clicks", space: "events" }]);
});

test("a space cannot be added once a node has used its stand-in, even before a restart", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const app = await cluster.addNode({ name: "app" });
  await (await app.open(Clicks)).append("/cart");
  const refusal = /app has already used the space "events".*Call addNode.* before any node uses/;
  await expect(cluster.addNode({ space: "events" })).rejects.toThrow(refusal);
  cluster.crash(app);
  await cluster.restart(app);
  await expect(cluster.addNode({ space: ["default", "events"] })).rejects.toThrow(refusal);
  // The refusals have changed nothing, and concern no other space.
  expect(await (await app.open(Clicks)).status()).toMatchObject({ nextOffset: 1 });
  await cluster.addNode({ space: "jobs" });
  expect(cluster.dataNodes).toHaveLength(2);
});
