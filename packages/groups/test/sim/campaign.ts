import { goalsExpected } from "./goals.ts";
import { shrink } from "./shrink.ts";
import { type SimPlan, type SimResult, Simulation } from "./simulation.ts";

/** A seed with a violation, and the smallest plan that was found to reproduce it. */
export interface Finding {
  readonly seed: number;
  readonly violation: string;
  readonly plan: SimPlan;
}

/** The result of many runs. */
export interface CampaignResult {
  readonly from: number;
  readonly seeds: number;
  readonly violations: number;
  readonly seedsPerSecond: number;
  readonly simulatedHours: number;
  readonly events: number;
  /** Commands acknowledged to applications. */
  readonly acknowledged: number;
  /** The longest time from the end of the faults until a group had converged, ms. */
  readonly healedMaxMs: number;
  /** Number of seeds that were run twice, with equal events. */
  readonly repeated: number;
  /** Number of runs that reached each goal. */
  readonly goals: Readonly<Record<string, number>>;
  readonly missedGoals: readonly string[];
  readonly findings: readonly Finding[];
}

/** Every seed divisible by this is run twice. */
const repeatEvery = 100;

/** Runs seeds one after the other. The clock only measures the speed. */
export async function runCampaign(options: {
  readonly from: number;
  readonly seeds: number;
  readonly shrinks: boolean;
  readonly nowMs: () => number;
  readonly onProgress?: (seeds: number, violations: number) => void;
  readonly onFinding?: (finding: Finding) => Promise<void>;
}): Promise<CampaignResult> {
  const { from, seeds, shrinks, nowMs, onProgress, onFinding } = options;
  const beganMs = nowMs();
  const findings: Finding[] = [];
  const goals: Record<string, number> = {};
  for (const goal of goalsExpected) goals[goal] = 0;
  const sums = { events: 0, simulatedMs: 0, acknowledged: 0, repeated: 0 };
  let healedMaxMs = 0;
  for (let seed = from; seed < from + seeds; seed++) {
    const result = await new Simulation({ seed }).run();
    sums.events += result.events;
    sums.simulatedMs += result.simulatedMs;
    sums.acknowledged += result.acknowledged;
    healedMaxMs = Math.max(healedMaxMs, result.healedMs);
    for (const goal of result.goals) goals[goal] = (goals[goal] ?? 0) + 1;
    let violation = result.violation;
    if (seed % repeatEvery === 0 && violation === undefined) {
      sums.repeated++;
      violation = await differenceOfRuns(result);
    }
    if (violation !== undefined) {
      const plan = shrinks ? (await shrink({ seed }, result)).plan : { seed };
      const finding = { seed, violation, plan };
      findings.push(finding);
      await onFinding?.(finding);
    }
    onProgress?.(seed - from + 1, findings.length);
  }
  const { simulatedMs, ...rest } = sums;
  return {
    from,
    seeds,
    violations: findings.length,
    seedsPerSecond: Math.round((seeds * 10_000) / Math.max(1, nowMs() - beganMs)) / 10,
    simulatedHours: simulatedMs / 3_600_000,
    ...rest,
    healedMaxMs,
    goals,
    missedGoals: goalsExpected.filter((goal) => goals[goal] === 0),
    findings,
  };
}

async function differenceOfRuns(first: SimResult): Promise<string | undefined> {
  const second = await new Simulation({ seed: first.seed }).run();
  const isSame = second.traceHash === first.traceHash && second.events === first.events;
  return isSame ? undefined : "a second run of the seed differs";
}
