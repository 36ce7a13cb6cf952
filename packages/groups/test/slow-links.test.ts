/** @module-tag slow */

import { describe, expect, inject, it } from "vitest";
import {
  defineCustomMachine,
  type Group,
  type GroupTuning,
  type Participation,
} from "../src/index.ts";
import { memoryStorage } from "../src/storage/memory/index.ts";
import { type Cluster, inCluster, testKey } from "./cluster.ts";

const bytesPerSecond = 125_000;

const Blobs = defineCustomMachine("blobs", {
  create: () => {
    const blobs: Uint8Array[] = [];
    return {
      blobs,
      snapshot: () => [...blobs],
      restore: (chunk: Uint8Array) => void blobs.push(chunk),
    };
  },
  apply: { add: ({ blobs }, blob: Uint8Array) => blobs.push(blob.slice()) },
  query: { count: ({ blobs }) => blobs.length },
});

/** Joins with the default timings, and records each leader that the member sees from its first leader on. */
async function join(
  cluster: Cluster,
  tuning: GroupTuning = {},
  participation: Participation = "normal",
) {
  const node = await cluster.node();
  const group = await node.groups.join(Blobs, {
    key: testKey(),
    storage: memoryStorage(),
    founders: 1,
    participation,
    tuning: { minVoters: 1, ...tuning },
  });
  const leaders = new Set<string>();
  group.status.subscribe(({ leader, term }) => {
    if (leader !== undefined || leaders.size > 0) leaders.add(`${leader} in term ${term}`);
  });
  return { node, group, leaders };
}

/** Three voters, the leader first, whose links then become slow. */
async function slowVoters(cluster: Cluster) {
  const first = await join(cluster);
  await cluster.until(() => first.group.status.value.online, 20_000);
  const members = [first, await join(cluster), await join(cluster)] as const;
  await cluster.sleep(10_000);
  cluster.memory.change({ bytesPerSecond });
  return members;
}

/** The default, with which a lone voter gives the second member a vote and then needs it for every write. */
const twoVoters = { minVoters: 2 };

async function writeUntilVoters(
  cluster: Cluster,
  { status }: Group<typeof Blobs>,
  voters: number,
  write: () => Promise<unknown>,
): Promise<void> {
  while (status.value.members.filter(({ voting }) => voting).length < voters) {
    await write();
    await cluster.sleep(100);
  }
}

describe("a group on slow links", () => {
  const snapshot = { snapshotEntries: 8, snapshotTrailing: 0 };
  /** Two large entries follow this snapshot. */
  const earlySnapshot = { ...snapshot, snapshotEntries: 6 };

  it.each([
    { what: "a snapshot", tuning: snapshot, participation: "normal", rate: bytesPerSecond },
    { what: "a snapshot", tuning: earlySnapshot, participation: "observer", rate: 40_000 },
    { what: "the log", tuning: {}, participation: "normal", rate: bytesPerSecond },
    { what: "the log", tuning: {}, participation: "observer", rate: bytesPerSecond },
  ] as const)(
    "copies $what once, to a member that keeps its leader ($participation, $rate bytes a second)",
    ({ what, tuning, participation, rate }) =>
      inCluster(async (cluster) => {
        const { group } = await join(cluster, tuning);
        await cluster.until(() => group.status.value.online, 20_000);
        for (let count = 0; count < 6; count++) await group.execute("add", new Uint8Array(500_000));
        for (let count = 0; count < 12; count++) await group.execute("add", new Uint8Array(1));
        cluster.memory.change({ bytesPerSecond: rate });

        const late = await join(cluster, tuning, participation);
        let hasDownloaded = false;
        late.group.status.subscribe(({ catchUp }) => {
          hasDownloaded ||= catchUp?.phase === "download";
        });
        const copyMs = (3_000_000 / rate) * 1_000;
        await cluster.within(
          1.05 * copyMs + 500,
          late.group.when.committed(group.status.value.committed),
        );
        // Anything that was sent twice would still be in the way.
        await cluster.within(1_000, late.group.execute("add", new Uint8Array(1)));
        expect(hasDownloaded).toBe(what === "a snapshot");
        expect(late.leaders.size).toBe(1);
      }),
  );

  it.each([
    { load: "small commands", bytes: 1 },
    { load: "commands that fill half of its link", bytes: bytesPerSecond / 20 },
  ])("keeps writing while a newcomer catches up, under $load", ({ bytes }) =>
    inCluster(async (cluster) => {
      const { group } = await join(cluster, twoVoters);
      await cluster.until(() => group.status.value.online, 20_000);
      // This log takes 24 seconds to copy, but all of it can be in flight at once.
      for (let count = 0; count < 6; count++) await group.execute("add", new Uint8Array(500_000));
      cluster.memory.change({ bytesPerSecond });

      await join(cluster, twoVoters);
      const write = () => cluster.within(2_000, group.execute("add", new Uint8Array(bytes)));
      await cluster.within(70_000, writeUntilVoters(cluster, group, 2, write));
      await write();
    }),
  );

  it("gives a vote to a newcomer that is so distant that it always lags by an election timeout", () =>
    inCluster(async (cluster) => {
      const { group } = await join(cluster, twoVoters);
      await cluster.until(() => group.status.value.online, 20_000);
      await join(cluster, twoVoters);
      await cluster.until(() => group.status.value.members.length === 2);
      cluster.memory.change({ latencyMs: [900, 900] });

      const write = () => group.execute("add", new Uint8Array(1));
      await cluster.within(70_000, writeUntilVoters(cluster, group, 2, write));
    }));

  it.each([0, 500])(
    "gives votes to two distant spares of a lone voter, which join %i ms apart",
    (apartMs) =>
      inCluster(async (cluster) => {
        const { group } = await join(cluster);
        await cluster.until(() => group.status.value.online, 20_000);
        cluster.memory.change({ latencyMs: [300, 300] });
        const write = () => group.execute("add", new Uint8Array(1));
        const writing = writeUntilVoters(cluster, group, 3, write);

        await join(cluster);
        await cluster.sleep(apartMs);
        await join(cluster);
        await cluster.within(40_000, writing);
      }),
  );

  it("answers small calls of another group within three seconds while it copies a snapshot", () =>
    inCluster(async (cluster) => {
      const { node, group } = await join(cluster, snapshot);
      const other = { key: testKey(2), timings: {}, tuning: { minVoters: 1 } };
      await cluster.join(node, other);
      await cluster.until(() => group.status.value.online, 20_000);
      for (let count = 0; count < 18; count++) await group.execute("add", new Uint8Array(100_000));
      cluster.memory.change({ bytesPerSecond });

      const late = await join(cluster, snapshot);
      const counter = await cluster.join(late.node, { ...other, participation: "observer" });
      const isCopying = () => late.group.status.value.catchUp?.phase === "download";
      await cluster.until(() => isCopying() && counter.status.value.online);
      let calls = 0;
      for (; isCopying(); calls++) await cluster.within(3_000, counter.execute("add", 1));
      expect(calls).toBeGreaterThan(2);
    }));

  it("replaces a leader in the usual time if it stops in the middle of a large append", () =>
    inCluster(async (cluster) => {
      const [first, ...others] = await slowVoters(cluster);
      void first.group.execute("add", new Uint8Array(500_000)).catch(() => {});
      await cluster.sleep(1_000);
      cluster.pause(first.node);
      await cluster.until(
        () => others.some(({ group }) => group.status.value.role === "leader"),
        3_000,
      );
      cluster.resume(first.node);
    }));

  it.each([1, 2, 3].slice(0, inject("casesMax")))(
    "applies commands of any size without an election (seed %i)",
    (seed) =>
      inCluster(
        async (cluster) => {
          const members = await slowVoters(cluster);
          const [leader, follower] = members;
          const before = leader.group.status.value.committed;
          const random = cluster.world.random("commands");
          for (let count = 1; count <= 8; count++) {
            // A follower's command crosses the link twice within its time limit.
            const [{ group }, bytesMax] =
              random.next() < 0.5 ? [leader, 500_000] : [follower, 250_000];
            const writing = group.execute(
              "add",
              new Uint8Array(Math.ceil(random.next() * bytesMax)),
            );
            await cluster.sleep(100);
            await Promise.all([
              writing,
              cluster.within(
                3_000,
                leader.group.query("count", undefined, { consistency: "strong" }),
              ),
            ]);
            expect(
              (await follower.group.query("count", undefined, { consistency: "strong" })).value,
            ).toBe(count);
          }
          await cluster.sleep(1_000);
          expect(leader.group.status.value.committed - before, "entries, without copies").toBe(8);
          expect(members.map(({ leaders }) => leaders.size)).toEqual([1, 1, 1]);
        },
        { seed, latencyMs: [10, 40] },
      ),
  );
});
