import type { Dice, FaultName } from "@mosaik/simulator";

/** How a producer sends. It leaves out a burst while it has too many unfinished items. */
export interface Load {
  readonly burstMax: number;
  readonly pauseMsMax: number;
  readonly unfinishedMax: number;
  /** About how large each item is, in bytes. Without it, items are tiny. */
  readonly itemBytes?: number;
}

/** What all workers on one machine are like. */
export interface WorkerPlan {
  /** With `"single"`, it calls `work()`. */
  readonly size: number | "single";
  readonly concurrency: number;
  /** How long a call of its handler usually takes, in milliseconds. */
  readonly callMs: number;
  /** Whether it closes now and then, and begins again. */
  readonly isRestless: boolean;
}

export interface GroupPlan {
  readonly producers: readonly Load[];
  readonly workers: readonly WorkerPlan[];
  readonly regions: number;
  /** Without jitter, the same producer wins every race. */
  readonly latencyMsMax: number;
  /** The bandwidth of each connection. Without it, there is no limit. */
  readonly bytesPerSecond?: number;
  /** How many keys each producer uses. All use the same ones. */
  readonly keys: number;
  /** Whether the stream has `partitionBy`. Without it, no order is promised. */
  readonly isPartitioned: boolean;
  readonly isRequired: boolean;
  /** The probability of each way in which a handler can misbehave. */
  readonly hostility: number;
  /** The probability that a call takes just long enough for the waiting items to go back. */
  readonly stalls: number;
  /** Handlers throw on any larger batch. */
  readonly acceptedSizeMax: number;
  /** How many items crash the first three workers that begin them. */
  readonly fatalItems: number;
  /** The faults that are aimed at producers. They excuse nothing that happens to the other producers. */
  readonly producerFaults: readonly FaultName[];
  readonly faults: readonly FaultName[];
  /** How many workers a bad release crashes after the storm. A producer closes when it has been rolled back. */
  readonly releaseCrashes: number;
}

const trickle: Load = { burstMax: 1, pauseMsMax: 4_000, unfinishedMax: 10 };
const bursts: Load = { burstMax: 12, pauseMsMax: 2_000, unfinishedMax: 40 };
const backlog: Load = { burstMax: 30, pauseMsMax: 600, unfinishedMax: 120 };

const producerFaults = ["kill", "restart", "pause", "pause", "isolate", "reset"] as const;
const faults = [...producerFaults, "partition", "one-way", "lossy", "throwing-handlers"] as const;

/** Draws a plan. Every third seed has no failures, so each item must be handled exactly once. */
export function groupPlanOf(dice: Dice, seed: number): GroupPlan {
  const plan = smallItemsPlanOf(dice, seed);
  return seed % 5 < 2 ? withLargeItems(plan, dice) : plan;
}

/** Limits the links to 100 Mbit/s, and lets up to two producers send large items. They send few, so that no queue overflows. */
function withLargeItems(plan: GroupPlan, dice: Dice): GroupPlan {
  const sizes = [2 ** 20, dice.pick([0, 2 ** 14, 2 ** 18])];
  const producers = plan.producers.map((load, number) => {
    const itemBytes = sizes[number];
    return itemBytes ? { burstMax: 2, pauseMsMax: 1_000, unfinishedMax: 4, itemBytes } : load;
  });
  return { ...plan, producers, bytesPerSecond: 12_500_000 };
}

function smallItemsPlanOf(dice: Dice, seed: number): GroupPlan {
  const hasFailures = seed % 3 !== 0;
  const loads = dice.pick([[trickle, bursts], [trickle, bursts, backlog], [backlog]]);
  const callMs = dice.pick([[1, 20], [100], [600], [1, 20, 100, 600, 2_000]]);
  return {
    producers: Array.from({ length: dice.pick([2, 3, 6, 12, 12]) }, () => dice.pick(loads)),
    workers: Array.from({ length: dice.pick([1, 1, 2, 3, 5]) }, () => ({
      size: dice.pick(["single", "single", 4, 16, 100]),
      concurrency: dice.pick([1, 1, 2, 6]),
      callMs: dice.pick(callMs),
      isRestless: dice.chance(0.3),
    })),
    regions: dice.pick([1, 3]),
    latencyMsMax: dice.pick([1, 1, 8, 30]),
    keys: dice.pick([1, 4, 12]),
    isPartitioned: seed % 2 === 0,
    isRequired: dice.chance(0.5),
    hostility: dice.pick([0, 0.01, 0.05]),
    stalls: dice.pick([0, 0, 0.1, 0.3]),
    acceptedSizeMax: dice.pick([3, 10, 100, 100]),
    fatalItems: hasFailures ? dice.pick([0, 0, 0, 2]) : 0,
    producerFaults: hasFailures ? dice.sample(producerFaults, dice.between(1, 3)) : [],
    faults: hasFailures ? dice.sample(faults, dice.pick([0, 2, 4])) : [],
    releaseCrashes: hasFailures ? dice.pick([0, 4, 10, 20]) : 0,
  };
}
