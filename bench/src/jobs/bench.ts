import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdir, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createProcessReaper } from "@mosaik/testing/processes";
import { buildPackages } from "../build.ts";
import { compareSides } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import { type Child, compileCache } from "../processes/child.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { medianRatio } from "../statistics.ts";
import { inTurns } from "../turns.ts";
import { type Calls, dataNodesCount, type Place, type SideName } from "./calls.ts";
import { hasRedis, startRedis } from "./redis.ts";

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  { name: "keys-10000", run: (options, seats) => measureKeys(options, seats, false) },
  { name: "keys-backlog", run: (options, seats) => measureKeys(options, seats, true) },
  { name: "script", run: measureScript },
  { name: "killed-worker", run: measureKilledWorker },
];

const program = new URL("./worker.ts", import.meta.url);
/** Data of all sides goes to the disk that this repository is on. */
const diskFolder = fileURLToPath(new URL("../../node_modules/.cache/jobs", import.meta.url));
const concurrency = 64;
/** A backlog is added in calls of this many jobs. */
const fillJobs = 10_000;

/** The processes of one side: the first adds jobs, the others run them. */
interface Team {
  readonly place: Place;
  readonly dataNodes: readonly Child<Calls>[];
  readonly adder: Child<Calls>;
  readonly workers: readonly Child<Calls>[];
  close(): Promise<void>;
}

function sidesOf(options: BenchOptions, all: readonly SideName[]): readonly SideName[] {
  const wanted = selectSides(all, options.sides);
  if (hasRedis(options.met) || wanted.every((side) => side === "ours")) return wanted;
  console.error("BullMQ left out: no redis-server on the PATH");
  return wanted.filter((side) => side === "ours");
}

async function startTeam(
  side: SideName,
  seats: Seats,
  workersCount: number,
  slots: number,
): Promise<Team> {
  await mkdir(diskFolder, { recursive: true });
  const folder = await mkdtemp(join(diskFolder, "run-"));
  const reaper = createProcessReaper("bench jobs", folder);
  const isOurs = side === "ours";
  const dataNodes = Array.from({ length: isOurs ? dataNodesCount : 0 }, (_, index) =>
    seats.start<Calls>(program, `${side}-data-${index + 1}`),
  );
  const workerNames = Array.from({ length: workersCount }, (_, index) => `worker-${index + 1}`);
  const names = ["adder", ...workerNames].map((name) => `${side}-${name}`);
  const children = names.map((name) => seats.start<Calls>(program, name));
  const close = async (): Promise<void> => {
    await Promise.all([...children, ...dataNodes].map((child) => child.stop()));
    await reaper.close();
  };
  try {
    const sync = side === "bullmqAlways" ? "always" : "everysec";
    const secret = randomBytes(32).toString("hex");
    const addresses = isOurs ? [] : [await startRedis(folder, sync, reaper)];
    for (const [index, child] of dataNodes.entries()) {
      const directory = join(folder, String(index));
      addresses.push(
        await child.call("startDataNode", { secret, addresses: [...addresses], directory }),
      );
    }
    for (const child of children) await child.call("open", { side, secret, addresses });
    const [adder, ...workers] = children;
    if (adder === undefined) throw new Error("no process was started");
    await Promise.all(workers.map((worker) => worker.call("work", { concurrency: slots })));
    return { place: { side, secret, addresses }, dataNodes, adder, workers, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** The same processes run jobs with 10,000 keys and jobs without keys in turns, as they are added or from a backlog. */
async function measureKeys(
  options: BenchOptions,
  seats: Seats,
  hasBacklog: boolean,
): Promise<Figures> {
  const team = await startTeam("ours", seats, 2, concurrency);
  try {
    const processes = [...team.dataNodes, team.adder, ...team.workers];
    const usedUs = async (): Promise<number> => {
      const times = await Promise.all(processes.map((child) => child.call("cpuUs", null)));
      return times.reduce((sum, us) => sum + us, 0);
    };
    const [rounds, ms, backlog] = options.quick ? [3, 1_000, 20_000] : [7, 2_000, 50_000];
    const rate = async (side: string) => {
      const keys = side === "ours" ? 10_000 : 0;
      const beforeUs = await usedUs();
      const { jobs, tookMs } = await (hasBacklog
        ? team.adder.call("backlog", { jobs: backlog, keys })
        : team.adder.call("load", { pending: 64, ms, keys }));
      const jobsPerCpuSecond = (jobs * 1e6) / ((await usedUs()) - beforeUs);
      return { jobsPerCpuSecond, jobsPerSecond: (jobs * 1_000) / tookMs };
    };
    const sides = ["ours", "withoutKeys"];
    await inTurns(sides, hasBacklog ? 1 : 3, rate); // lets V8 optimize the code
    return compareSides(sides, await inTurns(sides, rounds, rate));
  } finally {
    await team.close();
  }
}

/** What a script uses in all to add one job to a large backlog. */
async function measureScript(options: BenchOptions, seats: Seats): Promise<Figures> {
  const sides = sidesOf(options, ["ours", "bullmqAlways"]);
  const backlog = options.quick ? 50_000 : 1_000_000;
  const teams: Team[] = [];
  // A script loads the built packages, as it does for users. Loading 700 source files would be most of its work.
  buildPackages();
  try {
    for (const side of sides) {
      const team = await startTeam(side, seats, 0, 0);
      teams.push(team);
      for (let added = 0; added < backlog; added += fillJobs)
        await team.adder.call("fill", { jobs: fillJobs });
      await addOnce(team); // fills the compile cache
    }
    const found = await inTurns(teams, options.quick ? 3 : 7, addOnce);
    const [ours, bullmq] = found.map((runs) => runs.map(({ megabytes }) => megabytes));
    const memory = ours &&
      bullmq && {
        bullmqAlwaysMegabytesRatio: Math.round(medianRatio(ours, bullmq) * 1_000) / 1_000,
      };
    return { backlog, ...compareSides(sides, found), ...memory };
  } finally {
    for (const team of teams) await team.close();
  }
}

async function addOnce({ place }: Team): Promise<{ cpuMs: number; megabytes: number }> {
  const script = fileURLToPath(new URL("./add-once.ts", import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [script, JSON.stringify(place)], {
    env: { ...process.env, NODE_COMPILE_CACHE: compileCache },
    timeout: 60_000,
  });
  return JSON.parse(stdout);
}

/** The time from the death of a worker until its job runs in another process, with the defaults of each side. */
async function measureKilledWorker(options: BenchOptions, seats: Seats): Promise<Figures> {
  const sides = sidesOf(options, ["ours", "bullmqEverysec"]);
  const found = await inTurns(sides, options.quick ? 1 : 3, async (side) => {
    const team = await startTeam(side, seats, 2, 1);
    try {
      const started = team.workers.map(async (worker) => {
        await worker.call("runsEndless", null);
        return worker;
      });
      for (const run of started) run.catch(() => undefined); // that of the killed one
      await team.adder.call("addEndless", null);
      const first = await Promise.race(started);
      const killedMs = performance.now();
      await first.kill();
      await Promise.all(started.filter((_, index) => team.workers[index] !== first));
      return { againMs: performance.now() - killedMs };
    } finally {
      await team.close();
    }
  });
  return compareSides(sides, found);
}
