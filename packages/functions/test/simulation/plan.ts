import type { Dice } from "@mosaik/simulator";

/** What can happen to the fleet. Each episode begins with healthy handlers, so that it alone explains a failed call. */
const episodes = [
  "crashing-input",
  "blocking-input",
  "crashes",
  "silent-machines",
  "reset",
  "graceful-closes",
  "refusals",
  "deploy",
  "late-failures",
  "source-resets",
  "subscription-closes",
  "subscription-losses",
] as const;

export type Episode = (typeof episodes)[number];

/** What a seed of the workload `calls` does. */
export interface Plan {
  readonly handlers: number;
  readonly latencyMsMax: number;
  /** All episodes, in the order of this seed. */
  readonly episodes: readonly Episode[];
}

export function planOf(dice: Dice): Plan {
  return {
    handlers: dice.between(4, 6),
    latencyMsMax: dice.pick([2, 8, 30]),
    episodes: dice.sample(episodes, episodes.length),
  };
}
