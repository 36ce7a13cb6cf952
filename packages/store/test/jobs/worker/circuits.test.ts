import { PermanentError, RetryLaterError } from "@mosaik/primitives";
import { workerCircuit } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import type { JobRun, Queue } from "../../../src/jobs/index.ts";
import { defineEventLog } from "../../../src/replay/event-log/index.ts";
import type { Client, Cluster } from "../../cluster.ts";
import { hang, type NumberOptions, numbers, untilWorkers, withQueue } from "../setup.ts";

const threshold = workerCircuit.failures;
const once = { retry: { attempts: 1 } };

function refuse(): never {
  throw Object.assign(new Error("no route to 10.0.0.7"), { code: "ECONNREFUSED" });
}

/** Starts a worker in a process of its own, and waits until it has registered. */
async function startWorker(
  cluster: Cluster,
  handler: (value: number, run: JobRun<string>, node: Client) => unknown,
  options: NumberOptions = {},
  concurrency = 1,
) {
  const node = await cluster.client();
  const queue = await node.open(numbers(options));
  const { workers } = await queue.status();
  const runs: number[] = [];
  const worker = queue.work(
    (value, run) => {
      runs.push(value);
      return handler(value, run, node);
    },
    { steps: ["*"], concurrency },
  );
  await untilWorkers(queue, cluster, workers + 1);
  return { worker, runs, problems: () => node.status.value.problems };
}

function addJobs(queue: Queue<number>, count: number, first = 0) {
  return Promise.all(Array.from({ length: count }, (_, at) => queue.add(first + at)));
}

describe("a worker that keeps failing beside a full worker", () => {
  it(
    "gets only trials, whose waits double, and all its slots back with a success",
    { tags: "slow" },
    () =>
      withQueue(once, async (queue, cluster) => {
        let isBroken = true;
        await startWorker(cluster, hang);
        const { runs } = await startWorker(cluster, () => isBroken && refuse(), once);
        await addJobs(queue, 40);
        const trials: number[] = [];
        for (const waitMs of [700, 1_000, 2_000, 4_000]) {
          await cluster.sleep(waitMs);
          trials.push(runs.length - threshold);
        }
        expect(trials).toEqual([0, 1, 2, 3]);
        isBroken = false;
        await cluster.sleep(9_000);
        expect(await queue.counts()).toMatchObject({ waiting: 0, failed: threshold + 3 });
      }),
  );

  it.each<[string, (run: JobRun<string>) => unknown]>([
    ["times out", ({ signal }) => new Promise((end) => signal.addEventListener("abort", end))],
    [
      "fails only in its second step",
      async (run) => {
        await run.step("check", () => {});
        await run.step("charge", refuse);
      },
    ],
  ])("is avoided if it %s", { tags: "slow" }, (_, handler) => {
    const options = { ...once, timeoutMs: 50 };
    return withQueue(once, async (queue, cluster) => {
      await startWorker(cluster, hang);
      const { runs } = await startWorker(cluster, (_, run) => handler(run), options);
      await addJobs(queue, 40);
      await cluster.sleep(3_000);
      expect(runs).toHaveLength(threshold + 1);
    });
  });

  it.each([
    ["permanent errors", new PermanentError("no such user")],
    ["postponements", new RetryLaterError("busy", { delayMs: 60_000 })],
  ])("is not avoided for %s of jobs or steps", { tags: "slow" }, (_, error) =>
    withQueue({}, async (queue, cluster) => {
      const answer = () => Promise.reject(error);
      await startWorker(cluster, hang);
      const { runs } = await startWorker(cluster, (n, run) =>
        n % 2 === 0 ? answer() : run.step("call", answer),
      );
      await addJobs(queue, 50);
      await cluster.sleep(3_000);
      expect(runs).toHaveLength(49);
    }),
  );

  it(
    "is reported although its workflows get through a step and a sleep before they fail",
    { tags: "slow" },
    () =>
      withQueue(once, async (queue, cluster) => {
        const handler = async (_: number, run: JobRun<"check" | "pause" | "charge">) => {
          await run.step("check", () => {});
          await run.sleep("pause", 100);
          await run.step("charge", refuse);
        };
        const { problems } = await startWorker(cluster, handler, once);
        for (let n = 0; n < 18; n++) await Promise.all([queue.add(n), cluster.sleep(2_000)]);
        expect(problems()).toMatchObject([{ name: "handler.failing" }]);
      }),
  );

  it("gets another trial if one hangs", { tags: "slow" }, () =>
    withQueue(once, async (queue, cluster) => {
      let handler: () => unknown = refuse;
      await startWorker(cluster, hang);
      await startWorker(cluster, () => handler(), once, 2);
      await addJobs(queue, 40);
      await cluster.sleep(700);
      handler = hang;
      await cluster.sleep(1_000);
      handler = () => {};
      await cluster.sleep(31_000);
      expect(await queue.counts()).toMatchObject({ waiting: 0, running: 2 });
    }),
  );

  it("is not avoided for the retries of one job", { tags: "slow" }, () => {
    const options = { retry: { attempts: 40, backoffMs: 1, maxBackoffMs: 1 } };
    return withQueue(options, async (queue, cluster) => {
      await startWorker(cluster, hang);
      const { runs } = await startWorker(cluster, refuse, options);
      await addJobs(queue, 2);
      await cluster.sleep(5_000);
      // The last attempt waits for the other worker.
      expect(runs).toHaveLength(39);
    });
  });

  it("gets the backlog once the other worker begins to close", { tags: "slow" }, () =>
    withQueue(once, async (queue, cluster) => {
      const other = await startWorker(cluster, hang);
      await startWorker(cluster, refuse, once);
      await addJobs(queue, 40);
      await cluster.sleep(700);
      void other.worker.close();
      await cluster.sleep(1_000);
      expect(await queue.counts()).toMatchObject({ waiting: 0, failed: 39 });
    }),
  );

  it("gets the backlog once the other worker is reported as hanging", { tags: "slow" }, () =>
    withQueue(once, async (queue, cluster) => {
      await startWorker(cluster, hang);
      // Trials take the newest jobs, and do not get as far as the good job.
      await startWorker(cluster, (n) => n !== 30 && refuse(), once);
      await addJobs(queue, 61);
      await cluster.sleep(290_000);
      expect(await queue.counts()).toMatchObject({ completed: 0 });
      await cluster.sleep(30_000);
      expect(await queue.counts()).toMatchObject({ completed: 1, waiting: 0 });
    }),
  );
});

describe("a job that a healthy worker cannot read", () => {
  const oldRelease = { schema: z.number().max(-1) };

  it("goes to a worker with an open circuit", { tags: "slow" }, () =>
    withQueue(once, async (queue, cluster) => {
      await startWorker(cluster, () => {}, oldRelease);
      const { runs } = await startWorker(cluster, refuse, once);
      await addJobs(queue, 40);
      await cluster.sleep(1_000);
      expect(runs).toHaveLength(40);
    }),
  );

  it("waits for another healthy worker that has not declined it", { tags: "slow" }, () =>
    withQueue(once, async (queue, cluster) => {
      await startWorker(cluster, () => {}, oldRelease);
      await startWorker(cluster, () => cluster.sleep(100));
      await startWorker(cluster, refuse, once);
      await addJobs(queue, 40);
      await cluster.sleep(3_000);
      expect(await queue.counts()).toMatchObject({ failed: threshold + 1, completed: 23 });
    }),
  );
});

it(
  "a lone worker is never paused, and keeps its steps that are in a backoff",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const { runs } = await startWorker(cluster, (_, run) => run.step("charge", refuse));
      await addJobs(queue, 30);
      await cluster.sleep(5_000);
      expect(runs).toHaveLength(30);
      expect((await queue.status()).totals.failedAttempts).toBe(3 * 30);
    }),
);

it(
  "an avoided worker hands over its steps that are in a backoff, unless they hold a lock",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      await startWorker(cluster, async (n, run, node) => {
        await using _lock = n === 0 ? await node.lock("account") : undefined;
        await run.step("charge", refuse);
      });
      await addJobs(queue, 20);
      await cluster.sleep(600);
      const { runs } = await startWorker(cluster, (_, run) => run.step("charge", () => {}));
      await cluster.sleep(40_000);
      expect(await queue.counts()).toMatchObject({ completed: 19, sleeping: 1 });
      expect(runs).not.toContain(0);
    }),
);

it(
  "workflows that are too few to open a circuit leave a failing worker too",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      await startWorker(cluster, (_, run) => run.step("charge", refuse));
      await addJobs(queue, 8);
      await cluster.sleep(600);
      await startWorker(cluster, (_, run) => run.step("charge", () => {}), {}, 8);
      await cluster.sleep(40_000);
      expect(await queue.counts()).toMatchObject({ completed: 8 });
    }),
);

it("scattered failures of steps whose names contain ids are not reported", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const { problems } = await startWorker(cluster, async (_, run) => {
      for (let user = 0; user < 40; user++) {
        const send = () => (user % 2 === 0 ? refuse() : cluster.sleep(2_000));
        await run.step(`sms:${user}`, send, once).catch(() => {});
      }
    });
    await queue.add(0);
    await cluster.sleep(39_000);
    expect(problems()).toEqual([]);
  }),
);

it(
  "a worker of a log gives back the events that it has fetched ahead when its circuit opens",
  { tags: "slow" },
  () =>
    withQueue({}, async (_, cluster) => {
      const Events = defineEventLog("events", { schema: z.number() });
      const log = await (await cluster.client()).open(Events);
      const append = (value: number) =>
        Promise.all(Array.from({ length: 200 }, () => log.append(value)));
      let failures = 0;
      log.work("audit", hang);
      log.work("audit", (value) => void (value < 0 && ++failures && refuse()), once);
      await append(1);
      await cluster.sleep(1_000);
      await append(-1);
      await cluster.sleep(700);
      expect(failures).toBe(threshold);
    }),
);

it(
  "the first success after a shared outage closes the circuits of idle workers too",
  { tags: "slow" },
  () =>
    withQueue(once, async (queue, cluster) => {
      const handler = (n: number) => (n < 100 ? refuse() : cluster.sleep(50));
      const workers = [
        await startWorker(cluster, handler, once),
        await startWorker(cluster, handler, once),
      ];
      await addJobs(queue, 2 * threshold + 4);
      for (const waitMs of [1_500, 2_500, 4_500]) {
        await cluster.sleep(waitMs);
        await addJobs(queue, 2);
      }
      await cluster.sleep(100);
      await queue.waitFor(await queue.add(100));
      await cluster.sleep(100);
      await addJobs(queue, 2, 200);
      await cluster.sleep(500);
      expect(workers.map(({ runs }) => runs.filter((n) => n >= 200).length)).toEqual([1, 1]);
    }),
);

it(
  "a worker that has failed for 30 seconds names its queue and the kind of error, until it succeeds",
  { tags: "slow" },
  () =>
    withQueue(once, async (queue, cluster) => {
      const { problems } = await startWorker(cluster, (n) => n < 100 && refuse(), once);
      await addJobs(queue, threshold);
      await cluster.sleep(31_000);
      expect(problems()).toEqual([]);
      await queue.add(0);
      await cluster.sleep(100);
      const message =
        "the handler of the queue jobs keeps failing, most recently with Error (ECONNREFUSED)";
      expect(problems()).toMatchObject([{ name: "handler.failing", message }]);
      await queue.waitFor(await queue.add(100));
      expect(problems()).toEqual([]);
    }),
);

it("a failing worker is no longer reported once it has closed", { tags: "slow" }, () =>
  withQueue(once, async (queue, cluster) => {
    const { worker, problems } = await startWorker(cluster, refuse, once);
    await addJobs(queue, threshold);
    await cluster.sleep(31_000);
    await queue.add(0);
    await cluster.sleep(100);
    expect(problems()).toMatchObject([{ name: "handler.failing" }]);
    await worker.close();
    expect(problems()).toEqual([]);
  }),
);

it("a trial that ends with a permanent error is followed by the next trial at once", () =>
  withQueue(once, async (queue, cluster) => {
    let handler: () => unknown = refuse;
    await startWorker(cluster, hang);
    await startWorker(cluster, () => handler(), once);
    await addJobs(queue, 40);
    await cluster.sleep(700);
    handler = () => {
      handler = () => {};
      throw new PermanentError("no such user");
    };
    await cluster.sleep(2_000);
    expect(await queue.counts()).toMatchObject({ waiting: 0, failed: threshold + 1 });
  }));

it("scattered failures of one step are not reported while no workflow ends", { tags: "slow" }, () =>
  withQueue(once, async (queue, cluster) => {
    const handler = async (n: number, run: JobRun<"charge" | "shipping">) => {
      await run.step("charge", () => n % 2 === 1 && refuse());
      await run.sleep("shipping", 3_600_000);
    };
    const { problems } = await startWorker(cluster, handler, once);
    for (let n = 0; n < 40; n++) await Promise.all([queue.add(n), cluster.sleep(1_000)]);
    expect(problems()).toEqual([]);
  }),
);
