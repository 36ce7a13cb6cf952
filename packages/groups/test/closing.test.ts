/** @module-tag slow */

import { describe, expect, inject, it } from "vitest";
import { groupTimings } from "../src/index.ts";
import { MemoryDisk, memoryStorage } from "../src/storage/memory/index.ts";
import { at, type Cluster, followersOf, inCluster, leaderOf, nodeOf } from "./cluster.ts";

/** Some round trips of the simulated network: a fifth of the default time between heartbeats. */
const promptMs = 100;

const groups = [
  ["in memory", 3],
  ["in memory", 5],
  ["durable", 3],
  ["durable", 5],
] as const;

/** A group with default timings, at a random moment after its spares have become steady. */
async function steadyGroup(cluster: Cluster, kind: (typeof groups)[number][0], count: number) {
  const nodes = await cluster.nodes(count);
  const members = await Promise.all(
    nodes.map((node) => {
      const storage = memoryStorage(kind === "durable" ? { disk: new MemoryDisk() } : {});
      return cluster.join(node, { storage, timings: groupTimings, founders: 3 });
    }),
  );
  await cluster.until(() => members.every(({ status }) => status.value.settled), 60_000);
  const random = cluster.world.random("moments");
  await cluster.sleep(3_000 + random.next() * groupTimings.heartbeatMs);
  return { nodes, members, random };
}

describe.each(groups)("close() waits for no timer: %s, %i members", (kind, count) => {
  // The small groups are cheap enough to be closed at many moments.
  const seeds = [5, 6, 7, 8, 9, 10].slice(0, count === 3 ? undefined : inject("seedsMax"));

  it("at the leader, while the others stay", async () => {
    for (const seed of seeds) {
      const test = async (cluster: Cluster): Promise<void> => {
        const { members } = await steadyGroup(cluster, kind, count);
        const [leader, staying] = [leaderOf(members), at(followersOf(members), 0)];
        await cluster.within(promptMs, leader.close());
        expect(await cluster.within(promptMs, staying.execute("add", 1))).toBe(1);
      };
      await inCluster(test, { seed });
    }
  });

  it.each([0, 40])("at all members, within %i ms of each other", async (spreadMs) => {
    for (const seed of seeds) {
      const test = async (cluster: Cluster): Promise<void> => {
        const { nodes, random } = await steadyGroup(cluster, kind, count);
        const closing = nodes.map(async (node) => {
          await cluster.sleep(random.next() * spreadMs);
          await node.close();
        });
        await cluster.within(promptMs, Promise.all(closing));
      };
      await inCluster(test, { seed });
    }
  });
});

it("a member whose removal is pending outlasts a lost connection, so that the leader keeps a majority", () =>
  inCluster(async (cluster) => {
    const { nodes, members } = await steadyGroup(cluster, "in memory", 3);
    const followers = followersOf(members);
    const [leader, closing, silent] = [leaderOf(members), at(followers, 0), at(followers, 1)];
    cluster.memory.partition([nodeOf(nodes, silent).peer]);
    const closed = closing.close();
    await cluster.until(() => closing.status.value.members.length === 2);
    cluster.memory.change({ connectionLoss: 1 });
    await cluster.until(() => closing.status.value.bonds.length === 0);
    cluster.memory.change({ connectionLoss: 0 });
    await closed;
    await cluster.sleep(30_000);
    expect(await cluster.within(promptMs, leader.execute("add", 1))).toBe(1);
  }));
