import { describe, expect, it } from "vitest";
import { z } from "zod";
import { appendHoldMs } from "../src/config.ts";
import { defineCustomMachine } from "../src/index.ts";
import { raftLimits } from "../src/raft/limits.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";
import type { LogStorage } from "../src/storage/port.ts";
import {
  at,
  type Cluster,
  type CounterGroup,
  counterRules,
  inCluster,
  leaderOf,
  type Node,
} from "./cluster.ts";

const { heartbeatMs, minElectionMs, maxElectionMs } = raftLimits;
const timings = { heartbeatMs, minElectionMs, maxElectionMs };
const oneWayMs = 0.25;
const roundTripMs = 2 * oneWayMs;
/** A timer of the simulation may be off by a rounding error. */
const errorMs = 0.01;

/** A member, and what it has done. */
interface Voter {
  readonly node: Node;
  readonly group: CounterGroup;
  readonly seen: { syncs: number; diskMs: number; readonly appliedMs: number[] };
}

interface Scene {
  readonly cluster: Cluster;
  readonly leader: Voter;
  readonly followers: readonly Voter[];
  /** The frames that the leader has sent since the scene began. */
  frames(): number;
  /** Starts commands at the leader at a fixed interval, and returns how long each took. */
  write(count: number, gapMs: number): Promise<number[]>;
  timed(action: () => Promise<unknown>): Promise<number>;
}

async function joinVoter(cluster: Cluster, node: Node, founders: number): Promise<Voter> {
  const seen: Voter["seen"] = { syncs: 0, diskMs: 0, appliedMs: [] };
  const plain = memoryStorage();
  const storage: LogStorage = {
    ...plain,
    open: async (opening) => {
      const log = await plain.open(opening);
      const append = log.append.bind(log);
      log.append = async (batch) => {
        if (batch.entries.length > 0) seen.syncs++;
        if (seen.diskMs > 0) await cluster.sleep(seen.diskMs);
        return append(batch);
      };
      return log;
    },
  };
  const clock = cluster.world.clock();
  const machine = defineCustomMachine("counter", {
    ...counterRules,
    commands: { add: z.number(), fail: z.string() },
    apply: {
      ...counterRules.apply,
      add: (tally, amount) => {
        seen.appliedMs[tally.total] = clock.monotonic();
        tally.total += amount;
        return tally.total;
      },
    },
  });
  return { node, seen, group: await cluster.join(node, { machine, storage, timings, founders }) };
}

function inScene(count: number, test: (scene: Scene) => Promise<void>): Promise<void> {
  const sent = new Map<string, number>();
  const record = (_: string, from: string): void => void sent.set(from, (sent.get(from) ?? 0) + 1);
  return inCluster(
    async (cluster) => {
      const nodes = await cluster.nodes(count);
      const voters = await Promise.all(nodes.map((node) => joinVoter(cluster, node, count)));
      await cluster.until(() => voters.every(({ group }) => group.status.value.settled), 60_000);
      await cluster.sleep(5_000);
      const leading = leaderOf(voters.map(({ group }) => group));
      const [leader] = voters.filter(({ group }) => group === leading) as [Voter];
      const clock = cluster.world.clock();
      const timed = async (action: () => Promise<unknown>): Promise<number> => {
        const beganMs = clock.monotonic();
        await action();
        return clock.monotonic() - beganMs;
      };
      const write = async (writes: number, gapMs: number): Promise<number[]> => {
        const all: Promise<number>[] = [];
        for (let made = 0; made < writes; made++) {
          if (made > 0) await cluster.sleep(gapMs);
          all.push(timed(() => leading.execute("add", 1)));
        }
        return Promise.all(all);
      };
      sent.clear();
      for (const { seen } of voters) seen.syncs = 0;
      const followers = voters.filter((voter) => voter !== leader);
      const frames = (): number => sent.get(leader.node.peer) ?? 0;
      await test({ cluster, leader, followers, frames, write, timed });
    },
    { latencyMs: [oneWayMs, oneWayMs], trace: { record } },
  );
}

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

/** The followers, beginning with the one that has the fewest entries. */
function slowestFirst({ leader, followers }: Scene): Voter[] {
  const { members } = leader.group.status.value;
  const position = ({ group }: Voter): number =>
    members.find(({ id }) => id === group.me)?.position ?? 0;
  return followers.toSorted((a, b) => position(a) - position(b));
}

// The limits are for one write: the leader's frames, and the syncs and batches of all followers together.
it.each([
  { voters: 3, gapMs: 0.5, frames: 1.15, syncs: 1.1, batches: 0.2 },
  { voters: 3, gapMs: 1, frames: 1.15, syncs: 1.1, batches: 0.25 },
  { voters: 3, gapMs: 2.5, frames: 1.25, syncs: 1.2, batches: 0.5 },
  { voters: 3, gapMs: 5, frames: 1.4, syncs: 1.35, batches: 0.9 },
  { voters: 3, gapMs: 10, frames: 1.8, syncs: 1.6, batches: 1.7 },
  { voters: 3, gapMs: 20, frames: 3.5, syncs: 2, batches: 2 },
  { voters: 3, gapMs: 50, frames: 4, syncs: 2, batches: 2 },
  { voters: 5, gapMs: 1, frames: 2.3, syncs: 2.2, batches: 0.5 },
  { voters: 5, gapMs: 5, frames: 2.8, syncs: 2.7, batches: 1.8 },
])(
  "$voters voters share work among writes that are $gapMs ms apart",
  { tags: "slow" },
  ({ voters, gapMs, ...most }) =>
    inScene(voters, async ({ cluster, leader, followers, frames, write }) => {
      const count = 100;
      const tookMs = await write(count, gapMs);
      await cluster.sleep(25);

      const seen = followers.map((follower) => follower.seen);
      const lagsMs = seen.flatMap(({ appliedMs }) =>
        leader.seen.appliedMs.map((ms, number) => at(appliedMs, number) - ms),
      );
      const batches = sum(seen.map(({ appliedMs }) => new Set(appliedMs).size));
      expect(Math.max(...tookMs)).toBeLessThan(roundTripMs + errorMs);
      expect(Math.max(...lagsMs)).toBeLessThanOrEqual(20);
      expect(frames() / count).toBeLessThanOrEqual(most.frames);
      expect(sum(seen.map(({ syncs }) => syncs)) / count).toBeLessThanOrEqual(most.syncs);
      expect(batches / count).toBeLessThanOrEqual(most.batches);
    }),
);

it("a write after a pause is held back from nobody", () =>
  inScene(3, async ({ cluster, followers, write }) => {
    await write(10, 5);
    await cluster.sleep(200);
    await write(1, 0);
    await cluster.sleep(oneWayMs + errorMs);
    expect(followers.map(({ seen }) => seen.appliedMs.length)).toEqual([11, 11]);
  }));

describe.each([3, 5])("among %i voters that hold entries back", (voters) => {
  /** Runs a test right after a write that the slowest follower has not been sent. */
  const whileHolding = (test: (scene: Scene, slowest: Voter, fastest: Voter) => Promise<void>) =>
    inScene(voters, async (scene) => {
      await scene.write(7, 5);
      const order = slowestFirst(scene);
      await test(scene, at(order, 0), at(order, order.length - 1));
    });

  it("a write waits only briefly for a follower that has stalled, and the next does not", () =>
    whileHolding(async ({ write }, _, fastest) => {
      fastest.seen.diskMs = 200;
      const [first, ...later] = await write(5, 7);
      expect(first).toBeLessThan(appendHoldMs + roundTripMs + errorMs);
      expect(Math.max(...later)).toBeLessThan(roundTripMs + errorMs);
    }));

  it("a write waits only briefly for the leader's own disk", () =>
    whileHolding(async ({ leader, write }) => {
      leader.seen.diskMs = 200;
      const [first, ...later] = await write(5, 7);
      expect(first).toBeLessThan(appendHoldMs + roundTripMs + errorMs);
      expect(Math.max(...later)).toBeLessThan(roundTripMs + errorMs);
    }));

  it("a command at a follower takes two round trips", { tags: "slow" }, () =>
    whileHolding(async ({ timed }, { group }) => {
      expect(await timed(() => group.execute("add", 1))).toBeLessThan(2 * roundTripMs + errorMs);
    }),
  );

  it("a strong query at a follower does not wait for a hold", () =>
    whileHolding(async ({ timed }, { group }) => {
      expect(await timed(() => group.query("total"))).toBeLessThan(2 * roundTripMs + errorMs);
    }));

  it("a hand-over does not wait for a hold", { tags: "slow" }, () =>
    whileHolding(async ({ leader, timed }, { node }) => {
      const tookMs = await timed(() => leader.group.transferLeadership(node.peer));
      expect(tookMs).toBeLessThan(3 * roundTripMs + errorMs);
    }),
  );

  it("closing the leader does not wait for a hold", () =>
    whileHolding(async ({ leader, timed }) => {
      const tookMs = await timed(() => leader.group.close());
      expect(tookMs).toBeLessThan(4 * roundTripMs + errorMs);
    }));
});
