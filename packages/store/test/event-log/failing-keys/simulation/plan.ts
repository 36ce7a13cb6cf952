import type { Dice, FaultName } from "@mosaik/simulator";
import type { Plan as EventsPlan, GroupName } from "../../simulation/plan.ts";

/** The two stretches of a seed in which much happens at once: while the level rises, and afterwards. */
export type Turmoil = "rise" | "later";

/** What a seed consists of. */
export interface Plan extends Pick<EventsPlan, "retain" | "behaviours"> {
  readonly dataNodes: number;
  /** `replay` is moved, and `billing` has waiting events and whole keys discarded. */
  readonly groups: readonly GroupName[];
  /** Whether cursors and their pages are so small that dozens of events fill several pages. */
  readonly hasLowLimits: boolean;
  /** The bytes of waiting events that a group may save from the retention. */
  readonly savedBytes: number;
  /** How many events each failing key gets before the level rises. */
  readonly backlogs: readonly number[];
  readonly move: { readonly during: Turmoil; readonly to: "back" | "anywhere" | "latest" };
  /** When the log gets a retention, and the share of its bytes that this keeps. */
  readonly retention: { readonly during: Turmoil; readonly share: number } | undefined;
  /** When the space is filled. It stays full until the rise is over, or if it is filled later, to the end. */
  readonly fullDuring: readonly Turmoil[];
  /** Each turmoil has these faults, one after the other. */
  readonly faults: readonly FaultName[];
}

/** The settings that all seeds share. */
export const settings = {
  healthyKeys: 5,
  quotaBytes: 12e6,
  /** What happens in a turmoil begins within this time, in milliseconds. */
  turmoilMs: 3_000,
  /** How long a group may take to pass the backlog of the failing keys in a calm cluster, in milliseconds. */
  catchUpMs: 10_000,
  /** How long the event of a healthy key may then wait, in milliseconds. It is less than a failing key's backoff. */
  healthyWaitMs: 2_000,
  retry: { attempts: Number.POSITIVE_INFINITY, backoffMs: 8_000, maxBackoffMs: 16_000 },
} as const;

/** The limits of a seed with {@link Plan.hasLowLimits}. The number of cursors that may overflow at level 2 stays. */
export const lowLimits = {
  cursorOffsets: 4,
  pageRuns: 3,
  passedEvents: 128,
  scannedEvents: 512,
} as const;

const failovers: readonly FaultName[] = [
  "kill-leader",
  "isolate-leader",
  "pause-leader",
  "crash-data-nodes",
  "transfer",
  "kill-client",
  "restart-client",
];

/** The plan of a seed. Every third seed has no faults, and every tenth has the real limits, and some 60,000 events. */
export function planOf(dice: Dice, seed: number): Plan {
  const isCalm = seed % 3 === 0;
  const hasLowLimits = seed % 10 !== 0;
  const turmoil = (): Turmoil => dice.pick(["rise", "later"]);
  const some = (keys: number, least: number, most: number): number[] =>
    Array.from({ length: keys }, () => dice.between(least, most));
  return {
    retain: {},
    behaviours: [],
    dataNodes: isCalm ? 1 : 3,
    groups: dice.pick([["billing"], ["replay"], ["replay"], ["billing", "replay"]]),
    hasLowLimits,
    savedBytes: dice.pick([10_000, 1e6]),
    backlogs: hasLowLimits
      ? [...some(6, 60, 150), ...some(70, 12, 30), ...some(dice.between(124, 200), 1, 8)]
      : [...some(3, 2_500, 4_000), ...some(67, 540, 700), ...some(130, 1, 30)],
    move: { during: turmoil(), to: dice.pick(["back", "back", "anywhere", "latest"]) },
    retention: dice.chance(0.6)
      ? { during: turmoil(), share: dice.between(30, 95) / 100 }
      : undefined,
    fullDuring: dice.some(["rise", "later"], 0.4),
    faults: isCalm ? [] : dice.sample(failovers, dice.between(1, 2)),
  };
}
