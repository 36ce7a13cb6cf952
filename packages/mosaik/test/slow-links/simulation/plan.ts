import type { Dice } from "@mosaik/simulator";

/** One stream between the two nodes. */
export interface Flow {
  readonly isUpload: boolean;
  /** Who reads: a consumer, a consumer that begins with an initial state, or the only member of a group. */
  readonly reader: "consumer" | "late" | "member";
  readonly itemBytes: number;
  readonly items: number;
  /** The size of the producer's queue. With a small queue `send()` waits, and with a large queue `close()` does. */
  readonly queueBytes: number;
}

/** What a seed does. */
export interface Plan {
  readonly flows: readonly Flow[];
  /** When the link turns slow, in milliseconds after the first item has arrived. Default: it is slow from the start. */
  readonly slowAfterMs: number | undefined;
  readonly latencyMsMax: number;
  /** Which directions of the full link are cut in the end. */
  readonly cut: "both" | "down" | "up";
}

export function planOf(dice: Dice, seed: number): Plan {
  const flows = Array.from({ length: dice.between(1, 3) }, (): Flow => {
    const itemBytes = dice.pick([10_000, 10_000, 200_000, 2_000_000]);
    return {
      isUpload: dice.chance(0.4),
      reader: dice.pick(["consumer", "late", "member"] as const),
      itemBytes,
      items: 3 + Math.floor(dice.between(1_000_000, 3_000_000) / itemBytes),
      queueBytes: dice.pick([500_000, 8_000_000]),
    };
  });
  return {
    flows,
    slowAfterMs: seed % 2 === 0 ? dice.between(0, 100) : undefined,
    latencyMsMax: dice.pick([5, 40]),
    cut: dice.pick(["both", "down", "up"] as const),
  };
}
