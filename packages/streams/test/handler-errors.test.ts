import { PermanentError, RetryLaterError, rawCodec } from "@mosaik/primitives";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { warnings } from "../../discovery/test/cluster.ts";
import {
  type BatchHandler,
  defineStream,
  type ItemRun,
  type StreamBatchOptions,
} from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Rows = defineStream("rows", { schema: v.number(), partitionBy: () => "one key" });
const numbers = (length: number, from = 0) => Array.from({ length }, (_, at) => from + at);
const queued = { until: "queued" } as const;

async function sourceOf(cluster: Cluster, rows: number[]) {
  const node = await cluster.node();
  const producer = node.streams.produce(Rows, { requiredGroups: ["sink"] });
  await producer.sendMany(rows, queued);
  return { node, producer };
}

async function sinkOf(
  cluster: Cluster,
  handler: BatchHandler<number>,
  options?: StreamBatchOptions<number>,
) {
  const { log, lines } = warnings();
  const node = await cluster.nodeWith({ log });
  const calls: { rows: number[]; attempt: number; atMs: number }[] = [];
  const record: BatchHandler<number> = (rows, run) => {
    calls.push({ rows: [...rows], attempt: run.attempt, atMs: node.clock.monotonic() });
    return handler(rows, run);
  };
  const worker = node.streams.workBatches(Rows, "sink", record, options);
  await cluster.until(() => calls.length > 0, 5_000);
  return { node, worker, calls, lines };
}

const refuse = (bad: number) => (rows: number[]) => {
  if (rows.includes(bad)) throw new PermanentError("a bad row");
};

describe("a PermanentError", () => {
  it("sets its item aside once it is alone, and the rest of its key goes on in growing batches", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, numbers(20));
      const setAside: number[] = [];
      const { calls, worker } = await sinkOf(cluster, refuse(1), {
        onDeadLetter: (row) => setAside.push(row),
      });
      await cluster.within(100, producer.flush());
      expect(calls.map(({ rows }) => rows.length)).toEqual([20, 1, 2, 1, 1, 2, 4, 8, 3]);
      expect(setAside).toEqual([1]);
      expect(worker.totals).toMatchObject({ completed: 19, failed: 2, deadLetters: 1 });
    }));

  it("on every item of a batch costs one more call for each", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, numbers(20));
      const handler = () => Promise.reject(new PermanentError("an unknown column"));
      const { calls } = await sinkOf(cluster, handler, { onDeadLetter: () => {} });
      await producer.flush();
      expect(calls.map(({ rows }) => rows)).toEqual([
        numbers(20),
        ...numbers(20).map((row) => [row]),
      ]);
    }));

  it("gives onDeadLetter the item as it was sent and a fresh signal, after the handler's has aborted", () =>
    inCluster(async (cluster) => {
      const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });
      const source = await cluster.node();
      const producer = source.streams.produce(Bytes, { requiredGroups: ["sink"] });
      const error = new PermanentError("a bad item");
      const runs: ItemRun[] = [];
      const seen: unknown[] = [];
      const handler = (bytes: Uint8Array, run: ItemRun) => {
        runs.push(run);
        bytes.fill(0);
        throw error;
      };
      (await cluster.node()).streams.work(Bytes, "sink", handler, {
        onDeadLetter: (bytes, cause, run) =>
          seen.push([...bytes], cause, [runs[0]?.signal.aborted, run.signal.aborted], run.producer),
      });
      await producer.send(Uint8Array.of(7), {
        until: "handled",
        signal: new AbortController().signal,
      });
      expect(seen).toEqual([[7], error, [true, false], source.peer]);
    }));

  it.each([
    ["is missing", {}],
    ["throws", { onDeadLetter: () => Promise.reject(new PermanentError("the table is full")) }],
  ])("drops nothing if onDeadLetter %s, and the warning names the option", (_, options) =>
    inCluster(async (cluster) => {
      await sourceOf(cluster, [0]);
      const { calls, lines, worker } = await sinkOf(cluster, refuse(0), options);
      await cluster.until(() => calls.length === 3, 2_500);
      expect(calls.map(({ attempt }) => attempt)).toEqual([1, 2, 3]);
      expect(lines).toMatchObject([{ message: expect.stringContaining("onDeadLetter") }]);
      expect(worker.totals).toMatchObject({ completed: 0, deadLetters: 0 });
    }),
  );

  it("is ignored if the subscription has ended", () =>
    inCluster(async (cluster) => {
      const { node } = await sourceOf(cluster, [0]);
      const setAside: number[] = [];
      let hasThrown = false;
      const handler: BatchHandler<number> = async (_, { signal }) => {
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        hasThrown = true;
        throw new PermanentError("the request was cancelled");
      };
      await sinkOf(cluster, handler, { onDeadLetter: (row) => setAside.push(row) });
      cluster.kill(node);
      await cluster.until(() => hasThrown, 20_000);
      await cluster.sleep(10);
      expect(setAside).toEqual([]);
    }));

  it("makes a closing worker wait for onDeadLetter", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, [0]);
      const { worker } = await sinkOf(cluster, refuse(0), {
        onDeadLetter: () => cluster.sleep(500),
      });
      await worker.close();
      await cluster.within(100, producer.flush());
    }));

  it("on every item is reported as a failing handler", () =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, numbers(20));
      const handler = () => Promise.reject(new PermanentError("an unknown column"));
      const { node } = await sinkOf(cluster, handler, {
        size: 1,
        onDeadLetter: () => cluster.sleep(2_000),
      });
      await producer.flush();
      expect(node.status.value.problems).toMatchObject([{ name: "handler.failing" }]);
    }));
});

describe("a RetryLaterError", () => {
  /** A handler that is told to wait on its first call. */
  function limited(delayMs: number): BatchHandler<number> {
    let calls = 0;
    return () => {
      if (calls++ === 0) throw new RetryLaterError("too many requests", { delayMs });
    };
  }

  it.each([
    [0, 100],
    [5_000, 5_000],
  ])("of %i ms repeats the same batch after %i ms, and counts as no failure", (delayMs, waitMs) =>
    inCluster(async (cluster) => {
      const { producer } = await sourceOf(cluster, numbers(3));
      const { calls, lines, worker } = await sinkOf(cluster, limited(delayMs));
      await producer.flush();
      const atMs = calls[0]?.atMs ?? 0;
      expect(calls).toEqual([
        { rows: numbers(3), attempt: 1, atMs },
        { rows: numbers(3), attempt: 1, atMs: expect.closeTo(atMs + waitMs) },
      ]);
      expect(worker.totals).toMatchObject({ items: 3, completed: 3, failed: 0 });
      expect(lines).toEqual([]);
    }),
  );

  it("of an hour is reported as a stuck handler", () =>
    inCluster(async (cluster) => {
      const { node } = await sourceOf(cluster, [0]);
      await sinkOf(cluster, limited(3_600_000));
      await cluster.until(() => node.status.value.problems.length > 0, 40_000);
      expect(node.status.value.problems).toMatchObject([{ name: "stream.member-stuck" }]);
    }));

  it.each([25_000, 0])(
    "does not delay a worker that closes within %i ms, or its key",
    (timeoutMs) =>
      inCluster(async (cluster) => {
        const { producer } = await sourceOf(cluster, numbers(3));
        const { worker, lines } = await sinkOf(cluster, limited(3_600_000));
        await cluster.within(100, worker.close({ timeoutMs }));
        await sinkOf(cluster, () => {});
        await cluster.within(100, producer.flush());
        expect(lines).toEqual([]);
      }),
  );

  it("frees the handler as soon as its producer is lost", () =>
    inCluster(async (cluster) => {
      const { node } = await sourceOf(cluster, [0]);
      const { calls } = await sinkOf(cluster, limited(3_600_000));
      const { producer } = await sourceOf(cluster, [1]);
      await cluster.within(5_000, producer.when.subscribed());
      cluster.kill(node);
      await cluster.within(10_000, producer.flush());
      expect(calls.map(({ rows }) => rows)).toEqual([[0], [1]]);
    }));
});

it("a postponed batch goes on at once without a producer that is lost", () =>
  inCluster(async (cluster) => {
    const { producer } = await sourceOf(cluster, [0]);
    const { calls } = await sinkOf(cluster, (rows) => {
      if (rows.length > 1) throw new RetryLaterError("too many requests", { delayMs: 3_600_000 });
      return cluster.sleep(900);
    });
    const lost = await sourceOf(cluster, [1]);
    await cluster.within(500, lost.producer.when.subscribed());
    await cluster.node().then(({ streams }) => streams.produce(Rows).send(2));
    await cluster.until(() => calls.length === 2, 2_000);
    cluster.kill(lost.node);
    await cluster.until(() => calls.length === 3, 10_000);
    await producer.flush();
    expect(calls.map(({ rows }) => rows)).toEqual([[0], [1, 2], [2]]);
  }));
