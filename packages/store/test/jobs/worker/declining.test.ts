import { expect, it } from "vitest";
import { z } from "zod";
import { readPage } from "../../../src/engine/common-operations.ts";
import { call } from "../../../src/engine/operation.ts";
import { prefixRange } from "../../../src/engine/table.ts";
import { defineSignal, type Queue, type WorkOptions } from "../../../src/jobs/index.ts";
import { queueKeys } from "../../../src/jobs/queue/operations/records/queue-keys.ts";
import { type Cluster, inCluster } from "../../cluster.ts";
import {
  collect,
  hang,
  type NumberOptions,
  numbers,
  recordingLogger,
  untilWorkers,
  withQueue,
} from "../setup.ts";

const Paid = defineSignal("paid", { schema: z.string() });
/** The schema of a release that cannot read negative numbers. */
const schema = z.number().min(0);

/** Starts a worker of that release, and lists the jobs that it declines. */
async function oldWorker(cluster: Cluster, options: NumberOptions = {}, work: WorkOptions = {}) {
  const queue = await (await cluster.client()).open(numbers({ ...options, schema }));
  const worker = queue.work(() => "old", work);
  const declined: string[] = [];
  void (async () => {
    for await (const event of worker.events())
      if (event.kind === "declined") declined.push(event.id);
  })();
  return { worker, declined };
}

async function untilDeclined(queue: Queue<number>, cluster: Cluster, count: number) {
  while ((await queue.counts()).declined !== count) await cluster.sleep(20);
}

const negatives = (count: number) =>
  Array.from({ length: count }, (_, at) => ({ value: -1 - at, id: `job ${at}` }));

it(
  "a job that its worker cannot read is declined at no cost, and runs on a later worker",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      await oldWorker(cluster, { retry: { attempts: 1 } });
      const job = await queue.add(-1);
      await cluster.sleep(60_000);
      expect(await queue.get(job.id)).toMatchObject({
        state: "declined",
        declineReason: expect.stringContaining("Too small"),
        attempt: 0,
        failures: 0,
        error: undefined,
      });
      expect(await collect(queue.jobs("declined"))).toMatchObject([{ id: job.id }]);
      queue.work((_, run) => run.attempt);
      expect(await cluster.within(1_000, queue.waitFor(job))).toBe(1);
      expect(await queue.get(job.id)).not.toHaveProperty("declineReason");
      expect(await queue.attempts(job.id)).toMatchObject([{ attempt: 1, outcome: "completed" }]);
    }),
);

it(
  "a declined job is offered once to each worker, and then causes no writes",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const node = await cluster.client();
      const queue = await node.open(numbers());
      // Every write to a queue stores its head.
      const lastWrite = async () => {
        const reading = call(numbers(), readPage, prefixRange(queueKeys.head));
        return (await node.data.client.read(reading)).output.entries[0]?.[1].version;
      };
      const workers = [await oldWorker(cluster), await oldWorker(cluster, {}, { concurrency: 50 })];
      await queue.addMany(negatives(300));
      await cluster.sleep(10_000);
      workers.push(await oldWorker(cluster, {}, { concurrency: 7 }));
      await cluster.sleep(10_000);
      const before = await lastWrite();
      await cluster.sleep(120_000);
      expect(before).toBeDefined();
      expect(await lastWrite()).toBe(before);
      const ids = negatives(300).map(({ id }) => id);
      for (const { declined } of workers) expect(declined.toSorted()).toEqual(ids.toSorted());
    }),
);

it("a worker that is busy while others decline a job gets it afterwards", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const busy = queue.work((ms) => cluster.sleep(Math.max(0, ms)).then(() => "new"));
    await queue.add(60_000);
    await cluster.until(() => busy.running === 1);
    await oldWorker(cluster);
    await oldWorker(cluster);
    const job = await queue.add(-1);
    expect(await cluster.within(61_000, queue.waitFor(job))).toBe("new");
  }),
);

it("a declined job that a closing worker gives back goes to the next worker", () =>
  withQueue({}, async (queue, cluster) => {
    await oldWorker(cluster);
    const job = await queue.add(-1);
    await untilDeclined(queue, cluster, 1);
    const closing = queue.work(hang);
    await cluster.until(() => closing.running === 1);
    queue.work((_, run) => run.attempt);
    await untilWorkers(queue, cluster, 3);
    await closing.close({ timeoutMs: 0 });
    expect(await cluster.within(1_000, queue.waitFor(job))).toBe(1);
  }));

it(
  "declined jobs hold up only the jobs with their key, even while a new worker goes through them",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const first = await oldWorker(cluster, {}, { concurrency: 100 });
      await queue.add(-1, { key: "ann" });
      const behind = await queue.add(1, { key: "ann" });
      await queue.addMany(negatives(300));
      await untilDeclined(queue, cluster, 301);
      await first.worker.close();
      const { declined } = await oldWorker(cluster);
      await cluster.until(() => declined.length > 0);
      await queue.waitFor(await queue.add(2, { key: "bob" }));
      await queue.waitFor(await queue.add(3));
      expect(declined.length).toBeLessThan(20);
      await cluster.sleep(60_000);
      expect(await queue.get(behind.id)).toMatchObject({ state: "waiting" });
    }),
);

it(
  "declined jobs keep their places among each other and among the waiting jobs",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const old = [await oldWorker(cluster), await oldWorker(cluster, {}, { concurrency: 3 })];
      await queue.addMany(negatives(6));
      await queue.add(-7, { priority: 2 });
      await cluster.sleep(1_000);
      for (const { worker } of old) await worker.close();
      await queue.add(1);
      const last = await queue.add(2);
      await queue.add(3, { priority: 1, key: "ann" });
      await queue.add(4, { priority: 1 });
      const started: number[] = [];
      queue.work((value) => void started.push(value));
      await queue.waitFor(last);
      expect(started).toEqual([-7, 4, 3, -1, -2, -3, -4, -5, -6, 1, 2]);
    }),
);

it("declining uses up no rate limit, and the jobs that are offered later keep it", {
  tags: "slow",
}, () => {
  const options = { rate: { jobs: 2, perMs: 10_000 } };
  return withQueue(options, async (queue, cluster) => {
    const { worker } = await oldWorker(cluster, options);
    await queue.addMany(negatives(10));
    await cluster.within(2_000, untilDeclined(queue, cluster, 10));
    await worker.close();
    queue.work(() => {});
    await cluster.sleep(15_000);
    expect(await queue.counts()).toMatchObject({ completed: 4, declined: 6 });
  });
});

it("declined jobs count against the capacity, and can be promoted and cancelled", () =>
  withQueue({ capacity: 1 }, async (queue, cluster) => {
    const { declined } = await oldWorker(cluster);
    const { id } = await queue.add(-1);
    await untilDeclined(queue, cluster, 1);
    await expect(queue.add(1)).rejects.toMatchObject({ code: "REJECTED" });
    expect(await queue.promote(id)).toBe(true);
    await cluster.sleep(1_000);
    expect(declined).toEqual([id, id]);
    expect(await queue.cancel(id)).toBe(true);
    expect(await queue.counts()).toMatchObject({ declined: 0, cancelled: 1 });
  }));

it("a worker logs the jobs that it declines at most once a minute", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const { log, lines } = recordingLogger();
    (await (await cluster.client({ log })).open(numbers({ schema }))).work(() => {});
    await queue.addMany(negatives(50));
    await cluster.sleep(61_000);
    await queue.add(-1, { id: "late" });
    await untilDeclined(queue, cluster, 51);
    expect(lines.map(([, facts]) => facts)).toMatchObject([
      { id: "job 0", declinedSoFar: 1, error: { code: "UNREADABLE_VALUE" } },
      { id: "late", declinedSoFar: 51 },
    ]);
  }),
);

/** Lets an order reserve its goods and wait for its payment, and then deploys a release that cannot read it. */
async function badDeploy(queue: Queue<number>, cluster: Cluster) {
  const effects: string[] = [];
  const deploy = () =>
    queue.work(
      async (_, run) => {
        await run.step("reserve", () => void effects.push("reserve"), {
          compensate: () => void effects.push("release"),
        });
        const payment = await run.waitForSignal(Paid, { timeoutMs: 86_400_000 });
        return payment.timedOut ? "unpaid" : "shipped";
      },
      { steps: ["reserve", "paid"] },
    );
  const good = deploy();
  await queue.add(-1, { id: "order" });
  while ((await queue.counts()).sleeping === 0) await cluster.sleep(20);
  await good.close();
  const { worker: bad } = await oldWorker(cluster);
  return { effects, deploy, bad };
}

it("a workflow that wakes under a bad release continues after the rollback", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const { effects, deploy, bad } = await badDeploy(queue, cluster);
    await queue.signal("order", Paid, "payment");
    await cluster.sleep(300_000);
    await bad.close();
    deploy();
    expect(await queue.waitFor("order")).toBe("shipped");
    expect(await queue.get("order")).toMatchObject({ attempt: 1, failures: 0 });
    expect(effects).toEqual(["reserve"]);
  }),
);

it("a signal that reaches a declined job is kept", () =>
  withQueue({}, async (queue, cluster) => {
    const { deploy } = await badDeploy(queue, cluster);
    await queue.promote("order");
    await untilDeclined(queue, cluster, 1);
    expect(await queue.signal("order", Paid, "payment")).toBe(true);
    deploy();
    expect(await queue.waitFor("order")).toBe("shipped");
  }));

it(
  "a job that is cancelled under a bad release is compensated after the rollback",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const { effects, deploy } = await badDeploy(queue, cluster);
      await queue.cancel("order");
      await cluster.sleep(300_000);
      expect(await queue.get("order")).toMatchObject({ state: "declined", compensating: true });
      deploy();
      await expect(queue.waitFor("order")).rejects.toMatchObject({ code: "JOB_CANCELLED" });
      expect(effects).toEqual(["reserve", "release"]);
    }),
);
