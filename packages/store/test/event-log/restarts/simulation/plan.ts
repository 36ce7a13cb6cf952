import type { Dice } from "@mosaik/simulator";

/** One restart of some recorders. */
export interface Restart {
  readonly how: "killed" | "close";
  /** The indexes of the recorders that end together. */
  readonly victims: readonly number[];
  /** For how long before their end the data node is cut off, so that they have items which are not appended. */
  readonly outageMs: number;
  readonly downMs: number;
}

export interface Plan {
  readonly recorders: number;
  /** True if the feed has an `allow` rule. Its recorders then keep their keys. */
  readonly isRestricted: boolean;
  readonly keepsKeys: boolean;
  /** False if the feed sends whether or not there are consumers. */
  readonly waits: boolean;
  readonly policy: "disconnect" | "drop-oldest" | "wait";
  readonly restarts: readonly Restart[];
}

/** Draws a plan. In every fourth seed, the first restart takes nearly ten minutes. */
export function planOf(dice: Dice, seed: number): Plan {
  const recorders = dice.pick([1, 1, 2]);
  const isRestricted = dice.chance(0.3);
  const restart = (index: number): Restart => ({
    how: dice.pick(["killed", "close"]),
    victims: recorders === 1 ? [0] : dice.pick([[0], [1], [0, 1]]),
    outageMs: dice.pick([0, 500, 6_000]),
    downMs: index === 0 && seed % 4 === 0 ? 570_000 : dice.pick([0, 1_000, 8_000, 45_000]),
  });
  return {
    recorders,
    isRestricted,
    keepsKeys: isRestricted || dice.chance(0.5),
    waits: dice.chance(0.3),
    policy: dice.pick(["disconnect", "drop-oldest", "wait"]),
    restarts: [0, 1, 2].map(restart),
  };
}
