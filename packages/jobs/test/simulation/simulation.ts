import { isMosaikError, randomInteger, sample } from "@mosaik/primitives";
import { z } from "zod";
import { type Client, Cluster, type Server } from "../../../keyspace/test/cluster.ts";
import { defineQueue, type JobStatus, jobStates, type Queue } from "../../src/index.ts";
import { collect } from "../setup.ts";

/** What has happened in a simulation. */
export interface SimulatedQueue {
  readonly jobs: number;
  readonly runs: number;
  readonly crashes: number;
  readonly partitions: number;
  readonly pauses: number;
  /** The faults that hit the leader. */
  readonly leaderFaults: number;
}

const Jobs = defineQueue("jobs", {
  schema: z.number(),
  result: z.object({ value: z.number(), token: z.number() }),
  retry: { attempts: 50, backoffMs: 100, backoffMaxMs: 2_000 },
  timeoutMs: 15_000,
  retain: { jobs: Number.POSITIVE_INFINITY },
});
type Result = { value: number; token: number };

const leaseMs = 3_000;

/**
 * Runs a queue on three data nodes and three workers, for some virtual milliseconds. Meanwhile processes crash, pause
 * and are cut off, and handlers are slow or throw. Afterwards every job must be completed.
 *
 * @throws Error if a job was lost, changed or started after its completion, if a token was used twice, if a result is
 * not that of the latest run, if a worker exceeded its concurrency, or if the counts are wrong.
 */
export async function simulateQueue(seed: number, faultsForMs = 60_000): Promise<SimulatedQueue> {
  const cluster = new Cluster({ seed, latencyMs: [1, 10] });
  const random = cluster.world.random("faults");
  const clock = cluster.world.clock();
  const count = { jobs: 0, runs: 0, crashes: 0, partitions: 0, pauses: 0, leaderFaults: 0 };
  const violations: string[] = [];
  const tokens = new Set<number>();
  const latestTokens = new Map<string, number>();
  /** Each job as the observer last saw it. */
  const seen = new Map<string, JobStatus<Result>>();
  const servers: Server[] = [];
  const workers: { node: Client; queue: Queue<number, Result> }[] = [];
  const skewMs = (): number => randomInteger(random, -2_000, 2_000);

  const startWorker = async (): Promise<void> => {
    const node = await cluster.client({ skewMs: skewMs() });
    const queue = Jobs.createHandle(node.data.client);
    const concurrency = randomInteger(random, 1, 8);
    let running = 0;
    workers.push({ node, queue });
    queue.work(
      async (value, { id, token, signal }) => {
        count.runs++;
        if (tokens.has(token)) violations.push(`the token ${token} of ${id} was used twice`);
        if (token < (latestTokens.get(id) ?? 0)) violations.push(`a stale run of ${id} started`);
        if (++running > concurrency)
          violations.push(`${running} handlers ran in ${concurrency} slots`);
        if (seen.get(id)?.state === "completed")
          violations.push(`${id} started after its completion`);
        tokens.add(token);
        latestTokens.set(id, token);
        const isSlow = random.next() < 0.05;
        await new Promise<void>((resolve) => {
          node.clock.after(random.next() * (isSlow ? 20_000 : 300), resolve);
          if (random.next() < 0.5) signal.addEventListener("abort", () => resolve());
        });
        running--;
        if (random.next() < 0.1) throw new Error("meant to fail");
        return { value, token };
      },
      { concurrency, leaseMs },
    );
  };

  const observe = async (queue: Queue<number, Result>): Promise<void> => {
    for await (const event of queue.watch()) {
      for (const change of event.kind === "changed" ? event.changes : []) {
        if (change.kind !== "set") continue;
        const { id, state } = change.job;
        if (seen.get(id)?.state === "completed")
          violations.push(`${id} was completed, and is ${state} now`);
        seen.set(id, change.job);
      }
    }
  };

  const add = async (value: number): Promise<void> => {
    for (;;) {
      const [worker] = sample(random, workers, 1);
      try {
        const job = { id: `job ${value}`, delayMs: random.next() < 0.2 ? 2_000 : 0 };
        // The call never ends if its process crashes.
        if (await Promise.race([worker?.queue.add(value, job), cluster.sleep(12_000)])) return;
      } catch (error) {
        if (!isMosaikError(error)) throw error;
      }
      await cluster.sleep(200);
    }
  };

  const crash = async (node: Client | Server): Promise<void> => {
    count.crashes++;
    cluster.kill(node);
    const at = workers.findIndex((worker) => worker.node === node);
    if (at >= 0) workers.splice(at, 1);
    await cluster.sleep(random.next() * 5_000);
    if (!("dataNode" in node)) return startWorker();
    servers[servers.indexOf(node)] = await cluster.restart(node, { skewMs: skewMs() });
  };

  const fault = async (): Promise<void> => {
    const leaders = servers.filter(({ dataNode }) => dataNode.group.status.value.role === "leader");
    const [node] = sample(random, [...leaders, ...servers, ...workers.map((it) => it.node)], 1);
    if (node === undefined) return;
    if (leaders.some((leader) => leader === node)) count.leaderFaults++;
    const kind = random.next();
    if (kind < 0.4) return crash(node);
    if (kind < 0.7) {
      count.partitions++;
      using _ = cluster.memory.partition([node.peer]);
      await cluster.sleep(random.next() * 10_000);
    } else {
      count.pauses++;
      cluster.memory.freeze(node.peer);
      node.clock.pause();
      await cluster.sleep(random.next() * 10_000);
      node.clock.resume();
      cluster.memory.thaw(node.peer);
    }
  };

  const checkEnd = async (queue: Queue<number, Result>): Promise<void> => {
    const endMs = clock.monotonic() + 120_000;
    while ((await queue.counts()).completed < count.jobs && clock.monotonic() < endMs) {
      await cluster.sleep(1_000);
    }
    const counts = await queue.counts();
    if (counts.completed !== count.jobs)
      violations.push(`of ${count.jobs} jobs: ${JSON.stringify(counts)}`);
    for (const state of jobStates) {
      const jobs = await collect(queue.jobs(state));
      if (jobs.length !== counts[state]) violations.push(`the count of ${state} jobs is wrong`);
      for (const { id, value, result } of state === "completed" ? jobs : []) {
        if (result?.value === value && result?.token === latestTokens.get(id)) continue;
        violations.push(`the result of ${id} is not that of its latest run`);
      }
    }
  };

  await cluster.run(async () => {
    servers.push(...(await cluster.dataNodes()));
    const observer = await (await cluster.client()).open(Jobs);
    void observe(observer);
    for (let started = 0; started < 3; started++) await startWorker();
    const endMs = clock.monotonic() + faultsForMs;
    const adding: Promise<void>[] = [];
    const load = (async () => {
      while (clock.monotonic() < endMs) {
        adding.push(add(count.jobs++));
        await cluster.sleep(random.next() * 400);
      }
    })();
    while (clock.monotonic() < endMs) {
      await cluster.sleep(random.next() * 3_000);
      await fault();
    }
    await load;
    await Promise.all(adding);
    await checkEnd(observer);
  });
  if (violations.length > 0) throw new Error(violations.slice(0, 5).join("; "));
  return count;
}
