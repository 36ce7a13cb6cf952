import { randomBytes } from "node:crypto";
import { mkdir, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import pg from "pg";
import { compareSides, prefixed } from "../compare-sides.ts";
import { dataNodesCount } from "../data/calls.ts";
import type { BenchOptions } from "../options.ts";
import { hasPostgres, startPostgres } from "../postgres.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { quantile } from "../statistics.ts";
import { inTurns } from "../turns.ts";
import type { Calls, SideName } from "./calls.ts";

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  { name: "latency", run: measureLatency },
  { name: "throughput", run: measureThroughput },
];

const program = new URL("./process.ts", import.meta.url);
/** Data of all sides goes to the disk that this repository is on. */
const diskFolder = fileURLToPath(new URL("../../node_modules/.cache/outbox", import.meta.url));
const concurrency = 16;

/** Commits jobs on one side, and returns when each was committed and when it started, in microseconds. */
type Run = (load: Calls["commit"]["ask"]) => Promise<{ commitsUs: number[]; startsUs: number[] }>;

/** Starts one PostgreSQL server, and for each side a process that commits and a process that works. */
async function startSides(options: BenchOptions, seats: Seats, stack: AsyncDisposableStack) {
  if (!hasPostgres(options.met)) throw new Error("the PostgreSQL server is not installed");
  const sides = selectSides<SideName>(["ours", "graphile", "batching"], options.sides);
  await mkdir(diskFolder, { recursive: true });
  const folder = await mkdtemp(join(diskFolder, "run-"));
  const reaper = createProcessReaper("bench outbox", folder);
  stack.defer(() => reaper.close());
  const { url: serverUrl, stop } = await startPostgres(folder, reaper);
  stack.defer(stop);
  const start = (name: string) =>
    stack.adopt(seats.start<Calls>(program, name, []), (child) => child.stop());
  const secret = randomBytes(32).toString("hex");
  const seeds: string[] = [];
  for (let index = 0; sides.includes("ours") && index < dataNodesCount; index++) {
    const place = { secret, addresses: [...seeds], directory: join(folder, String(index)) };
    seeds.push(await start(`ours-data-${index + 1}`).call("startDataNode", place));
  }
  const runs: Run[] = [];
  for (const side of sides) {
    const url = await createDatabase(serverUrl, side);
    const [worker, producer] = [start(`${side}-worker`), start(`${side}-producer`)];
    await worker.call("open", { side, url, secret, seeds, concurrency });
    await producer.call("open", { side, url, secret, seeds, concurrency: 0 });
    const run: Run = async (load) => ({
      commitsUs: await producer.call("commit", load),
      startsUs: await worker.call("started", { jobs: load.jobs }),
    });
    // Small batches run the code of a single job often enough for it to be compiled.
    await run({ jobs: options.quick ? 2_000 : 5_000, pending: 2, pauseMs: 0 });
    runs.push(run);
  }
  return { sides, runs };
}

/**
 * Creates a database and returns its URL. A schema is not enough: installations of graphile-worker 0.18.0 in one database
 * hear each other's notifications, and the migration of one stops the workers of the others.
 */
async function createDatabase(serverUrl: string, name: SideName): Promise<string> {
  const client = new pg.Client(serverUrl);
  await client.connect();
  await client.query(`CREATE DATABASE ${name}`).finally(() => client.end());
  return new URL(name, serverUrl).href;
}

/** One job at a time, on an idle system. The quantiles are those of all rounds together. */
async function measureLatency(options: BenchOptions, seats: Seats): Promise<Figures> {
  await using stack = new AsyncDisposableStack();
  const { sides, runs } = await startSides(options, seats, stack);
  const found = await inTurns(runs, options.quick ? 5 : 15, async (run) => {
    const { commitsUs, startsUs } = await run({ jobs: 100, pending: 1, pauseMs: 25 });
    return startsUs.map((startUs, at) => startUs - (commitsUs[at] ?? Number.NaN));
  });
  return Object.fromEntries(
    sides.flatMap((side, index) => {
      const timesUs = found[index]?.flat() ?? [];
      return [
        [prefixed(side, "p50us"), Math.round(quantile(timesUs, 0.5))],
        [prefixed(side, "p99us"), Math.round(quantile(timesUs, 0.99))],
      ];
    }),
  );
}

/** Sixteen connections commit as fast as they can. The time ends when the last job starts. */
async function measureThroughput(options: BenchOptions, seats: Seats): Promise<Figures> {
  await using stack = new AsyncDisposableStack();
  const { sides, runs } = await startSides(options, seats, stack);
  const [rounds, jobs] = options.quick ? [3, 3_000] : [7, 10_000];
  const found = await inTurns(runs, rounds, async (run) => {
    const { commitsUs, startsUs } = await run({ jobs, pending: 16, pauseMs: 0 });
    return { jobsPerSecond: (jobs * 1e6) / (Math.max(...startsUs) - Math.min(...commitsUs)) };
  });
  return compareSides(sides, found);
}
