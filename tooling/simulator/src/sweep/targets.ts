// Everything that a sweep can run, whichever harness it has.
import { healthySummary, watchHealthy } from "../../../../packages/cli/test/plant/plant.ts";
// A node would load this only when it joins a group, which would give the first seed of `raft` another course.
import "../../../../packages/groups/src/member/index.ts";
import { runCampaign } from "../../../../packages/groups/test/sim/campaign.ts";
import { goalsExpected } from "../../../../packages/groups/test/sim/goals.ts";
import { problemsOf } from "../campaign.ts";
import { faultCountKey, faultNames } from "../faults/index.ts";
import { scenarios } from "../scenarios.ts";
import { simulate } from "../simulate.ts";
import type { Workload } from "../workload.ts";
import type { SeedResult } from "./seed-process.ts";
import type { SweepTarget } from "./sweep.ts";

interface RunnableTarget extends SweepTarget {
  run(seed: number): Promise<SeedResult>;
}

function ofScenario(name: string, workloads: readonly Workload[]): RunnableTarget {
  return {
    name,
    faults: faultNames,
    replayCommand: (seed) => `pnpm sim ${name} --seed ${seed} --trace`,
    async run(seed) {
      const outcome = await simulate(workloads, seed);
      const faults = faultNames.filter((fault) => faultCountKey(fault) in outcome.counts);
      return { problem: problemsOf(outcome)[0], faults };
    },
  };
}

/** The goals of `raft` are its faults, and the rare states to which they should lead. */
const nameOfGoal = (goal: string): string => `raft: ${goal}`;

const raft: RunnableTarget = {
  name: "raft",
  faults: goalsExpected.map(nameOfGoal),
  replayCommand: (seed) => `pnpm sim raft --from ${seed} --seeds 1 --shrink`,
  async run(seed) {
    const { findings, goals } = await runCampaign({
      from: seed,
      seeds: 1,
      shrinks: false,
      nowMs: () => 0,
    });
    const reached = goalsExpected.filter((goal) => goals[goal] !== 0);
    return { problem: findings[0]?.violation, faults: reached.map(nameOfGoal) };
  },
};

const falseAlarms: RunnableTarget = {
  name: "false-alarms",
  faults: [],
  replayCommand: (seed) => `pnpm sim false-alarms --from ${seed} --seeds 1`,
  async run(seed) {
    const { summary, problems } = await watchHealthy(seed, 300_000);
    const wrongSummary = summary === healthySummary ? undefined : `the summary is "${summary}"`;
    return { problem: problems[0] ?? wrongSummary, faults: [] };
  },
};

export const targets: readonly RunnableTarget[] = [
  raft,
  ...Array.from(scenarios, ([name, workloads]) => ofScenario(name, workloads)),
  falseAlarms,
];

/** @throws `RangeError` if no scenario has the name. */
export function targetNamed(name: string): RunnableTarget {
  const target = targets.find((one) => one.name === name);
  if (target !== undefined) return target;
  throw new RangeError(
    `"${name}" is none of the scenarios ${targets.map((one) => one.name).join(", ")}`,
  );
}
