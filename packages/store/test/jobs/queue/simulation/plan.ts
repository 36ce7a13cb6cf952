import type { Dice, FaultName } from "@mosaik/simulator";

/** What the handler of a job does. */
export const behaviours = [
  "quick",
  "slow",
  /** It throws on its first attempt, or on every attempt. */
  "flaky",
  "throws",
  "permanent",
  /** It postpones its first runs, and with them perhaps the whole queue. */
  "later",
  "pauses",
  /** It succeeds with a result that cannot be stored, or that the node which waits for it cannot read. */
  "unstorable",
  "unreadable",
  /** It ignores its signal, and returns long after its timeout, or never. */
  "deaf",
  "hangs",
  /** It blocks the event loop of its process, or kills the process. */
  "blocks",
  "kills",
  /** It blocks its process in every run, for longer than the short lease. */
  "stalls",
  /** It keeps writing with `run.transaction`, and ignores its signal. */
  "writes",
] as const;
/** One of {@link behaviours}. */
export type Behaviour = (typeof behaviours)[number];

/** What is done to the processes and their network. A seed has at most one fault of each row. */
const faults: readonly (readonly FaultName[])[] = [
  ["kill-client"],
  ["restart-client"],
  ["pause-client"],
  ["isolate-client"],
  ["deafen"],
  ["mute"],
  ["delay-clients"],
  ["lossy"],
  ["kill-data-node", "kill-leader", "kill-leader-with-client"],
  ["pause-data-node", "pause-leader"],
  ["isolate-data-node", "isolate-leader"],
];

const changes = [
  "cancel",
  "remove",
  "replace",
  "retry",
  "promote",
  "duplicate",
  "unique",
  "debounce",
] as const;
/** What the application does to a job that it has added. */
export type JobChange = (typeof changes)[number];

/** The keys of a seed, and the limits of each. */
export interface KeyPlan {
  /** Each job has one of these. `undefined` stands for no key. */
  readonly names: readonly (string | undefined)[];
  readonly concurrency: number;
  readonly rate: { readonly jobs: number; readonly perMs: number } | undefined;
}

/** What a seed consists of. Each has only some behaviours, faults and changes, so that those meet often. */
export interface Plan {
  readonly dataNodes: 1 | 3;
  readonly workers: number;
  /** If true, all workers only dial, and have the long lease. Otherwise each worker draws both. */
  readonly isBehindProxy?: boolean;
  readonly behaviours: readonly Behaviour[];
  readonly faults: readonly FaultName[];
  readonly changes: readonly JobChange[];
  readonly rate: { readonly jobs: number; readonly perMs: number } | undefined;
  readonly globalConcurrency: number | undefined;
  readonly capacity: number | undefined;
  /** How many jobs the queue keeps in each state in which jobs end. */
  readonly retainJobs: number;
  readonly duplicateWindowMs: number;
  /** Whether the seed begins with many quick jobs, after which the workers ask for longer turns. */
  readonly hasRush: boolean;
  readonly keys: KeyPlan | undefined;
  /** Whether an operator removes unfinished jobs and retries dead letters. */
  readonly hasOperator: boolean;
  /** Whether the handlers of one worker throw for long enough to open its circuit. */
  readonly hasFailingWorker: boolean;
  /** Whether some jobs have deadlines. */
  readonly hasDeadlines: boolean;
  /**
   * Which workers have schemas that refuse some jobs. `mixed`: all but the first. `rollback`: all, until a further worker
   * starts after the faults.
   */
  readonly deploy: "none" | "mixed" | "rollback";
}

/** The settings that all seeds share, in milliseconds unless they are counts. */
export const settings = {
  /** For this long, jobs are added and changed, and faults begin. */
  activeMs: 4_000,
  /** For this long, jobs are added and changed again once the cluster has recovered from its faults. */
  recoveredMs: 1_500,
  rushJobs: 48,
  /** When a worker begins to fail, this many quick jobs are added for each worker. */
  floodJobs: 24,
  /** One of this many jobs has a value that is too large for the mailbox of a worker. */
  largeEvery: 7,
  /** A seed with keys begins with this many quick jobs of one key, and then gives the other keys three each. */
  crowdJobs: 8,
  /** A debounce consists of this many calls, which follow each other faster than their delay. */
  debounce: { calls: 5, everyMs: 200, delayMs: 300, maxDelayMs: 500 },
  attempts: 3,
  /** A job that postpones itself does so in this many runs, which its attempts would not allow. */
  postponedRuns: 4,
  postponeMs: 400,
  timeoutMs: 2_500,
  closeMs: 500,
  shortLeaseMs: 1_500,
  stallMs: 2_000,
  /** It outlasts all faults of a seed together. */
  longLeaseMs: 30_000,
} as const;

/** A release refuses the jobs whose serial numbers are multiples of one of these numbers. */
export const refusedMultiples = [2, 3] as const;

/** Whether some release of a seed cannot read a job. */
export function mayBeDeclined({ deploy }: Plan, serial: number): boolean {
  return deploy !== "none" && refusedMultiples.some((factor) => serial % factor === 0);
}

/** The plan of a seed. */
export function planOf(dice: Dice): Plan {
  return {
    dataNodes: dice.chance(0.75) ? 3 : 1,
    workers: dice.between(1, 3),
    behaviours: ["quick", ...dice.some(behaviours, 0.3)],
    faults: dice.some(faults, 0.22).map((row) => dice.pick(row)),
    changes: dice.some(changes, 0.4),
    rate: dice.chance(0.25) ? { jobs: dice.between(2, 5), perMs: 600 } : undefined,
    globalConcurrency: dice.chance(0.2) ? dice.between(2, 4) : undefined,
    capacity: dice.chance(0.2) ? dice.between(3, 8) : undefined,
    retainJobs: dice.chance(0.3) ? dice.between(0, 3) : 1_000,
    hasRush: dice.chance(0.15),
    keys: dice.chance(0.4)
      ? {
          names: ["ann", ...dice.some(["bob", "eve", undefined], 0.7)],
          concurrency: dice.chance(0.5) ? 1 : dice.between(2, 4),
          rate: dice.chance(0.3) ? { jobs: dice.between(1, 3), perMs: 500 } : undefined,
        }
      : undefined,
    hasDeadlines: dice.chance(0.35),
    duplicateWindowMs: dice.pick([0, 2_000, 3_600_000]),
    deploy: dice.pick(["none", "none", "none", "mixed", "rollback"] as const),
    hasOperator: dice.chance(0.4),
    hasFailingWorker: dice.chance(0.25),
  };
}
