/** @module-tag slow */

import { expect, it } from "vitest";
import { compareSurvivors } from "../src/raft/longest-log.ts";
import { memberId } from "../src/raft/membership.ts";
import {
  at,
  type Cluster,
  type CounterGroup,
  inCluster,
  leaderOf,
  type Node,
  peerOfMember,
  testKey,
} from "./cluster.ts";

const groupCount = 24;

/** The members of each group, in the order of their nodes. */
type Fleet = CounterGroup[][];

function joinAll(cluster: Cluster, nodes: readonly Node[], founders: number): Promise<Fleet> {
  const join = (_: unknown, group: number) =>
    Promise.all(nodes.map((node) => cluster.join(node, { key: testKey(group + 1), founders })));
  return Promise.all(Array.from({ length: groupCount }, join));
}

function whenLed(cluster: Cluster, fleet: Fleet): Promise<void> {
  const isLed = (members: readonly CounterGroup[]): boolean =>
    members.every(({ status }) => status.value.online) &&
    members.some(({ status }) => status.value.isLeader);
  return cluster.until(() => fleet.every(isLed), 30_000);
}

/** Three nodes with many groups, which the first node leads. */
async function startLedByFirst(cluster: Cluster): Promise<{ first: Node; fleet: Fleet }> {
  const nodes = await cluster.nodes(3);
  const first = at(nodes, 0);
  const fleet = await joinAll(cluster, nodes, 3);
  await whenLed(cluster, fleet);
  await Promise.all(fleet.map((members) => at(members, 0).transferLeadership(first.peer)));
  await cluster.sleep(1_000);
  return { first, fleet };
}

/** Checks that the members are on this many nodes, and that no node has nearly all of them. */
function expectScattered(members: readonly CounterGroup[], nodes: number): void {
  const counts = [...Map.groupBy(members, peerOfMember).values()].map(({ length }) => length);
  expect(counts).toHaveLength(nodes);
  expect(Math.max(...counts)).toBeLessThanOrEqual(0.8 * groupCount);
}

it("groups that the same nodes found get different leaders", () =>
  inCluster(async (cluster) => {
    const fleet = await joinAll(cluster, await cluster.nodes(3), 3);
    await whenLed(cluster, fleet);
    expectScattered(fleet.map(leaderOf), 3);
  }));

it.each(["crashes", "closes", "gives way"])(
  "the groups of a leader that %s get different successors",
  (how) =>
    inCluster(async (cluster) => {
      const { first, fleet } = await startLedByFirst(cluster);
      const leaders = fleet.map(leaderOf);
      if (how === "crashes") cluster.kill(first);
      else if (how === "closes") await Promise.all(leaders.map((group) => group.close()));
      else await Promise.all(leaders.map((group) => group.transferLeadership()));
      const others = fleet.map((members) => members.slice(1));
      await whenLed(cluster, others);
      expectScattered(others.map(leaderOf), 2);
    }),
);

it("groups give the vote of a lost member to different spares", () =>
  inCluster(async (cluster) => {
    const nodes = await cluster.nodes(5);
    const fleet = await joinAll(cluster, nodes.slice(0, 3), 3);
    await whenLed(cluster, fleet);
    await Promise.all(fleet.map((members) => at(members, 0).configure({ maxVoters: 3 })));
    const spares = (await joinAll(cluster, nodes.slice(3), 3)).flat();
    await cluster.sleep(10_000);
    cluster.kill(at(nodes, 2));
    const isVoter = ({ me, status }: CounterGroup): boolean =>
      status.value.members.some(({ id, voting }) => id === me && voting);
    await cluster.until(() => spares.filter(isVoter).length === groupCount, 60_000);
    expectScattered(spares.filter(isVoter), 2);
  }));

it("the peer id does not decide between survivors with equal logs", () => {
  const log = { lastTerm: 1, lastIndex: 5, durable: false };
  const compare = (a: string, b: string): number =>
    compareSurvivors({ ...log, id: memberId("a", a) }, { ...log, id: memberId("b", b) });
  expect([compare("1", "2"), compare("2", "1"), compare("1", "1")]).toEqual([-1, 1, -1]);
});
