import { RetryLaterError } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { collect, hang, numbers, untilWorkers, withQueue } from "../setup.ts";

const later = (delayMs: number, pauseQueue = false) =>
  new RetryLaterError("too many requests", { delayMs, pauseQueue });

it("a postponed job runs at the time that its handler names, in the same attempt", () =>
  withQueue({ retry: { attempts: 1 } }, async (queue, cluster) => {
    const clock = cluster.world.clock();
    const startMs = clock.now();
    const seconds: number[] = [];
    const worker = queue.work((_value, { attempt }) => {
      const runs = seconds.push(Math.round((clock.now() - startMs) / 1_000));
      if (runs === 3) return attempt;
      const options = runs === 1 ? { delayMs: 7_000 } : { at: new Date(startMs + 20_000) };
      throw new RetryLaterError("too many requests", options);
    });
    const events = collect(worker.events());
    const job = await queue.add(1);
    await cluster.sleep(1_000);
    expect(await queue.get(job.id)).toMatchObject({
      state: "delayed",
      error: expect.stringContaining("too many requests"),
    });
    expect([await queue.waitFor(job), seconds]).toEqual([1, [0, 7, 20]]);
    expect(await queue.get(job.id)).toMatchObject({ failures: 0, postponements: 2 });
    expect(await queue.attempts(job.id)).toMatchObject([{ attempt: 1, outcome: "completed" }]);
    await worker.close();
    expect((await events).filter(({ kind }) => kind !== "started")).toMatchObject([
      { kind: "postponed", attempt: 1, retryInMs: 7_000 },
      { kind: "postponed", attempt: 1 },
      { kind: "completed", attempt: 1 },
    ]);
    expect(() => later(Number.NaN)).toThrow("delayMs must be");
  }));

it(
  "after 1,000 postponements each costs an attempt and still pauses the queue, and a retry counts anew",
  { tags: "slow" },
  () =>
    withQueue({ retry: { attempts: 2 } }, async (queue) => {
      let runs = 0;
      queue.work(() => Promise.reject(++runs < 1_002 ? later(0) : later(60_000, true)));
      await expect(queue.waitFor(await queue.add(1, { id: "a" }))).rejects.toThrow("too many");
      expect(await queue.get("a")).toMatchObject({ attempt: 2, failures: 2, postponements: 1_000 });
      await queue.retry("a");
      expect(await queue.get("a")).toMatchObject({ state: "waiting", postponements: 0 });
      expect(runs).toBe(1_002);
    }),
);

it("a postponed job goes before the jobs that were added after it", () =>
  withQueue({}, async (queue, cluster) => {
    const started: number[] = [];
    await queue.addMany([1, 2, 3].map((value) => ({ value, id: `${value}` })));
    queue.work((value) =>
      started.push(value) === 1 ? Promise.reject(later(100)) : cluster.sleep(500),
    );
    await queue.waitFor("3");
    expect(started).toEqual([1, 2, 1, 3]);
  }));

it("pauseQueue holds back the jobs of all workers until its time, and shows in the status", () =>
  withQueue({}, async (queue, cluster) => {
    const clock = cluster.world.clock();
    const startMs = clock.now();
    const seconds: number[] = [];
    const handler = () => {
      if (seconds.push(Math.round((clock.now() - startMs) / 1_000)) === 1)
        throw later(30_000, true);
    };
    queue.work(handler);
    await queue.add(1);
    await cluster.sleep(1_000);
    (await (await cluster.client()).open(numbers())).work(handler);
    const second = await queue.add(2);
    const { mode, pausedUntil } = await queue.status();
    expect([mode, Math.round((Number(pausedUntil) - startMs) / 1_000)]).toEqual(["running", 30]);
    await queue.waitFor(second);
    await cluster.until(() => seconds.length === 3);
    expect(seconds).toEqual([0, 30, 30]);
    expect(await queue.status()).not.toHaveProperty("pausedUntil");
  }));

it("a shorter pause does not cut a longer one short, and neither ends a pause()", () =>
  withQueue({}, async (queue, cluster) => {
    let runs = 0;
    await queue.addMany([{ value: 10 }, { value: 1 }]);
    const handler = async (seconds: number) => {
      if (++runs > 2) return;
      await cluster.sleep(100 / seconds);
      throw later(seconds * 1_000, true);
    };
    queue.work(handler, { concurrency: 2 });
    await cluster.sleep(9_000);
    expect([runs, await queue.pause()]).toEqual([2, true]);
    await cluster.sleep(9_000);
    expect([runs, await queue.resume()]).toEqual([2, true]);
    await cluster.until(() => runs === 4, 100);
  }));

it("resume() ends the pause that a job has asked for, and that job is still the first", () =>
  withQueue({}, async (queue, cluster) => {
    const started: number[] = [];
    await queue.addMany([1, 2].map((value) => ({ value, id: `${value}` })));
    queue.work((value) => started.push(value) === 1 && Promise.reject(later(3_600_000, true)));
    await cluster.sleep(5_000);
    expect([await queue.resume(), await queue.resume()]).toEqual([true, false]);
    await cluster.within(100, queue.waitFor("2"));
    expect(started).toEqual([1, 1, 2]);
  }));

it("a worker says completed only once the result is stored", () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const result = Promise.withResolvers<void>();
    const worker = (await node.open(numbers())).work(() => result.promise);
    const kinds: string[] = [];
    void (async () => {
      for await (const { kind } of worker.events()) kinds.push(kind);
    })();
    await queue.add(1, { id: "a" });
    await cluster.until(() => worker.running === 1);
    cluster.memory.change({ latencyMs: (from) => (from === node.peer ? 500 : 2) });
    result.resolve();
    await cluster.sleep(400);
    expect(kinds).toEqual(["started"]);
    await cluster.until(() => kinds.length === 2);
    expect([kinds[1], (await queue.get("a"))?.state]).toEqual(["completed", "completed"]);
  }));

it("a run whose result comes after its job was cancelled ends with aborted", () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client();
    const result = Promise.withResolvers<void>();
    const worker = (await node.open(numbers())).work(() => result.promise);
    const events = collect(worker.events());
    await queue.add(1, { id: "a" });
    await cluster.until(() => worker.running === 1);
    cluster.memory.change({ latencyMs: (_from, to) => (to === node.peer ? 200 : 2) });
    await queue.cancel("a");
    result.resolve();
    await worker.close();
    expect(await events).toMatchObject([
      { kind: "started" },
      { kind: "aborted", id: "a", attempt: 1, reason: { code: "LEASE_LOST" } },
    ]);
  }));

it.each(["worker", "node"])(
  "every run has one last event if its %s closes while it is cut off",
  (closed) =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      const result = Promise.withResolvers<void>();
      const handler = (value: number) => (value === 1 ? result.promise : hang());
      const worker = (await node.open(numbers())).work(handler, { concurrency: 2 });
      const events = collect(worker.events());
      await untilWorkers(queue, cluster, 1);
      await queue.addMany([1, 2].map((value) => ({ value, id: `${value}` })));
      await cluster.until(() => worker.running === 2);
      using _ = cluster.memory.partition([node.peer]);
      result.resolve();
      await (closed === "worker" ? worker : node).close({ timeoutMs: 1_000 });
      expect((await events).slice(2)).toMatchObject([
        { kind: "aborted", id: "2", reason: { code: "CLOSED" } },
        { kind: "aborted", id: "1", reason: { code: "UNKNOWN_OUTCOME" } },
      ]);
    }),
);
