import { RetryLaterError } from "@mosaik/primitives";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { defineStream } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

/** An item is the number of its producer. */
const Rows = defineStream("rows", { schema: v.number() });
const queued = { until: "queued" } as const;

async function sourcesOf(cluster: Cluster, count: number) {
  const sources = [];
  for (let number = 0; number < count; number++) {
    const node = await cluster.node();
    const producer = node.streams.produce(Rows, { requiredGroups: ["sink"] });
    const send = (items = 1) => producer.sendMany(Array(items).fill(number), queued);
    sources.push({ node, producer, send });
  }
  return sources;
}

/** Starts a worker whose calls take `callMs`, and records their items. */
async function sinkOf(cluster: Cluster, producers: number, callMs: number, size = 1) {
  const node = await cluster.node();
  const calls: number[][] = [];
  const handle = (rows: number[]) => {
    calls.push(rows);
    return cluster.sleep(callMs);
  };
  const worker = node.streams.workBatches(Rows, "sink", handle, { size });
  await cluster.within(10_000, worker.when.subscribed({ atLeast: producers }));
  return { node, worker, calls };
}

describe("producers with a backlog", () => {
  it("take turns at a slow worker, and send hardly any item twice", () =>
    inCluster(async (cluster) => {
      const sources = await sourcesOf(cluster, 3);
      const { calls, worker } = await sinkOf(cluster, 3, 2_000);
      for (const { send } of sources) await send(4);
      await cluster.until(() => calls.length === 12, 25_000);
      for (let at = 0; at < 12; at += 3)
        expect(
          calls
            .flat()
            .slice(at, at + 3)
            .toSorted(),
        ).toEqual([0, 1, 2]);
      expect(worker.totals.items).toBe(14); // all three were invited to send the first item
    }));

  it("fill the batches of a slow sink together", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const sources = await sourcesOf(cluster, 4);
      const { calls, worker } = await sinkOf(cluster, 4, 3_000, 20);
      for (const { send } of sources) await send(100);
      await cluster.until(() => calls.length === 3, 10_000);
      const before = worker.totals.items;
      await cluster.until(() => calls.length === 10, 25_000);
      expect(calls.slice(2).map((rows) => rows.length)).toEqual(Array(8).fill(20));
      expect(worker.totals.items - before).toBeLessThanOrEqual(8 * 20);
    }),
  );

  it("share a worker evenly although one is a second away", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const sources = await sourcesOf(cluster, 2);
      const far = sources[1]?.node.peer;
      const { calls, worker } = await sinkOf(cluster, 2, 20);
      cluster.memory.change({ latencyMs: (from, to) => (from === far || to === far ? 500 : 1) });
      await cluster.sleep(30_000); // pings measure the distance
      for (const { send } of sources) await send(1_000);
      await cluster.until(() => calls.length >= 1_000, 25_000);
      expect(calls.filter(([from]) => from === 1).length).toBeGreaterThan(300);
      expect(worker.totals.items).toBeLessThan(1_200);
    }),
  );

  it.each([
    ["refuses large batches", (rows: number[]) => rows.length > 2 && new Error("too large")],
    [
      "keeps asking to wait",
      (_: number[], call: number) => call % 10 > 0 && new RetryLaterError("wait", { delayMs: 100 }),
    ],
  ])("all get turns at a sink that %s, although one is far away", { tags: "slow" }, (_, errorOf) =>
    inCluster(async (cluster) => {
      const sources = await sourcesOf(cluster, 2);
      const far = sources[1]?.node.peer;
      const stored: number[] = [];
      let calls = 0;
      const handle = async (rows: number[]) => {
        await cluster.sleep(100);
        const error = errorOf(rows, calls++);
        if (error) throw error;
        stored.push(...rows);
      };
      (await cluster.node()).streams.workBatches(Rows, "sink", handle, { size: 32 });
      cluster.memory.change({ latencyMs: (from, to) => (from === far || to === far ? 150 : 1) });
      await cluster.sleep(30_000); // pings measure the distance
      for (const { send } of sources) await send(1_000);
      await cluster.until(() => stored.length >= 600, 60_000);
      // The near one has at most three turns for each turn of the other.
      for (let from = 0; from < 600; from += 4 * 32)
        expect(stored.slice(from, from + 4 * 32)).toContain(1);
    }),
  );

  it(
    "all get turns at a handler that stalls before a distant one could answer",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const sources = await sourcesOf(cluster, 3);
        const far = sources[2]?.node.peer;
        const rows: number[] = [];
        (await cluster.node()).streams.work(Rows, "sink", (row) =>
          cluster.sleep(rows.push(row) % 10 > 0 ? 1 : 1_500),
        );
        cluster.memory.change({ latencyMs: (from, to) => (from === far || to === far ? 150 : 1) });
        await cluster.sleep(5_000);
        for (const { send } of sources) await send(200);
        await cluster.until(() => rows.length >= 90, 30_000);
        for (const from of [0, 30, 60])
          expect(new Set(rows.slice(from, from + 30))).toEqual(new Set([0, 1, 2]));
      }),
  );

  it("get a turn beside a near one that stalls the handler without a backlog of its own", () =>
    inCluster(async (cluster) => {
      const [near, far] = await sourcesOf(cluster, 2);
      const rows: number[] = [];
      (await cluster.node()).streams.work(Rows, "sink", (row) =>
        cluster.sleep(rows.push(row) % 10 > 0 ? 1 : 5_000),
      );
      const { peer } = far?.node ?? {};
      cluster.memory.change({ latencyMs: (from, to) => (from === peer || to === peer ? 150 : 1) });
      await cluster.sleep(5_000);
      await far?.send(200);
      const { signal } = new AbortController();
      while (rows.length < 40) await near?.producer.send(0, { until: "handled", signal });
      expect(rows).toContain(1);
    }));

  it("are not held up by one that is frozen", () =>
    inCluster(async (cluster) => {
      const sources = await sourcesOf(cluster, 2);
      const { calls } = await sinkOf(cluster, 2, 1_100);
      for (const { send } of sources) await send(10);
      await cluster.until(() => calls.length === 3, 5_000);
      for (const { node } of sources.slice(1)) cluster.pause(node);
      await cluster.until(() => calls.length === 6, 3_600);
      for (const { node } of sources.slice(1)) cluster.resume(node);
    }));
});

it("the items of producers that have crashed no longer occupy a worker's room", () =>
  inCluster(async (cluster) => {
    const sources = await sourcesOf(cluster, 3);
    const { calls } = await sinkOf(cluster, 3, 10);
    const [crashing, surviving] = [sources.slice(0, 2), sources.slice(2)];
    for (const { send } of crashing) await send(100);
    await cluster.until(() => calls.length >= 20);
    for (const { node } of crashing) cluster.kill(node);
    cluster.memory.change({ latencyMs: () => 10 });
    await cluster.sleep(1_000);
    calls.length = 0;
    for (const { send } of surviving) await send(100);
    // The handler needs a second for these, unless it has to wait for a round trip after every few.
    await cluster.until(() => calls.length === 100, 1_200);
  }));

it("an item goes to an idle worker, although another producer has made the first one busy", () =>
  inCluster(async (cluster) => {
    const sources = await sourcesOf(cluster, 2);
    const sinks = [await sinkOf(cluster, 2, 500), await sinkOf(cluster, 2, 500)];
    for (let round = 1; round <= 4; round++) {
      // An odd number of items in between makes both producers prefer the same worker in some rounds.
      for (const { send } of round % 2 === 0 ? sources : sources.slice(1)) {
        await send();
        await cluster.sleep(100);
      }
      expect(sinks.flatMap(({ calls }) => calls)).toHaveLength(round + (round >> 1));
      await cluster.sleep(1_000);
    }
  }));

it("an item that waits for the batch before it is neither sent twice nor reported as stuck", () =>
  inCluster(async (cluster) => {
    const sources = await sourcesOf(cluster, 2);
    const { calls, worker } = await sinkOf(cluster, 2, 25_000, 10);
    await sources[0]?.send();
    await cluster.sleep(26_000);
    for (const { send } of sources) {
      await send();
      await cluster.sleep(500);
    }
    await cluster.sleep(45_000);
    expect(calls).toEqual([[0], [0], [1]]);
    expect(worker.totals.items).toBe(3);
    expect(sources.flatMap(({ node }) => node.status.value.problems)).toEqual([]);
  }));
