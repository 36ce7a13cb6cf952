import { PermanentError } from "@mosaik/primitives";
import { describe, expect, it, vi } from "vitest";
import { z } from "zod";
import { defineMap } from "../../../src/index.ts";
import type { JobOptions, JobRun, JobWorker, Queue, Step } from "../../../src/jobs/index.ts";
import { reportRuns } from "../../../src/jobs/worker/operations.ts";
import { defineEventLog } from "../../../src/replay/event-log/index.ts";
import { type Client, type Cluster, inCluster, leaderOf } from "../../cluster.ts";
import { hang, numbers, recordingLogger, untilWorkers, withQueue } from "../setup.ts";

const Sums = defineMap("sums", { schema: z.number() });

function withSums(
  test: (queue: Queue<number>, cluster: Cluster, sum: () => Promise<unknown>) => Promise<void>,
) {
  return inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const node = await cluster.client();
    const sums = await node.open(Sums);
    await test(await node.open(numbers()), cluster, () => sums.get("all"));
  });
}

describe("a transaction that nobody awaits", () => {
  const count = (owner: JobRun | Step, fails = false) =>
    owner.transaction((tx) => {
      if (fails) throw new Error("not yet");
      return tx.open(Sums).increment("all", 1);
    });

  it("commits before its job completes, and so does a second transaction that is chained to it", () =>
    withSums(async (queue, _cluster, sum) => {
      queue.work((_, run) => void count(run).then(() => count(run)));
      await queue.waitFor(await queue.add(0));
      expect(await sum()).toBe(2);
    }));

  it.each([0, 100])("fails the attempt if it fails, when the handler takes %i ms", (ms) =>
    withSums(async (queue, cluster, sum) => {
      queue.work(async (_, run) => {
        void count(run, run.attempt === 1);
        if (ms > 0) await cluster.sleep(ms);
        return run.attempt;
      });
      expect([await queue.waitFor(await queue.add(0)), await sum()]).toEqual([2, 1]);
    }),
  );

  it("does not fail the attempt if the handler has caught its error", () =>
    withSums(async (queue) => {
      queue.work((_, run) => count(run, true).catch(() => run.attempt));
      expect(await queue.waitFor(await queue.add(0))).toBe(1);
    }));

  it("commits before its job sleeps", () =>
    withSums(async (queue, cluster, sum) => {
      queue.work(
        async (_, run) => {
          void count(run);
          await run.sleep("nap", 60_000);
        },
        { steps: ["nap"] },
      );
      await queue.add(0);
      await cluster.sleep(1_000);
      expect([(await queue.counts()).sleeping, await sum()]).toEqual([1, 1]);
    }));

  it("commits before its step completes, and fails the attempt of that step if it fails", () =>
    withSums(async (queue, _cluster, sum) => {
      queue.work((_, run) => run.step("count", (step) => void count(step, step.attempt === 1)), {
        steps: ["count"],
      });
      expect([await queue.waitFor(await queue.add(0)), await sum()]).toEqual([1, 1]);
    }));

  it(
    "either decides the outcome of the job or is refused, if it begins just after its handler has returned",
    { tags: "slow" },
    () =>
      withSums(async (queue) => {
        const outcomes: Promise<string>[] = [];
        const countAfter = async (ticks: number, run: JobRun) => {
          for (let left = ticks; left > 0; left--) await Promise.resolve();
          const failing = count(run, true).then(String, String);
          outcomes.push(failing);
        };
        queue.work(async (ticks, run) => {
          if (run.attempt > 1) return "failed";
          await count(run);
          void countAfter(ticks, run);
          return "completed";
        });
        for (let ticks = 0; ticks < 10; ticks++) {
          const result = await queue.waitFor(await queue.add(ticks));
          const isRefused = (await outcomes[ticks])?.includes("had ended");
          expect(result, `after ${ticks} ticks`).toBe(isRefused ? "completed" : "failed");
        }
      }),
  );

  it("is refused if it begins after its step or its handler has ended", () =>
    withSums(async (queue, _cluster, sum) => {
      const owners: (JobRun | Step)[] = [];
      queue.work((_, run) => run.step("leak", (step) => owners.push(run, step)), {
        steps: ["leak"],
      });
      await queue.waitFor(await queue.add(0));
      for (const owner of owners)
        await expect(count(owner)).rejects.toThrow("had ended, so nothing");
      expect([owners.length, await sum()]).toEqual([2, undefined]);
    }));
});

describe("the key of an aborted handler", () => {
  interface Scene {
    readonly queue: Queue<number>;
    readonly cluster: Cluster;
    readonly node: Client;
    readonly worker: JobWorker;
  }
  const causes: Record<string, { options?: JobOptions; abort?(scene: Scene): unknown }> = {
    "a cancellation": { abort: ({ queue }) => queue.cancel("first") },
    "a removal": { abort: ({ queue }) => queue.remove("first") },
    "a timeout with a retry": { options: { timeoutMs: 1_000 } },
    "a final timeout": { options: { timeoutMs: 1_000, retry: { attempts: 1 } } },
    "a deadline": { options: { totalTimeoutMs: 1_000 } },
    "a restart": { abort: ({ queue }) => queue.cancel("first").then(() => queue.restart("first")) },
    "a replacement": {
      options: { timeoutMs: 1_000 },
      abort: ({ queue }) => queue.add(2, { id: "first", key: "ann", replace: true }),
    },
    "closing its worker": { abort: ({ worker }) => worker.close({ timeoutMs: 0 }) },
    "the loss of its lease": {
      abort: async ({ cluster, node }) => {
        cluster.pause(node);
        await cluster.sleep(16_000);
        cluster.resume(node);
      },
    },
  };

  /** Returns how long after the abort the next handler of the key starts, and the warnings of the first worker. */
  async function nextStart(cause: string, returnsAfterMs: number | "never") {
    const { options, abort } = causes[cause] ?? {};
    const { log, lines } = recordingLogger();
    let afterMs = 0;
    await withQueue({}, async (queue, cluster) => {
      const node = await cluster.client({ log });
      const clock = cluster.world.clock();
      let abortedMs: number | undefined;
      const starts: number[] = [];
      const handler = async (_: number, { signal }: JobRun) => {
        if (starts.push(clock.monotonic()) > 1) return;
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        abortedMs = clock.monotonic();
        await (returnsAfterMs === "never" ? hang() : cluster.sleep(returnsAfterMs));
      };
      const worker = (await node.open(numbers())).work(handler, { concurrency: 2 });
      await untilWorkers(queue, cluster, 1);
      await queue.add(0, { id: "first", key: "ann", ...options });
      await queue.add(1, { key: "ann" });
      await cluster.until(() => starts.length === 1);
      queue.work(handler);
      await abort?.({ queue, cluster, node, worker });
      await cluster.until(() => starts.length > 1, 60_000);
      afterMs = (starts[1] ?? 0) - (abortedMs ?? Number.NaN);
    });
    return { seconds: Math.floor(afterMs / 1_000), warnings: lines.map(([message]) => message) };
  }

  it.each(Object.keys(causes))(
    "stays taken after %s until the handler has returned",
    { tags: "slow" },
    async (cause) => {
      const { seconds, warnings } = await nextStart(cause, 5_000);
      expect(seconds).toBe(5);
      expect(warnings.join()).not.toContain("has not returned");
    },
  );

  it(
    "is not freed by a report that was sent before the lease ended, and arrives after that",
    { tags: "slow" },
    () =>
      withQueue({}, async (queue, cluster) => {
        const node = await cluster.client();
        const client = node.data.client;
        const run = vi.spyOn(client, "run");
        (await node.open(numbers())).work((_, { attempt, progress }) => {
          progress("begun");
          return attempt === 1 ? hang() : undefined;
        });
        await queue.add(0, { key: "ann" });
        await cluster.sleep(1_000);
        const [report] = run.mock.calls.find(([{ operation }]) => operation === reportRuns) ?? [];
        cluster.pause(node);
        let starts = 0;
        queue.work(() => void starts++);
        await cluster.sleep(17_000);
        // The worker's node is paused, so another client delivers its report.
        await (await cluster.client()).data.client.run(report ?? expect.unreachable());
        await cluster.sleep(1_000);
        const early = starts;
        await cluster.until(() => starts === 1, 15_000);
        cluster.resume(node);
        expect(early).toBe(0);
      }),
  );

  it.each([
    ["aborts it", {}],
    ["has timed it out", { timeoutMs: 1_000 }],
  ])(
    "stays taken if a worker that %s closes while its report is stuck at a paused leader",
    { tags: "slow" },
    (_, options) =>
      inCluster(async (cluster) => {
        const dataNodes = await cluster.dataNodes();
        const clock = cluster.world.clock();
        const [first, second] = [await cluster.client(), await cluster.client()];
        const queue = await first.open(numbers());
        let [abortedMs, startedMs] = [0, 0];
        const worker = queue.work((_, { signal }) => {
          signal.addEventListener("abort", () => (abortedMs = clock.monotonic()));
          return hang();
        });
        await queue.add(0, { key: "ann", ...options });
        await cluster.until(() => worker.running === 1);
        (await second.open(numbers())).work(() => {
          startedMs ||= clock.monotonic();
        });
        await cluster.sleep(950);
        const leader = leaderOf(dataNodes);
        cluster.pause(leader);
        await worker.close({ timeoutMs: 60 });
        await cluster.until(() => startedMs > 0, 60_000);
        cluster.resume(leader);
        expect(startedMs - abortedMs).toBeGreaterThanOrEqual(15_000);
      }),
  );

  it("stays taken if its node closes while an earlier report of its worker is under way", () =>
    withQueue({}, async (queue, cluster) => {
      const clock = cluster.world.clock();
      const node = await cluster.client();
      let [abortedMs, startedMs] = [0, 0];
      const worker = (await node.open(numbers())).work(async (_, { signal, progress }) => {
        signal.addEventListener("abort", () => (abortedMs = clock.monotonic()));
        for (let done = 0; !signal.aborted; await cluster.sleep(1)) progress(done++);
        return hang();
      });
      await queue.add(0, { key: "ann" });
      await cluster.until(() => worker.running === 1);
      queue.work(() => {
        startedMs ||= clock.monotonic();
      });
      await cluster.sleep(50);
      void worker.close({ timeoutMs: 0 });
      await cluster.sleep(0);
      await node.data.client.close();
      await cluster.until(() => startedMs > 0, 60_000);
      expect(startedMs - abortedMs).toBeGreaterThanOrEqual(15_000);
    }));

  it.each(["a cancellation", "a final timeout"])(
    "is free one lease period after %s, and the handler is reported",
    { tags: "slow" },
    async (cause) => {
      const { seconds, warnings } = await nextStart(cause, "never");
      expect(seconds).toBe(15);
      expect(warnings.join()).toContain(
        "has not returned one lease period after its signal aborted",
      );
    },
  );
});

it("removeMany() reports the successor, signals and steps to undo that were removed with each job", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work(
      async (_, run) => {
        await run.step("charge", () => {}, { compensate: () => {} });
        await run.sleep("nap", 60_000);
      },
      { steps: ["charge", "nap"] },
    );
    await queue.add(0, { id: "order" });
    await queue.add(0, { id: "later", delayMs: 60_000 });
    await cluster.sleep(1_000);
    await queue.signal("order", "paid", undefined);
    await queue.add(1, { id: "order", replace: true });
    await cluster.sleep(1_000);
    expect(await queue.removeMany(["order", "later", "unknown"])).toEqual([
      { id: "order", state: "sleeping", hadSuccessor: true, signals: 1, hadStepsToUndo: true },
      { id: "later", state: "delayed", hadSuccessor: false, signals: 0, hadStepsToUndo: false },
    ]);
  }));

it("drop() reports how many entries and dead letters it has discarded", () =>
  inCluster(async (cluster) => {
    await cluster.dataNodes(1);
    const node = await cluster.client();
    const refuse = (value: number) => {
      if (value === 0) throw new PermanentError("not this one");
    };
    const queue = await node.open(numbers());
    const log = await node.open(defineEventLog("events", { schema: z.number() }));
    const workers = [queue.work(refuse), log.work("a", refuse), log.work("b", refuse)];
    await cluster.sleep(500);
    for (const value of [0, 1]) await Promise.all([queue.add(value), log.append(value)]);
    await cluster.sleep(500);
    for (const worker of workers) await worker.close();
    for (const value of [2, 3]) await Promise.all([queue.add(value), log.append(value)]);
    await (await node.open(Sums)).set("all", 1);
    const dropped = [];
    for (const name of ["jobs", "events#a", "events", "sums", "sums"])
      dropped.push(await node.data.drop(name));
    expect(dropped).toEqual([
      { entries: 2, deadLetters: 1 },
      { entries: 2, deadLetters: 1 },
      { entries: 4, deadLetters: 1 },
      { entries: 1, deadLetters: 0 },
      undefined,
    ]);
  }));
