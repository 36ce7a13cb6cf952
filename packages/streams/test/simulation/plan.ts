import type { Dice, FaultName } from "@mosaik/simulator";

/** So many items are never sent in a seed, so a window or a queue of this size drops nothing. */
export const ample = 100_000;

export interface ProducerPlan {
  readonly lag: {
    readonly policy: "disconnect" | "drop-oldest" | "wait";
    readonly maxItems: number;
  };
  /** The number of recent items that it keeps, or 0. */
  readonly recent: number;
  readonly hasState: boolean;
  /** False if it sends whether or not there are consumers. */
  readonly waits: boolean;
  /** The chance that it closes after a burst and begins a new run. */
  readonly reopens: number;
}

export interface ConsumerPlan {
  /** With `"position"`, it starts with the first item, and hands over to a new consumer at times. */
  readonly start: "latest" | "first" | "initial-state" | "position";
  readonly selects: "all" | "filter" | "latest-by";
  readonly windowBytes: number;
  readonly pauses: boolean;
  readonly isPassive?: true;
  /** How long after each start of its process it begins. */
  readonly afterMs: number;
}

export interface ProcessPlan {
  readonly producer: ProducerPlan | undefined;
  readonly consumers: readonly ConsumerPlan[];
  /** How many items it handles at a time as a member of the consumer group, or 0. */
  readonly concurrency: number;
}

export interface Plan {
  readonly processes: readonly ProcessPlan[];
  readonly faults: readonly FaultName[];
  /** Whether the handlers of one worker throw for long enough to open its circuit. */
  readonly hasFailingWorker: boolean;
  /** Whether each process also has two passive consumers, one of which never reads. */
  readonly hasPassiveConsumers: boolean;
  /** Whether the producers pack their items, which only some consumers and workers can read. */
  readonly hasPackedItems: boolean;
}

const faults = [
  "kill-client",
  "restart-client",
  "pause-client",
  "isolate-client",
  "mute",
  "stall",
  "lossy",
] as const;

/** Draws a plan. Every fourth seed has no faults, or only clean restarts. */
export function planOf(dice: Dice, seed: number): Plan {
  const producer = (): ProducerPlan => ({
    lag: {
      policy: dice.pick(["disconnect", "drop-oldest", "wait"]),
      maxItems: dice.pick([4, 30, ample]),
    },
    recent: dice.pick([0, 5, 40, ample]),
    hasState: dice.chance(0.6),
    waits: dice.chance(0.5),
    reopens: dice.pick([0, 0, 0.05]),
  });
  const consumer = (): ConsumerPlan => ({
    start: dice.pick(["latest", "first", "initial-state", "position"]),
    selects: dice.pick(["all", "all", "filter", "latest-by"]),
    windowBytes: dice.pick([1_024, 4_096, 1_000_000]),
    pauses: dice.chance(0.4),
    afterMs: dice.chance(0.3) ? 0 : dice.between(0, 5_000),
  });
  const hasGroup = dice.chance(0.4);
  const processes = Array.from({ length: dice.between(3, 4) }, (_, index) => ({
    producer: index < 2 ? producer() : undefined,
    consumers: Array.from({ length: dice.between(1, 2) }, consumer),
    concurrency: hasGroup && index > 0 ? dice.pick([1, 2, 8]) : 0,
  }));
  const cleanFaults: FaultName[] = seed % 8 === 0 ? [] : ["restart-client"];
  return {
    processes,
    faults: seed % 4 === 0 ? cleanFaults : dice.some(faults, 0.5),
    hasFailingWorker: hasGroup && dice.chance(0.5),
    hasPassiveConsumers: seed % 3 === 0,
    hasPackedItems: seed % 2 === 1,
  };
}
