/** @module-tag slow */

// Retries leave a broken worker, and neither they nor trials hold up a healthy worker.
import { describe, expect, inject, test } from "vitest";
import { z } from "zod";
import { defineQueue, RetryLaterError } from "../../src/index.ts";
import {
  type Handler,
  hourMs,
  kinds,
  refuse,
  refuseBad,
  start,
  thrice,
  twice,
} from "./retry-scene.ts";

const seeds = [1, 2, 3, 4, 5, 6, 7, 8].slice(0, inject("seedsMax"));

describe.each(kinds)("the retry of a $kind", ({ kind, wrap }) => {
  test.each(seeds)("goes to an idle worker (seed %i)", async (seed) => {
    await using scene = await start(seed);
    await scene.addFailingWorker(wrap(refuse), 5);
    await scene.addWorker(
      wrap(() => {}),
      5,
    );
    await scene.add(6, "mail");
    await scene.pass(2);
    expect(await scene.queue.counts()).toMatchObject({ completed: 6 });
  });

  test.each(seeds)("does not die on a quiet queue (seed %i)", async (seed) => {
    await using scene = await start(seed, thrice);
    await scene.addFailingWorker(wrap(refuse));
    await scene.addWorker(wrap((_job, _run, node) => node.sleep(5_000)));
    await scene.add(2, "mail");
    await scene.pass(11);
    expect(await scene.queue.counts()).toMatchObject({ completed: 2 });
  });

  describe.each([
    { situation: "two of three workers are broken", workers: 3, broken: 2, hasOutage: false },
    { situation: "a worker stays broken after an outage", workers: 4, broken: 1, hasOutage: true },
  ])("if $situation", ({ workers, broken, hasOutage }) => {
    test.each(seeds.slice(0, 4))("does not die (seed %i)", async (seed) => {
      await using scene = await start(seed, thrice);
      let isDown = hasOutage;
      for (let n = 0; n < workers; n++)
        await scene.addWorker(
          wrap((_job, _run, node) => (isDown || n < broken ? refuse() : node.sleep(1_000))),
          5,
        );
      await scene.add(100, "mail");
      await scene.pass(0.5);
      isDown = false;
      await scene.pass(25);
      expect(await scene.queue.counts()).toMatchObject({ completed: 100, failed: 0 });
    });
  });

  test.each([
    { attempts: 3, totalTimeoutMs: undefined, waitSeconds: 0 },
    { attempts: 2, totalTimeoutMs: 21_000, waitSeconds: 10 },
    { attempts: 2, totalTimeoutMs: undefined, waitSeconds: 300 },
  ])(
    "waits $waitSeconds s after its worker's third failure beside a job of an hour, with $attempts attempts",
    async ({ attempts, totalTimeoutMs, waitSeconds }) => {
      await using scene = await start(1, { retry: { attempts } });
      await scene.addBusyWorker(hourMs);
      let calls = 0;
      await scene.addFailingWorker(wrap(() => ++calls === 1 && refuse()));
      await scene.queue.add("mail", { totalTimeoutMs });
      await scene.pass(waitSeconds + 0.5);
      expect(calls).toBe(1);
      await scene.pass(1);
      expect(await scene.queue.counts()).toMatchObject({ completed: 1 });
    },
  );

  test.each(seeds)(
    "keeps its place and its key while other jobs pass it (seed %i)",
    async (seed) => {
      await using scene = await start(seed, twice);
      const { queue } = scene;
      const busy = await scene.addBusyWorker(5_000);
      const other = await scene.addFailingWorker(
        wrap((job, run, node) => (job === "slow" ? node.sleep(5_000) : refuseBad(job, run, node))),
      );
      await queue.add("bad of ann", { key: "ann", priority: 1 });
      await queue.add("bad");
      await scene.pass(2);
      await queue.addMany([
        { value: "ann", key: "ann", priority: 1 },
        { value: "bob", key: "bob" },
        { value: "slow", priority: -1 },
      ]);
      await scene.pass(1);
      await queue.addMany([{ value: "later" }, { value: "urgent", priority: 2 }]);
      await scene.pass(3);
      expect(other.runs).toEqual(["bad of ann", "bad", "bob", "slow"]);
      // The steps keep the precedence of their parked runs.
      const order =
        kind === "step"
          ? ["bad", "bad of ann", "urgent", "ann"]
          : ["urgent", "bad of ann", "ann", "bad"];
      expect(busy.runs).toEqual(["long", ...order, "later"]);
    },
  );

  test("does not hold up a key that may run several jobs", async () => {
    await using scene = await start(1, { ...twice, perKey: { concurrency: 10 } });
    await scene.addBusyWorker(hourMs);
    await scene.addFailingWorker(wrap(refuseBad));
    await scene.queue.add("bad", { key: "ann" });
    await scene.pass(2);
    await scene.queue.add("good", { key: "ann" });
    await scene.pass(1);
    expect(await scene.queue.counts()).toMatchObject({ completed: 1, failed: 1 });
  });

  test("does not wait for a worker that has declined it", async () => {
    await using scene = await start(1, { retry: { attempts: 4 } });
    const Older = defineQueue<string>("jobs", { schema: z.string().startsWith("long") });
    await scene.addWorker((_job, { signal }, node) => node.sleep(hourMs, signal), 1, Older);
    await scene.add(1, "mail");
    await scene.add(1, "long");
    await scene.pass(1);
    await scene.addWorker(wrap(refuse));
    await scene.pass(9);
    expect(await scene.queue.counts()).toMatchObject({ failed: 1 });
  });

  test("stops waiting when it is promoted", async () => {
    await using scene = await start(1, twice);
    await scene.addBusyWorker(hourMs);
    await scene.addFailingWorker(wrap(refuse));
    const { id } = await scene.queue.add("mail");
    await scene.pass(2);
    expect(await scene.queue.promote(id)).toBe(true);
    await scene.pass(1);
    expect(await scene.queue.counts()).toMatchObject({ failed: 1 });
  });

  test("stops waiting when the other worker begins to close", async () => {
    await using scene = await start(1, twice);
    const busy = await scene.addBusyWorker(8_000);
    await scene.addFailingWorker(wrap(refuse));
    await scene.add(1, "mail");
    await scene.pass(2);
    expect(await scene.queue.counts()).toMatchObject({ waiting: 1 });
    void busy.worker.close();
    await scene.pass(1);
    expect(await scene.queue.counts()).toMatchObject({ failed: 1 });
  });
});

test.each([undefined, "ann"])(
  "a step that moves stays ahead of a backlog (key %s)",
  async (key) => {
    await using scene = await start(1, twice);
    const handler: Handler = (job, run, node) =>
      job === "bad" ? run.step("send", refuse) : node.sleep(1_000);
    await scene.addFailingWorker(handler);
    await scene.queue.add("bad", { key });
    const other = await scene.addWorker(handler);
    await scene.queue.addMany(Array.from({ length: 20 }, () => ({ value: "urgent", priority: 1 })));
    await scene.pass(4);
    expect(await scene.queue.counts()).toMatchObject({ failed: 1 });
    expect(other.runs).toContain("bad");
  },
);

describe("a last attempt that waits", () => {
  test("is replaced at once", async () => {
    await using scene = await start(1, twice);
    await scene.addBusyWorker(hourMs);
    const { runs } = await scene.addFailingWorker(refuseBad);
    await scene.queue.add("bad", { id: "mail" });
    await scene.pass(2);
    await scene.queue.add("good", { id: "mail", replace: true });
    await scene.pass(1);
    expect(runs).toEqual(["bad", "good"]);
  });

  test("does not wait again after a postponement", async () => {
    await using scene = await start(1, twice);
    await scene.addWorker((job, { signal }, node) => {
      if (job === "long") return node.sleep(hourMs, signal);
      throw new RetryLaterError("not ready", { delayMs: 3_000 });
    });
    await scene.queue.add("long", { id: "first" });
    await scene.addFailingWorker((_job, run, node) =>
      run.attempt > 1 ? undefined : node.sleep(10).then(refuse),
    );
    await scene.add(1, "mail");
    await scene.pass(2);
    await scene.queue.cancel("first");
    await scene.pass(0.5);
    // Each worker gets one, and only the first worker stays busy.
    await scene.queue.addMany([1, 2].map(() => ({ value: "long", retry: { attempts: 1 } })));
    await scene.pass(5);
    expect(await scene.queue.counts()).toMatchObject({ completed: 1, running: 1 });
  });

  test.each(["with", "without"])("holds up nothing, even as one of 600 %s keys", async (keys) => {
    await using scene = await start(1, twice);
    await scene.addBusyWorker(hourMs);
    // With an asynchronous handler, good and bad jobs end in the order in which they start.
    await scene.addWorker(async (job, run, node) => refuseBad(job, run, node), 20);
    // The good jobs between the bad jobs keep the circuit closed. The first two failures after each do not wait.
    await scene.queue.addMany(
      Array.from({ length: 750 }, (_, n) => ({
        value: n % 15 === 0 ? "good" : "bad",
        key: keys === "with" ? `${n}` : undefined,
      })),
    );
    await scene.pass(4);
    await scene.add(1, "good");
    await scene.add(2, "bad");
    const hurried = await scene.queue.add("bad", { totalTimeoutMs: 7_000 });
    await scene.pass(5);
    expect(await scene.queue.counts()).toMatchObject({ completed: 51, waiting: 600 });
    expect(await scene.queue.get(hurried.id)).toMatchObject({ failures: 2 });
  });

  test("uses nothing of the queue's limits, and can be cancelled", async () => {
    const limits = { globalConcurrency: 2, rate: { jobs: 5, perMs: hourMs } };
    await using scene = await start(1, { ...twice, ...limits });
    await scene.addBusyWorker(hourMs);
    const { runs } = await scene.addFailingWorker(refuseBad);
    const { id } = await scene.queue.add("bad", { totalTimeoutMs: 9_000 });
    await scene.pass(2);
    await scene.add(2, "good");
    await scene.queue.cancel(id);
    await scene.pass(5);
    expect(runs).toEqual(["bad", "good"]);
    expect(await scene.queue.counts()).toMatchObject({ cancelled: 1, waiting: 1 });
  });

  test("does not make a long job look as if it hung", async () => {
    await using scene = await start(1, { retry: { attempts: 2, backoffMs: 200_000 } });
    const { node } = await scene.addBusyWorker(hourMs);
    await scene.addFailingWorker(refuse);
    await scene.add(1, "mail");
    await scene.pass(400);
    expect(await scene.queue.counts()).toMatchObject({ waiting: 1 });
    expect(node.status.value.problems).toEqual([]);
  });
});

test.each(seeds)(
  "only the run whose step has failed moves, unless it holds a lock (seed %i)",
  async (seed) => {
    await using scene = await start(seed);
    await scene.addWorker(async (job, run, node) => {
      if (job === "sleeping") return run.sleep("pause", 2_000);
      await using _lock = job === "locked" ? await node.lock("account") : undefined;
      await run.step("charge", refuse);
    }, 3);
    // The sleep is a success, so the failures have to follow it.
    await scene.add(1, "sleeping");
    await scene.pass(0.1);
    await scene.failTwice();
    for (const job of ["locked", "failing"]) await scene.add(1, job);
    const { runs } = await scene.addWorker((_job, run) => run.step("charge", () => {}), 3);
    await scene.pass(5);
    expect(runs).toEqual(["failing"]);
  },
);

describe("a trial, which is a job for a worker whose circuit is open,", () => {
  test("alternates between the newest and the oldest untried job", async () => {
    await using scene = await start(1);
    await scene.addBusyWorker(hourMs);
    const { runs } = await scene.addWorker(refuse);
    await scene.add(16, "bad");
    await scene.pass(0.7);
    await scene.queue.addMany(["a", "b", "c", "d"].map((value) => ({ value })));
    await scene.pass(20);
    expect(runs.slice(16)).toEqual(["d", "a", "c", "b"]);
  });

  test.each(seeds)("gets a healthy worker past a batch of bad inputs (seed %i)", async (seed) => {
    await using scene = await start(seed);
    await scene.addBusyWorker(hourMs);
    await scene.addWorker(async (job, run, node) => {
      await node.sleep(50);
      refuseBad(job, run, node);
    });
    await scene.add(50, "bad");
    await scene.add(20, "good");
    await scene.pass(20);
    expect(await scene.queue.counts()).toMatchObject({ completed: 20 });
  });

  test.each([
    { takes: "the newest job of the highest priority without a key", limits: {}, job: "new" },
    {
      takes: "the next job under a global concurrency",
      limits: { globalConcurrency: 5 },
      job: "old",
    },
  ])("takes $takes", async ({ limits, job }) => {
    await using scene = await start(1, { retry: { attempts: 1 }, ...limits });
    await scene.addBusyWorker(hourMs);
    const { runs } = await scene.addWorker(refuse);
    await scene.add(16, "bad");
    await scene.pass(0.7);
    await scene.queue.addMany([
      { value: "old" },
      { value: "new" },
      { value: "ann", key: "ann" },
      { value: "low", priority: -1 },
    ]);
    await scene.pass(1);
    expect(runs.slice(16)).toEqual([job]);
  });
});
