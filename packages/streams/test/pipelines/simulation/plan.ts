import type { Dice, FaultName } from "@mosaik/simulator";
import type { LagOptions } from "@mosaik/streams";

/** A required consumer group. Streams are numbered from 0, which is the stream of the sources. */
export interface Stage {
  readonly group: string;
  readonly input: number;
  /** The stream to which it passes its items on, unless they end here. */
  readonly output: number | undefined;
  /** The numbers of the machines that run a worker. */
  readonly hosts: readonly number[];
  readonly concurrency: number;
  /** Each worker draws the size of its batches from these. With `"single"`, it calls `work()`. */
  readonly sizes: readonly (number | "single")[];
}

/** A reader that no producer requires, and that may therefore lose items. */
export interface Bystander {
  readonly kind: "consumer" | "group";
  readonly input: number;
  readonly msPerItem: number;
}

export interface Plan {
  /** Four stages in a row, and a second required group beside one of them. */
  readonly stages: readonly Stage[];
  readonly machines: number;
  readonly bystanders: readonly Bystander[];
  /** The lag options of each stream. */
  readonly lags: readonly LagOptions[];
  /** The first source never ends. The others may crash. */
  readonly sources: number;
  readonly regions: number;
  /** How many keys each source uses. All use the same ones. */
  readonly keys: number;
  /** Whether the streams have `partitionBy`. Without it, no order is promised. */
  readonly isPartitioned: boolean;
  /** What the sends of the sources wait for. All later stages send until "handled". */
  readonly sourceUntil: "queued" | "handled";
  /** The probability that a batch of several items fails as a whole, often slowly. */
  readonly batchFailures: number;
  /** Handlers throw on any larger batch. */
  readonly acceptedSizeMax: number;
  /** How many items crash the first two workers that begin them. */
  readonly fatalItems: number;
  /** The probability of each way in which a handler can misbehave. */
  readonly hostility: number;
  readonly faults: readonly FaultName[];
  /** All machines of one stage go down together, for `ms` milliseconds. */
  readonly outage: {
    readonly hosts: readonly number[];
    readonly how: "killed" | "close";
    readonly ms: number;
  };
  /** The probability that an item is bad for one of the groups, whose handlers then always throw a `PermanentError`. */
  readonly badItems: number;
  /** The probability that a handler throws a `RetryLaterError`. */
  readonly postponements: number;
}

const faults = [
  "kill",
  "restart",
  "deploy",
  "deploy-kill",
  "restart-everything",
  "pause",
  "isolate",
  "partition",
  "one-way",
  "reset",
  "lossy",
  "throwing-handlers",
] as const;

/** Draws a plan. Idle time is expensive, so only every eighth seed goes without a stage for 15 minutes. */
export function planOf(dice: Dice, seed: number): Plan {
  // With eight machines, the four stages share none. With fewer, a node also works on what it produces.
  const machines = dice.pick([3, 5, 8]);
  const numbers = Array.from({ length: machines }, (_, number) => number);
  const anyHosts = (): number[] => dice.sample(numbers, dice.between(2, 3));
  const row = ["decode", "enrich", "price", "ledger"].map((group, input) => ({
    group,
    input,
    output: input < 3 ? input + 1 : undefined,
    hosts: machines === 8 ? [2 * input, 2 * input + 1] : anyHosts(),
  }));
  const audit = { group: "audit", input: dice.between(0, 3), output: undefined, hosts: anyHosts() };
  const stages = [...row, audit].map((one) => ({
    ...one,
    concurrency: dice.pick([1, 4, 16]),
    sizes: dice.pick<Stage["sizes"]>([["single"], [3], [100], ["single", 1, 2, 100]]),
  }));
  // An outage that takes all producers of the stage with it would leave nobody to wait for the stage.
  const leavesProducer = ({ input, hosts }: Stage): boolean =>
    row[input - 1]?.hosts.some((host) => !hosts.includes(host)) ?? true;
  const sources = dice.pick([1, 1, 3, 12]);
  return {
    stages,
    machines,
    bystanders: Array.from({ length: dice.pick([0, 4]) }, () => ({
      kind: dice.pick(["consumer", "consumer", "group"]),
      input: dice.between(0, 3),
      msPerItem: dice.pick([1, 300]),
    })),
    lags: row.map(() => ({
      policy: dice.pick(["disconnect", "drop-oldest", "wait"]),
      ...dice.pick([{ maxItems: 1 }, { maxItems: 4 }, { maxItems: 16 }, { maxBytes: 200 }, {}]),
    })),
    sources,
    regions: dice.pick([1, 1, 3]),
    keys: dice.pick(sources === 1 ? [2, 6, 12] : [1, 3]),
    isPartitioned: dice.chance(0.8),
    sourceUntil: dice.pick(["queued", "queued", "handled"]),
    batchFailures: dice.pick([0, 0.1, 0.3]),
    acceptedSizeMax: dice.pick([2, 8, 100, 100]),
    fatalItems: dice.pick([0, 0, 0, 2]),
    hostility: dice.pick([0, 0.02, 0.08]),
    faults: dice.sample(faults, dice.between(0, 5)),
    outage: {
      hosts: dice.pick(stages.filter(leavesProducer)).hosts,
      how: dice.pick(["killed", "close"]),
      ms: seed % 8 === 0 ? 900_000 : dice.between(100, 8_000),
    },
    badItems: dice.pick([0, 0.03, 0.15]),
    postponements: dice.pick([0, 0.03, 0.15]),
  };
}
