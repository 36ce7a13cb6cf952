import { expect, it } from "vitest";
import { type Client, type Cluster, inCluster, leaderOf } from "../../../../test/cluster.ts";
import { hang, numbers, withQueue } from "../../test/setup.ts";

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

it.each([
  ["listens", true],
  ["does not listen", false],
])("the job of a killed worker that %s runs elsewhere within three seconds", (_, isListening) =>
  withQueue({}, async (_queue, cluster) => {
    const node = await cluster.client({ isListening });
    const { queue, job } = await startJob(cluster, node);
    cluster.kill(node);
    expect(await cluster.within(3_000, queue.waitFor(job))).toBe("second");
    expect(await queue.get(job.id)).toMatchObject({ attempt: 2, losses: 1, failures: 0 });
  }),
);

it.each(["in its process", "in another process"])(
  "the job of a worker that dies together with the leader, %s, runs elsewhere within three seconds",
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
])("a blocked worker that %s keeps its job, also through a change of leader", (_, isListening) =>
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

it("the job of a worker that is killed after a long silence runs elsewhere within three seconds", () =>
  withQueue({}, async (_queue, cluster) => {
    const node = await cluster.client();
    const { queue, job } = await startJob(cluster, node);
    standStill(cluster, node);
    await cluster.sleep(30_000);
    cluster.kill(node);
    expect(await cluster.within(3_000, queue.waitFor(job))).toBe("second");
  }));

it("a worker that does not listen keeps its job when its connections are reset", () =>
  withQueue({}, async (_queue, cluster) => {
    const { queue, job } = await startJob(cluster, await cluster.client({ isListening: false }));
    cluster.memory.change({ connectionLoss: 1 });
    await cluster.sleep(500);
    cluster.memory.change({ connectionLoss: 0 });
    await cluster.sleep(10_000);
    expect(await queue.get(job.id)).toMatchObject({ state: "running", attempt: 1 });
  }));

it("the lock of a killed worker still lasts its time", () =>
  withQueue({}, async (_queue, cluster) => {
    const node = await cluster.client();
    await node.lock("invoice", { leaseMs: 20_000 });
    const { queue, job } = await startJob(cluster, node);
    cluster.kill(node);
    await queue.waitFor(job);
    const next = (await cluster.client()).lock("invoice").then(() => "locked");
    expect(await Promise.race([next, cluster.sleep(15_000)])).toBeUndefined();
    expect(await next).toBe("locked");
  }));
