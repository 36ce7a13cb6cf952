import type { Dice, FaultName } from "@mosaik/simulator";

export interface Plan {
  /**
   * - `correct`: rules change only with `version` and `previous`, and are rolled out and back at any moment. Some
   *   releases add a field without `version`, and must be refused.
   * - `orderly`: rules change without `version`, but all members of a healthy group are closed first.
   * - `careless`: rules change without `version` at any moment. Only here may results differ.
   */
  readonly deploys: "correct" | "orderly" | "careless";
  /** The probability that a member makes payments in a tenth of a second. */
  readonly load: number;
  readonly snapshotEntries: number;
  /** If set, the leadership is moved after the storm, among `normal` voters or with one that is `reluctant`. */
  readonly succession: "normal" | "reluctant" | undefined;
  readonly faults: readonly FaultName[];
  /** The nodes without a disk. An observer has chosen no storage, and a spare is a member in memory. */
  readonly guests: readonly ("observer" | "spare")[];
}

const faults: readonly FaultName[] = [
  "pause",
  "short-pauses",
  "kill",
  "power-loss-in-write",
  "crash-everything",
  "restart",
  "restart-everything",
  "isolate",
  "one-way",
  "stall",
  "reset",
  "lossy",
];

const successions: Record<number, Plan["succession"]> = { 0: "normal", 6: "reluctant" };

export function drawPlan(dice: Dice, seed: number): Plan {
  const stormy = seed % 2 === 0 ? "correct" : "careless";
  const deploys = seed % 5 === 0 ? "orderly" : stormy;
  return {
    deploys,
    succession: successions[seed % 8],
    load: dice.pick([0.02, 0.1, 0.3]),
    snapshotEntries: dice.pick([20, 10_000]),
    faults: deploys === "orderly" ? [] : dice.sample(faults, dice.between(0, 4)),
    guests:
      deploys === "careless"
        ? []
        : dice.sample(["observer", "observer", "spare"] as const, dice.between(1, 2)),
  };
}
