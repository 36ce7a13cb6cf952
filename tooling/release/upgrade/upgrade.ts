import { setTimeout as pause } from "node:timers/promises";
import type { Cluster, Pauses } from "./cluster.ts";
import type { Release } from "./releases.ts";

/** One election timeout of the members, ms: the longest time without a write that a stop may cause. */
const electionMs = 450;

/** Members that a write passes, one after the other: each may wait for a busy machine. */
const membersPerWrite = 3;

/** The result of one restart under load. */
export interface Step extends Pauses {
  readonly step: string;
  /** Acknowledged items that are missing, by member and collection. */
  readonly lost: readonly string[];
}

/** The result of an upgrade under load. */
export interface UpgradeReport {
  readonly from: string;
  readonly to: string;
  /** The longest time without a write while no member was stopped: what the machine costs. */
  readonly steadyMs: number;
  readonly steps: readonly Step[];
  /** Violations of what an upgrade promises, in words; empty where the releases can be mixed. */
  readonly problems: readonly string[];
}

/** Restarts of members, by their position: to the later release, or back to the earlier one. */
type Plan = readonly (readonly [member: 0 | 1 | 2, release: "from" | "to"])[];

/** The whole upgrade, with one step back on the way. */
export const wholePlan: Plan = [
  [0, "to"],
  [1, "to"],
  [1, "from"],
  [1, "to"],
  [2, "to"],
];
/** As far as most members have the later release, and one step back. */
export const shortPlan: Plan = wholePlan.slice(0, 3);

/**
 * Replaces members of a cluster one after the other while they write.
 *
 * @param loadMs - Time under load before the first step, and after each.
 */
export async function upgrade(
  cluster: Cluster,
  init: {
    readonly from: Release;
    readonly to: Release;
    readonly plan: Plan;
    readonly loadMs: number;
    readonly onStep?: (step: Step) => void;
  },
): Promise<UpgradeReport> {
  const { from, to, plan, loadMs, onStep } = init;
  await cluster.begin(from);
  await pause(loadMs);
  const { writesMs: steadyMs } = cluster.takePauses();
  const steps: Step[] = [];
  for (const [member, which] of plan) {
    const [name = "", release] = [cluster.names[member], init[which]];
    await cluster.replace(name, release);
    await pause(loadMs);
    const lost = await cluster.findLost();
    const step = { step: `${name} to ${release.name}`, ...cluster.takePauses(), lost };
    onStep?.(step);
    steps.push(step);
  }
  const problems = steps.flatMap((step) => problemsOf(step, steadyMs));
  return { from: from.name, to: to.name, steadyMs, steps, problems };
}

function problemsOf(
  { step, writesMs, itemsMs, restartMs, stallMs, lost }: Step,
  steadyMs: number,
): string[] {
  const writesMsMax = electionMs + steadyMs + membersPerWrite * stallMs;
  return [
    ...lost.map((line) => `${step}: ${line}`),
    ...(itemsMs > restartMs
      ? [`${step}: a stream stopped for ${itemsMs} ms, longer than the restart`]
      : []),
    ...(writesMs > writesMsMax
      ? [`${step}: no write for ${writesMs} ms, at most ${writesMsMax} ms were expected`]
      : []),
  ];
}
