import type { Dice, FaultName } from "@mosaik/simulator";

/** The longest outage after which a board must be right. */
export const shortOutageMsMax = 15_000;

/** The `lag.maxItems` of the producers in seeds with short queues. */
export const shortQueueItems = 40;

/** The releases of the program, with the filters and the keys that their consumers can have. The last has version 2. */
const releases = {
  first: { filters: ["dollars", "symbol"], keys: ["symbol"] },
  optional: { filters: ["dollars", "main", "other"], keys: ["symbol", "venue"] },
  defaulted: { filters: ["symbol", "main", "main", "other"], keys: ["symbol", "venue"] },
  renamed: { filters: ["cents", "ticker", "main"], keys: ["ticker", "ticker", "venue"] },
} as const;

export type Release = keyof typeof releases;
export type FilterName = (typeof releases)[Release]["filters"][number];

/** What a consumer selects, and how fast it reads. */
export interface Choice {
  readonly release: Release;
  readonly filter: FilterName | undefined;
  readonly lag:
    | "latest"
    | { readonly latestBy: "symbol" | "ticker" | "venue" }
    | { readonly sample: { readonly everyMs: number } }
    | undefined;
  /** How long its loop takes for an item. */
  readonly readMs: number;
  readonly windowBytes: number;
}

/** A stretch in which the producers send, after which all consumers are judged. */
export interface Round {
  readonly sendMs: number;
  /** `victim` is the index of a machine. Those of the producers come first. */
  readonly outage?: { readonly fault: FaultName; readonly ms: number; readonly victim: number };
}

export interface Plan {
  readonly producers: readonly Release[];
  /** The consumers of each further machine. */
  readonly consumers: readonly (readonly Choice[])[];
  readonly symbols: number;
  /** If set, all consumers conflate, because a mere filter may make a producer wait for room. */
  readonly hasShortQueues: boolean;
  readonly rounds: readonly Round[];
}

const releaseNames = ["first", "optional", "defaulted", "renamed", "renamed"] as const;
const faults = ["isolate-client", "isolate-client", "mute", "deafen", "stall", "reset"] as const;

export function planOf(dice: Dice): Plan {
  const hasShortQueues = dice.chance(0.4);
  const producers = dice.sample(releaseNames, dice.between(1, 2));
  const consumers = Array.from({ length: 2 }, () =>
    Array.from({ length: dice.between(1, 4) }, () => choiceOf(dice, hasShortQueues)),
  );
  const calm = (): Round => ({ sendMs: dice.between(500, 5_000) });
  const cut = (fault: FaultName, ms: number): Round => ({
    // The last item of a key is often sent during the outage.
    sendMs: dice.between(500, ms + 3_000),
    outage: { fault, ms, victim: dice.between(0, producers.length + consumers.length - 1) },
  });
  const short = () =>
    cut(
      dice.pick(faults),
      dice.chance(0.5) ? shortOutageMsMax : dice.between(100, shortOutageMsMax),
    );
  const long = () => cut("isolate-client", dice.between(30_000, 70_000));
  return {
    producers,
    consumers,
    symbols: dice.pick(hasShortQueues ? [8, 100] : [8, 8, 100]),
    hasShortQueues,
    rounds: [calm(), short(), calm(), dice.pick([short, long])(), calm()],
  };
}

function choiceOf(dice: Dice, mustConflate: boolean): Choice {
  const release = dice.pick(releaseNames);
  const { filters, keys } = releases[release];
  const windowBytes = dice.pick([1_024, 8_192, 1_048_576]);
  const filter = dice.pick<FilterName>(filters);
  if (!mustConflate && dice.chance(0.3))
    return { release, filter, lag: undefined, readMs: 0, windowBytes };
  const board = { latestBy: dice.pick(keys) };
  return {
    release,
    filter: dice.chance(0.4) ? filter : undefined,
    lag: dice.pick([board, board, "latest", { sample: { everyMs: dice.pick([100, 1_000]) } }]),
    readMs: dice.pick([0, 20, 100]),
    windowBytes,
  };
}
