import { runInNewContext } from "node:vm";
import { type Metric, PermanentError } from "@mosaik/primitives";
import { InMemoryMeter } from "@mosaik/primitives/internal";
import { expect, it, vi } from "vitest";
import { z } from "zod";
import type { ChangeListener } from "../../../src/client/subscriptions.ts";
import { pageBytesMax } from "../../../src/config.ts";
import { describeFailure } from "../../../src/jobs/failure.ts";
import { defineQueue, type JobHandler, type JobRun } from "../../../src/jobs/index.ts";
import { queueMetrics } from "../../../src/jobs/metrics.ts";
import { inCluster, leaderOf } from "../../cluster.ts";
import { collect, hang, numbers, recordingLogger, untilWorkers, withQueue } from "../setup.ts";

const Outbox = defineQueue("outbox", { schema: z.string() });

it("a failing job is logged and retried with growing delays, until it is a dead letter that can be retried", () =>
  withQueue({}, async (queue, cluster) => {
    const { log, lines } = recordingLogger();
    const node = await cluster.client({ log });
    const times: number[] = [];
    let isBroken = true;
    (await node.open(numbers({ retry: { attempts: 3 } }))).work((_value, { attempt }) => {
      times.push(node.clock.now());
      if (isBroken) throw new Error(`broken ${attempt}`);
      return "done";
    });
    await expect(queue.waitFor(await queue.add(7, { id: "seven" }))).rejects.toMatchObject({
      code: "JOB_FAILED",
      message: 'the job "seven" in "jobs" has failed: Error: broken 3',
    });
    const [first = 0, second = 0, third = 0] = times;
    expect(second - first).toBeGreaterThanOrEqual(800);
    expect(third - second).toBeGreaterThanOrEqual(1_600);
    expect(lines.map(([, facts]) => facts?.["error"])).toEqual([
      new Error("broken 1"),
      new Error("broken 2"),
      new Error("broken 3"),
    ]);
    expect(await collect(queue.jobs("failed"))).toMatchObject([
      { id: "seven", value: 7, attempt: 3, failures: 3 },
    ]);
    isBroken = false;
    expect([await queue.retry("seven"), await queue.retry("seven")]).toEqual([true, false]);
    expect(await queue.waitFor("seven")).toBe("done");
    expect(await queue.get("seven")).toMatchObject({ attempt: 4, failures: 0 });
    const timed = { startedAt: expect.any(Date), endedAt: expect.any(Date) };
    expect(await queue.attempts("seven")).toMatchObject([
      ...[1, 2, 3].map((attempt) => ({
        attempt,
        outcome: "failed",
        ...timed,
        error: `Error: broken ${attempt}`,
        errorStack: expect.stringMatching(new RegExp(`^Error: broken ${attempt}\\n +at `)),
      })),
      { attempt: 4, outcome: "completed", ...timed },
    ]);
  }));

it(
  "a job has its own attempts, backoff and timeout, and keeps its last 20 errors",
  { tags: "slow" },
  () =>
    withQueue({ retry: { attempts: 1, backoffMs: 60_000 } }, async (queue, cluster) => {
      queue.work(
        (_value, { signal }) => new Promise((resolve) => signal.addEventListener("abort", resolve)),
      );
      const job = await queue.add(1, { retry: { attempts: 23, maxBackoffMs: 10 }, timeoutMs: 50 });
      await expect(cluster.within(3_000, queue.waitFor(job))).rejects.toThrow("timeoutMs of 50 ms");
      const attempts = (await queue.attempts(job.id)).map(({ attempt }) => attempt);
      expect(attempts).toEqual(Array.from({ length: 20 }, (_, at) => at + 4));
    }),
);

it("a worker emits an event at the start and at the end of each run, and measures its runs", () =>
  withQueue({}, async (queue, cluster) => {
    const meter = new InMemoryMeter();
    const own = await (await cluster.client({ meter })).open(numbers());
    const error = new Error("once");
    const worker = own.work((value, { attempt }) =>
      value === 2 ? hang() : attempt === 1 && Promise.reject(error),
    );
    const events = collect(worker.events());
    await queue.waitFor(await queue.add(1, { id: "a" }));
    await queue.add(2, { id: "b" });
    await cluster.until(() => worker.running === 1);
    await queue.cancel("b");
    await worker.close();
    expect(await events).toMatchObject([
      { kind: "started", id: "a", attempt: 1 },
      { kind: "failed", id: "a", error, retryInMs: expect.any(Number) },
      { kind: "started", id: "a", attempt: 2 },
      { kind: "completed", id: "a", attempt: 2 },
      { kind: "started", id: "b" },
      { kind: "aborted", id: "b", reason: { code: "JOB_CANCELLED" } },
    ]);
    const measured = (wanted: Metric) => meter.snapshots.find(({ metric }) => metric === wanted);
    expect(measured(queueMetrics.failures)?.numbers.get("jobs")).toBe(1);
    expect(measured(queueMetrics.waitTime)?.distributions.get("jobs")?.count).toBe(3);
    expect(measured(queueMetrics.runTime)?.distributions.get("jobs")?.count).toBe(2);
  }));

it("the transaction of a run that has lost its job writes nothing, although its signal has not aborted yet", () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const outbox = await node.open(Outbox);
    const runs: JobRun[] = [];
    (await node.open(numbers())).work((_value, run) => runs.push(run) && hang());
    await queue.add(1, { id: "order" });
    await cluster.until(() => runs.length === 1);
    const write = (value: string) => runs[0]?.transaction((tx) => tx.open(Outbox).add(value));
    await write("in time");
    let late: Promise<unknown> | undefined;
    {
      using _ = cluster.memory.partition([node.peer]);
      await queue.remove("order");
      await queue.add(2, { id: "order" });
      late = write("too late");
      await cluster.sleep(100);
      expect(runs[0]?.signal.aborted).toBe(false);
    }
    await expect(late).rejects.toMatchObject({ code: "LEASE_LOST" });
    await expect(write("later still")).rejects.toMatchObject({ code: "JOB_CANCELLED" });
    expect(await collect(outbox.jobs("waiting"))).toMatchObject([{ value: "in time" }]);
  }));

it("a job that was cancelled while its assignment was held up does not start", () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const started: number[] = [];
    (await node.open(numbers())).work((value) => started.push(value), { concurrency: 2 });
    await untilWorkers(queue, cluster, 1);
    cluster.memory.change({ latencyMs: (_from, to) => (to === node.peer ? 1_500 : 2) });
    await queue.addMany([
      { value: 1, id: "cancelled" },
      { value: 2, id: "kept" },
    ]);
    await queue.cancel("cancelled");
    cluster.memory.change({ latencyMs: [1, 3] });
    await queue.waitFor("kept");
    expect([started, (await queue.get("kept"))?.attempt]).toEqual([[2], 1]);
  }));

it("a worker behind a link that is slower than its deadline for starting still runs jobs", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work((value) => value);
    await untilWorkers(queue, cluster, 1);
    cluster.memory.change({ latencyMs: [650, 700] });
    for (const value of [1, 2])
      expect(await cluster.within(20_000, queue.waitFor(await queue.add(value)))).toBe(value);
  }));

it(
  "a worker with many slots runs large jobs, although its link cannot carry all of them within its lease",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const [server] = await cluster.dataNodes(1);
      const Texts = defineQueue("texts", { schema: z.string() });
      const jobs = Array.from({ length: 16 }, () => ({ value: "x".repeat(300_000) }));
      await (await server?.open(Texts))?.addMany(jobs);
      const queue = await (await cluster.client()).open(Texts);
      cluster.memory.change({ bytesPerSecond: 500_000 });
      // The handlers never return, so only the worker's receipts can make room for more jobs.
      const worker = queue.work(hang, { concurrency: 16, leaseMs: 6_000 });
      await cluster.until(() => worker.running === 16, 25_000);
      expect(await queue.counts()).toMatchObject({ running: 16 });
    }),
);

it("a job whose backoff is undefined is retried after the default delay", () =>
  withQueue({ retry: { backoffMs: undefined } }, async (queue, cluster) => {
    queue.work((_value, { attempt }) => (attempt === 1 ? Promise.reject("once") : attempt));
    const job = await queue.add(1, { retry: { backoffMs: undefined } });
    await cluster.sleep(700);
    expect(await queue.get(job.id)).toMatchObject({ state: "delayed" });
    expect(await cluster.within(400, queue.waitFor(job))).toBe(2);
  }));

it("a dead letter keeps the reason, whatever its handler throws", () =>
  withQueue({ retry: { attempts: 1 } }, async (queue) => {
    const circular = new Error("quota");
    circular.cause = circular;
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const thrown = [
      new Error("x".repeat(100_000), { cause: new Error("quota") }),
      new AggregateError([new Error("first"), new Error("quota")]),
      { reason: "quota" },
      Object.assign(Object.create(null), { reason: "quota" }),
      "quota \ud83d",
      circular,
      undefined,
      proxy,
    ];
    queue.work((at) => {
      throw thrown[at];
    });
    const errors: unknown[] = [];
    for (const at of thrown.keys()) {
      errors.push(await queue.waitFor(await queue.add(at)).catch((error) => error.data.error));
    }
    expect(errors).toEqual([
      ...Array(6).fill(expect.stringContaining("quota")),
      "undefined",
      "a value that cannot be inspected",
    ]);
  }));

it("a PermanentError, or a result that cannot be stored, makes a dead letter after one run", () =>
  withQueue({ result: z.string() }, async (queue) => {
    const outcomes = [
      () => Promise.reject(new PermanentError("blocked")),
      () => 7,
      () => "x".repeat(300_000),
    ];
    queue.work((at) => outcomes[at]?.());
    for (const at of outcomes.keys()) await queue.waitFor(await queue.add(at)).catch(() => {});
    expect(await collect(queue.jobs("failed"))).toMatchObject([
      { attempt: 1, error: expect.stringContaining("PermanentError: blocked") },
      { attempt: 1, error: expect.stringMatching(/has succeeded.*is invalid/s) },
      { attempt: 1, error: expect.stringMatching(/has succeeded.*at most 262144/s) },
    ]);
  }));

it("a run that times out is aborted and retried, and keeps its slot until its handler returns", () =>
  withQueue({ timeoutMs: 1_000, retry: { backoffMs: 0 } }, async (queue, cluster) => {
    const runs: JobRun[] = [];
    const worker = queue.work(async (_value, run) => {
      if (runs.push(run) === 1) await cluster.sleep(5_000);
      return run.attempt;
    });
    const job = await queue.add(1);
    await cluster.sleep(3_000);
    expect([runs.length, worker.running, runs[0]?.signal.reason.code]).toEqual([1, 1, "TIMEOUT"]);
    expect(await queue.get(job.id)).toMatchObject({ state: "waiting", attempt: 1, failures: 1 });
    expect([worker.stuck, (await queue.status()).stuck]).toEqual([1, 1]);
    expect(await queue.waitFor(job)).toBe(2);
    expect([worker.stuck, (await queue.status()).stuck]).toEqual([0, 0]);
  }));

it("a removed job is aborted and keeps its slot, and its run cannot report on a new job with its id", () =>
  withQueue({}, async (queue, cluster) => {
    const runs: JobRun[] = [];
    const worker = queue.work(async (value, run) => {
      runs.push(run);
      await cluster.sleep(1_000);
      return value;
    });
    await queue.add(1, { id: "same" });
    await cluster.until(() => worker.running === 1);
    expect(await queue.remove("same")).toMatchObject({ id: "same" });
    const job = await queue.add(2, { id: "same" });
    await cluster.sleep(500);
    expect([runs.length, runs[0]?.signal.reason.code]).toEqual([1, "JOB_CANCELLED"]);
    expect(await collect(queue.jobs("running"))).toEqual([]);
    expect(await queue.waitFor(job)).toBe(2);
    expect(runs[1]?.attempt).toBe(1);
    expect(runs[1]?.token).toBeGreaterThan(runs[0]?.token ?? Number.NaN);
  }));

it(
  "a worker that stood still starts none of the jobs that it has lost, and then works again",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      const { client } = node.data;
      const subscribe = client.subscribe.bind(client);
      const received: (() => void)[] = [];
      vi.spyOn(client, "subscribe").mockImplementationOnce((collection, options, listener) => {
        const changes: ChangeListener["changes"] = (...all) =>
          received.push(() => listener.changes(...all));
        return subscribe(collection, options, { ...listener, changes });
      });
      const started: number[] = [];
      (await node.open(numbers())).work((value) => started.push(value), {
        concurrency: 4,
        leaseMs: 1_000,
      });
      await untilWorkers(queue, cluster, 1);
      const jobs = await Promise.all([1, 2, 3, 4].map((value) => queue.add(value)));
      await cluster.sleep(50);
      expect(await queue.counts()).toMatchObject({ running: 4 });
      cluster.memory.freeze(node.peer);
      node.clock.pause();
      const other = queue.work((value) => value);
      for (const job of jobs) await queue.waitFor(job);
      await other.close();
      // The process goes on with the assignments that it had received, before any of its timers has fired.
      for (const deliver of received) deliver();
      await cluster.sleep(1);
      node.clock.resume();
      cluster.memory.thaw(node.peer);
      await queue.waitFor(await queue.add(5));
      expect(started).toEqual([5]);
    }),
);

it(
  "a result that was cut off counts if no other run has started, and is refused otherwise",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      const done = Promise.withResolvers<string>();
      const options = { concurrency: 2, leaseMs: 2_000 };
      const worker = (await node.open(numbers())).work(() => done.promise, options);
      const [taken, left] = [await queue.add(1), await queue.add(2)];
      await cluster.until(() => worker.running === 2);
      queue.work(hang);
      {
        using _ = cluster.memory.partition([node.peer]);
        done.resolve("late");
        await cluster.sleep(5_000);
      }
      expect(await queue.waitFor(left)).toBe("late");
      expect(await queue.get(left.id)).toMatchObject({ attempt: 1 });
      expect(await queue.get(taken.id)).toMatchObject({ state: "running", attempt: 2 });
    }),
);

it(
  "a handler that outlives its lease keeps its slot, and the loss is counted although the worker noticed it first",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      const grant = vi.spyOn(node.data.client.inSpace().leases, "grant");
      const runs: JobRun[] = [];
      (await node.open(numbers())).work((_value, run) => runs.push(run) && cluster.sleep(5_000));
      const job = await queue.add(1);
      await cluster.until(() => runs.length === 1);
      const granted = await grant.mock.results[0]?.value;
      granted.lease.lose("it could not be renewed in time");
      await cluster.sleep(2_000);
      expect([runs.length, runs[0]?.signal.reason.code]).toEqual([1, "LEASE_LOST"]);
      expect(await queue.get(job.id)).toMatchObject({ state: "waiting", attempt: 1, losses: 1 });
      await queue.waitFor(job);
      expect(runs).toHaveLength(2);
    }),
);

it(
  "a job that kills its workers becomes a dead letter, and the jobs that died with it are completed",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const jobs = await Promise.all([1, 0, 2, 3].map((value) => queue.add(value)));
      let deaths = 0;
      const supervise = async (): Promise<void> => {
        const node = await cluster.client();
        const handler = async (value: number): Promise<void> => {
          await new Promise<void>((resolve) => node.clock.after(value ? 2_000 : 100, resolve));
          if (value !== 0) return;
          deaths++;
          cluster.kill(node);
          await cluster.sleep(1_500);
          await supervise();
        };
        (await node.open(numbers())).work(handler, { concurrency: 4, leaseMs: 1_000 });
      };
      await supervise();
      const outcomes = await Promise.allSettled(jobs.map((job) => queue.waitFor(job)));
      expect(outcomes).toMatchObject([
        { status: "fulfilled" },
        { reason: { message: expect.stringContaining("lost its worker 5 times") } },
        { status: "fulfilled" },
        { status: "fulfilled" },
      ]);
      expect(deaths).toBe(5);
    }),
);

it("a long job is not blamed for a series of jobs that kill its workers", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    let isDone = false;
    const supervise = async (): Promise<void> => {
      const node = await cluster.client();
      const handler = async (value: number): Promise<void> => {
        await new Promise<void>((resolve) => node.clock.after(value ? 5_000 : 100, resolve));
        isDone ||= value !== 0;
        if (isDone) return;
        cluster.kill(node);
        // Each poisonous job is followed by one that nobody suspects yet.
        await queue.remove("poison");
        await queue.add(0, { id: "poison" });
        await cluster.sleep(1_500);
        await supervise();
      };
      (await node.open(numbers())).work(handler, { concurrency: 4 });
    };
    const job = await queue.add(1);
    await queue.add(0, { id: "poison" });
    await supervise();
    await queue.waitFor(job);
    expect(await queue.get(job.id)).toMatchObject({ state: "completed", losses: 4 });
    const outcomes = (await queue.attempts(job.id)).map(({ outcome }) => outcome);
    expect(outcomes).toEqual(["lost", "lost", "lost", "lost", "completed"]);
  }),
);

it("a worker that is closed gives back the jobs that do not finish in time", () =>
  withQueue({}, async (queue, cluster) => {
    const signals: AbortSignal[] = [];
    const worker = queue.work((ms, { signal }) => signals.push(signal) && cluster.sleep(ms), {
      concurrency: 2,
    });
    await queue.addMany([
      { value: 1_000, id: "quick" },
      { value: 60_000, id: "slow" },
    ]);
    await cluster.until(() => worker.running === 2);
    await cluster.within(2_100, worker.close({ timeoutMs: 2_000 }));
    expect(signals.map(({ reason }) => reason?.code)).toEqual([undefined, "CLOSED"]);
    expect(await queue.get("quick")).toMatchObject({ state: "completed" });
    expect(await queue.get("slow")).toMatchObject({ state: "waiting", failures: 0, losses: 0 });
    expect(await queue.status()).toMatchObject({ workers: 0, stuck: 0 });
    queue.work((_ms, { attempt }) => attempt);
    expect(await queue.waitFor("slow")).toBe(1);
  }));

it("a worker that is closed while it registers holds no jobs afterwards, and has used no attempt", () =>
  withQueue({}, async (queue, cluster) => {
    const job = await queue.add(1);
    cluster.memory.change({ latencyMs: [50, 50] });
    const worker = queue.work(hang);
    await cluster.sleep(25);
    await worker.close();
    expect(await queue.status()).toMatchObject({ workers: 0, counts: { running: 0 } });
    queue.work((_value, { attempt }) => attempt);
    expect(await queue.waitFor(job)).toBe(1);
  }));

it(
  "a closed worker finishes its runs first, and a closed node gives them back at its deadline",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const { log, lines } = recordingLogger();
      const node = await cluster.client({ log });
      const own = await node.open(numbers());
      const worker = own.work(() => cluster.sleep(2_000), { concurrency: 2 });
      await queue.add(1, { id: "a" });
      await cluster.until(() => worker.running === 1);
      const closing = worker.close();
      await queue.add(2, { id: "b" });
      await closing;
      expect(await queue.get("a")).toMatchObject({ state: "completed", attempt: 1 });
      expect(await queue.get("b")).toMatchObject({ state: "waiting", attempt: 0 });

      let signal: AbortSignal | undefined;
      const busy = own.work((_value, run) => {
        signal = run.signal;
        return hang();
      });
      await cluster.until(() => busy.running === 1);
      own.work(hang); // it is still registering
      await node.close();
      expect(signal?.reason.code).toBe("CLOSED");
      expect(await queue.get("b")).toMatchObject({ state: "waiting", losses: 0 });
      expect(await queue.status()).toMatchObject({ workers: 0 });
      await busy.close();
      await own.work(hang).close();
      expect(lines).toEqual([
        [
          "a worker has closed before its jobs had finished, so their runs were aborted",
          { queue: "jobs", jobs: 1, timeoutMs: 20_000 },
        ],
      ]);
    }),
);

it(
  "a run outlasts a change of leader, and workers close although the data nodes are gone",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      const servers = await cluster.dataNodes();
      const queue = await (await cluster.client()).open(numbers());
      const busy = queue.work((_value, { attempt }) => cluster.sleep(5_000).then(() => attempt));
      const job = await queue.add(1);
      await cluster.until(() => busy.running === 1);
      const leader = leaderOf(servers);
      cluster.kill(leader);
      expect(await queue.waitFor(job)).toBe(1);

      await queue.add(2);
      await cluster.until(() => busy.running === 1);
      const idle = queue.work(hang);
      await untilWorkers(queue, cluster, 2);
      for (const server of servers) if (server !== leader) cluster.kill(server);
      await cluster.within(1_100, idle.close());
      await cluster.within(16_100, busy.close());
    }),
);

it("a worker that has missed changes reads its assignments, and runs each of them once", () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const { client } = node.data;
    const subscribe = client.subscribe.bind(client);
    let deaf: ChangeListener | undefined;
    let isDeaf = false;
    vi.spyOn(client, "subscribe").mockImplementationOnce((collection, options, listener) => {
      deaf = listener;
      const changes: ChangeListener["changes"] = (...all) => isDeaf || listener.changes(...all);
      return subscribe(collection, options, { ...listener, changes });
    });
    const runs: JobRun[] = [];
    (await node.open(numbers())).work((_value, run) => runs.push(run) && hang(), {
      concurrency: 4,
    });
    await queue.addMany(["kept", "removed"].map((id) => ({ id, value: 0 })));
    await cluster.until(() => runs.length === 2);
    isDeaf = true;
    await queue.addMany(["missed", "unseen", "next"].map((id) => ({ id, value: 0 })));
    await queue.removeMany(["removed", "unseen"]);
    await cluster.sleep(100);
    deaf?.resync(0);
    await cluster.sleep(100);
    expect(runs.map(({ id, signal }) => [id, signal.aborted])).toEqual([
      ["kept", false],
      ["removed", true],
      ["missed", false],
      ["next", false],
    ]);
  }));

it(
  "a worker that reads its mailbox does not start a job that is revoked on a later page",
  { tags: "slow" },
  () =>
    withQueue({}, async (_, cluster) => {
      const node = await cluster.client();
      const outbox = await node.open(Outbox);
      const subscribe = vi.spyOn(node.data.client, "subscribe");
      subscribe.mockReturnValueOnce({ [Symbol.dispose]: () => {} });
      const started: string[] = [];
      outbox.work((_value, { id }) => started.push(id), { concurrency: 2 });
      await cluster.until(() => subscribe.mock.calls.length === 1);
      for (const id of ["cancelled", "kept"]) await outbox.add("x".repeat(pageBytesMax), { id });
      await outbox.cancel("cancelled");
      subscribe.mock.calls[0]?.[2].resync(0);
      await outbox.waitFor("kept");
      expect(started).toEqual(["kept"]);
    }),
);

it("a worker aborts its runs when its queue is dropped, and goes on with the new queue", () =>
  withQueue({}, async (queue, cluster) => {
    const worker = queue.work((value, { signal }) =>
      value > 1 ? value : new Promise((resolve) => signal.addEventListener("abort", resolve)),
    );
    await queue.add(1);
    await cluster.until(() => worker.running === 1);
    await (await cluster.client()).data.drop("jobs");
    expect(await queue.waitFor(await queue.add(2))).toBe(2);
    expect(await queue.status()).toMatchObject({
      workers: 1,
      counts: { running: 0, completed: 1 },
    });
  }));

it("a job that kills its process takes no job of another queue with it", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const Others = defineQueue("others", { schema: z.number() });
    const others = await (await cluster.client()).open(Others);
    const [poison, innocent] = [await queue.add(1), await others.add(2)];
    while ((await queue.get(poison.id))?.state !== "failed") {
      const node = await cluster.client();
      const hasStarted = Promise.withResolvers<void>();
      (await node.open(Others)).work(() => cluster.sleep(2_000).then(() => "done"));
      (await node.open(numbers())).work(() => {
        hasStarted.resolve();
        return hang();
      });
      await hasStarted.promise;
      cluster.kill(node);
      await untilWorkers(queue, cluster, 0);
    }
    others.work(() => "done");
    expect(await others.waitFor(innocent)).toBe("done");
  }),
);

it("jobs that report large progress all the time do not hold back the result of another", () =>
  withQueue({}, async (queue, cluster) => {
    const handler: JobHandler<number, unknown> = async (value, run) => {
      while (value === 1 && !run.signal.aborted) {
        run.progress("x".repeat(4_000));
        await cluster.sleep(1);
      }
      return "done";
    };
    queue.work(handler, { concurrency: 21 });
    // Together they fill a write.
    await queue.addMany(Array.from({ length: 20 }, () => ({ value: 1 })));
    expect(await cluster.within(200, queue.waitFor(await queue.add(2)))).toBe("done");
    await queue.cancelMany({ state: "running" });
  }));

it("a run that a closing worker never starts does not count against the rate limit", () =>
  withQueue({ rate: { jobs: 1, perMs: 3_600_000 } }, async (queue, cluster) => {
    const first = queue.work(() => "first");
    await untilWorkers(queue, cluster, 1);
    const [job] = await Promise.all([queue.add(1), first.close()]);
    queue.work(() => "second");
    expect(await cluster.within(1_000, queue.waitFor(job))).toBe("second");
  }));

it("an error from another realm, and one with a long message, are stored with their stacks", () => {
  const foreign: unknown = runInNewContext('new RangeError("from afar")');
  expect(describeFailure(foreign)).toMatch(/^RangeError: from afar\n +at /);
  const long = describeFailure(new Error("x".repeat(5_000)));
  expect(long).toMatch(/^Error: x+…\n +at .*worker\.test\.ts/s);
  expect(long).toHaveLength(4_095);
});
