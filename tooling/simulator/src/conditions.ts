import type { TicketRule } from "@mosaik/transport";
import type { Dice } from "./dice.ts";
import type { FaultName } from "./faults/index.ts";

/** The cluster and the faults of a seed. */
export interface Conditions {
  /** The key spaces. The first is `"default"`. */
  readonly spaces: readonly string[];
  /** Whether every data node lists all spaces. Otherwise, each space has data nodes of its own. */
  readonly sharesDataNodes: boolean;
  /** How many data nodes list each space at first. Up to three are founders. On disk, the others may hold nothing. */
  readonly dataNodes: number;
  /** The voters of each space on disk. Default: as in production. */
  readonly replicas?: number | undefined;
  /** How long a data node may be away before its spaces are copied to others, in milliseconds. Default: as in production. */
  readonly replaceAfterMs?: number | undefined;
  /** How long balancing hands no leadership to a data node that was away, in milliseconds. Default: as in production. */
  readonly probationMs?: number | undefined;
  /** Whether the data nodes keep their data on disk rather than in memory. */
  readonly isDurable: boolean;
  /** Whether the first data node has no seeds and starts the key space alone, while all others have it as their only seed. */
  readonly seedsPointOneWay: boolean;
  /** What the seeds are: fixed addresses, or one DNS name. With a `balancer`, clients can reach nothing else. */
  readonly seeds: "addresses" | "name" | "balancer";
  /** The length of the log after which a data node takes a checkpoint, or in memory a snapshot. Default: as in production. */
  readonly snapshotEntries: number | undefined;
  /** Whether each data node draws small limits for its log whenever it starts. Default: as in production. */
  readonly hasSmallLimits?: boolean | undefined;
  /** A message takes between one and this many milliseconds. */
  readonly latencyMsMax: number;
  /** The machines are spread over this many regions, which add 80 to 300 ms to a round trip between them. Default: 1. */
  readonly regions?: number | undefined;
  /** Whether the data nodes are spread over the regions too. Otherwise, they are all in the first. */
  readonly spreadsDataNodes?: boolean | undefined;
  /** The bandwidth of each connection in each direction. `sim.degradeNetwork` can change it. Default: no limit. */
  readonly bytesPerSecond?: number | undefined;
  /** What the nemesis chooses from. A few faults that meet often find more bugs than all at once (swarm testing). */
  readonly faults: readonly FaultName[];
  /** The mean time between the beginnings of two faults, in milliseconds. */
  readonly faultEveryMs: number;
  /** For how long faults begin, in milliseconds. Each then lasts for its own time. */
  readonly stormMs: number;
  /** The rule by which all nodes read tickets. A machine shows the ticket "member" unless it has others. Default: none. */
  readonly admit?: TicketRule | undefined;
}

const defaults: Conditions = {
  spaces: ["default"],
  sharesDataNodes: false,
  dataNodes: 3,
  isDurable: true,
  seedsPointOneWay: false,
  seeds: "addresses",
  snapshotEntries: undefined,
  latencyMsMax: 8,
  faults: [],
  faultEveryMs: 1_000,
  stormMs: 5_000,
};

/** The conditions under which workloads run together: the largest cluster and the hardest storm that any has asked for. */
export function combineConditions(
  wishes: readonly Partial<Conditions>[],
  excludedFaults: readonly FaultName[],
  dice: Dice,
): Conditions {
  const all = wishes.map((wish) => ({ ...defaults, ...wish }));
  const snapshots = all.flatMap(({ snapshotEntries }) => snapshotEntries ?? []);
  // With the faults of every workload, no seed would be calm, and the checks that need calm would never apply.
  const faults = dice.sample(all, dice.between(1, all.length)).flatMap((one) => one.faults);
  return {
    spaces: [...new Set(all.flatMap((one) => one.spaces))],
    sharesDataNodes: all.some((one) => one.sharesDataNodes),
    replicas: all.find((one) => one.replicas)?.replicas,
    replaceAfterMs: all.find((one) => one.replaceAfterMs)?.replaceAfterMs,
    probationMs: all.find((one) => one.probationMs)?.probationMs,
    dataNodes: Math.max(...all.map((one) => one.dataNodes)),
    isDurable: all.some((one) => one.isDurable),
    seedsPointOneWay: all.some((one) => one.seedsPointOneWay),
    seeds: wishes.find((one) => one.seeds)?.seeds ?? defaults.seeds,
    snapshotEntries: snapshots.length === 0 ? undefined : Math.min(...snapshots),
    // Some workloads measure speed, so all must agree.
    hasSmallLimits: all.every((one) => one.hasSmallLimits),
    latencyMsMax: Math.max(...all.map((one) => one.latencyMsMax)),
    regions: all.find((one) => one.regions)?.regions,
    spreadsDataNodes: all.find((one) => one.regions)?.spreadsDataNodes,
    bytesPerSecond: all.find((one) => one.bytesPerSecond)?.bytesPerSecond,
    faults: faults.filter((fault) => !excludedFaults.includes(fault)),
    faultEveryMs: Math.min(...all.map((one) => one.faultEveryMs)),
    stormMs: Math.max(...all.map((one) => one.stormMs)),
    admit: all.find((one) => one.admit)?.admit,
  };
}
