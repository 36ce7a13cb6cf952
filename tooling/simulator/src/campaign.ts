// Runs of many seeds in one process.
import { type Outcome, simulate } from "./simulate.ts";
import type { Workload } from "./workload.ts";

/** Which seeds to run. */
export interface Seeds {
  readonly from: number;
  readonly count: number;
}

/** The sum of many seeds. */
export interface Tally {
  readonly seeds: number;
  readonly cpuMsPerSeed: number;
  readonly counts: Record<string, number>;
  readonly failedSeeds: readonly number[];
}

/** What has gone wrong in a seed. */
export function problemsOf({ violations, errors }: Outcome): string[] {
  return [...errors, ...violations];
}

/** Runs seeds one after the other, and tells `note` of each one that fails. */
export async function runSeeds(
  workloads: readonly Workload[],
  { from, count }: Seeds,
  note: (line: string) => void,
): Promise<Tally> {
  const counts: Record<string, number> = {};
  const failedSeeds: number[] = [];
  const before = process.cpuUsage();
  for (let seed = from; seed < from + count; seed++) {
    const outcome = await simulate(workloads, seed);
    for (const [what, times] of Object.entries(outcome.counts))
      counts[what] = (counts[what] ?? 0) + times;
    const [problem] = problemsOf(outcome);
    if (problem !== undefined) {
      failedSeeds.push(seed);
      note(`seed ${seed}: ${problem}`);
    }
    const done = seed - from + 1;
    if (done % 500 === 0) note(`${done} of ${count} seeds, of which ${failedSeeds.length} failed`);
  }
  const { user, system } = process.cpuUsage(before);
  const cpuMsPerSeed = Math.round((user + system) / 1_000 / count);
  return { seeds: count, cpuMsPerSeed, counts, failedSeeds };
}
