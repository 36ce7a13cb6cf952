import type { Dice, FaultName } from "@mosaik/simulator";

/**
 * What happens to the leader of a calm cluster:
 *
 * - `deploy`: each node in turn closes while it serves an unrelated call, and starts again.
 * - `withdrawal`: the leader closes its group or aborts its election, and then comes back.
 * - `leave`: the leader leaves its group for good, and then joins as a new member.
 * - `transfer`: an operator moves the leadership of the group.
 * - `crash`, `pause`, `partition`: the leader is gone for longer than its successor needs to start.
 * - `hang`: its function never returns. It is replaced, and is later due to lead again.
 * - `standstill`: the function hangs on each node in turn, until no node can work.
 */
export type EpisodeName =
  | "deploy"
  | "withdrawal"
  | "leave"
  | "transfer"
  | "crash"
  | "pause"
  | "partition"
  | "hang"
  | "standstill";

/**
 * How a run commits its blocks:
 *
 * - `loop`: the function is the loop, so a hand-over waits for its last block.
 * - `timer`: the function starts a timer, and returns. The timer may go on for seconds after the signal has aborted.
 * - `second-loop`: the function awaits two tasks, of which one rejects at the abort. The other finishes its block, and
 *   then opens another worker.
 */
export type Shape = (typeof shapes)[number];
export const shapes = ["loop", "timer", "second-loop"] as const;

export interface Plan {
  /** Whether the leader's function is passed to `group.lead` or to `node.lead`. */
  readonly kind: "group" | "election";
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
  const kind = seed % 2 === 1 ? "group" : "election";
  const episodes: EpisodeName[] = ["deploy", "withdrawal", "crash", "pause", "partition"];
  episodes.push("hang", "standstill");
  if (kind === "group") episodes.push("leave", "transfer", "transfer");
  return {
    kind,
    passesSignal: dice.chance(0.3),
    leaseMs: dice.pick([2_000, 3_000, 5_000]),
    faults: dice.sample(faults, dice.between(0, 4)),
    episodes: dice.sample(episodes, episodes.length),
  };
}
