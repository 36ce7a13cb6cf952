import { randomBytes } from "node:crypto";
import { mkdir, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { compareSides } from "../compare-sides.ts";
import { dataNodesCount } from "../data/calls.ts";
import type { BenchOptions } from "../options.ts";
import { hasPostgres, type Postgres, startPostgres } from "../postgres.ts";
import type { Child } from "../processes/child.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { inTurns } from "../turns.ts";
import { type Calls, type SideName, stepNames } from "./calls.ts";

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  { name: "five-steps", run: measureRate },
  { name: "sleeping", run: measureSleeping },
];

const program = new URL("./worker.ts", import.meta.url);
/** Data of all sides goes to the disk that this repository is on. */
const diskFolder = fileURLToPath(new URL("../../node_modules/.cache/workflows", import.meta.url));
/** DBOS uses a deprecated call of its PostgreSQL driver, of which each process would warn. */
const flags = ["--expose-gc", "--no-deprecation"];
const concurrency = 64;
/** The steps that a workflow has recorded when it begins to sleep. */
const earlySteps = 2;

/** The processes of one side. */
class Team {
  readonly starter: Child<Calls>;
  readonly workers: readonly [Child<Calls>, Child<Calls>];
  readonly dataNodes: readonly Child<Calls>[];
  readonly #side: SideName;
  #postgres: Postgres | undefined;
  #removeFolder: (() => Promise<void>) | undefined;

  constructor(side: SideName, seats: Seats) {
    const start = (role: string) => seats.start<Calls>(program, `${side}-${role}`, flags);
    this.#side = side;
    this.starter = start("starter");
    this.workers = [start("worker-1"), start("worker-2")];
    this.dataNodes = Array.from({ length: side === "ours" ? dataNodesCount : 0 }, (_, index) =>
      start(`data-${index + 1}`),
    );
  }

  /** Starts the servers, and connects the starter and the workers. */
  async open(): Promise<void> {
    await mkdir(diskFolder, { recursive: true });
    const folder = await mkdtemp(join(diskFolder, "run-"));
    const reaper = createProcessReaper("bench workflows", folder);
    this.#removeFolder = () => reaper.close();
    if (this.#side !== "ours") this.#postgres = await startPostgres(folder, reaper);
    const secret = randomBytes(32).toString("hex");
    const addresses = this.#postgres ? [this.#postgres.url] : [];
    for (const [index, child] of this.dataNodes.entries()) {
      const directory = join(folder, String(index));
      addresses.push(
        await child.call("startDataNode", { secret, addresses: [...addresses], directory }),
      );
    }
    const place = { side: this.#side, secret, addresses, concurrency };
    for (const worker of this.workers) await worker.call("open", place);
    await this.starter.call("open", { ...place, concurrency: 0 });
  }

  /** Runs an even number of workflows to their ends, and returns how many that were in a second. */
  async run(workflows: number): Promise<number> {
    const starters = this.#side === "dbosDirect" ? this.workers : [this.starter];
    const load = { workflows: workflows / starters.length, kind: "plain" } as const;
    const beginMs = performance.now();
    await Promise.all(starters.map((starter) => starter.call("load", load)));
    const tookMs = performance.now() - beginMs;
    await this.checkSteps(workflows * stepNames.length);
    return (workflows * 1_000) / tookMs;
  }

  /** Checks the number of steps that the workers have run since the last check. */
  async checkSteps(wanted: number): Promise<void> {
    const steps = sum(await Promise.all(this.workers.map((one) => one.call("stepsRun", null))));
    if (steps < wanted) throw new Error(`${this.#side}: only ${steps} of ${wanted} steps ran`);
    if (steps > wanted) console.error(`${this.#side}: ${steps - wanted} steps ran again`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.starter, ...this.workers, ...this.dataNodes].map((one) => one.stop()));
    await this.#postgres?.stop();
    await this.#removeFolder?.();
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

function sidesOf(options: BenchOptions): readonly SideName[] {
  const wanted = selectSides<SideName>(["ours", "dbosQueue", "dbosDirect"], options.sides);
  if (hasPostgres(options.met) || wanted.every((side) => side === "ours")) return wanted;
  console.error("DBOS left out: the PostgreSQL server is not installed");
  return wanted.filter((side) => side === "ours");
}

/** Workflows of five steps in a second; the sides take turns. */
async function measureRate(options: BenchOptions, seats: Seats): Promise<Figures> {
  const sides = sidesOf(options);
  const [warmUpMs, rounds, roundMs] = options.quick ? [4_000, 3, 1_500] : [10_000, 7, 3_000];
  await using stack = new AsyncDisposableStack();
  const turns: (() => Promise<{ workflowsPerSecond: number }>)[] = [];
  for (const side of sides) {
    const team = stack.use(new Team(side, seats));
    await team.open();
    // Each turn has as many workflows as the side can finish in `roundMs`, judging by its last turn.
    let workflowsPerSecond = 200;
    const turn = async () => {
      const each = Math.max(2 * concurrency, Math.ceil((workflowsPerSecond * roundMs) / 2_000));
      workflowsPerSecond = await team.run(each * team.workers.length);
      return { workflowsPerSecond };
    };
    for (const endMs = performance.now() + warmUpMs; performance.now() < endMs; ) await turn();
    turns.push(turn);
  }
  return compareSides(sides, await inTurns(turns, rounds, (turn) => turn()));
}

/** What the processes use while they are idle, without and with sleeping workflows. */
async function measureSleeping(options: BenchOptions, seats: Seats): Promise<Figures> {
  const [workflows, idleMs] = options.quick ? [10_000, 3_000] : [100_000, 10_000];
  await using team = new Team("ours", seats);
  await team.open();
  const meanOf = async (children: readonly Child<Calls>[], what: "cpuMs" | "liveBytes") =>
    sum(await Promise.all(children.map((child) => child.call(what, null)))) / children.length;
  const idleUsage = async (children: readonly Child<Calls>[]) => {
    const bytes = await meanOf(children, "liveBytes");
    await sleep(1_000); // the garbage collector goes on in the background
    const beforeMs = await meanOf(children, "cpuMs");
    await sleep(idleMs);
    const cpuMs = (await meanOf(children, "cpuMs")) - beforeMs;
    return { bytes, cpuMsPerSecond: Math.round((cpuMs * 10_000) / idleMs) / 10 };
  };
  const usage = () => Promise.all([idleUsage(team.workers), idleUsage(team.dataNodes)]);

  await team.run(2_000); // compiled code and caches must not count as the cost of sleeping
  const [emptyWorker, emptyDataNode] = await usage();
  await team.starter.call("load", { workflows, kind: "sleeping" }, 600_000);
  await team.checkSteps(workflows * earlySteps);
  const [worker, dataNode] = await usage();
  return {
    workflows,
    workerBytesPerWorkflow: Math.round((worker.bytes - emptyWorker.bytes) / workflows),
    workerCpuMsPerSecond: worker.cpuMsPerSecond,
    emptyWorkerCpuMsPerSecond: emptyWorker.cpuMsPerSecond,
    dataNodeBytesPerWorkflow: Math.round((dataNode.bytes - emptyDataNode.bytes) / workflows),
    dataNodeCpuMsPerSecond: dataNode.cpuMsPerSecond,
    emptyDataNodeCpuMsPerSecond: emptyDataNode.cpuMsPerSecond,
  };
}
