/** @module-tag slow */

import { randomInteger } from "@mosaik/primitives/internal";
import { expect, inject, it } from "vitest";
import { lanTimings } from "../src/index.ts";
import { timeoutDecayElections } from "../src/raft/limits.ts";
import { type Cluster, followersOf, inCluster, leaderOf, type Node, nodeOf } from "./cluster.ts";

const { heartbeatMs, minElectionMs, maxElectionMs } = lanTimings;
/** Longest time that an event loop is blocked: less than the shortest election timeout. */
const longestMs = minElectionMs - 50;

/** Blocks the event loop of a node: messages that arrive meanwhile wait. */
async function pause(
  cluster: Cluster,
  nodes: readonly Node[],
  node: Node,
  ms: number,
): Promise<void> {
  const others = nodes.filter((other) => other !== node).map(({ peer }) => peer);
  const arrivals = cluster.memory.partitionOneWay(others, [node.peer]);
  node.clock.pause();
  await cluster.sleep(ms);
  node.clock.resume();
  arrivals[Symbol.dispose]();
}

/** Blocks the event loops of all nodes again and again. */
async function beBusy(cluster: Cluster, nodes: readonly Node[]): Promise<void> {
  const random = cluster.world.random("busy");
  const until = cluster.world.elapsedMs + 60_000;
  const block = async (node: Node): Promise<void> => {
    while (cluster.world.elapsedMs < until) {
      await cluster.sleep(randomInteger(random, 0, longestMs));
      await pause(cluster, nodes, node, randomInteger(random, 0, longestMs));
    }
  };
  await Promise.all(nodes.map(block));
}

it.each([1, 2, 3, 4].slice(0, inject("seedsMax")))(
  "event loops that are blocked for random times cause no election (seed %i)",
  (seed) =>
    inCluster(
      async (cluster) => {
        const { nodes, members } = await cluster.group(3);
        const leader = leaderOf(members);
        const { term } = leader.status.value;
        await beBusy(cluster, nodes);
        await cluster.sleep(maxElectionMs);
        for (const { status } of members) {
          expect(status.value).toMatchObject({ term, leader: leader.me, online: true });
        }
      },
      { seed },
    ),
);

it.each([
  {
    outcome: "hands over",
    when: "it hardly runs in between",
    runMs: 10,
    isAlone: true,
    elections: 1,
  },
  {
    outcome: "stays",
    when: "it has time to work in between",
    runMs: 3 * heartbeatMs,
    isAlone: true,
    elections: 0,
  },
  { outcome: "stays", when: "the others pause too", runMs: 10, isAlone: false, elections: 0 },
])(
  "a leader whose pauses are each too short for an election $outcome if $when",
  ({ runMs, isAlone, elections }) =>
    inCluster(async (cluster) => {
      const { nodes, members } = await cluster.group(3);
      await cluster.until(() => members.every(({ status }) => status.value.settled));
      const leader = leaderOf(members);
      await cluster.sleep(maxElectionMs); // heartbeats tell the leader how its followers are
      const { term } = leader.status.value;
      const victims = isAlone ? [nodeOf(nodes, leader)] : nodes;
      for (const pauseMs of [minElectionMs / 2, minElectionMs - 20]) {
        await Promise.all(victims.map((node) => pause(cluster, nodes, node, pauseMs)));
        await cluster.sleep(runMs);
      }
      await cluster.sleep(heartbeatMs);
      expect(leaderOf(members).status.value.term).toBe(term + elections);
      expect(leaderOf(members) === leader).toBe(elections === 0);
      // A transfer that was declined must not hold up commands.
      await cluster.world.within(heartbeatMs, leaderOf(members).execute("add", 1));
    }),
);

it("a killed leader is replaced within an election timeout, also some time after busy periods", () =>
  inCluster(async (cluster) => {
    const { nodes, members } = await cluster.group(5);
    for (const wasBusy of [false, true]) {
      if (wasBusy) await beBusy(cluster, nodes);
      await cluster.sleep(timeoutDecayElections * maxElectionMs);
      const alive = members.filter(({ status }) => status.value.state === "running");
      const leader = leaderOf(alive);
      cluster.kill(nodeOf(nodes, leader));
      const others = followersOf(alive);
      await cluster.until(
        () => others.some(({ status }) => status.value.role === "leader"),
        maxElectionMs + 50,
      );
    }
  }));

it.each([1, 2, 3, 4, 5, 6])(
  "a leader whose process ended is replaced within a few heartbeats: its connections closed (seed %i)",
  (seed) =>
    inCluster(
      async (cluster) => {
        const { nodes, members } = await cluster.group(5);
        await cluster.until(() => members.every(({ status }) => status.value.settled));
        const leader = leaderOf(members);
        const others = followersOf(members);
        cluster.kill(nodeOf(nodes, leader));
        const isReplaced = ({ status }: (typeof others)[number]): boolean =>
          status.value.leader !== undefined && status.value.leader !== leader.me;
        await cluster.until(() => others.every(isReplaced), 3 * heartbeatMs);
      },
      { seed },
    ),
);
