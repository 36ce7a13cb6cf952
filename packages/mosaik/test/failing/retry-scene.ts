// A queue with workers on nodes of their own, for the tests of where retries run.
import { z } from "zod";
import { defineQueue, type JobRun, type QueueOptions, silentLogger } from "../../src/index.ts";
import { createTestCluster, type TestNode } from "../../src/testing.ts";

export const hourMs = 3_600_000;

export type Handler = (job: string, run: JobRun<string>, node: TestNode) => unknown;

export function refuse(): never {
  throw new Error("connect ECONNREFUSED");
}

export async function start(seed: number, options: Partial<QueueOptions<string, unknown>> = {}) {
  const Jobs = defineQueue<string>("jobs", { schema: z.string(), ...options });
  const cluster = await createTestCluster({
    seed,
    dataNodes: 1,
    latencyMs: [1, 3],
    log: silentLogger,
  });
  const queue = await (await cluster.addNode()).open(Jobs);
  const addWorker = async (handler: Handler, concurrency = 1, definition = Jobs) => {
    const node = await cluster.addNode();
    const runs: string[] = [];
    const worker = (await node.open(definition)).work(
      (job, run) => {
        if (job === "earlier failure") refuse();
        runs.push(job);
        return handler(job, run, node);
      },
      { steps: ["*"], concurrency },
    );
    await cluster.advance(100);
    return { node, worker, runs };
  };
  /** Lets the only free worker fail two jobs, and removes them. */
  const failTwice = async () => {
    for (let failures = 0; failures < 2; failures++) {
      const { id } = await queue.add("earlier failure", { retry: { attempts: 1 } });
      await cluster.advance(50);
      await queue.remove(id);
    }
  };
  return {
    queue,
    failTwice,
    addWorker,
    /** Starts a worker whose next failure is its third in a row. All other workers must be busy. */
    async addFailingWorker(handler: Handler, concurrency = 1) {
      const failing = await addWorker(handler, concurrency);
      await failTwice();
      return failing;
    },
    /** Starts a healthy worker, and fills it with a long job. It must be the first worker. */
    async addBusyWorker(forMs: number) {
      const busy = await addWorker((job, { step, signal }, node) =>
        job === "long" ? step("long", () => node.sleep(forMs, signal)) : node.sleep(50, signal),
      );
      await queue.add("long");
      return busy;
    },
    add: (count: number, value: string) =>
      queue.addMany(Array.from({ length: count }, () => ({ value }))),
    async pass(seconds: number): Promise<void> {
      for (let left = seconds; left > 0; left--) await cluster.advance(1_000 * Math.min(left, 1));
    },
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

export const kinds: readonly { kind: string; wrap(handler: Handler): Handler }[] = [
  { kind: "job", wrap: (handler) => handler },
  {
    kind: "step",
    wrap: (handler) => (job, run, node) => run.step("send", () => handler(job, run, node)),
  },
];

export const twice = { retry: { attempts: 2 } };
export const thrice = { retry: { attempts: 3 } };
export const refuseBad: Handler = (job) => job.startsWith("bad") && refuse();
