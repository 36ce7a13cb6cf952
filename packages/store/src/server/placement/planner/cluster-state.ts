import { placement } from "../../../config.ts";
import { firstLevel } from "../../../engine/head.ts";
import type { LeaderReport, PlacementNodeReport, ReplicaReport } from "./reports.ts";

/** A space on disk that has a leader, as that leader reports it. */
export interface ActiveSpace
  extends LeaderReport,
    Pick<ReplicaReport, "usedBytes" | "neededBytes"> {
  readonly name: string;
  readonly instance: string;
  readonly leader: string;
  /**
   * The peer ids of its members, both voters and learners. A data node that has lost its log is listed twice in
   * `members`, and once here.
   */
  readonly holders: readonly string[];
}

/** Where the replicas are according to one round of reports, and how much room and load each data node has. */
export class ClusterState {
  /** The data nodes on disk that have answered, in the order of their peer ids. */
  readonly nodes: ReadonlyMap<string, PlacementNodeReport>;
  /**
   * The spaces that have a leader, by name. A space with two instances (split brain) is omitted, so the planner never
   * changes it.
   */
  readonly spaces: ReadonlyMap<string, ActiveSpace>;
  readonly #drained: ReadonlySet<string>;
  /** The copies that have been planned and have not begun, as the name of each space with its target. */
  readonly #planned: ReadonlyMap<string, { readonly peer: string }>;

  constructor(
    reports: ReadonlyMap<string, PlacementNodeReport>,
    drained: ReadonlySet<string>,
    planned: ReadonlyMap<string, { readonly peer: string }>,
  ) {
    const onDisk = [...reports].filter(([, { isDurable }]) => isDurable);
    this.nodes = new Map(onDisk.sort(([a], [b]) => (a < b ? -1 : 1)));
    this.#drained = drained;
    this.#planned = planned;
    const spaces = new Map<string, ActiveSpace>();
    const split = new Set<string>();
    for (const [leader, { holds }] of this.nodes) {
      for (const { space: name, leads, instance, usedBytes, neededBytes } of holds) {
        if (leads === undefined) continue;
        const other = spaces.get(name);
        if (other !== undefined && other.instance !== instance) split.add(name);
        if (other !== undefined && other.term > leads.term) continue;
        const holders = [...new Set(leads.members.map(({ peer }) => peer))];
        spaces.set(name, { ...leads, name, instance, leader, holders, usedBytes, neededBytes });
      }
    }
    const whole = [...spaces].filter(([name]) => !split.has(name));
    this.spaces = new Map(whole.sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  replicaOf(peer: string, space: string): ReplicaReport | undefined {
    return this.nodes.get(peer)?.holds.find((replica) => replica.space === space);
  }

  isDrained(peer: string): boolean {
    return this.#drained.has(peer);
  }

  /** The data nodes that list a space, and could be given a replica if they have the room. */
  eligible(space: string): string[] {
    return [...this.nodes]
      .filter(([, { spaces, health }]) => spaces.includes(space) && health !== "sick")
      .filter(([peer, { isClosing }]) => !isClosing && !this.isDrained(peer))
      .map(([peer]) => peer);
  }

  /** The data nodes that could be given a copy of a space now. */
  candidates(space: ActiveSpace): string[] {
    return this.eligible(space.name).filter((peer) => {
      const replica = this.replicaOf(peer, space.name);
      // A replica of another instance has data that exists nowhere in this instance, so only an operator may remove it.
      const isForeign =
        replica !== undefined && !replica.isBlank && replica.instance !== space.instance;
      return (
        !space.holders.includes(peer) &&
        !isForeign &&
        this.knowsLevel(peer, space) &&
        this.roomFor(peer, space) >= space.neededBytes
      );
    });
  }

  /** True if the release of a data node knows the level of a space. Otherwise the holders would refuse it. */
  knowsLevel(peer: string, { level = firstLevel }: ActiveSpace): boolean {
    return level <= (this.nodes.get(peer)?.latestLevel ?? firstLevel);
  }

  /** How much of a data node's quota its other spaces do not need, in bytes. */
  roomFor(peer: string, { name }: ActiveSpace): number {
    const node = this.nodes.get(peer);
    if (node === undefined) return 0;
    const needs = new Map(node.holds.map((replica) => [replica.space, replica.neededBytes]));
    for (const space of this.spaces.values())
      if (needs.has(space.name) || this.#holdsOrWillHold(peer, space))
        needs.set(space.name, space.neededBytes);
    needs.delete(name);
    return [...needs.values()].reduce((left, bytes) => left - bytes, node.quotaBytes);
  }

  /** True if a copy on this data node would leave the space at least half of its quota. */
  hasAmpleRoom(peer: string, space: ActiveSpace): boolean {
    const node = this.nodes.get(peer);
    if (node?.health !== "ok") return false;
    const others = node.holds.filter((replica) => replica.space !== space.name).length;
    return Math.max(space.neededBytes, node.quotaBytes / (others + 1)) >= space.quotaBytes / 2;
  }

  /** What a space adds to the load of a data node: a fixed part for its work, and the part of the quota that it uses. */
  weight(peer: string, { usedBytes }: Pick<ActiveSpace, "usedBytes">): number {
    return placement.spaceWeight + usedBytes / (this.nodes.get(peer)?.quotaBytes ?? Infinity);
  }

  /** The load of a data node without one space. Planned copies count. */
  loadWithout(peer: string, name: string): number {
    let load = 0;
    for (const space of this.spaces.values())
      if (space.name !== name && this.#holdsOrWillHold(peer, space))
        load += this.weight(peer, space);
    return load;
  }

  /** The load of a data node that holds a space. */
  loadWith(peer: string, space: ActiveSpace): number {
    return this.loadWithout(peer, space.name) + this.weight(peer, space);
  }

  /**
   * How many other holders are in the failure domain of a data node. All data nodes without a domain count as one
   * domain.
   */
  holdersInDomain(peer: string, holders: readonly string[]): number {
    const domainOf = (one: string) => this.nodes.get(one)?.failureDomain;
    return holders.filter((other) => other !== peer && domainOf(other) === domainOf(peer)).length;
  }

  /** How many spaces a data node leads. */
  leaderships(peer: string): number {
    return [...this.spaces.values()].filter(({ leader }) => leader === peer).length;
  }

  #holdsOrWillHold(peer: string, { name, holders }: ActiveSpace): boolean {
    return holders.includes(peer) || this.#planned.get(name)?.peer === peer;
  }
}

/** True if a data node is a voter of a space. */
export function votes(peer: string, { members }: ActiveSpace): boolean {
  return members.some((member) => member.peer === peer && member.voting);
}

/**
 * True if a holder is connected to the leader of its space, and is not sick. The leader's view counts, because the
 * planner may be unable to reach a data node that serves its space well.
 */
export function isPresent(
  peer: string,
  { name, members }: ActiveSpace,
  cluster: ClusterState,
): boolean {
  const isBonded = members.some((member) => member.peer === peer && member.bonded);
  return isBonded && cluster.replicaOf(peer, name)?.isSick !== true;
}

/**
 * True if every holder of a space has itself reported that it has caught up and is not closing. The leader's view is not
 * enough here, because the leader notices a dead holder only after a while.
 */
export function isIntact(space: ActiveSpace, cluster: ClusterState): boolean {
  const { name, holders, replicas, isComplete } = space;
  const isSound = (peer: string): boolean =>
    cluster.replicaOf(peer, name)?.isOnline === true && !cluster.nodes.get(peer)?.isClosing;
  // A network with fewer machines than `replicas` is never complete. A machine that is too small, sick or of an
  // earlier release is no excuse, or a rollout of such machines would replace every holder.
  const lacksMachines =
    holders.length < replicas &&
    [...cluster.nodes].every(
      ([peer, { spaces }]) =>
        !spaces.includes(name) || holders.includes(peer) || cluster.isDrained(peer),
    );
  return holders.every(isSound) && (isComplete || lacksMachines);
}

/** True if a data node is a learner that is still receiving its copy of a space. */
export function isCatchingUp(peer: string, space: ActiveSpace, cluster: ClusterState): boolean {
  const isLearner = space.members.some((member) => member.peer === peer && !member.voting);
  const replica = cluster.replicaOf(peer, space.name);
  return isLearner && isPresent(peer, space, cluster) && replica?.isOnline !== true;
}

/** Returns the first item with the lowest scores. Later scores only break ties. */
export function lowest<Item>(
  items: readonly Item[],
  scoresOf: (item: Item) => readonly number[],
): Item | undefined {
  const compare = (a: readonly number[], b: readonly number[]): number =>
    a.map((score, at) => score - (b[at] ?? 0)).find((difference) => difference !== 0) ?? 0;
  return items
    .map((item) => ({ item, scores: scoresOf(item) }))
    .sort((a, b) => compare(a.scores, b.scores))[0]?.item;
}
