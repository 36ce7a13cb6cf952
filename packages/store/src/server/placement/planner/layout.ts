import { placement } from "../../../config.ts";
import type { Leadership, NodeReport, ReplicaReport } from "./reports.ts";

/** A space on disk, as its leader reports it. */
export interface LedSpace extends Leadership, Pick<ReplicaReport, "usedBytes" | "neededBytes"> {
  readonly name: string;
  readonly instance: string;
  readonly leader: string;
  /** The peer ids of its members. A data node that has lost its log is listed twice in `members`, and once here. */
  readonly holders: readonly string[];
}

/** Where the replicas are according to one round of reports, and how well a data node would suit another. */
export class Layout {
  /** The data nodes on disk that have answered, in the order of their peer ids. */
  readonly nodes: ReadonlyMap<string, NodeReport>;
  /** The spaces that have a leader, by name. A space with two instances (split brain) is left out, and so left alone. */
  readonly spaces: ReadonlyMap<string, LedSpace>;
  readonly #drained: ReadonlySet<string>;
  /** The copies that have been planned and have not begun, as the name of each space with its target. */
  readonly #planned: ReadonlyMap<string, { readonly peer: string }>;

  constructor(
    reports: ReadonlyMap<string, NodeReport>,
    drained: ReadonlySet<string>,
    planned: ReadonlyMap<string, { readonly peer: string }>,
  ) {
    const onDisk = [...reports].filter(([, { isDurable }]) => isDurable);
    this.nodes = new Map(onDisk.sort(([a], [b]) => (a < b ? -1 : 1)));
    this.#drained = drained;
    this.#planned = planned;
    const spaces = new Map<string, LedSpace>();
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
  willing(space: string): string[] {
    return [...this.nodes]
      .filter(([, { spaces, health }]) => spaces.includes(space) && health !== "sick")
      .filter(([peer]) => !this.isDrained(peer))
      .map(([peer]) => peer);
  }

  /** The data nodes that could be given a copy of a space now. */
  candidates(space: LedSpace): string[] {
    return this.willing(space.name).filter((peer) => {
      const replica = this.replicaOf(peer, space.name);
      // Files of another instance are somebody's data, and only an operator decides about those.
      const isForeign =
        replica !== undefined && !replica.isBlank && replica.instance !== space.instance;
      return (
        !space.holders.includes(peer) &&
        !isForeign &&
        this.roomBeside(peer, space) >= space.neededBytes
      );
    });
  }

  /** How much of a data node's quota its other spaces do not need, in bytes. */
  roomBeside(peer: string, { name }: LedSpace): number {
    const node = this.nodes.get(peer);
    if (node === undefined) return 0;
    const needs = new Map(node.holds.map((replica) => [replica.space, replica.neededBytes]));
    for (const space of this.spaces.values())
      if (needs.has(space.name) || this.#counts(peer, space))
        needs.set(space.name, space.neededBytes);
    needs.delete(name);
    return [...needs.values()].reduce((left, bytes) => left - bytes, node.quotaBytes);
  }

  /** True if a copy on this data node would leave the space at least half of its quota. */
  isRoomy(peer: string, space: LedSpace): boolean {
    const node = this.nodes.get(peer);
    if (node?.health !== "ok") return false;
    const others = node.holds.filter((replica) => replica.space !== space.name).length;
    return Math.max(space.neededBytes, node.quotaBytes / (others + 1)) >= space.quotaBytes / 2;
  }

  /** What a space adds to the load of a data node: a fixed part for its work, and the part of the quota that it uses. */
  weight(peer: string, { usedBytes }: Pick<LedSpace, "usedBytes">): number {
    return placement.spaceWeight + usedBytes / (this.nodes.get(peer)?.quotaBytes ?? Infinity);
  }

  /** The load of a data node without one space. Planned copies count. */
  loadBeside(peer: string, name: string): number {
    let load = 0;
    for (const space of this.spaces.values())
      if (space.name !== name && this.#counts(peer, space)) load += this.weight(peer, space);
    return load;
  }

  /** The load of a data node that holds a space. */
  loadWith(peer: string, space: LedSpace): number {
    return this.loadBeside(peer, space.name) + this.weight(peer, space);
  }

  /** How many of the other holders are in the failure domain of a data node. Those without a domain share one. */
  crowding(peer: string, holders: readonly string[]): number {
    const domainOf = (one: string) => this.nodes.get(one)?.failureDomain;
    return holders.filter((other) => other !== peer && domainOf(other) === domainOf(peer)).length;
  }

  /** How many spaces a data node leads. */
  leaderships(peer: string): number {
    return [...this.spaces.values()].filter(({ leader }) => leader === peer).length;
  }

  #counts(peer: string, { name, holders }: LedSpace): boolean {
    return holders.includes(peer) || this.#planned.get(name)?.peer === peer;
  }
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
