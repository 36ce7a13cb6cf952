import { expect, it } from "vitest";
import { type Client, type Cluster, inCluster, leaderOf } from "../../cluster.ts";
import { hang, numbers, withQueue } from "../setup.ts";

/** Lets a node run a job under a lease of ten minutes, and starts a second worker that would complete it at once. */
async function startJob(cluster: Cluster, node: Pick<Client, "open">, handler = hang) {
  const queue = await (await cluster.client()).open(numbers());
  const worker = (await node.open(numbers())).work(handler, { leaseMs: 600_000 });
  const job = await queue.add(1);
  await cluster.until(() => worker.running === 1);
  queue.work(() => "second");
  await cluster.sleep(1_000);
  return { queue, job };
}

function standStill(cluster: Cluster, node: Client): Disposable {
  cluster.memory.freeze(node.peer);
  node.clock.pause();
  return {
    [Symbol.dispose]: () => {
      node.clock.resume();
      cluster.memory.thaw(node.peer);
    },
  };
}

it("the job of a killed worker runs elsewhere within three seconds", () =>
  withQueue({}, async (_queue, cluster) => {
    const node = await cluster.client();
    const { queue, job } = await startJob(cluster, node);
    cluster.kill(node);
    expect(await cluster.within(3_000, queue.waitFor(job))).toBe("second");
    expect(await queue.get(job.id)).toMatchObject({ attempt: 2, losses: 1, failures: 0 });
  }));

it("the job of a killed worker that does not listen waits for its lease", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const node = await cluster.client({ isListening: false });
    const worker = (await node.open(numbers())).work(hang);
    const job = await queue.add(1);
    await cluster.until(() => worker.running === 1);
    queue.work(() => "second");
    cluster.kill(node);
    await cluster.sleep(13_000);
    expect(await queue.get(job.id)).toMatchObject({ state: "running", attempt: 1 });
    expect(await cluster.within(3_000, queue.waitFor(job))).toBe("second");
  }),
);

it.each(["in its process", "in another process"])(
  "the job of a worker that dies together with the leader, %s, runs elsewhere within three seconds",
  { tags: "slow" },
  (where) =>
    inCluster(async (cluster) => {
      const leader = leaderOf(await cluster.dataNodes());
      const node = where === "in its process" ? leader : await cluster.client();
      const { queue, job } = await startJob(cluster, node);
      for (const killed of new Set([leader, node])) cluster.kill(killed);
      expect(await cluster.within(3_000, queue.waitFor(job))).toBe("second");
    }),
);

it.each([
  ["listens", true],
  ["does not listen", false],
])(
  "a blocked worker that %s keeps its job, also through a change of leader",
  { tags: "slow" },
  (_, isListening) =>
    inCluster(async (cluster) => {
      const leader = leaderOf(await cluster.dataNodes());
      const node = await cluster.client({ isListening });
      const done = Promise.withResolvers<never>();
      const { queue, job } = await startJob(cluster, node, () => done.promise);
      {
        using _ = standStill(cluster, node);
        await cluster.sleep(20_000);
        cluster.kill(leader);
        await cluster.sleep(20_000);
      }
      done.resolve("first" as never);
      expect(await queue.waitFor(job)).toBe("first");
    }),
);

it(
  "the job of a worker that is killed after a long silence runs elsewhere within three seconds",
  { tags: "slow" },
  () =>
    withQueue({}, async (_queue, cluster) => {
      const node = await cluster.client();
      const { queue, job } = await startJob(cluster, node);
      standStill(cluster, node);
      await cluster.sleep(30_000);
      cluster.kill(node);
      expect(await cluster.within(3_000, queue.waitFor(job))).toBe("second");
    }),
);

it(
  "a worker that does not listen keeps its job while its proxy is away for four seconds",
  { tags: "slow" },
  () =>
    withQueue({}, async (_queue, cluster) => {
      const node = await cluster.client({ isListening: false });
      const { queue, job } = await startJob(cluster, node);
      cluster.memory.change({ connectFailure: 1 });
      cluster.memory.reset(node.peer);
      await cluster.sleep(4_000);
      cluster.memory.change({ connectFailure: 0 });
      await cluster.sleep(10_000);
      expect(await queue.get(job.id)).toMatchObject({ state: "running", attempt: 1 });
    }),
);

it("the lock of a killed worker still lasts its time", { tags: "slow" }, () =>
  withQueue({}, async (_queue, cluster) => {
    const node = await cluster.client();
    await node.lock("invoice", { leaseMs: 20_000 });
    const { queue, job } = await startJob(cluster, node);
    cluster.kill(node);
    await queue.waitFor(job);
    const next = (await cluster.client()).lock("invoice").then(() => "locked");
    expect(await Promise.race([next, cluster.sleep(15_000)])).toBeUndefined();
    expect(await next).toBe("locked");
  }),
);

/** Starts two workers whose handlers block their processes for as many milliseconds as the job says. */
async function blockingWorkers(cluster: Cluster) {
  const starts: Client[] = [];
  for (const node of [await cluster.client(), await cluster.client()]) {
    (await node.open(numbers())).work(async (ms, run) => {
      starts.push(node);
      {
        using _ = standStill(cluster, node);
        await cluster.sleep(ms);
      }
      return run.transaction(() => run.attempt);
    });
  }
  return starts;
}

it.each([
  [20_000, 2],
  [100_000, 3],
])(
  "a handler that blocks for %i ms gets longer leases, and completes in run %i",
  { tags: "slow" },
  (ms, runs) =>
    withQueue({}, async (queue, cluster) => {
      const starts = await blockingWorkers(cluster);
      expect(await queue.waitFor(await queue.add(ms))).toBe(runs);
      expect(starts).toHaveLength(runs);
    }),
);

/** Lets a job lose its first worker in one way, and start on a second worker. */
async function secondRun(cluster: Cluster, lose: (node: Client) => void, handler = hang) {
  const queue = await (await cluster.client()).open(numbers());
  const [first, second] = [await cluster.client(), await cluster.client()];
  const firstWorker = (await first.open(numbers())).work(hang);
  const job = await queue.add(1);
  await cluster.until(() => firstWorker.running === 1);
  const worker = (await second.open(numbers())).work(handler);
  lose(first);
  while (worker.running === 0) await cluster.sleep(100);
  cluster.kill(first);
  return { job, second };
}

it("a crash under a longer lease is still noticed within three seconds", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const { job, second } = await secondRun(cluster, (node) => standStill(cluster, node));
    queue.work(() => "third");
    cluster.kill(second);
    expect(await cluster.within(3_000, queue.waitFor(job))).toBe("third");
  }),
);

it("a crash earns no longer lease", { tags: "slow" }, () =>
  withQueue({}, async (queue, cluster) => {
    const { job, second } = await secondRun(cluster, (node) => cluster.kill(node));
    queue.work(() => "third");
    using _ = standStill(cluster, second);
    expect(await cluster.within(16_000, queue.waitFor(job))).toBe("third");
  }),
);

it(
  "a worker returns to its own lease after the job that needed a longer lease",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const done = Promise.withResolvers<never>();
      const silence = (node: Client) => standStill(cluster, node);
      const { job, second } = await secondRun(cluster, silence, () => done.promise);
      done.resolve("second" as never);
      await queue.waitFor(job);
      await cluster.sleep(6_000);
      expect(await queue.status()).toMatchObject({ workers: 1 });
      using _ = standStill(cluster, second);
      await cluster.sleep(16_000);
      expect(await queue.status()).toMatchObject({ workers: 0 });
    }),
);
