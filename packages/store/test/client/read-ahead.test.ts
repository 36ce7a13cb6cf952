/** @module-tag slow */

import { describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { ReadQueue } from "../../src/client/read-queue.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import { defineMap, definePriorityQueue } from "../../src/index.ts";
import { defineQueue } from "../../src/jobs/index.ts";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { type Cluster, inCluster, leaderOf } from "../cluster.ts";
import { range } from "../event-log/setup.ts";
import { collect } from "../jobs/setup.ts";

const Texts = defineMap("texts", { schema: z.string() });
const Copies = defineMap("copies", { schema: z.string() });
const Events = defineEventLog("events", { schema: z.string() });
const Tasks = defineQueue("tasks", { schema: z.string() });
const Ranked = definePriorityQueue("ranked", { schema: z.string() });

const roundTripMs = 100;
/** Two of these fill a page. */
const half = "x".repeat(132_000);
const pages = 30;
const keyOf = (at: number) => String(at).padStart(2, "0");
const keys = range(0, 2 * pages).map(keyOf);

/** A client that is a round trip away from a map of thirty pages. */
async function distant(cluster: Cluster, founders = 1) {
  const servers = await cluster.dataNodes(founders);
  const server = leaderOf(servers);
  const near = await server.open(Texts);
  await near.setMany(keys.map((key) => [key, half]));
  const node = await cluster.client();
  const far = await node.open(Texts);
  await far.get("");
  return { servers, server, near, node, far };
}

function atDistance(run: (cluster: Cluster) => Promise<void>): () => Promise<void> {
  return () => inCluster(run, { latencyMs: [roundTripMs / 2, roundTripMs / 2] });
}

/** Returns a function that counts the pages which data nodes have read from now on. */
function countPages(): () => number {
  const { read } = KeyspaceMachine.prototype;
  const spy = vi.spyOn(KeyspaceMachine.prototype, "read");
  onTestFinished(() => spy.mockRestore());
  let count = 0;
  spy.mockImplementation(function (this: KeyspaceMachine, ...args) {
    const outcome = read.apply(this, args);
    // An outcome is freed once it has been sent, so it is measured at once.
    if (outcome !== undefined && outcome.length > half.length) count++;
    return outcome;
  });
  return () => count;
}

async function roundTripsOf({ world }: Cluster, work: () => Promise<unknown>): Promise<number> {
  const startMs = world.elapsedMs;
  await work();
  return (world.elapsedMs - startMs) / roundTripMs;
}

describe("thirty pages take far fewer round trips", () => {
  test(
    "for a map, in both directions, and for its replica",
    atDistance(async (cluster) => {
      const { far } = await distant(cluster);
      const reads = [
        async () => expect(await collect(far.keys())).toEqual(keys),
        async () => expect(await collect(far.keys({ reverse: true }))).toEqual(keys.toReversed()),
        async () => expect((await far.replica()).size).toBe(keys.length),
      ];
      for (const read of reads) expect(await roundTripsOf(cluster, read)).toBeLessThan(15);
    }),
  );

  test(
    "for jobs and for a priority queue",
    atDistance(async (cluster) => {
      const { server, node } = await distant(cluster);
      await (await server.open(Tasks)).addMany(keys.map((id) => ({ id, value: half })));
      const near = await server.open(Ranked);
      for (const [priority, key] of keys.entries()) await near.set(key, half, { priority });
      const [tasks, ranked] = [await node.open(Tasks), await node.open(Ranked)];
      const reads = [
        async () =>
          expect((await collect(tasks.jobs("waiting"))).map(({ id }) => id)).toEqual(keys),
        async () => expect((await collect(ranked.entries())).map(({ key }) => key)).toEqual(keys),
      ];
      for (const read of reads) expect(await roundTripsOf(cluster, read)).toBeLessThan(15);
    }),
  );

  test(
    "for a loop that writes what it has read, and to another map",
    atDistance(async (cluster) => {
      const { node, far } = await distant(cluster);
      const copies = await node.open(Copies);
      const counted = countPages();
      const writes: Promise<unknown>[] = [];
      const loop = async () => {
        for await (const key of far.keys()) writes.push(far.delete(key), copies.set("zz", key));
        await Promise.all(writes);
      };
      expect(await roundTripsOf(cluster, loop)).toBeLessThan(15);
      expect(counted()).toBe(pages);
    }),
  );

  test(
    "for a replay that appends to its log",
    atDistance(async (cluster) => {
      const { server, node } = await distant(cluster);
      await (await server.open(Events)).appendMany(keys.map(() => ({ value: half })));
      const log = await node.open(Events);
      const appends: Promise<unknown>[] = [];
      const loop = async () => {
        for await (const _ of log.read({ follow: false })) appends.push(log.append(""));
        await Promise.all(appends);
      };
      expect(await roundTripsOf(cluster, loop)).toBeLessThan(15);
      expect(appends).toHaveLength(keys.length);
    }),
  );
});

describe("a loop sees its own write to a page that was read early", () => {
  test.each(["awaited", "not awaited", "in a transaction"])("%s", (how) =>
    atDistance(async (cluster) => {
      const { node, far } = await distant(cluster);
      let seen: string | undefined;
      for await (const [key, value] of far.entries()) {
        if (key === "34") seen = value.slice(0, 3);
        if (key !== "30") continue;
        if (how === "in a transaction")
          await node.transaction((tx) => tx.open(Texts).set("34", "new"));
        else if (how === "awaited") await far.set("34", "new");
        else void far.set("34", "new");
      }
      expect(seen).toBe("new");
    })(),
  );
});

test(
  "a loop that keeps writing ahead of itself reads each page once",
  atDistance(async (cluster) => {
    const { far } = await distant(cluster);
    const counted = countPages();
    for await (const key of far.keys()) await far.delete(`z${key}`);
    expect(counted()).toBe(pages);
  }),
);

test(
  "a scan that ends early has fetched little more",
  atDistance(async (cluster) => {
    const { far } = await distant(cluster);
    const counted = countPages();
    const fetchedBy = async (read: () => Promise<unknown>) => {
      const before = counted();
      await read();
      await cluster.sleep(3_000);
      return counted() - before;
    };
    const until = (last: string) => async () => {
      for await (const key of far.keys()) if (key === last) break;
    };
    expect(await fetchedBy(until("01"))).toBe(1);
    expect(await fetchedBy(until("03"))).toBe(2);
    expect(await fetchedBy(until("19"))).toBeLessThanOrEqual(20);
    expect(await fetchedBy(() => collect(far.keys({ limit: 30 })))).toBe(15);
  }),
);

test(
  "a replay of five pages takes three round trips",
  atDistance(async (cluster) => {
    const { server, node } = await distant(cluster);
    await (await server.open(Events)).appendMany(range(0, 9).map(() => ({ value: half })));
    const log = await node.open(Events);
    const replay = async () => expect(await collect(log.read({ follow: false }))).toHaveLength(9);
    await replay(); // The client finds the log.
    expect(await roundTripsOf(cluster, replay)).toBeCloseTo(3, 0);
  }),
);

test(
  "a reader that has rested goes on where it was",
  atDistance(async (cluster) => {
    const { far } = await distant(cluster);
    const seen: string[] = [];
    for await (const key of far.keys()) if (seen.push(key) === 20) await cluster.sleep(5_000);
    expect(seen).toEqual(keys);
  }),
);

test(
  "all readers together have at most 4 MiB of early pages under way",
  atDistance(async (cluster) => {
    const { far } = await distant(cluster);
    const { askAhead } = ReadQueue.prototype;
    let [underWay, most] = [0, 0];
    const spy = vi.spyOn(ReadQueue.prototype, "askAhead");
    onTestFinished(() => spy.mockRestore());
    spy.mockImplementation(function (this: ReadQueue, page, ended) {
      most = Math.max(most, ++underWay);
      return askAhead.call(this, page, (outcome) => {
        underWay--;
        ended(outcome);
      });
    });
    const lists = await Promise.all(range(0, 20).map(() => collect(far.keys({ limit: 12 }))));
    for (const list of lists) expect(list).toEqual(keys.slice(0, 12));
    expect(most).toBeGreaterThan(8);
    expect(most * 2 * half.length).toBeLessThanOrEqual(4 * 2 ** 20);
  }),
);

test(
  "a follower gets an event that was appended after its last early page was read",
  atDistance(async (cluster) => {
    const { server, node } = await distant(cluster);
    const near = await server.open(Events);
    await near.appendMany([...range(0, 20).map(() => ({ value: half })), { value: "short" }]);
    const follow = async () => {
      for await (const { offset, value } of (await node.open(Events)).read()) {
        if (value === "late") return offset;
        if (offset === 19) await near.append("late").then(() => cluster.sleep(500));
      }
      return undefined;
    };
    expect(await cluster.within(10_000, follow())).toBe(21);
  }),
);

test(
  "a replica has the changes that overtook its early pages",
  atDistance(async (cluster) => {
    const { near, far } = await distant(cluster);
    const loading = far.replica();
    for (const key of keys.toReversed().slice(0, 40)) {
      await (key.endsWith("0") ? near.delete(key) : near.set(key, `${half}!`));
      await cluster.sleep(20);
    }
    const replica = await loading;
    await cluster.sleep(2_000);
    for (const key of keys) expect(replica.get(key)?.length).toBe((await near.get(key))?.length);
  }),
);

test(
  "a scan goes on after its data node has crashed",
  atDistance(async (cluster) => {
    const { server, far } = await distant(cluster, 3);
    const seen: string[] = [];
    for await (const key of far.keys()) if (seen.push(key) === 20) cluster.kill(server);
    expect(seen).toEqual(keys);
  }),
);

test(
  "a scan whose data node is gone fails after the usual time",
  atDistance(async (cluster) => {
    const { server, far } = await distant(cluster);
    let killedMs = 0;
    const loop = async () => {
      for await (const key of far.keys()) {
        if (key !== "10") continue;
        cluster.kill(server);
        killedMs = cluster.world.elapsedMs;
      }
    };
    await expect(loop()).rejects.toMatchObject({ code: "UNAVAILABLE" });
    expect(cluster.world.elapsedMs - killedMs).toBeLessThan(11_500);
  }),
);

test(
  "a lock outlasts the fall of a full link from 100 Mbit/s to 1",
  atDistance(async (cluster) => {
    const { node, far } = await distant(cluster);
    cluster.memory.change({ bytesPerSecond: 12_500_000 });
    await using lock = await node.lock("scan");
    for await (const key of far.keys())
      if (key === "30") cluster.memory.change({ bytesPerSecond: 125_000 });
    expect(lock.signal.aborted).toBe(false);
  }),
);
