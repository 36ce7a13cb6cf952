import type { Dice, FaultName } from "@mosaik/simulator";

/**
 * What happens to the leader of a calm cluster:
 *
 * - `deploy`: each node in turn closes while it serves an unrelated call, and starts again.
 * - `withdrawal`: the leader closes its group or aborts its election, and then comes back.
 * - `transfer`: an operator moves the leadership of the group.
 * - `crash`, `pause`, `partition`: the leader is gone for longer than its successor needs to start.
 * - `hang`: its function never returns. It is replaced, and is later due to lead again.
 */
export type EpisodeName =
  | "deploy"
  | "withdrawal"
  | "transfer"
  | "crash"
  | "pause"
  | "partition"
  | "hang";

export interface Plan {
  /** Whether the leader's function is passed to `group.lead` or to `node.elect`. */
  readonly kind: "lead" | "elect";
  /** Whether the function passes its signal to its worker and its served function. */
  readonly passesSignal: boolean;
  /** The lease time of the election, in milliseconds. */
  readonly leaseMs: number;
  /** The random faults of the storm. */
  readonly faults: readonly FaultName[];
  /** They follow the storm, one at a time. */
  readonly episodes: readonly EpisodeName[];
}

const faults: readonly FaultName[] = [
  "pause",
  "short-pauses",
  "kill",
  "restart-client",
  "isolate",
  "partition",
  "one-way",
  "stall",
  "reset",
  "lossy",
];

export function drawPlan(dice: Dice, seed: number): Plan {
  const kind = seed % 2 === 1 ? "lead" : "elect";
  const episodes: EpisodeName[] = ["deploy", "withdrawal", "crash", "pause", "partition", "hang"];
  if (kind === "lead") episodes.push("transfer", "transfer");
  return {
    kind,
    passesSignal: dice.chance(0.3),
    leaseMs: dice.pick([2_000, 3_000, 5_000]),
    faults: dice.sample(faults, dice.between(0, 4)),
    episodes: dice.sample(episodes, episodes.length),
  };
}
