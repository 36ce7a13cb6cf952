import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { withSources } from "@mosaik/simulator/plant";
import type { Mutant } from "./mutants.ts";
import { Simulation } from "./simulation.ts";

/** The result of the search for a planted bug. */
export interface Kill {
  readonly name: string;
  readonly bug: string;
  readonly killed: boolean;
  /** Number of runs until it was found. */
  readonly seeds: number;
  readonly violation: string | undefined;
}

/** The first seed with a violation. */
export interface Catch {
  readonly seed: number;
  readonly violation: string | undefined;
}

const run = promisify(execFile);
const program = fileURLToPath(new URL("main.ts", import.meta.url));

/** Searches for the bug that is planted in this process. */
export async function search({ swarm }: Mutant, seedsMax: number, from = 1): Promise<Catch> {
  for (let seed = from; seed < from + seedsMax; seed++) {
    const { violation } = await new Simulation({ seed, ...(swarm && { swarm }) }).run();
    if (violation !== undefined) return { seed, violation };
  }
  return { seed: from + seedsMax - 1, violation: undefined };
}

/** Counts the seeds that find the bug that is planted in this process. */
export async function tally(mutant: Mutant, seeds: number, from = 1) {
  let found = 0;
  for (let seed = from; seed < from + seeds; seed++) {
    if ((await search(mutant, 1, seed)).violation !== undefined) found++;
  }
  return { name: mutant.name, seeds, found };
}

/**
 * Searches for a bug that is planted in a separate process. It is found if a run has a violation
 * that the same run without the bug does not have.
 */
export async function hunt(mutant: Mutant, seedsMax: number): Promise<Kill> {
  const { name, bug, swarm } = mutant;
  const own = ["--conditions=mosaik-source", program, "--planted", name, "--seeds", `${seedsMax}`];
  const { stdout } = await run(process.execPath, own, { env: withSources() });
  const { seed, violation } = JSON.parse(stdout) as Catch; // printed by that process
  const found = { name, bug, seeds: seed };
  if (violation === undefined) return { ...found, killed: false, violation };
  const control = await new Simulation({ seed, ...(swarm && { swarm }) }).run();
  if (control.violation === undefined) return { ...found, killed: true, violation };
  return { ...found, killed: false, violation: `also without the bug: ${control.violation}` };
}
