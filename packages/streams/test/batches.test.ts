import { rawCodec } from "@mosaik/primitives";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { warnings } from "../../discovery/test/cluster.ts";
import { batchSizeMax } from "../src/config.ts";
import {
  type BatchHandler,
  type BatchRun,
  defineStream,
  type StreamBatchOptions,
  type StreamDefinition,
} from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Unkeyed = defineStream("rows", { schema: v.number() });
const withKeys = (keys: number) =>
  defineStream("rows", { schema: v.number(), partitionBy: (row) => row % keys });
const OneKey = withKeys(1);

const numbers = (length: number, from = 0) => Array.from({ length }, (_, at) => from + at);
const queued = { until: "queued" } as const;
const sorted = (rows: readonly number[]) => rows.toSorted((a, b) => a - b);
const sizes = (batches: readonly number[][]) => batches.map((batch) => batch.length);
const forever = () => new Promise<never>(() => {});

async function sourceOf<Item>(cluster: Cluster, stream: StreamDefinition<Item>) {
  const { log, lines } = warnings();
  const node = await cluster.nodeWith({ log });
  return { node, lines, producer: node.streams.produce(stream, { requiredGroups: ["sink"] }) };
}

/** Starts a worker that records the batches that it gets, and those that it has `stored`. */
async function sinkOf(
  cluster: Cluster,
  stream: StreamDefinition<number>,
  handler: BatchHandler<number> = () => {},
  options?: StreamBatchOptions,
) {
  const { log, lines } = warnings();
  const node = await cluster.nodeWith({ log });
  const batches: number[][] = [];
  const stored: number[][] = [];
  const runs: BatchRun[] = [];
  const record: BatchHandler<number> = async (rows, run) => {
    const batch = [...rows];
    batches.push(batch);
    runs.push(run);
    await handler(rows, run);
    stored.push(batch);
  };
  const worker = node.streams.workBatches(stream, "sink", record, options);
  await cluster.within(5_000, worker.when.subscribed());
  return { node, worker, batches, stored, runs, lines };
}

describe("a batch", () => {
  it("has what has arrived, up to 100 items, and never waits for more", () =>
    inCluster(async (cluster) => {
      const { producer, node } = await sourceOf(cluster, OneKey);
      const { batches, runs, worker } = await sinkOf(cluster, OneKey);
      await producer.send(0, queued);
      await cluster.within(100, producer.flush());
      await producer.sendMany(numbers(250, 1), queued);
      await producer.flush();
      expect(batches).toEqual([[0], numbers(100, 1), numbers(100, 101), numbers(50, 201)]);
      expect(runs.map(({ origins }) => origins)).toMatchObject(
        batches.map((rows) => rows.map((sequence) => ({ producer: node.peer, sequence }))),
      );
      expect(runs[0]).not.toHaveProperty("sequence");
      expect(worker.totals).toMatchObject({ items: 251, completed: 251, failed: 0 });
    }));

  it.each([
    ["one key", OneKey, 1],
    ["one key and three workers", OneKey, 3],
    ["no keys", Unkeyed, 1],
  ])("is full although its handler is slow, with %s", (_, stream, workers) =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, stream);
      const sinks = await Promise.all(
        numbers(workers).map(() => sinkOf(cluster, stream, () => cluster.sleep(200))),
      );
      await producer.sendMany(numbers(500), queued);
      await producer.flush();
      expect(sinks.flatMap(({ batches }) => sizes(batches))).toEqual([100, 100, 100, 100, 100]);
    }),
  );

  it.each([2_000, batchSizeMax])("of %i items is filled by each key", (size) =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, withKeys(2));
      await producer.sendMany(numbers(2 * size), queued);
      const { batches } = await sinkOf(cluster, withKeys(2), forever, { size, concurrency: 2 });
      await cluster.until(() => batches.length === 2);
      expect(sizes(batches)).toEqual([size, size]);
    }),
  );

  it("stays within windowBytes", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, OneKey);
      const { batches } = await sinkOf(cluster, OneKey, undefined, {
        size: 1_000,
        tuning: { windowBytes: 1_024 },
      });
      await producer.sendMany(numbers(1_000, 1_000), queued);
      await producer.flush();
      expect(Math.max(...sizes(batches))).toBeLessThanOrEqual(1_024 / 4);
    }));

  it("mixes the items of all producers, and names the origin of each", () =>
    inCluster(async (cluster) => {
      const sources = [await sourceOf(cluster, Unkeyed), await sourceOf(cluster, Unkeyed)];
      const { batches, runs, worker } = await sinkOf(cluster, Unkeyed, () => cluster.sleep(400));
      await worker.when.subscribed({ atLeast: 2 });
      for (const row of numbers(7)) {
        await sources[row % 2]?.producer.send(row, queued);
        await cluster.sleep(50);
      }
      await cluster.until(() => batches.flat().length === 7);
      expect(batches).toEqual([[0], numbers(6, 1)]);
      expect(runs[1]?.origins).toMatchObject(
        numbers(6, 1).map((row) => ({ producer: sources[row % 2]?.node.peer, sequence: row >> 1 })),
      );
    }));

  it.each([
    ["throws", (signal: AbortSignal) => signal.throwIfAborted()],
    ["returns", () => {}],
  ])("goes on without a lost producer and without new items, if its handler %s", (_, end) =>
    inCluster(async (cluster) => {
      const [lost, healthy] = [await sourceOf(cluster, Unkeyed), await sourceOf(cluster, Unkeyed)];
      const sink = await sinkOf(cluster, Unkeyed, async (rows, { signal }) => {
        await cluster.sleep(rows.includes(1) ? 500 : 200);
        end(signal);
      });
      await sink.worker.when.subscribed({ atLeast: 2 });
      for (const [row, { producer }] of [healthy, lost, healthy].entries()) {
        await producer.send(row, queued);
        await cluster.sleep(50);
      }
      await cluster.until(() => sink.batches.length === 2);
      await healthy.producer.send(3, queued);
      cluster.kill(lost.node);
      await healthy.producer.flush();
      expect(sink.batches).toEqual([[0], [1, 2], [2], [3]]);
      expect(sink.worker.totals).toMatchObject({ completed: 3, failed: 0 });
    }),
  );

  it("leaves out an unreadable item and the rest of its key, and nothing else", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, withKeys(2));
      await producer.sendMany(numbers(8), queued);
      const Strict = defineStream("rows", { schema: v.pipe(v.number(), v.notValue(4)) });
      const strict = await sinkOf(cluster, Strict);
      const other = await sinkOf(cluster, withKeys(2));
      await producer.flush();
      expect([strict.batches, other.batches]).toEqual([[[0, 2, 1, 3, 5, 7]], [[4, 6]]]);
    }));
});

describe("the items of a failed batch", () => {
  it.each([
    ["one key", OneKey],
    ["no keys", Unkeyed],
  ])("are tried in batches that double after a passing error, with %s", (_, stream) =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, stream);
      await producer.sendMany(numbers(100), queued);
      let calls = 0;
      const { batches, stored } = await sinkOf(cluster, stream, () => {
        if (calls++ === 0) throw new Error("connection reset");
      });
      await cluster.within(500, producer.flush());
      expect(sizes(batches)).toEqual([100, 1, 2, 4, 8, 16, 32, 37]);
      expect(sorted(stored.flat())).toEqual(numbers(100));
    }),
  );

  it("stay within half of the last batch that failed", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, OneKey);
      await producer.sendMany(numbers(30), queued);
      const { batches, runs } = await sinkOf(cluster, OneKey, (rows) => {
        if (rows.length > 5) throw new Error("payload too large");
      });
      await cluster.within(500, producer.flush());
      expect(sizes(batches)).toEqual([30, 1, 2, 4, 8, 1, 2, 4, 4, 4, 4, 4]);
      expect(runs.filter(({ attempt }) => attempt > 1)).toEqual([]);
    }));

  it("are tried again at once, and a bad item ends up alone and blocks only its key", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, withKeys(2));
      await producer.sendMany(numbers(6), queued);
      const { batches, runs, lines, worker } = await sinkOf(cluster, withKeys(2), (rows) => {
        if (rows.includes(2)) throw new Error("numeric field overflow");
      });
      await cluster.until(() => batches.length >= 6, 500);
      await cluster.until(() => batches.length === 7);
      expect(batches).toEqual([[0, 2, 4, 1, 3, 5], [0], [1, 3], [2, 4, 5], [2], [5], [2]]);
      expect(runs.map(({ attempt }) => attempt)).toEqual([1, 1, 1, 1, 1, 1, 2]);
      expect(runs[0]?.signal.aborted).toBe(true);
      expect(lines).toMatchObject([{ facts: { items: 6 } }, { facts: { sequence: 2 } }]);
      expect(worker.totals).toMatchObject({ completed: 4, failed: 4 });
    }));

  it.each([
    ["succeed", (rows: number[]) => rows.length > 1, [10, 1, 2, ...Array(9).fill(1)]],
    ["fail", () => true, [10, ...Array(10).fill(1)]],
  ])("are neither given back nor reported as stuck while they slowly %s alone", (_, fails, calls) =>
    inCluster(async (cluster) => {
      const { producer, lines } = await sourceOf(cluster, Unkeyed);
      await producer.sendMany(numbers(10), queued);
      const { batches } = await sinkOf(cluster, Unkeyed, async (rows) => {
        await cluster.sleep(5_000);
        if (fails(rows)) throw new Error("timeout");
      });
      await cluster.until(() => batches.length === calls.length, 60_000);
      expect(sizes(batches)).toEqual(calls);
      expect(sorted(batches.filter((rows) => rows.length === 1).flat())).toEqual(numbers(10));
      expect(lines).toEqual([]);
    }),
  );

  it.each([
    ["one key", OneKey, [1, 59]],
    ["20 keys", withKeys(20), [20, 40]],
    ["no keys", Unkeyed, [60]],
  ])("form batches again after an outage, apart from fresh items, with %s", (_, stream, expected) =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, stream);
      await producer.sendMany(numbers(60), queued);
      let isDown = true;
      const { stored } = await sinkOf(cluster, stream, () => {
        if (isDown) throw new Error("connection refused");
        return cluster.sleep(50);
      });
      await cluster.sleep(3_500);
      isDown = false;
      await producer.flush();
      expect(sizes(stored)).toEqual(expected);
    }),
  );

  it("are unchanged by what the handler has done to them and to their array", () =>
    inCluster(async (cluster) => {
      const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });
      const { producer } = await sourceOf(cluster, Bytes);
      await producer.sendMany([Uint8Array.of(1), Uint8Array.of(2)], queued);
      const seen: number[] = [];
      const worker = (await cluster.node()).streams.workBatches(Bytes, "sink", (items) => {
        const taken = items.splice(0);
        for (const item of taken) {
          seen.push(...item);
          item.fill(0);
        }
        if (taken.length > 1) throw new Error("deadlock");
      });
      await producer.flush();
      expect(seen).toEqual([1, 2, 1, 2]);
      expect(worker.totals).toMatchObject({ items: 2, completed: 2 });
    }));

  it("go to another worker if theirs closes before it has tried them", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, withKeys(2));
      await producer.sendMany(numbers(4), queued);
      const first = await sinkOf(cluster, withKeys(2), (rows) =>
        rows.length > 1 ? Promise.reject(new Error("deadlock")) : cluster.sleep(5_000),
      );
      const second = await sinkOf(cluster, withKeys(2));
      await first.worker.close();
      await cluster.within(500, producer.flush());
      expect([first.stored, second.stored]).toEqual([[[0]], [[1, 3], [2]]]);
    }));

  it("go to a healthy worker once 16 of them have opened the circuit of theirs", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, Unkeyed);
      await producer.sendMany(numbers(100), queued);
      const broken = await sinkOf(cluster, Unkeyed, async () => {
        await cluster.sleep(1_000);
        throw new Error("timeout");
      });
      const healthy = await sinkOf(cluster, Unkeyed);
      await cluster.within(30_000, producer.flush());
      expect(broken.batches[0]).toEqual(numbers(100));
      expect(sorted(healthy.stored.flat())).toEqual(numbers(100));
    }));

  it("are not tried once their subscription has ended", () =>
    inCluster(async (cluster) => {
      const { producer, node } = await sourceOf(cluster, Unkeyed);
      await producer.sendMany(numbers(3), queued);
      const { batches, stored } = await sinkOf(cluster, Unkeyed, (rows, { signal }) => {
        if (rows.length > 1) throw new Error("deadlock");
        return new Promise((resolve) => signal.addEventListener("abort", resolve));
      });
      await cluster.until(() => batches.length === 2);
      cluster.kill(node);
      await cluster.until(() => stored.length === 1, 20_000);
      expect(batches).toEqual([[0, 1, 2], [0]]);
    }));
});

describe("workers with batches", () => {
  it("share a backlog evenly, and use all of their handlers", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, withKeys(8));
      const sinks = await Promise.all(
        numbers(2).map(() =>
          sinkOf(cluster, withKeys(8), () => cluster.sleep(500), { size: 10, concurrency: 4 }),
        ),
      );
      await producer.sendMany(numbers(80), queued);
      await cluster.within(900, producer.flush());
      for (const { batches } of sinks) expect(sizes(batches)).toEqual([10, 10, 10, 10]);
    }));

  it("share a group with a worker without batches", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, Unkeyed);
      const { batches, node } = await sinkOf(cluster, Unkeyed);
      const single: number[] = [];
      await node.streams.work(Unkeyed, "sink", (row) => single.push(row)).when.subscribed();
      await producer.sendMany(numbers(50), queued);
      await producer.flush();
      expect(single).not.toEqual([]);
      expect(sorted([...single, ...batches.flat()])).toEqual(numbers(50));
    }));

  it("are stuck if a batch hangs, but not while their batches take turns at a slow next stage", () =>
    inCluster(async (cluster) => {
      const { producer, node, lines } = await sourceOf(cluster, withKeys(4));
      await producer.sendMany(numbers(8), queued);
      const handler = ([key = 0]: number[]) =>
        key === 3 ? forever() : cluster.sleep(20_000 * (key + 1));
      const { stored } = await sinkOf(cluster, withKeys(4), handler, { size: 2, concurrency: 4 });
      await cluster.until(() => stored.length === 3, 70_000);
      expect(lines).toEqual([]);
      await cluster.until(() => lines.length > 0, 40_000);
      expect(node.status.value.problems).toMatchObject([{ name: "stream.member-stuck" }]);
    }));

  it("pass one key through three stages in a few round trips", () =>
    inCluster(async (cluster) => {
      const Blocks = defineStream("blocks", { schema: v.number(), partitionBy: () => "main" });
      const [source, middle] = [await sourceOf(cluster, Blocks), await sourceOf(cluster, OneKey)];
      const { batches } = await sinkOf(cluster, OneKey);
      await source.producer.sendMany(numbers(300), queued);
      middle.node.streams.workBatches(Blocks, "sink", (blocks, { signal }) =>
        middle.producer.sendMany(blocks, { until: "handled", signal }),
      );
      await source.producer.flush();
      expect(batches).toEqual([numbers(100), numbers(100, 100), numbers(100, 200)]);
    }));

  it("refuse a size out of range, and work() refuses any", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      for (const size of [0, 1.5, batchSizeMax + 1])
        expect(() => streams.workBatches(Unkeyed, "sink", forever, { size })).toThrow(/size/);
      // @ts-expect-error: only batches have a size
      expect(() => streams.work(Unkeyed, "sink", forever, { size: 2 })).toThrow(
        'work() has no option "size"',
      );
    }));
});
