import type { Dice, FaultName } from "@mosaik/simulator";

const KiB = 1_024;

/** What an operator does while the faults go on. */
export type Step =
  /** Starts machines with the same command. A small one has too little room for the largest space. */
  | { readonly kind: "grow"; readonly machines: readonly ("large" | "small")[] }
  | { readonly kind: "drain"; readonly by: "leave" | "action" }
  | { readonly kind: "undo" }
  /** Lets one space take more than half of a large machine for a moment. */
  | { readonly kind: "swell" }
  /** Starts three empty founders that may only join, and that reach only each other for a while. */
  | { readonly kind: "reinstall" }
  /** Waits until the network is still, and counts the bytes of its busiest machine. */
  | { readonly kind: "measure" };

/** What happens to the network once it has come to rest. Each needs a moment that random faults would rarely find. */
const trials = ["nothing", "rollout", "return", "outsiders", "lost-space", "restore"] as const;

/** The trials that take every second turn of another trial. */
const variants: Partial<Record<Plan["trial"], Plan["trial"]>> = {
  nothing: "freeze",
  return: "flapping",
};

export interface Plan {
  /** The data of each space, in bytes. The first is the default space. */
  readonly spaces: Readonly<Record<string, number>>;
  readonly hasDomains: boolean;
  readonly steps: readonly Step[];
  /** They hit at random, and also just when a copy has begun. */
  readonly faults: readonly FaultName[];
  readonly trial: (typeof trials)[number] | "freeze" | "flapping";
}

/** The quotas of the machines, in bytes. That of a small machine is the least that five spaces allow. */
export const quotas = { large: 4_096 * KiB, small: 320 * KiB } as const;

/** How long a machine may be away before it is replaced, in milliseconds. Most faults are shorter. */
export const replaceAfterMs = 15_000;

/** How long balancing hands no leadership to a machine that was away, in milliseconds. */
export const probationMs = 20_000;

const faults: readonly FaultName[] = [
  "kill-data-node",
  "kill-leader",
  "power-loss",
  "power-loss-in-write",
  "crash-data-nodes",
  "restart",
  "pause-data-node",
  "pause-leader",
  "isolate-data-node",
  "isolate-leader",
  "partition",
  "one-way",
  "slow-disk",
];

/** The seeds take the trials in turn. Of every 18 seeds, the first six have no random faults. */
export function drawPlan(dice: Dice, seed: number): Plan {
  const trial = trials[seed % trials.length] ?? "nothing";
  const isCalm = (seed - 1) % 18 < 6;
  const drain = (): Step => ({ kind: "drain", by: dice.pick(["leave", "action"]) });
  // A share does not grow while a voter is down.
  const steps: Step[] = isCalm ? [{ kind: "swell" }] : [];
  // Three large machines cannot do without one of them, although the small one is free.
  if (dice.chance(0.5)) steps.push({ kind: "grow", machines: ["small"] }, drain());
  // A space can be lost beside a majority of the default space only if there are enough machines.
  const count = trial === "lost-space" ? 4 : dice.between(1, trial === "outsiders" ? 2 : 3);
  steps.push({ kind: "grow", machines: Array(count).fill("large") });
  const drains =
    trial === "lost-space" ? 0 : dice.between(0, trial === "nothing" ? count : count - 1);
  for (let left = drains; left > 0; left--) steps.push(drain());
  if (drains > 0 && dice.chance(0.3)) steps.push({ kind: "undo" });
  if (trial === "rollout" && !isCalm) steps.push({ kind: "reinstall" });
  const some = (): number => dice.between(1, 6) * 10 * KiB;
  return {
    spaces: { default: some(), big: 340 * KiB, a: some(), b: some() },
    hasDomains: dice.chance(0.4),
    steps,
    faults: isCalm ? [] : dice.sample(faults, dice.between(1, 4)),
    trial: seed % 12 < 6 ? trial : (variants[trial] ?? trial),
  };
}
