import type { Dice, FaultName } from "@mosaik/simulator";

/** What happens to a feed. `replace` produces again in the same process, and `churn` is a series of deploys. */
type Action =
  | "deploy"
  | "replace"
  | "churn"
  | "leave"
  | "refuse"
  | "answer"
  | "crash"
  | FaultOfFeed;

const faults = ["isolate-client", "mute", "deafen", "stall", "reset"] satisfies FaultName[];
type FaultOfFeed = (typeof faults)[number];

export interface Step {
  readonly action: Action;
  /** The index of the feed. */
  readonly feed: number;
  /** How long the feed is down, or the fault lasts. */
  readonly ms: number;
  /** The time until the next step. */
  readonly restMs: number;
}

export interface Plan {
  readonly feeds: number;
  /** True if there is no crash and no fault, so that a view learns of each departure before a successor starts. */
  readonly isCalm: boolean;
  /** After the steps of each round, things settle and the views are judged. */
  readonly rounds: readonly (readonly Step[])[];
}

const calm: Action[] = [
  "deploy",
  "deploy",
  "replace",
  "churn",
  "leave",
  "refuse",
  "refuse",
  "answer",
];

/** Draws a plan. Every second seed is calm. */
export function planOf(dice: Dice, seed: number): Plan {
  const isCalm = seed % 2 === 1;
  const feeds = dice.between(2, 4);
  const actions: Action[] = isCalm ? calm : [...calm, "crash", "crash", ...faults];
  const step = (): Step => ({
    action: dice.pick(actions),
    feed: dice.between(0, feeds - 1),
    ms: dice.pick([200, 200, 2_000, 15_000]),
    restMs: dice.pick([0, 50, 1_000, 4_000]),
  });
  const round = (): Step[] => Array.from({ length: dice.between(2, 5) }, step);
  return { feeds, isCalm, rounds: Array.from({ length: 4 }, round) };
}
