import {
  type Drain,
  defaultSpace,
  mergeRecords,
  type PlacementNodeReport,
  type PlacementReport,
  type ReplicaReport,
  type SpaceRecord,
} from "@mosaik/store/internal";

/** Where the spaces are, as the data nodes report it. `Peer` is the type of their ids. */
export interface ObservedPlacement<Peer extends string = string> {
  /** The data nodes that have answered, including those that hold nothing. */
  readonly machines: readonly ObservedMachine<Peer>[];
  /** The latest record of each space that any of them remembers. */
  readonly records: readonly SpaceRecord[];
  /** The data node that runs the planner, with its plan. There is none while the default space has no leader. */
  readonly planner: (NonNullable<PlacementReport["plan"]> & { readonly peer: Peer }) | undefined;
}

/** A data node with everything that it holds. */
export interface ObservedMachine<Peer extends string = string>
  extends Omit<PlacementNodeReport, "holds"> {
  readonly peer: Peer;
  readonly holds: readonly HeldReplica[];
  /** The bytes that its replicas count against its quota. */
  readonly usedBytes: number;
  /** Present if it is drained. */
  readonly drain: Drain | undefined;
}

/** A replica on an {@link ObservedMachine}. */
export interface HeldReplica extends ReplicaReport {
  /** `arriving` for a copy that has not caught up, and `leaving` for files that their space no longer uses. */
  readonly transit: "arriving" | "leaving" | undefined;
}

/** Puts the reports of the data nodes among some nodes together. */
export function placementOf<Peer extends string>(
  nodes: readonly { readonly peer: Peer; readonly placement?: PlacementReport | undefined }[],
): ObservedPlacement<Peer> {
  const reports = nodes.flatMap(({ peer, placement }) => (placement ? { peer, ...placement } : []));
  const replicas = reports.flatMap(({ node }) => node.holds);
  const leading = replicas.filter(({ leads }) => leads !== undefined);
  // A leader that has been replaced may not know it yet.
  leading.sort((a, b) => (b.leads?.term ?? 0) - (a.leads?.term ?? 0));
  const home = leading.find(({ space }) => space === defaultSpace);
  const planning = reports.find(({ node }) => home !== undefined && node.holds.includes(home));
  const planner = planning?.plan && { ...planning.plan, peer: planning.peer };
  const machines = reports.map(({ peer, node }) => ({
    ...node,
    peer,
    holds: node.holds.map((replica) => ({
      ...replica,
      transit: node.isDurable ? transitOf(peer, replica, leading) : undefined,
    })),
    usedBytes: node.holds.reduce((sum, { usedBytes }) => sum + usedBytes, 0),
    drain: planner?.drains[peer],
  }));
  const remembered = reports.flatMap(({ node }) => node.records);
  return { machines, records: mergeRecords([], remembered), planner };
}

function transitOf(
  peer: string,
  { space, instance, isBlank, isOnline }: ReplicaReport,
  leading: readonly ReplicaReport[],
): HeldReplica["transit"] {
  const leader = leading.find(
    (one) => one.space === space && (isBlank || one.instance === instance),
  );
  const members = leader?.leads?.members.filter((member) => member.peer === peer);
  if (members === undefined) return undefined;
  if (isBlank) return "arriving";
  if (members.length === 0) return "leaving";
  return isOnline || members.some(({ voting }) => voting) ? undefined : "arriving";
}

/** Lists what a data node holds: `default (leader), events (arriving)`. */
export function formatHeld({ holds }: Pick<ObservedMachine, "holds">): string {
  const names = holds.map(({ space, transit, leads }) => {
    const note = transit ?? (leads && "leader");
    return note === undefined ? space : `${space} (${note})`;
  });
  return names.sort().join(", ") || "nothing";
}

const drainStates = { moving: "draining", blocked: "drain blocked", done: "drained" } as const;

/** Says in a word or two how far the draining of a data node has got. */
export function formatDrain({ state }: Drain): string {
  return drainStates[state];
}
