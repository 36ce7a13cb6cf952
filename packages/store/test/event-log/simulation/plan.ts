import { type Conditions, type Dice, faultNames } from "@mosaik/simulator";
import type { LogRetention } from "../../../src/replay/event-log/index.ts";

/** What the handler of an event does. */
const behaviours = [
  /** It returns at once, so that its worker begins to prefetch. */
  "quick",
  "slow",
  /** It throws in its first attempt, or in every attempt. */
  "flaky",
  "throws",
  /** It throws a `PermanentError` in its first attempt, so that it succeeds if its dead letter is retried. */
  "permanent",
  /** It postpones more runs than it has attempts. */
  "later",
  /** It ignores its signal in its first attempt, and returns long after its timeout. */
  "hangs",
  /** It blocks the event loop of its process in its first attempt. */
  "blocks",
  /** It writes with `run.acknowledge`, and may then throw or hang. */
  "acknowledges",
  /** It calls `run.acknowledge`, and returns without waiting for it. */
  "acknowledges-and-returns",
  /** In the first group, it kills its process in every run. The second kind acknowledges before that. */
  "kills",
  "acknowledges-and-kills",
] as const;
/** One of {@link behaviours}. */
export type Behaviour = (typeof behaviours)[number];

/** The consumer groups. `audit` has no `onGap`, and `replay` is moved. The others have events discarded. The workers of `audit` take no batches. */
export const groupNames = ["billing", "audit", "replay"] as const;
export type GroupName = (typeof groupNames)[number];

/** The `old` release cannot read every seventh event. */
export type Release = "old" | "new";

/** What a seed consists of. Each has only some behaviours and faults, so that those meet often. */
export interface Plan {
  readonly conditions: Partial<Conditions>;
  readonly retain: LogRetention;
  readonly workers: number;
  /** Whether the handlers of one worker throw for long enough to open its circuit. */
  readonly hasFailingWorker: boolean;
  /** Whether the cursors of keys have such low limits that a few events reach them. */
  readonly hasLowLimits: boolean;
  /** The share of the longer lists of events that have only one key, which workers get in batches. */
  readonly burstShare: number;
  /** What the few events do that are not quick. */
  readonly behaviours: readonly Behaviour[];
  /** The workers begin with the first release, and the others are rolled out one after the other. */
  readonly releases: readonly [Release, ...Release[]];
}

/** Whether the log of a seed removes events. */
export const hasRetention = ({ retain }: Plan): boolean =>
  (retain.forMs ?? retain.bytes) !== undefined;

/** The settings that all seeds share, in milliseconds unless they are counts. */
export const settings = {
  /** For this long, events are appended, releases are deployed and faults begin. */
  busyMs: 6_000,
  /** How many events are appended once the cluster has recovered from its faults. */
  recoveredEvents: 10,
  attempts: 3,
  timeoutMs: 1_500,
  hangMs: 5_000,
  leaseMs: 3_000,
  closeMs: 500,
  /** The most events that kill their processes. Three could cost a neighbour all five runs that it may lose. */
  killers: 2,
} as const;

/** The limits of a seed with {@link Plan.hasLowLimits}. */
export const lowLimits = {
  cursorOffsets: 3,
  passedEvents: 8,
  scannedEvents: 16,
  savedBytes: 10_000,
} as const;

/** The plan of a seed. Every third seed has no faults, because some promises hold only in a calm cluster. */
export function planOf(dice: Dice, seed: number): Plan {
  const isCalm = seed % 3 === 0;
  const faults = dice.sample(faultNames, dice.between(1, 5));
  // Among all faults, a restore would be rare, because it needs a quiet cluster.
  if (seed % 10 === 7) faults.splice(0, faults.length, "restore", "isolate-client");
  return {
    conditions: {
      dataNodes: isCalm ? 1 : 3,
      isDurable: dice.chance(0.85),
      snapshotEntries: dice.pick([40, 10_000]),
      latencyMsMax: dice.pick([3, 30]),
      faults: isCalm ? [] : faults,
      faultEveryMs: dice.between(500, 2_000),
      stormMs: settings.busyMs,
    },
    retain: dice.pick([
      {},
      { forMs: dice.between(300, 4_000) },
      { bytes: dice.between(2_000, 80_000) },
    ]),
    workers: dice.between(2, 3),
    behaviours: dice.some(behaviours, 0.4).filter((one) => !isCalm || one !== "blocks"),
    releases: dice.pick<Plan["releases"]>([
      ["new"],
      ["new", "new"],
      ["old", "new"],
      ["new", "old", "new"],
    ]),
    hasLowLimits: dice.chance(0.5),
    burstShare: dice.pick([0, 0.5, 0.9]),
    hasFailingWorker: dice.chance(0.25),
  };
}
