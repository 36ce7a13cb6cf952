import { createTestCluster, createTestNode, type TestNode } from "mosaik/testing";
import { expect, test } from "vitest";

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
