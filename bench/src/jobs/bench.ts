import { mkdir, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { createProcessReaper } from "@mosaik/testing/processes";
import { compareSides } from "../compare-sides.ts";
import type { BenchOptions } from "../options.ts";
import type { Child } from "../processes/child.ts";
import type { BenchCase, Figures, Seats } from "../run-cases.ts";
import { selectSides } from "../select.ts";
import { inTurns } from "../turns.ts";
import { type Calls, dataNodesCount, type SideName } from "./calls.ts";
import { hasRedis, startRedis } from "./redis.ts";

/** The cases, in the order in which they run. */
export const benchCases: readonly BenchCase[] = [
  ...[1, 64].map((pending) => ({
    name: `pending-${pending}`,
    run: (options: BenchOptions, seats: Seats) => measureRate(options, seats, pending),
  })),
  { name: "killed-worker", run: measureKilledWorker },
];

const program = new URL("./worker.ts", import.meta.url);
/** Data of all sides goes to the disk that this repository is on. */
const diskFolder = fileURLToPath(new URL("../../node_modules/.cache/jobs", import.meta.url));
const concurrency = 64;

/** The processes of one side: the first adds jobs, the others run them. */
interface Team {
  readonly adder: Child<Calls>;
  readonly workers: readonly Child<Calls>[];
  close(): Promise<void>;
}

function sidesOf(options: BenchOptions, all: readonly SideName[]): readonly SideName[] {
  const wanted = selectSides(all, options.sides);
  if (hasRedis() || wanted.every((side) => side === "ours")) return wanted;
  console.error("BullMQ left out: no redis-server on the PATH");
  return wanted.filter((side) => side === "ours");
}

async function startTeam(side: SideName, seats: Seats, slots: number): Promise<Team> {
  await mkdir(diskFolder, { recursive: true });
  const folder = await mkdtemp(join(diskFolder, "run-"));
  const reaper = createProcessReaper("bench jobs", folder);
  const isOurs = side === "ours";
  const dataNodes = Array.from({ length: isOurs ? dataNodesCount : 0 }, (_, index) =>
    seats.start<Calls>(program, `${side}-data-${index + 1}`),
  );
  const names = ["adder", "worker-1", "worker-2"].map((name) => `${side}-${name}`);
  const children = names.map((name) => seats.start<Calls>(program, name));
  const close = async (): Promise<void> => {
    await Promise.all([...children, ...dataNodes].map((child) => child.stop()));
    await reaper.close();
  };
  try {
    const sync = side === "bullmqAlways" ? "always" : "everysec";
    const addresses = isOurs ? [] : [await startRedis(folder, sync, reaper)];
    for (const [index, child] of dataNodes.entries()) {
      const directory = join(folder, String(index));
      addresses.push(await child.call("startDataNode", { addresses: [...addresses], directory }));
    }
    for (const child of children) await child.call("open", { side, addresses });
    const [adder, ...workers] = children;
    if (adder === undefined) throw new Error("no process was started");
    await Promise.all(workers.map((worker) => worker.call("work", { concurrency: slots })));
    return { adder, workers, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Jobs that one process adds and two others run; the sides take turns. */
async function measureRate(options: BenchOptions, seats: Seats, pending: number): Promise<Figures> {
  const sides = sidesOf(options, ["ours", "bullmqAlways", "bullmqEverysec"]);
  const teams = new Map<SideName, Team>();
  try {
    for (const side of sides) teams.set(side, await startTeam(side, seats, concurrency));
    const rate = async (side: SideName, ms: number) => {
      const team = teams.get(side);
      if (team === undefined) throw new Error(`${side} has not started`);
      const { jobs, tookMs } = await team.adder.call("load", { pending, ms });
      const runs = await Promise.all(team.workers.map((worker) => worker.call("ran", null)));
      const ran = runs.reduce((sum, count) => sum + count, 0);
      if (ran < jobs) throw new Error(`${side}: ${jobs} jobs were added, and only ${ran} ran`);
      if (ran > jobs) console.error(`${side}: ${ran - jobs} of ${jobs} jobs ran again`);
      return { jobsPerSecond: (jobs * 1_000) / tookMs };
    };
    const [rounds, ms] = options.quick ? [3, 500] : [7, 2_000];
    for (const side of sides) await rate(side, 2_000); // a warm-up
    const found = await inTurns(sides, rounds, (side) => rate(side, ms));
    return compareSides(sides, found);
  } finally {
    for (const team of teams.values()) await team.close();
  }
}

/** The time from the death of a worker until its job runs in another process, with the defaults of each side. */
async function measureKilledWorker(options: BenchOptions, seats: Seats): Promise<Figures> {
  const sides = sidesOf(options, ["ours", "bullmqEverysec"]);
  const found = await inTurns(sides, options.quick ? 1 : 3, async (side) => {
    const team = await startTeam(side, seats, 1);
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
