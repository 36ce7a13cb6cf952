import type { Dice } from "@mosaik/simulator";

/** What a rule does when it is asked about a guest. A rule that is `unavailable` throws a retryable error. */
export type Mood = "yes" | "no" | "throws" | "unavailable" | "hangs";

/** How one rule of the host behaves. */
export interface RulePlan {
  readonly latencyMs: number;
  /** For how long a yes lasts. Default: the rule returns `true`. */
  readonly lifetimeMs: number | undefined;
  /** For each guest, the times at which the rule does not say yes. */
  readonly episodes: readonly (readonly { mood: Mood; from: number; to: number }[])[];
}

/** What a seed does. */
export interface Plan {
  readonly hasAdmit: boolean;
  /** If true, each rule fails at most once for a guest, but for more than five minutes. */
  readonly hasLongOutages: boolean;
  /** For how long each guest is idle between two calls or commands. */
  readonly idleMs: readonly number[];
  /** Machine 0 is the host, and the others are its guests. */
  readonly pauses: readonly { machine: number; from: number; to: number }[];
  /** One guest keeps changing its offers, in a way that concerns no rule. The other leaves its entry alone. */
  readonly offers: { readonly guest: number; readonly everyMs: number };
}

export const runMs = 600_000;
const guests = 2;

export function planOf(dice: Dice, seed: number): Plan {
  const from = dice.between(100_000, runMs - 200_000);
  const to = from + dice.pick([2_000, 30_000, 80_000]);
  return {
    hasAdmit: seed % 2 === 0,
    hasLongOutages: seed % 5 === 4,
    idleMs: [1_000, dice.pick([20_000, 45_000, 130_000])],
    pauses: seed % 3 === 0 ? [{ machine: dice.between(0, guests), from, to }] : [],
    offers: { guest: dice.between(0, guests - 1), everyMs: dice.pick([3_000, 11_000, 40_000]) },
  };
}

export function rulePlanOf(dice: Dice, { hasLongOutages }: Plan): RulePlan {
  if (hasLongOutages) return longOutagesOf(dice);
  const lifetimeMs = dice.pick([undefined, undefined, 3_000, 40_000, 86_400_000]);
  const episodes = Array.from({ length: guests }, () => {
    let to = dice.pick([0, 100_000, 100_000, 200_000]);
    return Array.from({ length: dice.between(0, 2) }, () => {
      const from = to + dice.pick([0, dice.between(0, 100_000)]);
      to = from + dice.between(5_000, 130_000);
      return { mood: dice.pick(["no", "no", "throws", "hangs"]), from, to };
    });
  });
  // No node can keep up a permission that is nearly over when it arrives.
  const latencyMs = dice.pick(lifetimeMs === 3_000 ? [0, 1_000] : [0, 20, 1_000, 9_000]);
  return { latencyMs, lifetimeMs, episodes };
}

function longOutagesOf(dice: Dice): RulePlan {
  const episodes = Array.from({ length: guests }, () => {
    const from = dice.between(100_000, 130_000);
    const mood = dice.pick<Mood>(["yes", "throws", "throws", "unavailable", "hangs"]);
    return [{ mood, from, to: from + dice.between(320_000, 370_000) }];
  });
  const lifetimeMs = dice.pick([undefined, undefined, undefined, 86_400_000]);
  return { latencyMs: dice.pick([0, 20, 1_000, 9_000]), lifetimeMs, episodes };
}
