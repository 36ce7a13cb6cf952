import { setTimeout as sleep } from "node:timers/promises";
import { residentMegabytes } from "../size/measure.ts";
import { sum } from "../statistics.ts";
import type { Load, Round } from "./calls.ts";
import { connectMany, type System } from "./systems.ts";

/** The values that one side has for each figure: one for each round, or one for the whole case. */
export type Samples = Readonly<Record<string, readonly number[]>>;

/** A workload whose clients are connected, and whose data is stored. */
interface Prepared {
  /** Runs before each round, and is not timed. */
  refill?(): Promise<void>;
  /** Starts operations until it reaches one of the limits. */
  round(
    limits: { readonly ms: number; readonly countMax: number },
    isWarmUp: boolean,
  ): Promise<Round>;
  /** Runs after the last round. It checks the state, and returns further figures. */
  finish?(): Promise<Samples>;
}

/** Prepares a system. The numbers of keys and jobs that it stores are multiplied by `scale`. */
export type Workload = (system: System, scale: number) => Promise<Prepared>;

/** A count that no round reaches. Messages to a process are JSON, which has no infinity. */
export const unlimited: number = Number.MAX_SAFE_INTEGER;

const fillTimeoutMs = 600_000;

/** One process keeps calls pending, on keys that exist. */
export function calls(
  operation: Load["operation"],
  pending: number,
  keysCount = 10_000,
  size: Pick<Load, "bytes"> = {},
): Workload {
  return async (system, scale) => {
    const keys = keysCount * scale;
    const client = await system.connect();
    await client.call("fillKeys", { keys }, fillTimeoutMs);
    return {
      round: (limits) => client.call("load", { operation, pending, keys, ...limits, ...size }),
    };
  };
}

/** Runs a workload beside a further client, which reads one key a second. */
export function besideReader(workload: Workload): Workload {
  return async (system, scale) => {
    const prepared = await workload(system, scale);
    await (await system.connect()).call("readEverySecond", null);
    return prepared;
  };
}

/** Several processes increment one key, each with some calls pending. */
export function counter(
  operation: "increment" | "update" | "order" | "invoice",
  processes: number,
  pending: number,
  limit: Pick<Load, "countMax"> = {},
): Workload {
  return async (system) => {
    const clients = await connectMany(system, processes);
    let total = 0;
    return {
      async round({ ms, countMax }) {
        const share = Math.min(Math.ceil(countMax / processes), limit.countMax ?? unlimited);
        const load = { operation, pending, ms, countMax: share };
        const round = await together(clients.map((client) => client.call("load", load)));
        total += round.count;
        return round;
      },
      async finish() {
        expectCount("increments", await clients[0]?.call("increment", null), total + 1);
        return {};
      },
    };
  };
}

interface JobsOptions extends Pick<Load, "feature" | "bytes" | "countMax" | "perSecond"> {
  readonly workers?: number;
  /** Keeps to `perSecond` in the warm-up too, so that all sides do the same work from their start. */
  readonly isAlwaysPaced?: boolean;
}

/** One process adds jobs and others run them. A round ends when all its jobs are completed. */
export function jobs(
  pending: number,
  { workers = 1, isAlwaysPaced = false, ...load }: JobsOptions = {},
): Workload {
  const { feature, perSecond } = load;
  return async (system) => {
    const producer = await system.connect();
    const consumers = await connectMany(system, workers);
    for (const consumer of consumers) await consumer.call("work", { feature });
    return {
      async round({ ms, countMax }, isWarmUp) {
        const added = await producer.call("load", {
          operation: "add",
          pending,
          ...load,
          countMax: Math.min(countMax, load.countMax ?? unlimited),
          // A job with steps takes several times as long to run as to add.
          ms: feature === "steps" ? ms / 3 : ms,
          perSecond: isWarmUp && !isAlwaysPaced ? undefined : perSecond,
        });
        const deadline = AbortSignal.timeout(120_000);
        while ((await producer.call("unfinishedJobs", null)) > 0)
          await sleep(10, null, { signal: deadline });
        const started = await together(consumers.map((one) => one.call("takeStarted", null)));
        expectCount("started jobs", started.count, added.count);
        return started;
      },
      async finish() {
        const megabytes = await Promise.all(consumers.map(({ pid }) => residentMegabytes(pid)));
        return { workerMegabytes: [Math.max(...megabytes)] };
      },
    };
  };
}

/** A worker runs jobs from a backlog. At the end, a data node is killed and starts again with that backlog. */
export function drain(backlog: number): Workload {
  return async (system, scale) => {
    const jobs = backlog * scale;
    const [producer, consumer] = await Promise.all([system.connect(), system.connect()]);
    const refill = () => producer.call("fillJobs", { jobs }, fillTimeoutMs);
    await refill();
    return {
      refill,
      round: ({ ms, countMax }) =>
        consumer.call("drain", { ms, jobsMax: Math.min(jobs / 2, 50_000, countMax) }),
      async finish() {
        if (system.restart === undefined) return {};
        await refill();
        await Promise.all([producer.stop(), consumer.stop()]);
        const beganMs = performance.now();
        const node = await system.restart();
        expectCount("jobs after the restart", await node.call("unfinishedJobs", null), jobs);
        return {
          restartMs: [performance.now() - beganMs],
          restartedMegabytes: [await residentMegabytes(node.pid)],
        };
      },
    };
  };
}

async function together(parts: readonly Promise<Round>[]): Promise<Round> {
  const rounds = await Promise.all(parts);
  return {
    count: sum(rounds.map(({ count }) => count)),
    timesUs: rounds.flatMap(({ timesUs }) => timesUs),
  };
}

function expectCount(what: string, found: number | undefined, expected: number): void {
  if (found !== expected) throw new Error(`there are ${found} ${what} instead of ${expected}`);
}
