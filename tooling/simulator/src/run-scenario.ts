import { join } from "node:path";
import { parseArgs } from "node:util";
import { problemsOf, runSeeds } from "./campaign.ts";
import { hunt, listBugs } from "./hunt.ts";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";
import type { PlantedBug, Workload } from "./workload.ts";

const usage = `usage: pnpm sim ${[...scenarios.keys()].join("|")} [options]

  --seeds 200 [--from 1]  run many seeds
  --seed 7 [--trace]      run one seed
  --seed 7 --stacks       give errors their stacks, which may change the course of the seed
  --bug NAME              switch on a planted bug

pnpm sim planted [--bug A,B] [--seeds 200] gives a new seed to each planted bug that its seed no longer shows.`;

const say = (line: string): void => void process.stdout.write(`${line}\n`);
const note = (line: string): void => void process.stderr.write(`${line}\n`);

/** Runs the scenario of a command line, and returns the exit code. The usage also names the `separate` simulations. */
export async function runScenario(
  name: string,
  args: string[],
  separate: readonly string[],
): Promise<number> {
  if (name === "planted") return (await huntAll(args)) ? 0 : 1;
  const workloads = scenarios.get(name);
  if (workloads !== undefined) return (await run(workloads, args)) ? 0 : 1;
  note(usage);
  note(`\npnpm sim ${separate.join("|")} has other options, which CONTRIBUTING.md describes.`);
  return 2;
}

/** Returns whether everything has passed. */
async function run(workloads: readonly Workload[], args: string[]): Promise<boolean> {
  const { values } = parseArgs({
    args,
    options: {
      seeds: { type: "string", default: "200" },
      from: { type: "string", default: "1" },
      seed: { type: "string" },
      stacks: { type: "boolean", default: false },
      trace: { type: "boolean", default: false },
      bug: { type: "string" },
    },
  });
  const seeds = { from: wholeNumber(values.from), count: wholeNumber(values.seeds) };
  const bugs = workloads.flatMap(({ plantedBugs }) => plantedBugs);
  if (values.bug !== undefined) checkBugName(values.bug, bugs);
  globalThis.plantedBug = values.bug;
  if (values.seed === undefined) {
    const tally = await runSeeds(workloads, seeds, note);
    say(JSON.stringify(tally));
    return tally.failedSeeds.length === 0;
  }
  const outcome = await simulate(
    workloads,
    wholeNumber(values.seed),
    values.trace ? say : undefined,
    values.stacks ? 20 : 0,
  );
  say(JSON.stringify(outcome));
  return problemsOf(outcome).length === 0;
}

/** Returns whether every bug was caught. */
async function huntAll(args: string[]): Promise<boolean> {
  const { values } = parseArgs({
    args,
    options: { seeds: { type: "string", default: "200" }, bug: { type: "string" } },
  });
  const all = await listBugs(join(import.meta.dirname, "../../../packages"));
  const bugs = all.map(({ bug }) => bug);
  const names = values.bug?.split(",") ?? bugs.map(({ name }) => name);
  for (const name of names) checkBugName(name, bugs);
  const caught: string[] = [];
  const missed: string[] = [];
  for (const listed of all.filter(({ bug }) => names.includes(bug.name))) {
    const isCaught = await hunt(listed, wholeNumber(values.seeds), note);
    (isCaught ? caught : missed).push(listed.bug.name);
  }
  say(JSON.stringify({ caught, missed }));
  return missed.length === 0;
}

function checkBugName(name: string, bugs: readonly PlantedBug[]): void {
  if (bugs.some((bug) => bug.name === name)) return;
  throw new RangeError(`"${name}" is none of the bugs ${bugs.map((bug) => bug.name).join(", ")}`);
}

function wholeNumber(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new RangeError(`expected a whole number, got "${text}"`);
}
