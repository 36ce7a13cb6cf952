import { type Random, randomInteger, seededRandom } from "@mosaik/primitives";

/** What the handler of a job does. */
export const behaviours = [
  "quick",
  "slow",
  /** It throws on its first attempt, or on every attempt. */
  "flaky",
  "throws",
  "permanent",
  "later",
  /** It succeeds with a result that cannot be stored, or that the node which waits for it cannot read. */
  "unstorable",
  "unreadable",
  /** It ignores its signal, and returns long after its timeout, or never. */
  "deaf",
  "hangs",
  /** It blocks the event loop of its process, or kills the process. */
  "blocks",
  "kills",
  /** It keeps writing with `run.transaction`, and ignores its signal. */
  "writes",
] as const;
/** One of {@link behaviours}. */
export type Behaviour = (typeof behaviours)[number];

const faults = [
  "kill-worker",
  "deploy",
  "pause-worker",
  "isolate-worker",
  "deafen-worker",
  "mute-worker",
  "delay-workers",
  "lossy",
  "kill-data-node",
  "pause-data-node",
  "isolate-data-node",
] as const;
/** What is done to the processes and their network. */
export type Fault = (typeof faults)[number];

const changes = ["cancel", "remove", "replace", "retry", "promote", "duplicate"] as const;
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
  readonly behaviours: readonly Behaviour[];
  readonly faults: readonly Fault[];
  readonly changes: readonly JobChange[];
  readonly rate: { readonly jobs: number; readonly perMs: number } | undefined;
  readonly globalConcurrency: number | undefined;
  readonly capacity: number | undefined;
  /** How many jobs the queue keeps in each state in which jobs end. */
  readonly retainJobs: number;
  /** Whether the seed begins with many quick jobs, after which the workers ask for longer turns. */
  readonly hasRush: boolean;
  readonly keys: KeyPlan | undefined;
}

/** The settings that all seeds share, in milliseconds unless they are counts. */
export const settings = {
  /** For this long, jobs are added and changed, and faults begin. */
  activeMs: 4_000,
  rushJobs: 48,
  /** A seed with keys begins with this many quick jobs of one key, and then gives the other keys three each. */
  crowdJobs: 8,
  attempts: 3,
  timeoutMs: 2_500,
  closeMs: 500,
  shortLeaseMs: 1_500,
  /** It outlasts all faults of a seed together. */
  longLeaseMs: 30_000,
} as const;

/** How long a fault lasts, in milliseconds. The long ones outlast the timeout of a silent connection. */
export function faultMs(random: Random): number {
  return random.next() < 0.25
    ? randomInteger(random, 5_000, 10_000)
    : randomInteger(random, 200, 3_500);
}

/** The plan of a seed. */
export function planOf(seed: number): Plan {
  const random = seededRandom(seed);
  const chance = (share: number): boolean => random.next() < share;
  const some = <Item>(items: readonly Item[], share: number): Item[] =>
    items.filter(() => chance(share));
  return {
    dataNodes: chance(0.2) ? 3 : 1,
    workers: randomInteger(random, 1, 3),
    behaviours: ["quick", ...some(behaviours, 0.3)],
    faults: some(faults, 0.22),
    changes: some(changes, 0.4),
    rate: chance(0.25) ? { jobs: randomInteger(random, 2, 5), perMs: 600 } : undefined,
    globalConcurrency: chance(0.2) ? randomInteger(random, 2, 4) : undefined,
    capacity: chance(0.2) ? randomInteger(random, 3, 8) : undefined,
    retainJobs: chance(0.3) ? randomInteger(random, 0, 3) : 1_000,
    hasRush: chance(0.15),
    keys: chance(0.4)
      ? {
          names: ["ann", ...some(["bob", "eve", undefined], 0.7)],
          concurrency: chance(0.5) ? 1 : randomInteger(random, 2, 4),
          rate: chance(0.3) ? { jobs: randomInteger(random, 1, 3), perMs: 500 } : undefined,
        }
      : undefined,
  };
}

/** Whether the network and the data nodes work throughout, so that the promises about time must hold. */
export function isCalm({ faults }: Plan): boolean {
  return faults.every((fault) => fault === "kill-worker" || fault === "deploy");
}
