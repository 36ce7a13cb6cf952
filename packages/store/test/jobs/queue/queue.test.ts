import { expect, it, vi } from "vitest";
import { z } from "zod";
import { KeyspaceClient } from "../../../src/client/client.ts";
import { defineQueue, type QueueEvent } from "../../../src/jobs/index.ts";
import { inCluster } from "../../cluster.ts";
import { collect, entriesOf, hang, numbers, untilWorkers, withQueue } from "../setup.ts";

it(
  "a job runs once on one of the workers, which take turns, and its result reaches any client",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const other = await (await cluster.client()).open(numbers());
      const runs: number[][] = [[], []];
      for (const [at, each] of [queue, other].entries()) {
        each.work((value) => runs[at]?.push(value) && value * 2, { concurrency: 2 });
      }
      await untilWorkers(queue, cluster, 2);
      const jobs = await Promise.all([1, 2, 3, 4].map((value) => queue.add(value)));
      expect(await Promise.all(jobs.map((job) => other.waitFor(job)))).toEqual([2, 4, 6, 8]);
      expect(runs.sort()).toEqual([
        [1, 3],
        [2, 4],
      ]);
      const counts = {
        waiting: 0,
        delayed: 0,
        running: 0,
        sleeping: 0,
        completed: 4,
        failed: 0,
        declined: 0,
        cancelled: 0,
      };
      expect(await queue.status()).toEqual({
        mode: "running",
        workers: 2,
        counts,
        totals: { completed: 4, failedAttempts: 0, failed: 0 },
        stuck: 0,
        oldestWaitingMs: 0,
      });
    }),
);

it.each([
  { jobs: "quick", runMs: 0, shares: [0, 8] },
  { jobs: "slow", runMs: 50, shares: [4, 4] },
])(
  "workers that have seen $jobs jobs get $shares of the next eight",
  { tags: "slow" },
  ({ runMs, shares }) =>
    withQueue({}, async (queue, cluster) => {
      const counts = [0, 0];
      for (const at of [0, 1]) {
        const handler = async () => {
          counts[at] = (counts[at] ?? 0) + 1;
          if (runMs > 0) await cluster.sleep(runMs);
        };
        queue.work(handler, { concurrency: 64 });
      }
      await untilWorkers(queue, cluster, 2);
      const run = async (count: number) => {
        counts.fill(0);
        const jobs = await Promise.all(Array.from({ length: count }, () => queue.add(1)));
        await Promise.all(jobs.map((job) => queue.waitFor(job)));
      };
      await run(128);
      await run(8);
      expect(counts.sort()).toEqual(shares);
    }),
);

it("adds of one turn share a write, keep their place among other writes, and fail alone", () =>
  withQueue({}, async (queue) => {
    const withdrawn = new AbortController();
    const adds = [queue.add(1), queue.add("two" as never), queue.add(3, { priority: 3 })];
    adds.push(queue.add(4, { signal: withdrawn.signal }), queue.add(5));
    withdrawn.abort(new Error("withdrawn"));
    const draining = queue.drain();
    adds.push(queue.add(6));
    const outcomes = await Promise.all(
      adds.map((add) => add.catch((error) => error.code ?? error.message)),
    );
    await draining;
    expect(outcomes).toMatchObject([
      { value: 1, priority: 0, isNew: true },
      "INVALID_VALUE",
      { value: 3, priority: 3, version: outcomes[0].version },
      "withdrawn",
      { value: 5 },
      "REJECTED",
    ]);
    expect((await collect(queue.jobs("waiting"))).map(({ value }) => value)).toEqual([3, 1, 5]);
  }));

it("a job that is added just before its node closes is stored", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const client = await cluster.client();
    const own = await client.open(numbers());
    await own.counts();
    const adding = own.add(1);
    await client.close();
    expect(await queue.get((await adding).id)).toMatchObject({ value: 1 });
  }),
);

it("a job is a plain object, and its id makes it unique", { tags: "slow" }, () =>
  withQueue({}, async (queue) => {
    const job = await queue.add(1, { id: "one" });
    expect(job).toMatchObject({ id: "one", state: "waiting", value: 1, attempt: 0, isNew: true });
    expect(await queue.add(2, { id: "one" })).toEqual({ ...job, isNew: false });
    queue.work(() => "sent");
    await queue.waitFor("one");
    expect(JSON.parse(JSON.stringify(await queue.get("one")))).toEqual({
      id: "one",
      addedAt: expect.stringMatching(/^2026-.+Z$/),
      state: "completed",
      value: 1,
      result: "sent",
      priority: 0,
      attempt: 1,
      failures: 0,
      losses: 0,
      postponements: 0,
      compensating: false,
      at: expect.stringMatching(/^2026-.+Z$/),
      version: expect.any(Number),
    });
    expect(await queue.get("on")).toBeUndefined();
    expect(await queue.addMany([{ value: 3, id: "one" }, { value: 4 }])).toEqual([
      { id: "one", isNew: false },
      { id: expect.any(String), isNew: true },
    ]);
  }),
);

it("jobs start by priority, then in order, and not before their time", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const clock = cluster.world.clock();
    const startMs = clock.now();
    await queue.addMany([
      { value: 1, priority: -1 },
      { value: 2 },
      { value: 3, at: new Date(startMs + 9_000) },
      { value: 4, priority: 1 },
      { value: 5, delayMs: 5_000 },
      { value: 6, at: new Date(0) },
    ]);
    const values = async (state: "waiting" | "delayed") =>
      (await collect(queue.jobs(state))).map(({ value }) => value);
    expect([await values("waiting"), await values("delayed")]).toEqual([
      [4, 2, 6, 1],
      [5, 3],
    ]);
    const ran: string[] = [];
    queue.work((value) => ran.push(`${value} at ${Math.floor((clock.now() - startMs) / 1_000)}`));
    await cluster.until(() => ran.length === 6, 10_000);
    expect(ran).toEqual(["4 at 0", "2 at 0", "6 at 0", "1 at 0", "5 at 5", "3 at 9"]);
  }),
);

it(
  "more jobs than one write handles are added, listed, woken, started and removed",
  { tags: "slow" },
  () =>
    withQueue({ retain: { forMs: 20_000 } }, async (queue, cluster) => {
      const jobs = Array.from({ length: 600 }, (_, value) => ({ value, delayMs: 1_000 }));
      expect(await queue.addMany(jobs)).toHaveLength(600);
      const listed = await collect(queue.jobs("delayed", { limit: 300 }));
      expect(listed.map(({ value }) => value)).toEqual(
        jobs.slice(0, 300).map(({ value }) => value),
      );
      await cluster.sleep(2_000);
      const done = Promise.withResolvers<void>();
      const worker = queue.work(() => done.promise, { concurrency: 1_000 });
      await cluster.until(() => worker.running === 600);
      done.resolve();
      await worker.close();
      expect(await queue.counts()).toMatchObject({ completed: 600 });
      await cluster.sleep(21_000);
      expect(await queue.counts()).toMatchObject({ completed: 0 });
    }),
);

it(
  "a schedule adds one job at each of its times, however many nodes have stored it",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      for (const each of [queue, await node.open(numbers())]) {
        await each.schedule("tick", "*/20 * * * * *", 1, { priority: 2, overlap: "allow" });
      }
      await node.close();
      await cluster.sleep(50_000);
      expect(await collect(queue.jobs("waiting"))).toMatchObject([
        { id: "tick@2026-01-01T00:00:20.000Z", value: 1, priority: 2 },
        { id: "tick@2026-01-01T00:00:40.000Z", value: 1, priority: 2 },
      ]);
      expect(await collect(queue.schedules())).toMatchObject([{ name: "tick", queue: "jobs" }]);
      expect([await queue.unschedule("tick"), await queue.unschedule("tick")]).toEqual([
        true,
        false,
      ]);
      await cluster.sleep(20_000);
      expect(await queue.counts()).toMatchObject({ waiting: 2 });
      await expect(queue.schedule("bad", "61 * * * *", 1)).rejects.toThrow(RangeError);
    }),
);

it("a paused queue starts nothing, and a draining queue accepts nothing", () =>
  withQueue({}, async (queue, cluster) => {
    const ran: number[] = [];
    queue.work((value) => ran.push(value));
    expect([await queue.pause(), await queue.pause()]).toEqual([true, false]);
    const job = await queue.add(1);
    await cluster.sleep(1_000);
    expect([ran, (await queue.status()).mode]).toEqual([[], "paused"]);
    await queue.drain();
    await queue.waitFor(job);
    await expect(queue.add(2)).rejects.toMatchObject({ code: "REJECTED" });
    await queue.resume();
    await queue.waitFor(await queue.add(3));
    expect(ran).toEqual([1, 3]);
  }));

it("the rate limit holds in every period, also after a rest", { tags: "slow" }, () =>
  withQueue({ rate: { jobs: 10, perMs: 2_000 } }, async (queue, cluster) => {
    const times: number[] = [];
    const clock = cluster.world.clock();
    queue.work(() => times.push(clock.now()), { concurrency: 50 });
    await queue.waitFor(await queue.add(0));
    await cluster.sleep(1_500);
    await queue.addMany(Array.from({ length: 30 }, (_, value) => ({ value })));
    await cluster.until(() => times.length === 31, 6_000);
    const spans = times.slice(10).map((time, at) => time - (times[at] ?? 0));
    expect(Math.min(...spans)).toBeGreaterThanOrEqual(2_000);
  }),
);

it.each([900, 3_000])(
  "the rate limit holds when assignments are held up for %i ms",
  { tags: "slow" },
  (stallMs) =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      const times: number[] = [];
      const own = await node.open(numbers({ rate: { jobs: 5, perMs: 500 } }));
      own.work(() => times.push(node.clock.monotonic()), { concurrency: 50 });
      await untilWorkers(queue, cluster, 1);
      {
        using _ = cluster.memory.partition([node.peer]);
        await queue.addMany(Array.from({ length: 30 }, (_, value) => ({ value })));
        await cluster.sleep(stallMs);
      }
      await cluster.until(() => times.length === 30, 10_000);
      const spans = times.slice(5).map((time, at) => time - (times[at] ?? 0));
      expect(Math.min(...spans)).toBeGreaterThanOrEqual(500);
    }),
);

it("the global concurrency holds over all workers, and a lost worker's share is used again", () =>
  withQueue({ globalConcurrency: 3 }, async (queue, cluster) => {
    const node = await cluster.client();
    const doomed = (await node.open(numbers({ globalConcurrency: 3 }))).work(hang, {
      concurrency: 2,
    });
    await queue.addMany(Array.from({ length: 9 }, (_, value) => ({ value })));
    await cluster.until(() => doomed.running === 2);
    const other = queue.work(hang, { concurrency: 8 });
    await cluster.sleep(1_000);
    expect(other.running).toBe(1);
    cluster.kill(node);
    await cluster.sleep(3_000);
    expect(other.running).toBe(3);
  }));

it("a full queue refuses new jobs and retries, but not duplicates or replacements", () =>
  withQueue({ capacity: 2 }, async (queue) => {
    await queue.addMany([
      { value: 1, id: "a" },
      { value: 2, id: "b", delayMs: 60_000 },
    ]);
    await expect(queue.add(3)).rejects.toMatchObject({
      code: "REJECTED",
      data: { reason: "full" },
    });
    expect(await queue.add(4, { id: "a" })).toMatchObject({ isNew: false });
    expect(await queue.add(5, { id: "a", replace: true })).toMatchObject({ isNew: true, value: 5 });
    await queue.cancel("a");
    await expect(queue.addMany([{ value: 6 }, { value: 7 }])).rejects.toThrow("capacity is 2");
    expect(await queue.add(8)).toMatchObject({ isNew: true });
    await expect(queue.retry("a")).rejects.toMatchObject({ data: { reason: "full" } });
    await queue.remove("b");
    expect(await queue.retry("a")).toBe(true);
  }));

it("a queue that becomes full refuses only the last adds of a turn", () =>
  withQueue({ capacity: 2 }, async (queue) => {
    const adds = await Promise.allSettled([1, 2, 3].map((value) => queue.add(value)));
    expect(adds.map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "rejected"]);
  }));

it("a cancelled job leaves a record, aborts its run, and can be retried", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const signals: AbortSignal[] = [];
    queue.work(
      (_value, { signal, attempt }) =>
        signals.push(signal) && cluster.sleep(1_000).then(() => attempt),
    );
    const jobs = [await queue.add(1), await queue.add(2), await queue.add(3, { delayMs: 500 })];
    const ids = jobs.map(({ id }) => id);
    const waits = Promise.allSettled(jobs.map((job) => queue.waitFor(job)));
    expect(await queue.cancelMany([...ids, "unknown"])).toBe(3);
    expect(await waits).toMatchObject(Array(3).fill({ reason: { code: "JOB_CANCELLED" } }));
    await cluster.sleep(3_000);
    expect(signals.map(({ reason }) => reason.code)).toEqual(["JOB_CANCELLED"]);
    expect(await collect(queue.jobs("cancelled"))).toMatchObject([
      { value: 1 },
      { value: 2 },
      { value: 3 },
    ]);
    const [first = ""] = ids;
    expect([await queue.cancel(first), await queue.retry(first)]).toEqual([false, true]);
    expect(await queue.waitFor(first)).toBe(2);
  }),
);

it("a promoted job starts at once", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work((value) => value);
    const job = await queue.add(1, { delayMs: 3_600_000 });
    expect([await queue.promote(job.id), await queue.promote(job.id)]).toEqual([true, false]);
    expect(await cluster.within(100, queue.waitFor(job))).toBe(1);
  }));

it("replacing a delayed job debounces it, and all who wait get the last result", () =>
  withQueue({}, async (queue, cluster) => {
    const ran: number[] = [];
    queue.work((value) => ran.push(value) && value);
    const debounced = { id: "index", delayMs: 1_000, replace: true };
    const waits: Promise<unknown>[] = [];
    for (const value of [1, 2, 3]) {
      waits.push(queue.waitFor(await queue.add(value, debounced)));
      await cluster.sleep(800);
    }
    expect(await Promise.all(waits)).toEqual([3, 3, 3]);
    expect(await queue.waitFor(await queue.add(4, debounced))).toBe(4);
    expect(ran).toEqual([3, 4]);
    expect(await queue.counts()).toMatchObject({ delayed: 0, completed: 1 });
  }));

it(
  "waitFor finds the result of a job that has replaced a completed job, and was replaced in turn",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      queue.work((value) => value);
      const jobs = [];
      for (const value of [1, 2, 3]) {
        jobs.push(await queue.add(value, { id: "same", replace: true }));
        await cluster.sleep(100);
      }
      expect(await Promise.all(jobs.map((job) => queue.waitFor(job)))).toEqual([1, 2, 3]);
    }),
);

it(
  "dead letters and cancelled jobs are kept up to a number and a time, and leave nothing behind",
  { tags: "slow" },
  () =>
    withQueue(
      {
        retry: { attempts: 2, backoffMs: 0 },
        retain: { jobs: 1, forMs: 5_000 },
        retainFailed: { jobs: 2, forMs: 9_000 },
      },
      async (queue, cluster) => {
        const node = await cluster.client();
        queue.work(() => Promise.reject(new Error("broken")));
        for (const value of [1, 2, 3]) {
          await queue.waitFor(await queue.add(value)).catch(() => {});
          await queue.cancel((await queue.add(value, { delayMs: 1_000 })).id);
        }
        expect(await collect(queue.jobs("failed"))).toMatchObject([{ value: 2 }, { value: 3 }]);
        expect(await collect(queue.jobs("cancelled"))).toMatchObject([{ value: 3 }]);
        await cluster.sleep(6_000);
        expect(await queue.counts()).toMatchObject({ failed: 2, cancelled: 0 });
        await cluster.sleep(4_000);
        // The head of the queue, and the six entries of its worker.
        expect(await entriesOf(node, "jobs")).toBe(7);
      },
    ),
);

it("the status has the age of the oldest waiting job, whatever its priority", () =>
  withQueue({}, async (queue, cluster) => {
    const age = async () => Math.round((await queue.status()).oldestWaitingMs / 1_000);
    const ids = ["a", "b", "c", "d", "e"];
    await queue.addMany(ids.map((id) => ({ id, value: 0 })));
    await queue.cancelMany(ids);
    await queue.addMany([
      { value: 1, id: "old" },
      { value: 1, id: "twin" },
      { value: 2, id: "due", delayMs: 2_000, priority: 1 },
    ]);
    await cluster.sleep(5_000);
    // Retried jobs keep their places in front of the oldest job.
    await queue.retryMany(ids);
    expect(await age()).toBe(5);
    await queue.addMany(Array.from({ length: 20 }, (_, value) => ({ value, priority: -value })));
    await queue.remove("twin");
    expect(await age()).toBe(5);
    await queue.cancel("old");
    expect(await age()).toBe(3);
    const worker = queue.work(hang);
    await cluster.until(() => worker.running === 1);
    expect(await age()).toBe(0);
  }));

it("completed jobs are kept up to a number, which the worker of another release does not lower", () =>
  withQueue({ retain: { jobs: 3 } }, async (queue, cluster) => {
    const completed = async () =>
      (await collect(queue.jobs("completed"))).map(({ value }) => value);
    queue.work((value) => value);
    for (const value of [1, 2, 3, 4]) await queue.waitFor(await queue.add(value));
    const newer = await (await cluster.client()).open(numbers({ retain: { jobs: 1 } }));
    await newer.add(5, { delayMs: 60_000 });
    expect(await completed()).toEqual([2, 3, 4]);
    newer.work((value) => value);
    await untilWorkers(queue, cluster, 2);
    expect(await completed()).toEqual([2, 3, 4]);
    await newer.configure({ retain: { jobs: 1 } });
    expect(await completed()).toEqual([4]);
  }));

it("waitFor finds the result of a job that the retention removes at once, even if its id is used again", () =>
  withQueue({ retain: { jobs: 0 }, duplicateWindowMs: 3_600_000 }, async (queue, cluster) => {
    const early = queue.waitFor(await queue.add(1));
    await cluster.sleep(100);
    queue.work((value) => (value === 3 ? hang() : value));
    expect(await early).toBe(1);
    const job = await queue.add(2, { id: "again" });
    await cluster.sleep(100);
    expect(await queue.waitFor(job)).toBe(2);
    await expect(queue.waitFor("again")).rejects.toMatchObject({ code: "NOT_FOUND" });
    await queue.add(3, { id: "again" });
    expect(await queue.waitFor(job)).toBe(2);
  }));

it(
  "waitFor gets its result although its read is held up until the data node has forgotten the job",
  { tags: "slow" },
  () =>
    withQueue({ retain: { jobs: 0 }, duplicateWindowMs: 3_600_000 }, async (queue, cluster) => {
      // A client has only so many reads under way, so that of a wait may stand behind thousands of others.
      const turn = Promise.withResolvers<void>();
      using read = vi.spyOn(KeyspaceClient.prototype, "read");
      const job = await queue.add(1);
      read.mockImplementationOnce(async function (this: KeyspaceClient, ...request) {
        await turn.promise;
        return this.read(...request);
      });
      const waiting = queue.waitFor(job);
      // These results push the end of the first job out of the 16 MiB of changes that a data node remembers.
      await queue.addMany(Array.from({ length: 40 }, () => ({ value: 250_000 })));
      queue.work((length) => "x".repeat(length), { concurrency: 8 });
      await cluster.sleep(2_000);
      turn.resolve();
      expect(await waiting).toBe("x");
    }),
);

it("waitFor ends when its job is removed, its signal aborts or its node closes", () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const other = await node.open(numbers());
    const [first, second] = [await queue.add(1), await queue.add(2)];
    const stop = new AbortController();
    const waits = Promise.allSettled([
      queue.waitFor(first),
      queue.waitFor(second, { signal: stop.signal }),
      other.waitFor(second),
    ]);
    await cluster.sleep(100);
    await queue.remove(first.id);
    stop.abort("stopped");
    await node.close();
    expect(await waits).toMatchObject([
      { reason: { code: "NOT_FOUND" } },
      { reason: "stopped" },
      { reason: { code: "CLOSED" } },
    ]);
  }));

it("a bad job is refused at the call, and the jobs beside it are added", () =>
  withQueue({}, async (queue) => {
    const outcomes = await Promise.allSettled([
      queue.add(1),
      queue.add(2, { id: 7 as never }),
      queue.add("three" as never),
      queue.add(4, { name: "four" } as never),
      queue.add(5, { priority: Number.NaN }),
      queue.add(6, { delayMs: Number.NaN }),
      queue.add(7, { at: new Date("never") }),
      queue.addMany([{ value: 8 }, { value: 9, id: "" }]),
      queue.add(9, { retry: { backoffMs: Number.NaN } }),
      queue.add(9, { replace: true }),
      queue.add(10, { id: "cut 😀".slice(0, 5) }),
    ]);
    expect(outcomes.map((it) => (it.status === "rejected" ? String(it.reason) : "added"))).toEqual([
      "added",
      "TypeError: the id of a job must be a string, got a number",
      expect.stringContaining('the value in "jobs" is invalid'),
      expect.stringContaining('add() has no option "name"'),
      expect.stringContaining("RangeError: priority must be an integer"),
      expect.stringContaining("RangeError: delayMs must be"),
      "RangeError: at must be a valid Date",
      expect.stringContaining("1 to 256 characters"),
      expect.stringContaining("RangeError: retry.backoffMs must be"),
      "TypeError: replace needs the id of the job to replace",
      "added",
    ]);
    expect(await queue.counts()).toMatchObject({ waiting: 2 });
  }));

it(
  "the largest value is run and the largest result is stored, and a larger value is refused",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const [node] = await cluster.dataNodes(1);
      const queue = await node?.open(defineQueue("texts", { schema: z.string() }));
      if (queue === undefined) throw new Error("no data node");
      queue.work((text) => text.slice(0, 256 * 1_024 - 20), { concurrency: 2 });
      const text = "x".repeat(500 * 1_024 - 20);
      const jobs = [await queue.add(text, { id: "€".repeat(256) }), await queue.add(text)];
      for (const job of jobs) expect(await queue.waitFor(job)).toHaveLength(256 * 1_024 - 20);
      await expect(queue.add(text + text)).rejects.toMatchObject({ code: "TOO_LARGE" });
    }),
);

it("a definition refuses bad options, and takes undefined for the default", () => {
  expect(() => numbers({ retry: { backoffMs: undefined } })).not.toThrow();
  expect(() => numbers({ retry: { backoffMs: Number.NaN } })).toThrow("retry.backoffMs must be");
  expect(() => numbers({ retry: { attempt: 1 } as never })).toThrow('did you mean "attempts"');
  expect(() => numbers({ timeoutMs: 0 })).toThrow("timeoutMs must be");
  expect(() => numbers({ rate: { jobs: 1 } as never })).toThrow("rate.perMs must be");
  expect(() => defineQueue("jobs", {} as never)).toThrow("must be a schema");
});

it("what a node cannot read affects that job alone", () =>
  withQueue({}, async (queue, cluster) => {
    const strict = numbers({ schema: z.number().max(5), result: z.literal("sent") });
    const older = await (await cluster.client()).open(strict);
    const jobs = [await queue.add(1), await queue.add(9), await queue.add(2)];
    const waits = Promise.allSettled(jobs.map((job) => older.waitFor(job)));
    queue.work((value) => (value === 9 ? "bounced" : "sent"));
    expect(await waits).toMatchObject([
      { value: "sent" },
      { reason: { code: "UNREADABLE_VALUE" } },
      { value: "sent" },
    ]);
    expect(await collect(older.jobs("completed"))).toMatchObject([
      { value: 1, result: "sent" },
      { value: undefined, result: undefined, unreadable: expect.stringContaining("cannot read") },
      { value: 2, result: "sent" },
    ]);
  }));

it("a job that is added in a transaction exists only if the transaction commits", () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const failing = node.transaction(async (tx) => {
      await tx.open(numbers()).add(1);
      throw new Error("insufficient funds");
    });
    await expect(failing).rejects.toThrow("insufficient funds");
    const forgetful = node.transaction((tx) => {
      void tx.open(numbers()).add(3);
      void tx.open(numbers()).add("four" as never);
    });
    await expect(forgetful).rejects.toMatchObject({ code: "INVALID_VALUE" });
    const job = await node.transaction((tx) => tx.open(numbers()).add(2));
    expect(await collect(queue.jobs("waiting"))).toMatchObject([{ id: job.id, value: 2 }]);
  }));

it("a watch sees every change from its call on, with progress", () =>
  withQueue({}, async (queue, cluster) => {
    const stop = new AbortController();
    const watch = queue.watch({ signal: stop.signal });
    await queue.add(1, { id: "one" });
    queue.work(async (_value, run) => {
      run.progress(10);
      run.progress(50);
      await cluster.sleep(100);
      return "done";
    });
    await queue.waitFor("one");
    await queue.remove("one");
    await queue.pause();
    const events = collect(watch);
    await cluster.sleep(100);
    stop.abort();
    const changesOf = (event: QueueEvent) => (event.kind === "changed" ? event.changes : event);
    expect((await events).map(changesOf)).toMatchObject([
      [{ kind: "set", job: { id: "one", state: "waiting" } }],
      [{ kind: "set", job: { state: "running", progress: undefined } }],
      [{ kind: "set", job: { state: "running", progress: 50 } }],
      [{ kind: "set", job: { state: "completed", progress: 50, result: "done" } }],
      [{ kind: "removed", id: "one" }],
      [{ kind: "mode", mode: "paused" }],
    ]);
  }));

it(
  "a watch that is not read keeps a bounded number of bytes, and then says that it has missed changes",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue) => {
      const watch = queue.watch();
      queue.work(() => "x".repeat(250_000));
      for (let value = 0; value < 20; value++) await queue.waitFor(await queue.add(value));
      expect((await watch.next()).value).toMatchObject({ kind: "resync" });
    }),
);

it(
  "later calls do not overtake calls that take several writes, and an error ends only its own call",
  { tags: "slow" },
  () =>
    withQueue({ capacity: 1_000 }, async (queue) => {
      const jobs = (from: number, count: number) =>
        Array.from({ length: count }, (_, at) => ({ id: `${from + at}`, value: from + at }));
      const outcomes = await Promise.all([
        queue.addMany(jobs(0, 600)),
        queue.add(600),
        // Its second write does not fit. Its third would, but must not leave a gap.
        queue.addMany(jobs(601, 513)).catch((error) => error.code),
        queue.add(857),
        queue.cancelMany(jobs(0, 300).map(({ id }) => id)),
        queue.retry("299"),
        queue.drain(),
      ]);
      expect(outcomes).toMatchObject([{ length: 600 }, {}, "REJECTED", {}, 300, true, true]);
      const values = (await collect(queue.jobs("waiting"))).map(({ value }) => value);
      expect(values).toEqual(jobs(299, 559).map(({ value }) => value));
    }),
);

it(
  "an addMany that is withdrawn or cut off halfway does not hold up later calls",
  { tags: "slow" },
  () =>
    withQueue({}, async (_queue, cluster) => {
      const node = await cluster.client();
      const queue = await node.open(numbers());
      const jobs = Array.from({ length: 600 }, (_, value) => ({ value }));
      await queue.counts();
      const stop = new AbortController();
      {
        using _ = cluster.memory.partition([node.peer]);
        const calls = Promise.allSettled([
          queue.addMany(jobs, { signal: stop.signal }),
          queue.addMany(jobs),
          queue.addMany(jobs),
        ]);
        await cluster.sleep(100);
        stop.abort("stopped");
        expect(await cluster.within(11_000, calls)).toMatchObject([
          { reason: "stopped" },
          { reason: { code: "UNKNOWN_OUTCOME" } },
          { reason: { code: "UNAVAILABLE" } },
        ]);
      }
      expect(await queue.add(1)).toMatchObject({ isNew: true });
    }),
);

it("the highest priority starts first, however many jobs are due together", () =>
  withQueue({}, async (queue, cluster) => {
    const at = new Date(cluster.world.clock().now() + 3_000);
    const jobs = Array.from({ length: 300 }, (_, value) => ({ value, at }));
    await queue.addMany([...jobs, { value: -1, priority: 1, at }]);
    const ran: number[] = [];
    queue.work((value) => ran.push(value) && hang(), { concurrency: 3 });
    await cluster.until(() => ran.length === 3, 4_000);
    expect(ran).toEqual([-1, 0, 1]);
  }));

it("the methods that remove, cancel or alter a job refuse an object, and change nothing", () =>
  withQueue({}, async (queue) => {
    const { id } = await queue.add(1, { delayMs: 60_000 });
    const job = await queue.get(id);
    const refusal = (method: string) => ({
      name: "TypeError",
      message: expect.stringContaining(`${method}() takes only ids`),
    });
    for (const method of ["retry", "restart", "promote", "cancel", "remove"] as const)
      await expect(queue[method](job as never)).rejects.toMatchObject(refusal(method));
    for (const method of ["retryMany", "cancelMany", "removeMany"] as const) {
      await expect(queue[method]([id, job as never])).rejects.toMatchObject(refusal(method));
      // A job has a `state`, but must not pass for a filter.
      await expect(queue[method](job as never)).rejects.toThrow(TypeError);
    }
    expect(await queue.get(id)).toEqual(job);
  }));

it("the methods that read or signal a job also take the job or its run", () =>
  withQueue({}, async (queue) => {
    const job = await queue.add(1);
    expect(await queue.signal(job, "go", 1)).toBe(true);
    queue.work(
      async (_, run) => {
        run.log((await queue.get(run))?.state);
        return run.step("count", () => 1);
      },
      { steps: ["count"] },
    );
    await queue.waitFor(job);
    const date = expect.any(Date);
    expect((await queue.logs(job)).lines).toMatchObject([{ text: "running", at: date }]);
    expect(await queue.attempts(job)).toMatchObject([{ outcome: "completed", endedAt: date }]);
    expect(await queue.steps(job)).toMatchObject([
      { name: "go" },
      { name: "count", endedAt: date },
    ]);
    expect(await queue.remove(job.id)).toMatchObject({ id: job.id });
    expect(await queue.signalOrAdd(job, "go", 1, { value: 2 })).toMatchObject({ id: job.id });
    for (const method of ["get", "cancel"] as const)
      await expect(queue[method]({} as never)).rejects.toThrow("the id of a job must be a string");
  }));
