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
  /** The share of the spike's calls that a cache answers at once. They come on top of its load. */
  readonly cachedShare: number;
  /** True if a pool begins while the spike lasts, and false if it begins a timeout later. */
  readonly poolMeetsSpike: boolean;
}

export function planOf(dice: Dice): Plan {
  const timeoutMs = dice.pick([1_000, 2_000]);
  const isCached = dice.chance(0.15);
  return {
    handlers: dice.pick([1, 1, 2]),
    callers: dice.between(1, 3),
    timeoutMs,
    queryMs: dice.pick([0.002, 0.006, 0.02, 0.05, 0.1]) * timeoutMs,
    // A seed with a cache makes ten times as many calls, which take time to simulate.
    callsPerTimeout: isCached ? 40 : dice.pick([40, 60, 80]),
    poolShare: dice.pick([0.4, 0.75, 0.75, 0.75]),
    spike: dice.pick(isCached ? [1.5, 3] : [1.5, 3, 5]),
    cachedShare: isCached ? 0.9 : 0,
    poolMeetsSpike: dice.chance(0.5),
  };
}
