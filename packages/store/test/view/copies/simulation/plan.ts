import type { Dice, FaultName } from "@mosaik/simulator";

const faults = ["pause-client", "isolate-client", "reset"] satisfies FaultName[];

/** What happens to a copy. In a `deploy`, its successor starts first. A copy that hangs stays connected, and sends nothing. */
const actions = ["deploy", "deploy", "close", "crash", "hang", ...faults] as const;

export interface Episode {
  readonly action: (typeof actions)[number];
  /** The index of the source. */
  readonly source: number;
  /** True if it hits the standby instead of the copy that the lasting view follows. */
  readonly hitsStandby: boolean;
  /** True if a fault of the simulator hits the node of the lasting view instead of a copy. */
  readonly hitsBoard: boolean;
  /** How long a deploy overlaps, the copy is down, or the fault lasts. */
  readonly ms: number;
}

export interface Plan {
  /** One source is folded with `"one"`, and several with a function. */
  readonly sources: number;
  readonly hasStates: boolean;
  /** The views are judged after each of them. */
  readonly episodes: readonly Episode[];
}

/** Draws a plan. Any four seeds in a row have each kind of view with each kind of feed. */
export function planOf(dice: Dice, seed: number): Plan {
  const sources = seed % 4 < 2 ? 1 : 2;
  const episode = (): Episode => {
    const action = dice.pick(actions);
    return {
      action,
      source: dice.between(0, sources - 1),
      hitsStandby: dice.chance(0.25),
      hitsBoard: faults.some((fault) => fault === action) && dice.chance(0.3),
      ms: dice.pick([200, 2_000, 15_000]),
    };
  };
  return { sources, hasStates: seed % 2 === 1, episodes: Array.from({ length: 6 }, episode) };
}
