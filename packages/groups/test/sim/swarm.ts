import type { Random } from "@mosaik/primitives";
import { randomInteger, sample } from "@mosaik/primitives/internal";
import type { GroupTimings, GroupTuning, Participation } from "../../src/index.ts";

/** The kinds of faults. Each run has a random subset of them, as in swarm testing. */
export const faultKinds = [
  // Lasting faults.
  "disconnects",
  "slow-gossip",
  "slow-seeds",
  "slow-starts",
  "short-pauses",
  "torn-writes",
  // Injected at random times.
  "partition",
  "one-way",
  "isolate-leader",
  "ring",
  "swizzle",
  "pause",
  "kill",
  "power-loss",
  "crash-all",
  "restart-all",
  "deploy",
  "deploy-kill",
  "scale",
  "observers",
  "leave",
  "wipe",
  "corrupt",
  "slow-disk",
  "failed-disk",
  "disk-crash",
  "transfer",
  "clock-step",
] as const;

/** Kinds that are drawn last, so that older seeds keep their other settings. */
export const laterFaultKinds = [
  "restore",
  "clone",
  "shared-disk",
  "full-disk",
  "configure",
  "busy-clients", // operations of one application overlap
  "persistent", // members with a disk keep their state in files
  "wipe-while-away", // one of three members loses its disk while another has been away for long
  "kill-majority", // all nodes of a group in memory are killed, except for one voter
] as const;

/** A kind of fault. */
export type FaultKind = (typeof faultKinds)[number] | (typeof laterFaultKinds)[number];

/** Kinds that are drawn only for the deployments that they apply to. */
const conditional = new Set<FaultKind>(["wipe-while-away", "kill-majority"]);

const lasting = new Set<FaultKind>([
  "disconnects",
  "slow-gossip",
  "slow-seeds",
  "slow-starts",
  "short-pauses",
  "torn-writes",
  "busy-clients",
  "persistent",
]);

/** True for faults that last for the whole run; others are injected one by one. */
export function isLasting(kind: FaultKind): boolean {
  return lasting.has(kind);
}

/** A node that exists from the start. */
export interface NodePlan {
  readonly participation: Participation;
  readonly durable: boolean;
}

/** The random configuration of a run, which follows from the seed. */
export interface Swarm {
  readonly nodes: readonly NodePlan[];
  /** Number of founders. */
  readonly founders: number;
  /** True if the founders are named: these are the first nodes. */
  readonly isNamed: boolean;
  /** The seeds of each node: the first node, or all nodes that exist from the start. */
  readonly seeds: "first" | "all";
  readonly timings: GroupTimings;
  readonly limits: GroupTuning;
  readonly faults: ReadonlySet<FaultKind>;
  /** True if faults wait until the group was bootstrapped. */
  readonly startsCalm: boolean;
  readonly faultEveryMs: number;
  readonly chaosMs: number;
  /** Mean pause between two operations of an application, ms. */
  readonly thinkMs: number;
  readonly keys: number;
  readonly delayMs: number;
  readonly fsyncMs: number;
  /** Padding of a snapshot, bytes: simulates a large state. */
  readonly ballastBytes: number;
}

function pick<Item>(random: Random, items: readonly [Item, ...Item[]]): Item {
  return items[randomInteger(random, 0, items.length - 1)] ?? items[0];
}

/** Draws the configuration of a run. */
export function drawSwarm(random: Random): Swarm {
  const durable = random.next() < 0.6;
  const isNamed = random.next() < 0.3;
  const founders = durable ? pick(random, [1, 3, 3, 3, 5]) : pick(random, [1, 1, 3]);
  // Any two majorities of so many nodes overlap, so they cannot bootstrap the group twice.
  const countMax = durable && !isNamed ? 2 * founders - 1 : 7;
  const count = Math.min(countMax, Math.max(founders, pick(random, [1, 2, 3, 3, 4, 5, 5, 6])));
  const nodes = Array.from({ length: count }, (_, at): NodePlan => {
    const isSpare = at >= Math.max(3, founders); // the nodes before it are a majority
    const participation = isSpare && random.next() < 0.3 ? "observer" : "normal";
    return { participation: random.next() < 0.1 ? "reluctant" : participation, durable };
  });
  if (count >= 3 && durable && random.next() < 0.1)
    nodes[2] = { participation: "reluctant", durable };
  const heartbeatMs = pick(random, [50, 100, 200]);
  const minElectionMs = heartbeatMs * pick(random, [4, 6, 10]);
  const swarm = {
    nodes,
    founders,
    isNamed,
    seeds: pick(random, ["first", "all"]),
    timings: {
      heartbeatMs,
      minElectionMs,
      maxElectionMs: minElectionMs * pick(random, [1.25, 1.5, 2]),
      bootstrapDelayMs: 500,
      demoteAfterMs: minElectionMs * pick(random, [3, 10]),
      promoteAfterMs: minElectionMs * pick(random, [0.5, 1, 3]),
    },
    limits: {
      snapshotEntries: pick(random, [5, 20, 100, 10_000]),
      snapshotTrailing: pick(random, [0, 2, 20]),
      snapshotTimeoutMs: 2_000,
      peerFetchEntries: pick(random, [0, 5, 50]),
      maxAppendEntries: pick(random, [1, 8, 1_024]),
      inflightMessagesMax: pick(random, [1, 8, 64]),
    },
    faults: new Set<FaultKind>(sample(random, faultKinds, randomInteger(random, 0, 8))),
    startsCalm: random.next() < 0.7,
    faultEveryMs: pick(random, [200, 700, 2_000]),
    chaosMs: pick(random, [3_000, 6_000, 10_000]),
    thinkMs: pick(random, [40, 100, 300]),
    keys: randomInteger(random, 1, 3),
    delayMs: pick(random, [0.5, 2, 10]),
    fsyncMs: pick(random, [0.5, 2, 10]),
    ballastBytes: pick(random, [0, 0, 1_000, 50_000]),
  } satisfies Swarm;
  const later = laterFaultKinds.filter(
    (kind) => !conditional.has(kind) && random.next() < (kind === "persistent" ? 0.5 : 0.2),
  );
  // Limits in bytes that the small commands of a run reach: the log is evicted from memory and served
  // from disk, snapshots are due by size, and the state machine pushes back.
  const byteLimits: GroupTuning = {
    logMemoryBytes: pick(random, [0, 500, 2_000]),
    heldLogBytes: pick(random, [0, 1_000_000]),
    applyBacklogBytes: pick(random, [200, 1_000_000]),
    throttledBytesPerSecondMin: 2_000,
    ...(durable && { snapshotLogBytes: pick(random, [4_000, 1_000_000]) }),
  };
  const limits = { ...swarm.limits, ...(random.next() < 0.4 && byteLimits) };
  if (random.next() < 0.4 && durable && count === 3) later.push("wipe-while-away");
  if (random.next() < 0.2 && !durable && count >= 3) later.push("kill-majority");
  return { ...swarm, limits, faults: new Set([...swarm.faults, ...later]) };
}
