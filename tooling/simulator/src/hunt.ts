// Searches for a seed in which a model catches a planted bug.
import { problemsOf } from "./campaign.ts";
import { scenarios } from "./scenarios.ts";
import { planSeed, simulate } from "./simulate.ts";
import type { PlantedBug, Workload } from "./workload.ts";

/** A seed in which the model has reported the violation that a bug should cause. */
export interface Detection {
  readonly seed: number;
  readonly violation: string;
}

/** The first scenario that has the workload of a bug. @throws `Error` if there is none. */
export function scenarioOf(bug: PlantedBug): { scenario: string; workloads: readonly Workload[] } {
  for (const [scenario, workloads] of scenarios) {
    if (workloads.some(({ plantedBugs }) => plantedBugs.includes(bug)))
      return { scenario, workloads };
  }
  throw new Error(`no workload in scenarios.ts has "${bug.name}" among its plantedBugs`);
}

/** The search ends after this many seeds, even if none of them has what the bug needs. */
const plansMax = 10_000;

/** Runs up to `seedsMax` seeds that suit the bug which is planted in this process, from its listed seed on. */
export async function hunt(
  bug: PlantedBug,
  seedsMax: number,
  note: (line: string) => void,
): Promise<Detection | undefined> {
  const { scenario, workloads } = scenarioOf(bug);
  const owner = workloads.findIndex(({ plantedBugs }) => plantedBugs.includes(bug));
  let runs = 0;
  for (let seed = bug.seed; runs < seedsMax && seed < bug.seed + plansMax; seed++) {
    const { plans, conditions } = planSeed(workloads, seed);
    if (bug.needs?.(plans[owner], conditions) === false) continue;
    runs++;
    const outcome = await simulate(workloads, seed);
    const violation = outcome.violations.find((text) => bug.violation.test(text));
    if (violation !== undefined) return { seed, violation };
    note(`seed ${seed}: ${problemsOf(outcome)[0] ?? "no violation"}`);
  }
  note(`${scenario} has not reported ${bug.violation} in ${runs} seeds with this bug: ${bug.bug}`);
  return undefined;
}
