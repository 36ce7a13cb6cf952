import type { PeerId } from "@mosaik/primitives";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { defineStream } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Rows = defineStream("rows", { schema: v.number() });
const numbers = (length: number) => Array.from({ length }, (_, at) => at);
const queued = { until: "queued" } as const;
const handled = { until: "handled", signal: new AbortController().signal } as const;

/** Starts a producer, and a worker at each of these round trips from it. `calls` counts for each worker. */
async function groupAt(
  cluster: Cluster,
  roundTripsMs: readonly number[],
  handler: (worker: number, node: Node) => void | Promise<void> = () => {},
  concurrency = 1,
) {
  const distances = new Map<PeerId, number>();
  cluster.memory.change({
    latencyMs: (from, to) => ((distances.get(from) ?? 0) + (distances.get(to) ?? 0)) / 2,
  });
  const producer = (await cluster.node()).streams.produce(Rows, { requiredGroups: ["sink"] });
  const calls = roundTripsMs.map(() => 0);
  for (const [worker, ms] of roundTripsMs.entries()) {
    const node = await cluster.node();
    distances.set(node.peer, ms);
    const count = () => {
      calls[worker] = (calls[worker] ?? 0) + 1;
      return handler(worker, node);
    };
    node.streams.work(Rows, "sink", count, { concurrency });
  }
  await cluster.sleep(30_000); // pings measure the distances
  return { producer, calls };
}

describe("prefetching", () => {
  it("keeps a handler busy whose items take a tenth of the round trip", () =>
    inCluster(async (cluster) => {
      const { producer, calls } = await groupAt(cluster, [200], () => cluster.sleep(20));
      await producer.sendMany(numbers(150), queued);
      await cluster.sleep(1_000);
      calls.fill(0);
      await cluster.sleep(1_000);
      expect(calls[0]).toBeGreaterThan(45); // of 50
    }));

  it.each([80, 150])("keeps eight handlers busy at a round trip of %i ms", { tags: "slow" }, (ms) =>
    inCluster(async (cluster) => {
      const { producer, calls } = await groupAt(cluster, [ms], () => cluster.sleep(5), 8);
      await producer.sendMany(numbers(5_000), queued);
      await cluster.sleep(2_000);
      calls.fill(0);
      await cluster.sleep(1_000);
      expect(calls[0]).toBeGreaterThan(1_500); // of 1,600
    }),
  );

  it.each([
    [40, 40],
    [1, 80],
  ] as const)(
    "keeps up if the latency rises to between %i and %i ms during a backlog",
    { tags: "slow" },
    (least, most) =>
      inCluster(async (cluster) => {
        const { producer } = await groupAt(cluster, [2]);
        await producer.sendMany(numbers(6_000), queued);
        await cluster.sleep(5);
        cluster.memory.change({ latencyMs: [least, most] });
        await cluster.within(3_000, producer.flush());
      }),
  );

  it("returns to full speed if the round trip rises from 20 to 100 ms", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { producer, calls } = await groupAt(cluster, [20], () => cluster.sleep(5), 8);
      void producer.sendMany(numbers(25_000), queued).catch(() => {});
      await cluster.sleep(1_500);
      cluster.memory.change({ latencyMs: [50, 50] });
      await cluster.sleep(10_000);
      calls.fill(0);
      await cluster.sleep(1_000);
      expect(calls[0]).toBeGreaterThan(1_500); // of 1,600
    }),
  );

  it("notices a longer round trip although one of its handlers is occupied", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      let begun = 0;
      const handler = () => (begun++ === 0 ? cluster.sleep(20_000) : undefined);
      const { producer } = await groupAt(cluster, [2], handler, 8);
      await producer.sendMany(numbers(6_000), queued);
      await cluster.sleep(5);
      cluster.memory.change({ latencyMs: [75, 75] });
      await cluster.sleep(5_000);
      expect(begun).toBe(6_000);
    }),
  );

  it("does not let a synchronous handler of 20 ms hoard items", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      /** For each turn of the worker's event loop, the number of items that it had. */
      const turns: number[] = [];
      let held = 0;
      const { producer } = await groupAt(cluster, [2], async (_, node) => {
        // The node answers nothing, not even a ping, until it has run out of items.
        if (held === 0) cluster.pause(node);
        const position = ++held;
        await cluster.sleep(20);
        void cluster.sleep(0.1).then(() => {
          if (held > position) return;
          turns.push(held);
          held = 0;
          cluster.resume(node);
        });
      });
      // With a limited bandwidth, a pong arrives after the items in front of it, and waits for their handlers.
      cluster.memory.change({ bytesPerSecond: 100_000 });
      await producer.sendMany(numbers(5_000), queued);
      await producer.flush();
      expect(Math.max(...turns)).toBeLessThanOrEqual(4); // one for the handler, and 54 ms of work
    }),
  );
});

describe("among equally busy workers", () => {
  it.each([
    { roundTripsMs: [150, 2, 150, 2], expected: [0, 6, 0, 6] },
    { roundTripsMs: [2, 21], expected: [6, 6] },
    { roundTripsMs: [2, 17, 32], expected: [6, 6, 0] },
    { roundTripsMs: [123, 100], expected: [0, 12] },
  ])(
    "those within 20 ms of the nearest take turns: $roundTripsMs",
    { tags: "slow" },
    ({ roundTripsMs, expected }) =>
      inCluster(async (cluster) => {
        const { producer, calls } = await groupAt(cluster, roundTripsMs);
        for (const row of numbers(12)) await producer.send(row, handled);
        expect(calls).toEqual(expected);
      }),
  );

  it("a distant worker gets the item on which a near worker has failed", () =>
    inCluster(async (cluster) => {
      const { producer, calls } = await groupAt(cluster, [150, 2], (worker) => {
        if (worker === 1) throw new Error("the database is down");
      });
      await producer.send(0, handled);
      expect(calls).toEqual([1, 1]);
    }));
});

it("an idle distant worker gets an item before a busy near worker", () =>
  inCluster(async (cluster) => {
    const { producer, calls } = await groupAt(cluster, [150, 2], () => cluster.sleep(500), 8);
    await producer.send(0, queued);
    await cluster.sleep(100);
    expect(calls).toEqual([0, 1]);
    await producer.send(1, handled);
    expect(calls).toEqual([1, 1]);
  }));
