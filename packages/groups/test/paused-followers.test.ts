import { describe, expect, inject, it } from "vitest";
import { raftLimits } from "../src/raft/limits.ts";
import { at, followersOf, inCluster, leaderOf, nodeOf } from "./cluster.ts";

const { heartbeatMs, minElectionMs, maxElectionMs } = raftLimits;
const timings = { heartbeatMs, minElectionMs, maxElectionMs };
const seeds = Array.from({ length: 12 }, (_, at) => at + 1).slice(0, inject("seedsMax"));

describe.each([
  { voters: 3, pauseMs: 3_000 },
  { voters: 3, pauseMs: 5_000 },
  { voters: 5, pauseMs: 3_000 },
])(
  "after all followers among $voters voters have paused for $pauseMs ms",
  ({ voters, pauseMs }) => {
    it.each(seeds)(
      "writes go on within an election timeout, and none fails (seed %i)",
      { tags: "slow" },
      (seed) =>
        inCluster(
          async (cluster) => {
            const { nodes, members } = await cluster.group(voters, { timings });
            await cluster.until(() => members.every(({ status }) => status.value.settled));
            const leader = leaderOf(members);
            const followers = followersOf(members).map((member) => nodeOf(nodes, member));

            for (const node of followers) cluster.pause(node);
            const writes: Promise<number>[] = [];
            for (let pausedMs = 0; pausedMs < pauseMs; pausedMs += 500) {
              writes.push(leader.execute("add", 1));
              await cluster.sleep(500);
            }
            expect(leader.status.value.isLeader).toBe(false);
            for (const node of followers) cluster.resume(node);

            const totals = await cluster.within(maxElectionMs, Promise.all(writes));
            expect(totals).toEqual(writes.map((_, at) => at + 1));
          },
          { seed },
        ),
    );
  },
);

it.each([
  { log: "is as long as the other follower's", isAhead: false },
  { log: "is the only complete one", isAhead: true },
])("one pause of a follower whose log $log does not slow the next failover", ({ isAhead }) =>
  inCluster(async (cluster) => {
    const { nodes, members } = await cluster.group(3, { timings });
    await cluster.until(() => members.every(({ status }) => status.value.settled));
    const leader = leaderOf(members);
    const followers = followersOf(members);
    const paused = nodeOf(nodes, at(followers, 0));
    const other = nodeOf(nodes, at(followers, 1));
    const { peer } = nodeOf(nodes, leader);
    cluster.pause(paused);
    await cluster.sleep(3_000);
    cluster.resume(paused);
    await cluster.sleep(5_000);

    cluster.memory.partitionOneWay([peer], [other.peer]);
    if (isAhead) await leader.execute("add", 1);
    cluster.memory.partitionOneWay([peer], [paused.peer]);
    const hasLeader = () => followers.some(({ status }) => status.value.isLeader);
    await cluster.until(hasLeader, maxElectionMs + 4 * heartbeatMs);
  }),
);
