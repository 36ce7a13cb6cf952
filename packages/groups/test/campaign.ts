import { execFile } from "node:child_process";
import { getEventListeners } from "node:events";
import { parseArgs, promisify } from "node:util";
import { type Patch, plant, withSources } from "./plant.ts";

/** A planted bug that a simulation must find. */
export interface Mutant<Plan> {
  readonly name: string;
  readonly bug: string;
  readonly patches: readonly Patch[];
  /** Chooses the seeds whose plans have what the bug concerns. Default: all. */
  readonly needs?: (plan: Plan) => boolean;
  /** The first seed to try, for a bug that shows rarely. Default: 1. */
  readonly seed?: number;
}

/** The result of one seed. */
interface Outcome {
  readonly violations: readonly string[];
  readonly counts: Readonly<Record<string, number>>;
}

/** A simulation with its planted bugs. */
export interface Subject<Plan> {
  /** The file that calls {@link runCampaign}. It is started again for each planted bug. */
  readonly program: string;
  readonly mutants: readonly Mutant<Plan>[];
  /** The folders of the sources that the patches apply to. */
  readonly plantable: readonly string[];
  /** Imports the simulation. It is called after a bug has been planted. */
  load(): Promise<{
    planOf(seed: number): Plan;
    simulate(seed: number, trace?: (line: string) => void): Promise<Outcome>;
  }>;
}

interface Tally {
  readonly seeds: number;
  readonly failed: { readonly seed: number; readonly violation: string }[];
}

const say = (line: string): boolean => process.stdout.write(`${line}\n`);
const note = (line: string): boolean => process.stderr.write(`${line}\n`);

// A seed leaves its nodes running, and Node keeps a combined signal alive for as long as it has a listener. That would
// keep every seed in memory, about a megabyte each, so the listeners are removed after each seed.
const combined: AbortSignal[] = [];
const combine = AbortSignal.any.bind(AbortSignal);
AbortSignal.any = (signals) => {
  const signal = combine(signals);
  combined.push(signal);
  return signal;
};

function releaseSignals(): void {
  for (const signal of combined.splice(0)) {
    for (const listener of getEventListeners(signal, "abort")) {
      signal.removeEventListener("abort", listener as () => void);
    }
  }
}

/**
 * The command line of a simulation:
 *
 *   --seeds 200 [--from 1]               many seeds
 *   --seed 7 [--trace]                   one seed again
 *   --mutants [--seeds 500] [--only X,Y] planted bugs, up to N seeds each
 *   --planted X --seed 7 [--trace]       one seed with a planted bug
 *
 * Returns false if there was a violation, or if a planted bug was not found. Progress goes to stderr; the last line of
 * stdout is the result.
 */
export async function runCampaign<Plan>({
  program,
  mutants,
  plantable,
  load,
}: Subject<Plan>): Promise<boolean> {
  const { values } = parseArgs({
    allowPositionals: true,
    options: {
      seeds: { type: "string" },
      from: { type: "string", default: "1" },
      seed: { type: "string" },
      only: { type: "string" },
      planted: { type: "string" },
      mutants: { type: "boolean", default: false },
      trace: { type: "boolean", default: false },
    },
  });
  const planted = mutants.find(({ name }) => name === values.planted);
  if (values.planted !== undefined && planted === undefined) {
    throw new RangeError(`unknown planted bug "${values.planted}": see mutants.ts`);
  }
  const checkPlanted = plant(planted?.patches ?? [], plantable);
  const { planOf, simulate } = await load();
  checkPlanted();

  // A rejection that nobody handles would end a real process.
  const unhandled: string[] = [];
  process.on("unhandledRejection", (error) => {
    unhandled.push(`unhandled rejection: ${error instanceof Error ? error.stack : error}`);
  });

  async function run(seed: number): Promise<Outcome> {
    const outcome = await simulate(seed, values.trace ? say : undefined);
    releaseSignals();
    return { ...outcome, violations: [...outcome.violations, ...unhandled.splice(0)] };
  }

  /** With a planted bug, this runs only the seeds in which the bug can show, and stops at the first violation. */
  async function runMany(from: number, seedsMax: number): Promise<boolean> {
    const failed: Tally["failed"] = [];
    const totals: Record<string, number> = {};
    const before = process.cpuUsage();
    let seeds = 0;
    for (let seed = from; seeds < seedsMax && !(planted && failed.length > 0); seed++) {
      if (planted?.needs?.(planOf(seed)) === false) continue;
      seeds++;
      const { violations, counts } = await run(seed);
      for (const [name, count] of Object.entries(counts))
        totals[name] = (totals[name] ?? 0) + count;
      const [violation] = violations;
      if (violation !== undefined) {
        failed.push({ seed, violation });
        note(`seed ${seed}: ${violation}`);
      }
      if (seeds % 500 === 0)
        note(`${seeds} of ${seedsMax} seeds, ${failed.length} with violations`);
    }
    const { user, system } = process.cpuUsage(before);
    const cpuMsPerSeed = Math.round((user + system) / 1_000 / seeds);
    say(JSON.stringify({ seeds, violations: failed.length, cpuMsPerSeed, ...totals, failed }));
    return planted !== undefined || failed.length === 0;
  }

  /** Plants a bug in another process. It is caught if a seed has a violation that it does not have without the bug. */
  async function hunt({ name, bug, seed }: Mutant<Plan>, seedsMax: number): Promise<boolean> {
    const options = [
      "--planted",
      name,
      "--seeds",
      `${seedsMax}`,
      "--from",
      `${seed ?? values.from}`,
    ];
    const { stdout } = await promisify(execFile)(
      process.execPath,
      ["--conditions=mosaik-source", program, ...options],
      { env: withSources() },
    );
    const { seeds, failed }: Tally = JSON.parse(stdout);
    const [found] = failed;
    const isCaught = found !== undefined && (await run(found.seed)).violations.length === 0;
    const how =
      found === undefined
        ? ""
        : ` (seed ${found.seed}: ${found.violation.split("\n")[0]?.slice(0, 160)})`;
    note(`${isCaught ? "caught" : "MISSED"} in ${seeds} seeds: ${name}: ${bug}${how}`);
    return isCaught;
  }

  if (values.seed !== undefined) {
    const outcome = await run(Number(values.seed));
    say(JSON.stringify(outcome));
    return outcome.violations.length === 0;
  }
  if (!values.mutants) return runMany(Number(values.from), Number(values.seeds ?? 200));
  const chosen = mutants.filter(({ name }) => values.only?.split(",").includes(name) ?? true);
  const missed: string[] = [];
  for (const mutant of chosen) {
    if (!(await hunt(mutant, Number(values.seeds ?? 500)))) missed.push(mutant.name);
  }
  say(JSON.stringify({ caught: chosen.length - missed.length, total: chosen.length, missed }));
  return missed.length === 0;
}
