import assert from "node:assert/strict";
import { join } from "node:path";
import { FlowProducer } from "bullmq";
import { Redis } from "ioredis";
import { createNode, defineQueue, MosaikError, silentLogger } from "mosaik";
import { z } from "zod";
import { runUntilKilled } from "./killing.ts";
import { fail, hang, hourMs, openBull, type Scenario, until } from "./scenario.ts";
import { loadScript } from "./script.ts";

/** Runs the guide's script with an interruption, to its end, and again after the jobs are gone. */
const everyKind: Scenario = {
  name: "Carry over the jobs in Redis",
  async run(systems) {
    const { queue, work, reach, node, connection, cleanups } = await openBull(systems);
    const redis = new Redis(connection);
    cleanups.push(() => redis.quit());
    const worker = work((job) => (job.data === "active" ? hang() : fail()));
    const start = Date.now();
    await reach(
      await queue.add("job", "backoff", {
        attempts: 3,
        backoff: 2 * hourMs,
        timestamp: start - hourMs,
      }),
      "delayed",
    );
    await reach(await queue.add("job", "active"), "active");
    await worker.close(true);
    await queue.add("job", "first");
    // Earlier releases of BullMQ keep the jobs of a paused queue in a list of their own.
    await queue.pause();
    await redis.rename(queue.toKey("wait"), queue.toKey("paused"));
    await queue.add("job", "low", { priority: 2 });
    await queue.add("job", "high", { priority: 1 });
    await queue.add("job", "second");
    await queue.add("job", "x".repeat(600_000), { jobId: "large" });
    await queue.add("job", 7, { jobId: "invalid" });
    await queue.add("job", "third".padEnd(500_000));
    const later = await queue.add("job", "later", { delay: hourMs });
    await queue.upsertJobScheduler("yearly", { pattern: "0 0 1 6 *" });
    const dump = async () =>
      Promise.all(
        (await redis.keys(queue.toKey("*")))
          .filter((key) => !/:(lock|stalled-check)$/.test(key))
          .sort()
          .map((key) => redis.dumpBuffer(key)),
      );
    const before = await dump();

    const carryOver = await loadScript();
    const to = defineQueue("carried", { schema: z.string() });
    const options = { redis, name: queue.name, node, to };
    const toValue = ({ data }: { data: unknown }) => {
      if (data === "high") throw new MosaikError("NO_QUORUM", "interrupted");
      return data;
    };
    await assert.rejects(carryOver({ ...options, toValue }), /interrupted/);
    const beganMs = Date.now();
    const report = await carryOver(options);
    const endedMs = Date.now();
    assert.deepEqual([report.carriedEarlier, report.carried], [3, 4]);
    assert.deepEqual(report.left.map(({ code, reason }) => code ?? reason).sort(), [
      "INVALID_VALUE",
      "TOO_LARGE",
      "it belongs to a scheduler",
      "it is active",
    ]);

    const target = await node.open(to);
    const [delayed, backoff] = (await target.page({ state: "delayed" })).jobs;
    assert.ok(delayed);
    // The times of a job are on the clock of the key space, so only their difference compares with the wall clock.
    const carriedMs = later.timestamp + hourMs - (delayed.at.getTime() - delayed.addedAt.getTime());
    assert.ok(beganMs <= carriedMs && carriedMs <= endedMs, "the job has kept its due time");
    assert.ok(backoff && backoff.at.getTime() >= start + 2 * hourMs);
    assert.equal(await target.resume(), true);
    const seen: unknown[] = [];
    target.work((value, run) => seen.push(`${value.trim()} ${run.maxAttempts}`));
    await until(() => seen.length === 5);
    await target.promote(backoff.id);
    await target.waitFor(backoff.id);
    assert.deepEqual(seen, ["first 1", "second 1", "third 1", "high 1", "low 1", "backoff 2"]);

    await target.removeMany({ state: "completed" });
    assert.deepEqual(await carryOver(options), { ...report, carried: 0, carriedEarlier: 7 });
    assert.equal((await target.counts()).waiting, 0);
    assert.equal(await target.resume(), false, "the queue was paused again");
    assert.deepEqual(await dump(), before);
  },
};

const killed: Scenario = {
  name: "Carry over through SIGKILL",
  async run(systems) {
    const { queue, connection, folder, cleanups } = await openBull(systems);
    const { name } = queue;
    const values = Array.from({ length: 400 }, (_, n) => n);
    await queue.addBulk(values.map((data) => ({ name: "job", data })));
    const dir = join(folder, name);
    for (const n of [1, 2, 3])
      await runUntilKilled(
        { kind: "carry", name, ...connection, dir, killAt: n * 100, afterMs: n },
        systems,
      );

    const redis = new Redis(connection);
    const node = await createNode({
      network: name,
      dir,
      founders: 1,
      listen: [],
      log: silentLogger,
    });
    cleanups.push(
      () => redis.quit(),
      () => node.close(),
    );
    const to = defineQueue(name, { schema: z.unknown() });
    const carryOver = await loadScript();
    const { carried, carriedEarlier, left } = await carryOver({ redis, name, node, to });
    assert.ok(carriedEarlier >= 300 && carried > 0, `${carriedEarlier} were carried earlier`);
    assert.deepEqual([carried + carriedEarlier, left], [values.length, []]);
    const target = await node.open(to);
    assert.equal((await target.counts()).waiting, values.length);
    const seen: unknown[] = [];
    target.work((value) => seen.push(value));
    await until(() => seen.length >= values.length);
    assert.deepEqual(seen, values);
  },
};

const leftBehind: Scenario = {
  name: "Carry over neither flows nor jobs that have stalled too often",
  async run(systems) {
    const { queue, work, reach, node, connection, cleanups } = await openBull(systems);
    const children = await openBull(systems);
    const redis = new Redis(connection);
    const flows = new FlowProducer({ connection });
    cleanups.push(
      () => redis.quit(),
      () => flows.close(),
    );
    const limits = { maxStalledCount: 0, lockDuration: 500, stalledInterval: 200 };
    const worker = work(hang, limits);
    const stalled = await queue.add("job", 1, { jobId: "doomed" });
    await reach(stalled, "active");
    await queue.pause();
    await worker.close(true);
    work(hang, limits);
    await reach(stalled, "waiting");

    children.work(async (job) => job.name === "completed" || fail());
    const addFlow = (name: string, queueName: string) =>
      flows.add({
        name,
        queueName: queue.name,
        opts: { jobId: `parent-of-${name}` },
        children: [
          { name, queueName, opts: { jobId: `${name}-child`, ignoreDependencyOnFailure: true } },
        ],
      });
    await addFlow("waiting", queue.name);
    for (const name of ["completed", "failed"])
      await reach((await addFlow(name, children.queue.name)).job, "waiting");

    const carryOver = await loadScript();
    const to = defineQueue(queue.name, { schema: z.unknown() });
    const { left } = await carryOver({ redis, name: queue.name, node, to });
    assert.deepEqual(Object.fromEntries(left.map(({ id, reason }) => [id, reason])), {
      doomed: "job stalled more than allowable limit",
      "waiting-child": "it belongs to a flow",
      "parent-of-waiting": "it belongs to a flow",
      "parent-of-completed": "it belongs to a flow",
      "parent-of-failed": "it belongs to a flow",
    });
    assert.equal((await (await node.open(to)).counts()).waiting, 0);
  },
};

const newBackoff: Scenario = {
  name: "Carry over into the backoff of the new queue",
  async run(systems) {
    const { queue, node, connection, cleanups } = await openBull(systems);
    const redis = new Redis(connection);
    cleanups.push(() => redis.quit());
    await queue.add("job", 1, { attempts: 2 });
    const to = defineQueue(queue.name, {
      schema: z.unknown(),
      retry: { attempts: 5, backoffMs: hourMs },
    });
    const carryOver = await loadScript();
    await carryOver({ redis, name: queue.name, node, to });
    for await (const event of (await node.open(to)).work(fail).events())
      if (event.kind === "failed") return assert.ok(Number(event.retryInMs) >= 0.8 * hourMs);
    assert.fail("the job did not run");
  },
};

const oddJobs: Scenario = {
  name: "Carry over odd jobs: no data, long ids and endless attempts",
  async run(systems) {
    const { queue, node, connection, cleanups } = await openBull(systems);
    const redis = new Redis(connection);
    cleanups.push(() => redis.quit());
    await queue.add("job", undefined, { attempts: Number.MAX_SAFE_INTEGER });
    for (const length of [240, 3_000])
      await queue.add("job", undefined, { jobId: "x".repeat(length) });
    const to = defineQueue(queue.name, { schema: z.void() });
    const options = { redis, name: queue.name, node, to, toValue: () => undefined };
    const carryOver = await loadScript();
    assert.deepEqual(await carryOver(options), { carried: 3, carriedEarlier: 0, left: [] });
    assert.deepEqual(await carryOver(options), { carried: 0, carriedEarlier: 3, left: [] });
  },
};

const oddName: Scenario = {
  name: "Carry over odd names: a queue that Redis does not have",
  async run({ node, connection, cleanups }) {
    const redis = new Redis(connection);
    cleanups.push(() => redis.quit());
    const to = defineQueue("misspelt", { schema: z.unknown() });
    const carryOver = await loadScript();
    await assert.rejects(carryOver({ redis, name: "misspelt", node, to }), /has no queue/);
  },
};

/** The checks of the guide's script. */
export const carryingOver: Scenario[] = [
  everyKind,
  killed,
  leftBehind,
  newBackoff,
  oddJobs,
  oddName,
];
