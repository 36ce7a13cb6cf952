import type { Dice, FaultName } from "@mosaik/simulator";

/** The longest time for which a connection is cut. */
const outageMsMax = 15_000;

/** One cut of the connections of a machine. */
interface Outage {
  readonly fault: FaultName;
  readonly ms: number;
  /** The index of the machine. The first is that of the producer. */
  readonly victim: number;
}

export interface Plan {
  /** The number of consumers on each machine but the first. */
  readonly consumers: readonly number[];
  /** The producer sends bursts of up to so many items. At the most, an outage fills a third of the lag limits. */
  readonly burstMax: number;
  readonly outages: readonly Outage[];
}

const faults = ["isolate-client", "isolate-client", "mute", "deafen", "stall", "reset"] as const;

/** Draws a plan. With a single consumer, the producer goes offline in an outage, and otherwise it goes on. */
export function planOf(dice: Dice): Plan {
  const consumers = Array.from({ length: dice.between(1, 3) }, () => dice.pick([1, 1, 2]));
  return {
    consumers,
    burstMax: dice.pick([1, 10, 40]),
    outages: Array.from({ length: 4 }, () => ({
      fault: dice.pick(faults),
      ms: dice.chance(0.4) ? outageMsMax : dice.between(100, outageMsMax),
      victim: dice.between(0, consumers.length),
    })),
  };
}
