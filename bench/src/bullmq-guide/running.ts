import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { DelayedError, FlowProducer, RateLimitError, UnrecoverableError } from "bullmq";
import { defineQueue, PermanentError, type Queue, RetryLaterError } from "mosaik";
import { z } from "zod";
import { countKills } from "./killing.ts";
import {
  agrees,
  type BullSide,
  differs,
  fail,
  hang,
  hourMs,
  type Scenario,
  type Systems,
  succeeds,
  until,
} from "./scenario.ts";

const processId = new URL("./process-id.ts", import.meta.url);
const retry = { attempts: 3, backoffMs: 1 };

/** The rows under "Running jobs". */
export const running: Scenario[] = [
  agrees("`attempts`, `opts.attempts`, `timestamp`", {
    outcome: [1, 2, 3].map((attempt) => [attempt, 3, true]),
    async bullmq({ queue, work, reach }) {
      const seen: unknown[] = [];
      const added = await queue.add("job", 1, { attempts: 3 });
      work((job) => {
        seen.push([job.attemptsStarted, job.opts.attempts, job.timestamp === added.timestamp]);
        return fail();
      });
      await reach(added, "failed");
      return seen;
    },
    async mosaik(queue) {
      const seen: unknown[] = [];
      const added = await queue.add(1, { retry });
      queue.work((_, run) => {
        seen.push([
          run.attempt,
          run.maxAttempts,
          run.addedAt.getTime() === added.addedAt.getTime(),
        ]);
        return fail();
      });
      await succeeds(queue.waitFor(added));
      return seen;
    },
  }),
  agrees("No `attempts`", {
    outcome: 1,
    async bullmq({ queue, work, reach }) {
      work(fail);
      await reach(await queue.add("job", 1, { jobId: "a" }), "failed");
      return (await queue.getJob("a"))?.attemptsMade;
    },
    async mosaik(queue) {
      queue.work(fail);
      await succeeds(queue.waitFor(await queue.add(1, { id: "a", retry: { attempts: 1 } })));
      return (await queue.get("a"))?.failures;
    },
  }),
  differs("Exponential `backoff`", {
    outcomes: { bullmq: "exact", mosaik: "up to a fifth shorter" },
    options: { retry: { attempts: 9, backoffMs: hourMs } },
    bullmq: async (side) => describeWaits(await bullWaits(side, "exponential"), 2),
    mosaik: async (queue) => describeWaits(await ourWaits(queue), 2),
  }),
  differs("Fixed `backoff`", {
    outcomes: { bullmq: "exact", mosaik: "up to a fifth shorter" },
    options: { retry: { attempts: 9, backoffMs: hourMs, maxBackoffMs: hourMs } },
    bullmq: async (side) => describeWaits(await bullWaits(side, "fixed"), 1),
    mosaik: async (queue) => describeWaits(await ourWaits(queue), 1),
  }),
  agrees("`UnrecoverableError`", {
    outcome: 1,
    async bullmq({ queue, work, reach }) {
      work(() => Promise.reject(new UnrecoverableError("gone")));
      await reach(await queue.add("job", 1, { jobId: "a", attempts: 3 }), "failed");
      return (await queue.getJob("a"))?.attemptsMade;
    },
    async mosaik(queue) {
      queue.work(() => Promise.reject(new PermanentError("gone")));
      await succeeds(queue.waitFor(await queue.add(1, { id: "a", retry })));
      return (await queue.get("a"))?.failures;
    },
  }),
  agrees("`updateData` as a checkpoint, step jobs", {
    outcome: ["charge", "ship", "ship", "ship"],
    async bullmq({ queue, work, reach }) {
      const seen: unknown[] = [];
      work(async (job) => {
        if (!job.data.charged) seen.push("charge");
        await job.updateData({ charged: true });
        seen.push("ship");
        await fail();
      });
      await reach(await queue.add("job", {}, { attempts: 3 }), "failed");
      return seen;
    },
    async mosaik(queue) {
      const seen: unknown[] = [];
      queue.work(
        async (_, run) => {
          await run.step("charge", () => seen.push("charge"));
          seen.push("ship");
          await fail();
        },
        { steps: ["charge"] },
      );
      await succeeds(queue.waitFor(await queue.add({}, { retry })));
      return seen;
    },
  }),
  agrees("`moveToDelayed`", {
    outcome: true,
    async bullmq({ queue, work, result }) {
      const start = Date.now();
      work(async (job, token) => {
        if (job.attemptsStarted > 2) return Date.now() - start >= 390;
        await job.moveToDelayed(Date.now() + 200, token);
        throw new DelayedError();
      });
      return result(await queue.add("job", 1));
    },
    async mosaik(queue) {
      const start = Date.now();
      let runs = 0;
      queue.work(
        async (_, run) => {
          if (runs++ === 0) throw new RetryLaterError("later", { delayMs: 200 });
          await run.sleep("rest", 200);
          return Date.now() - start >= 390;
        },
        { steps: ["rest"] },
      );
      return queue.waitFor(await queue.add(1, { retry: { attempts: 1 } }));
    },
  }),
  agrees("Manual `rateLimit`", {
    outcome: true,
    async bullmq({ queue, work, result }) {
      const start = Date.now();
      let runs = 0;
      work(
        async () => {
          if (runs++ > 0) return Date.now() - start >= 490;
          await queue.rateLimit(500);
          throw new RateLimitError();
        },
        { limiter: { max: 100, duration: 10 } },
      );
      await queue.add("job", 1);
      return result(await queue.add("job", 2));
    },
    async mosaik(queue) {
      const start = Date.now();
      let runs = 0;
      queue.work(() => {
        if (runs++ > 0) return Date.now() - start >= 490;
        throw new RetryLaterError("later", { delayMs: 500, pauseQueue: true });
      });
      await queue.add(1);
      return queue.waitFor(await queue.add(2));
    },
  }),
  differs("`limiter`", {
    outcomes: { bullmq: [0, 1, 2, 2], mosaik: [0, 1, 2, 3] },
    options: { rate: { jobs: 2, perMs: 2_000 } },
    bullmq: ({ queue, work }) =>
      startSeconds(
        () => queue.add("job", 1),
        (handler) => work(handler, { limiter: { max: 2, duration: 2_000 } }),
      ),
    mosaik: (queue) =>
      startSeconds(
        () => queue.add(1),
        (handler) => queue.work(handler),
      ),
  }),
  agrees("`setGlobalConcurrency`", {
    outcome: 2,
    options: { globalConcurrency: 2 },
    async bullmq({ queue, work }) {
      await queue.setGlobalConcurrency(2);
      for (const n of [1, 2, 3, 4]) await queue.add("job", n);
      return peakOfFourJobs((handler) => work(handler, { concurrency: 4 }));
    },
    async mosaik(queue) {
      for (const n of [1, 2, 3, 4]) await queue.add(n);
      return peakOfFourJobs((handler) => queue.work(handler, { concurrency: 4 }));
    },
  }),
  differs("Flows", {
    outcomes: { bullmq: ["tea", "label"], mosaik: ["tea", "order"] },
    async bullmq({ queue, work, result, connection, cleanups }) {
      const seen: unknown[] = [];
      work(async (job) => {
        seen.push(job.name);
        return job.name === "label" ? job.data : Object.values(await job.getChildrenValues())[0];
      });
      const flows = new FlowProducer({ connection });
      cleanups.push(() => flows.close());
      const { job } = await flows.add({
        name: "order",
        queueName: queue.name,
        children: [{ name: "label", queueName: queue.name, data: "tea" }],
      });
      return [await result(job), seen[0]];
    },
    async mosaik(queue, { node }) {
      const seen: unknown[] = [];
      const Labels = defineQueue("labels", { schema: z.string() });
      (await node.open(Labels)).work((item) => {
        seen.push("label");
        return item;
      });
      queue.work(
        async (_, run) => {
          seen.push("order");
          return run.waitForChild(await run.startChild("label", Labels, "tea"));
        },
        { steps: ["label"] },
      );
      return [await queue.waitFor(await queue.add(1)), seen[0]];
    },
  }),
  differs("Stalled jobs", {
    outcomes: { bullmq: 2, mosaik: 5 },
    options: { retry: { attempts: 1 } },
    bullmq: (side) => killBull(side, {}),
    mosaik: killOurs,
  }),
  agrees("`maxStalledCount: 0`", {
    outcome: 1,
    options: { interrupted: "fail" },
    bullmq: (side) => killBull(side, { maxStalledCount: 0 }),
    mosaik: killOurs,
  }),
  differs("`maxStalledCount: 0` with a job scheduler", {
    outcomes: { bullmq: { runs: 2, completed: true }, mosaik: { runs: 1, completed: false } },
    options: { interrupted: "fail" },
    bullmq: (side) => interruptBull(side, 0, side.queue.upsertJobScheduler("s", { every: hourMs })),
    async mosaik(queue) {
      await queue.schedule("s", { everyMs: 2_000 }, 1);
      return interruptOurs(queue);
    },
  }),
  agrees("`worker.close(true)`", {
    outcome: { runs: 2, completed: true },
    options: { retry: { attempts: 1 } },
    bullmq: (side) => interruptBull(side, 1),
    mosaik: (queue) => queue.add(1).then(() => interruptOurs(queue)),
  }),
  agrees("`worker.close(true)` with `maxStalledCount: 0`", {
    outcome: { runs: 1, completed: false },
    options: { interrupted: "fail" },
    bullmq: (side) => interruptBull(side, 0),
    mosaik: (queue) => queue.add(1).then(() => interruptOurs(queue)),
  }),
  differs("Returning a `Response`", {
    outcomes: { bullmq: [{}, "completed"], mosaik: ["rejected", "completed"] },
    async bullmq({ queue, work, result }) {
      work(async () => new Response());
      const job = await queue.add("job", 1);
      return [await result(job), await job.getState()];
    },
    async mosaik(queue) {
      queue.work(() => new Response());
      const job = await queue.add(1);
      return [await queue.waitFor(job).catch(() => "rejected"), (await queue.get(job.id))?.state];
    },
  }),
  differs("Sandboxed processors", {
    outcomes: { bullmq: false, mosaik: true },
    async bullmq({ queue, work, result }) {
      work(fileURLToPath(processId));
      return (await result(await queue.add("job", 1))) === process.pid;
    },
    async mosaik(queue) {
      queue.workInThreads(processId);
      return (await queue.waitFor(await queue.add(1))) === process.pid;
    },
  }),
];

async function bullWaits({ queue, work, reach }: BullSide, type: string): Promise<number[]> {
  const waits: number[] = [];
  work(fail);
  const job = await queue.add("job", 1, {
    jobId: "a",
    attempts: 9,
    backoff: { type, delay: hourMs },
  });
  while (waits.length < 6) {
    await reach(job, "delayed");
    waits.push(Number((await queue.getJob("a"))?.delay));
    await job.promote();
  }
  return waits;
}

async function ourWaits(queue: Queue<unknown>): Promise<number[]> {
  const waits: number[] = [];
  const events = queue.work(fail).events();
  await queue.add(1, { id: "a" });
  for await (const event of events) {
    if (event.kind !== "failed") continue;
    if (waits.push(Number(event.retryInMs)) === 6) break;
    await queue.promote("a");
  }
  return waits;
}

/** Compares the waits with an hour that grows by `factor` each time. */
function describeWaits(waits: number[], factor: number): string {
  const shares = waits.map((ms, n) => ms / (hourMs * factor ** n));
  if (shares.every((share) => share === 1)) return "exact";
  return shares.every((share) => share >= 0.8 && share <= 1)
    ? "up to a fifth shorter"
    : waits.join();
}

/** Starts two workers, and returns how many jobs they have run at the same time. */
async function peakOfFourJobs(work: (handler: () => Promise<void>) => unknown): Promise<number> {
  let started = 0;
  let ended = 0;
  let peak = 0;
  const handler = async () => {
    peak = Math.max(peak, ++started - ended);
    await until(() => started >= 2);
    await sleep(100);
    ended++;
  };
  work(handler);
  work(handler);
  await until(() => ended === 4);
  return peak;
}

async function interruptBull(
  { queue, work, result }: BullSide,
  maxStalledCount: number,
  added = queue.add("job", 1),
): Promise<unknown> {
  let runs = 0;
  const start = () =>
    work(async () => ++runs > 1 || hang(), {
      maxStalledCount,
      lockDuration: 500,
      stalledInterval: 200,
    });
  const first = start();
  const job = await added;
  await until(() => runs === 1);
  await first.close(true);
  start();
  return { completed: await succeeds(result(job)), runs };
}

/** Closes a worker during the queue's first job, and starts another. */
async function interruptOurs(queue: Queue<unknown>): Promise<unknown> {
  const ids: string[] = [];
  const start = () =>
    queue.work(async (_, { id, signal }) => ids.push(id) > 1 || sleep(hourMs, true, { signal }));
  const first = start();
  await until(() => ids.length === 1);
  await first.close({ timeoutMs: 0 });
  start();
  const completed = await succeeds(queue.waitFor(ids[0] ?? ""));
  return { completed, runs: ids.filter((id) => id === ids[0]).length };
}

async function killBull(side: BullSide, options: { maxStalledCount?: number }): Promise<number> {
  const { queue, connection, result } = side;
  const failed = assert.rejects(result(await queue.add("job", 1)), /stalled/);
  return countKills({ kind: "bullmq", name: queue.name, ...connection, options }, failed, side);
}

async function killOurs(queue: Queue<unknown>, systems: Systems): Promise<number> {
  const failed = assert.rejects(queue.waitFor(await queue.add(1)), /lost|was interrupted/);
  const seed = systems.node.addresses[0] ?? "";
  return countKills({ kind: "mosaik", name: queue.name, seed }, failed, systems);
}

/**
 * Under a limit of two jobs in two seconds, adds a job, and three more a second after its start.
 * Returns the second in which each has started.
 */
async function startSeconds(
  add: () => Promise<unknown>,
  work: (handler: () => Promise<unknown>) => unknown,
): Promise<number[]> {
  const starts: number[] = [];
  work(async () => starts.push(Date.now()));
  await add();
  await until(() => starts.length === 1);
  await sleep(1_000);
  await Promise.all([add(), add(), add()]);
  await until(() => starts.length === 4);
  return starts.map((ms) => Math.round((ms - Math.min(...starts)) / 1_000));
}
