import { parseArgs } from "node:util";
import { problemsOf, runSeeds } from "./campaign.ts";
import { hunt } from "./hunt.ts";
import { findBug } from "./planted-bugs.ts";
import { scenarios } from "./scenarios.ts";
import { simulate } from "./simulate.ts";
import { summaryOf } from "./summaries.ts";
import type { Workload } from "./workload.ts";

const names = [...scenarios.keys(), "raft", "false-alarms"].sort();
const width = Math.max(...names.map((name) => name.length));

const usage = `usage: pnpm sim SCENARIO [options]

Scenarios:
${names.map((name) => `  ${name.padEnd(width)}  ${summaryOf(name)}`).join("\n")}

Options (tooling/simulator/README.md says how raft and false-alarms differ):
  --seeds 200 [--from 1]  run many seeds
  --seed 7 [--trace]      run one seed
  --seed 7 --stacks       give errors their stacks, which may change the course of the seed
  --bug NAME              plant a bug

pnpm sim sweep [--minutes 30] runs new seeds of all scenarios.
pnpm sim planted --bug NAME [--seeds 200] searches for a seed in which the model catches a planted bug.`;

const say = (line: string): void => void process.stdout.write(`${line}\n`);
const note = (line: string): void => void process.stderr.write(`${line}\n`);

/** Runs the scenario of a command line, and returns the exit code. Without a name, it lists the scenarios. */
export async function runScenario(name: string, args: string[]): Promise<number> {
  if (name === "planted") return (await huntBug(args)) ? 0 : 1;
  const workloads = scenarios.get(name);
  if (workloads !== undefined) return (await run(workloads, args)) ? 0 : 1;
  if (name === "" || name === "--help") {
    say(usage);
    return 0;
  }
  note(`There is no scenario "${name}". pnpm sim lists them.`);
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
      bug: { type: "string" }, // main.ts has planted it
    },
  });
  const seeds = { from: wholeNumber(values.from), count: wholeNumber(values.seeds) };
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

/** Returns whether the bug was caught. */
async function huntBug(args: string[]): Promise<boolean> {
  const { values } = parseArgs({
    args,
    options: { seeds: { type: "string", default: "200" }, bug: { type: "string" } },
  });
  if (values.bug === undefined) throw new RangeError("name a planted bug with --bug");
  const detection = await hunt(await findBug(values.bug), wholeNumber(values.seeds), note);
  say(JSON.stringify(detection ?? null));
  return detection !== undefined;
}

function wholeNumber(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new RangeError(`expected a whole number, got "${text}"`);
}
