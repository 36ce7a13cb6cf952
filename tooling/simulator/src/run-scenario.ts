import { parseArgs } from "node:util";
import { hunt, problemsOf, runSeeds } from "./campaign.ts";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";
import type { Workload } from "./workload.ts";

const usage = `usage: pnpm sim ${[...scenarios.keys()].join("|")} [options]

  --seeds 200 [--from 1]              run many seeds
  --seed 7 [--trace] [--bug NAME]     run one seed, optionally with a planted bug
  --planted [--seeds 200] [--bug A,B] check that each planted bug is found within that many seeds`;

const say = (line: string): void => void process.stdout.write(`${line}\n`);
const note = (line: string): void => void process.stderr.write(`${line}\n`);

/** Runs the scenario of a command line, and returns the exit code. The usage also names the `separate` simulations. */
export async function runScenario(
  name: string,
  args: string[],
  separate: readonly string[],
): Promise<number> {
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
      trace: { type: "boolean", default: false },
      planted: { type: "boolean", default: false },
      bug: { type: "string" },
    },
  });
  const seeds = { from: wholeNumber(values.from), count: wholeNumber(values.seeds) };
  const bugs = workloads.flatMap(({ plantedBugs }) => plantedBugs);
  const chosenBugs = values.bug?.split(",").map((name) => {
    const bug = bugs.find((one) => one.name === name);
    if (bug !== undefined) return bug;
    throw new RangeError(`"${name}" is none of the bugs ${bugs.map((one) => one.name).join(", ")}`);
  });

  if (values.planted) {
    const caught: string[] = [];
    const missed: string[] = [];
    for (const bug of chosenBugs ?? bugs)
      ((await hunt(workloads, bug, seeds, note)) ? caught : missed).push(bug.name);
    say(JSON.stringify({ caught, missed }));
    return missed.length === 0;
  }
  globalThis.plantedBug = chosenBugs?.[0]?.name;
  if (values.seed === undefined) {
    const tally = await runSeeds(workloads, seeds, note);
    say(JSON.stringify(tally));
    return tally.failedSeeds.length === 0;
  }
  const outcome = await simulate(
    workloads,
    wholeNumber(values.seed),
    values.trace ? say : undefined,
  );
  say(JSON.stringify(outcome));
  return problemsOf(outcome).length === 0;
}

function wholeNumber(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new RangeError(`expected a whole number, got "${text}"`);
}
