import type { Dice } from "@mosaik/simulator";

/** What a seed of the workload `overload` does. */
export interface Plan {
  readonly handlers: number;
  readonly callers: number;
  readonly timeoutMs: number;
  /** How long a call waits for its query, before it computes. */
  readonly queryMs: number;
  /** How many calls one handler computes within a timeout. */
  readonly callsPerTimeout: number;
  /** The share of their timeout that the calls of a pool or a batch take. */
  readonly poolShare: number;
  /** The load of the spike, as a multiple of the capacity. */
  readonly spike: number;
}

export function planOf(dice: Dice): Plan {
  const timeoutMs = dice.pick([1_000, 2_000]);
  const handlers = dice.pick([1, 1, 2]);
  const queryShare = dice.pick([0.006, 0.02, 0.05]);
  // Two handlers get unequal parts of a pool, and a limited handler idles during long queries.
  const takesFullPools = handlers === 1 && queryShare < 0.05;
  return {
    handlers,
    callers: dice.between(1, 3),
    timeoutMs,
    queryMs: queryShare * timeoutMs,
    callsPerTimeout: dice.pick([40, 60, 80]),
    poolShare: takesFullPools && dice.chance(0.75) ? 0.75 : 0.4,
    spike: dice.pick([1.5, 3, 5]),
  };
}
