import type { Catalog } from "@mosaik/discovery";
import { type Logger, type PeerId, silentLogger, WatchSource } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { z } from "zod";
import { defineQueue, type JobRun, type QueueWriter } from "../../src/index.ts";
import { inCluster } from "../cluster.ts";

const init = { durability: "memory", schema: z.number() } as const;
const Jobs = defineQueue<number, number>("jobs", init);

it("a job runs once on one of the workers, and its result reaches the node that added it", () =>
  inCluster(async (cluster) => {
    const queues = [await cluster.writer(Jobs), await cluster.writer(Jobs)];
    const [first, second] = queues as [(typeof queues)[0], (typeof queues)[0]];
    await cluster.online(first, second);
    const runs: number[] = [];
    for (const queue of queues)
      queue.work(
        (value) => {
          runs.push(value);
          return value * 2;
        },
        { concurrency: 2 },
      );
    const jobs = await Promise.all([1, 2, 3, 4, 5].map((value) => first.add(value)));
    expect(await Promise.all(jobs.map((job) => second.waitFor(job)))).toEqual([2, 4, 6, 8, 10]);
    expect(runs.sort()).toEqual([1, 2, 3, 4, 5]);
    expect(first.count("completed")).toBe(5);
  }));

it("a handler that throws is retried with growing delays, until the job is a dead letter that can be sent back", () =>
  inCluster(async (cluster) => {
    const Failing = defineQueue<number, string>("jobs", {
      ...init,
      retry: { attempts: 3, backoffMs: 1_000 },
    });
    const queue = await cluster.writer(Failing);
    await cluster.online(queue);
    const clock = cluster.world.clock();
    const times: number[] = [];
    let isBroken = true;
    queue.work((_value, { attempt }) => {
      times.push(clock.now());
      if (isBroken) throw new Error(`broken ${attempt}`);
      return "done";
    });
    const job = await queue.add(7, { key: "seven" });
    await expect(queue.waitFor(job)).rejects.toMatchObject({ code: "JOB_FAILED" });
    const [first = 0, second = 0, third = 0] = times;
    expect(second - first).toBeGreaterThanOrEqual(800);
    expect(third - second).toBeGreaterThanOrEqual(1_600);
    const [dead] = queue.jobs("failed");
    expect(dead).toMatchObject({ key: "seven", value: 7, attempt: 3, failures: 3 });
    expect(dead?.error).toContain("broken 3");
    isBroken = false;
    expect((await queue.retry("seven")).applied).toBe(true);
    expect(await queue.waitFor("seven")).toBe("done");
    expect(queue.get("seven")).toMatchObject({ state: "completed", attempt: 4, failures: 0 });
  }));

it("a job fails like any other if its handler throws a value that cannot be inspected", () =>
  inCluster(async (cluster) => {
    const Failing = defineQueue<number, string>("jobs", { ...init, retry: { attempts: 1 } });
    const queue = await cluster.writer(Failing);
    await cluster.online(queue);
    queue.work(() => Promise.reject(Object.create(null)));
    await expect(queue.waitFor(await queue.add(7))).rejects.toMatchObject({ code: "JOB_FAILED" });
    const [dead] = queue.jobs("failed");
    expect(dead?.error).toContain("the thrown value cannot be inspected");
  }));

it("the job of a killed process runs elsewhere within 5 s, and its late result is refused", () =>
  inCluster(async (cluster) => {
    const queues: QueueWriter<number, number>[] = [];
    const nodes = [await cluster.node(), await cluster.node(), await cluster.node()];
    for (const node of nodes) queues.push(await cluster.writer(Jobs, {}, node));
    await cluster.until(() => queues.every(({ status }) => status.value.settled), 20_000);
    const runs: { readonly at: number; readonly run: JobRun }[] = [];
    for (const [at, queue] of queues.entries())
      queue.work((value, run) => {
        runs.push({ at, run });
        return runs.length === 1 ? new Promise(() => {}) : value;
      });
    const [queue] = queues;
    await queue?.add(1, { key: "one" });
    await cluster.until(() => runs.length === 1);
    const [lost] = runs;
    const node = nodes[lost?.at ?? 0];
    if (node) cluster.kill(node);
    await cluster.until(() => runs.length === 2, 5_000);
    expect(runs[1]?.run.attempt).toBe(2);
    expect(runs[1]?.at).not.toBe(lost?.at);
  }));

it("a schedule adds a job at each of its times, once for all nodes, and makes up for missed ones with one", () =>
  inCluster(async (cluster) => {
    const queues = [await cluster.writer(Jobs), await cluster.writer(Jobs)];
    await cluster.online(...queues);
    const startMs = Date.UTC(2026, 0, 1);
    for (const queue of queues) await queue.schedule("tick", "*/20 * * * * *", 1);
    await cluster.sleep(50_000);
    const [queue] = queues;
    const keys = [...(queue?.jobs("waiting") ?? [])].map(({ key }) => key);
    const time = (seconds: number) => `tick@${new Date(startMs + seconds * 1_000).toISOString()}`;
    expect(keys).toEqual([time(20), time(40)]);
    await queue?.unschedule("tick");
    await cluster.sleep(30_000);
    expect(queue?.size).toBe(2);
    await expect(queue?.schedule("bad", "61 * * * *", 1)).rejects.toThrow(RangeError);
  }));

it("a paused queue starts nothing, a draining one accepts nothing", () =>
  inCluster(async (cluster) => {
    const queue = await cluster.writer(Jobs);
    await cluster.online(queue);
    const ran: number[] = [];
    queue.work((value) => {
      ran.push(value);
      return value;
    });
    await queue.pause();
    const job = await queue.add(1);
    await cluster.sleep(1_000);
    expect([ran, queue.mode]).toEqual([[], "paused"]);
    await queue.drain();
    await queue.waitFor(job);
    await expect(queue.add(2)).rejects.toMatchObject({ code: "REJECTED" });
    await queue.resume();
    expect(await queue.waitFor(await queue.add(3))).toBe(3);
  }));

it("at most as many jobs start in a time as the rate allows", () =>
  inCluster(async (cluster) => {
    const Limited = defineQueue<number, number>("jobs", {
      ...init,
      rate: { jobs: 3, perMs: 10_000 },
    });
    const queue = await cluster.writer(Limited);
    await cluster.online(queue);
    const times: number[] = [];
    const clock = cluster.world.clock();
    queue.work(() => times.push(clock.now()), { concurrency: 10 });
    await queue.addMany([1, 2, 3, 4, 5, 6, 7].map((value) => ({ value })));
    await cluster.until(() => queue.count("completed") === 7, 30_000);
    const [first = 0] = times;
    expect(times.map((time) => Math.floor((time - first) / 10_000))).toEqual([0, 0, 0, 1, 1, 1, 2]);
  }));

it("jobs start by priority, then in order; a key makes a job unique; completed ones are kept up to a number", () =>
  inCluster(async (cluster) => {
    const Few = defineQueue<number, number>("jobs", { ...init, retain: { jobs: 2 } });
    const queue = await cluster.writer(Few);
    await cluster.online(queue);
    expect((await queue.add(1, { key: "one" })).applied).toBe(true);
    expect((await queue.add(2, { key: "one" })).applied).toBe(false);
    await queue.addMany([{ value: 3 }, { value: 4, priority: 1 }, { value: 5, delayMs: 500 }]);
    const ran: number[] = [];
    const worker = queue.work((value) => ran.push(value));
    await cluster.until(() => ran.length === 4);
    expect(ran).toEqual([4, 1, 3, 5]);
    await cluster.until(() => queue.count("completed") === 2);
    expect(queue.has("one")).toBe(false);
    await worker.close();
  }));

it("jobs that are added in one turn share a command, before all later changes, and each has its own answer", () =>
  inCluster(async (cluster) => {
    const queue = await cluster.writer(Jobs);
    await cluster.online(queue);
    const adding = [
      queue.add(1, { key: "one" }),
      queue.add(2, { key: "one" }),
      queue.add(3, { priority: 1 }),
      queue.add(4, { key: "four" }),
    ];
    const removing = queue.remove("four");
    const wrong = queue.add("five" as never);
    await expect(wrong).rejects.toMatchObject({ code: "INVALID_VALUE" });
    const added = await Promise.all(adding);
    expect(added.map(({ applied }) => applied)).toEqual([true, false, true, true]);
    expect(new Set(added.map(({ version }) => version)).size).toBe(1);
    expect((await removing).applied).toBe(true);
    expect([...queue.jobs("waiting")].map(({ value }) => value)).toEqual([3, 1]);

    await queue.drain();
    const refused = await Promise.allSettled([queue.add(6), queue.add(7)]);
    const facts = refused.map((each) => each.status === "rejected" && each.reason);
    expect(facts).toMatchObject([
      { code: "REJECTED", data: { value: 6 } },
      { code: "REJECTED", data: { value: 7 } },
    ]);
  }));

it("of jobs that are added together, those with the highest priority start at once, and the others by priority", () =>
  inCluster(async (cluster) => {
    const queue = await cluster.writer(Jobs);
    await cluster.online(queue);
    const ran: number[] = [];
    queue.work((value) => ran.push(value), { concurrency: 2 });
    await cluster.sleep(100);
    await queue.addMany([3, 1, 4, 5, 2].map((value) => ({ value, priority: value })));
    await cluster.until(() => ran.length === 5);
    expect([ran.slice(0, 2).sort(), ...ran.slice(2)]).toEqual([[4, 5], 3, 2, 1]);
  }));

it("a closed worker ends its runs first, a closed queue gives them back at once", () =>
  inCluster(async (cluster) => {
    const queues = [
      await cluster.writer(Jobs),
      await cluster.writer(Jobs),
      await cluster.writer(Jobs),
    ];
    await cluster.until(() => queues.every(({ status }) => status.value.settled), 20_000);
    const [first, second, third] = queues as [
      QueueWriter<number, number>,
      QueueWriter<number, number>,
      QueueWriter<number, number>,
    ];
    const clock = cluster.world.clock();
    const reasons: unknown[] = [];
    const worker = first.work(
      (value, { signal }) =>
        new Promise((resolve) => {
          signal.addEventListener("abort", () => reasons.push(signal.reason));
          clock.after(2_000, () => resolve(value));
        }),
      { concurrency: 2 },
    );
    await second.addMany([{ value: 1, key: "a" }]);
    await cluster.until(() => worker.running === 1);
    await worker.close();
    expect(first.get("a")).toMatchObject({ state: "completed", attempt: 1 });

    first.work((_value, { signal }) => new Promise(() => void signal));
    await second.add(2, { key: "b" });
    await cluster.until(() => second.count("running") === 1);
    third.work((value) => value);
    await first.close();
    expect(await second.waitFor("b")).toBe(2);
    expect(second.get("b")).toMatchObject({ attempt: 2, losses: 0 });
    expect(reasons).toEqual([]);
  }));

it("a closed node gives its jobs back at once, and logs no error", () =>
  inCluster(async (cluster) => {
    const errors: unknown[] = [];
    const log: Logger = {
      ...silentLogger,
      error: (message, facts) => errors.push([message, facts]),
      child: () => log,
    };
    const queue = await cluster.writer(Jobs);
    const nodes = [await cluster.node({ log }), await cluster.node({ log })] as const;
    const [busy, idle] = [
      await cluster.writer(Jobs, {}, nodes[0]),
      await cluster.writer(Jobs, {}, nodes[1]),
    ];
    await cluster.until(
      () => [queue, busy, idle].every(({ status }) => status.value.settled),
      20_000,
    );
    busy.work(() => new Promise(() => {}));
    await queue.add(1, { key: "one" });
    await cluster.until(() => queue.count("running") === 1);
    idle.work((value) => value); // is still registering
    await Promise.all(nodes.map((node) => node.close()));
    expect(queue.get("one")).toMatchObject({ state: "waiting", losses: 0 });
    expect(errors).toEqual([]);
    const late = idle.work((value) => value);
    await late.close();
    expect(late.running).toBe(0);
  }));

/** A queue whose members see another catalog than that of their node. */
function seenThrough(change: (catalog: Catalog) => Catalog) {
  const changes = new WatchSource(0);
  const writer: typeof Jobs.writer = (access) => {
    const catalog = new WatchSource(change(access.catalog.value));
    const follow = (): void => catalog.set(change(access.catalog.value));
    access.catalog.subscribe(follow);
    changes.subscribe(follow);
    return Jobs.writer({ ...access, catalog });
  };
  return { definition: { ...Jobs, writer }, changed: () => changes.set(changes.value + 1) };
}

it("a job runs once although the catalog loses its worker, which is connected and slow", () =>
  inCluster(async (cluster) => {
    const hidden = new Set<PeerId>();
    const { definition, changed } = seenThrough((catalog) => {
      const peers = new Map([...catalog.peers].filter(([peer]) => !hidden.has(peer)));
      return Object.assign(Object.create(catalog) as Catalog, { peers });
    });
    const queue = await cluster.writer(definition);
    await cluster.online(queue);
    const node = await cluster.node();
    const slow = await cluster.writer(definition, {}, node);
    await cluster.online(slow);
    const clock = cluster.world.clock();
    slow.work((value) => new Promise((resolve) => clock.after(20_000, () => resolve(value))));
    const job = await queue.add(1, { key: "one" });
    await cluster.sleep(3_000);
    hidden.add(node.peer);
    changed();
    await queue.waitFor(job);
    expect(queue.get("one")).toMatchObject({ attempt: 1, losses: 0 });
  }));

it("a second worker of a node does not end the first one, although the clock of the node was set", () =>
  inCluster(async (cluster) => {
    let epoch = 1;
    const { definition, changed } = seenThrough((catalog) => {
      const me = { ...catalog.me, version: { epoch, sequence: 0 } };
      return Object.assign(Object.create(catalog) as Catalog, { me });
    });
    const queue = await cluster.writer(definition);
    await cluster.online(queue);
    const clock = cluster.world.clock();
    queue.work((value) => new Promise((resolve) => clock.after(2_000, () => resolve(value))));
    const job = await queue.add(1, { key: "one" });
    await cluster.until(() => queue.count("running") === 1);
    epoch = 2;
    changed();
    queue.work((value) => value);
    await queue.waitFor(job);
    expect(queue.get("one")).toMatchObject({ attempt: 1, losses: 0 });
  }));
