// A group whose members have all disappeared is in no report. What is left of it are the offers of those members, whose
// ids tell nobody the id or the name of the group. So only a reader that has seen the group before can name it.

import { spaceOfMachine } from "@mosaik/store/internal";
import type { GoneNode } from "./disappeared.ts";
import type { ObservedGroup } from "./groups.ts";
import type { ObservedNode } from "./observed-node.ts";
import { spacesOffered } from "./spaces.ts";

/** How long a group is remembered before any of its members is known to have disappeared, in milliseconds. */
const rememberMs = 60_000;

/** A group of the application, as the reader last saw it. */
export interface KnownGroup extends Pick<ObservedGroup, "id" | "name" | "voters"> {
  /** The peer ids of its members. */
  readonly peers: readonly string[];
  readonly seenAt: number;
}

/** A group of the application that has no running member. */
export interface LostGroup {
  /** The id under which its members offered it. */
  readonly offer: string;
  /** In the order of their disappearance. */
  readonly members: readonly GoneNode[];
  /** `undefined` if the reader has never seen the group. */
  readonly known: KnownGroup | undefined;
}

/** What the groups of a network are found in. */
interface GroupFacts {
  readonly at: number;
  readonly nodes: readonly ObservedNode[];
  readonly gone: readonly GoneNode[];
  readonly groups: readonly ObservedGroup[];
}

/** The groups that are reported now, followed by the earlier ones whose names may still be needed. */
export function rememberGroups(
  { at, gone, groups }: GroupFacts,
  before: readonly KnownGroup[],
): KnownGroup[] {
  const reported = new Set(groups.map(({ id }) => id));
  const missing = new Set(gone.map(({ peer }) => peer));
  const current = groups
    .filter(({ name }) => spaceOfMachine(name) === undefined)
    .map((group) => {
      const { id, name, voters } = group;
      return { id, name, voters, peers: peersOf(group), seenAt: at };
    });
  const isNeeded = ({ id, peers, seenAt }: KnownGroup): boolean =>
    !reported.has(id) && (at - seenAt < rememberMs || peers.some((peer) => missing.has(peer)));
  return [...current, ...before.filter(isNeeded)];
}

/** Finds the groups that only nodes which have disappeared were members of. Key spaces have problems of their own. */
export function findLostGroups(facts: GroupFacts, before: readonly KnownGroup[]): LostGroup[] {
  const { nodes, gone, groups } = facts;
  // A reader that is cut off cannot tell what has become of a group.
  if (gone.length === 0 || nodes.every(({ access }) => access === "silent")) return [];
  const running = new Set(nodes.flatMap(groupsOffered));
  const holders = new Map<string, GoneNode[]>();
  for (const node of gone) {
    for (const offer of groupsOffered(node))
      if (!running.has(offer)) holders.set(offer, [...(holders.get(offer) ?? []), node]);
  }
  const unreported = new Set(before.filter(({ id }) => !groups.some((one) => one.id === id)));
  const alike = Map.groupBy(holders, ([, members]) => members.map(({ peer }) => peer).join());
  return [...alike.values()].flatMap((same) => {
    const members = same[0]?.[1] ?? [];
    const explained = countLostSpaces(facts, members) + countUnoffered(facts, members);
    return same.slice(explained).map(([offer]) => {
      const known = closestTo(members, [...unreported]);
      if (known !== undefined) unreported.delete(known);
      return { offer, members, known };
    });
  });
}

function groupsOffered({ offers }: Pick<ObservedNode, "offers">): readonly string[] {
  return offers["group.member"] ?? [];
}

function peersOf({ best }: ObservedGroup): string[] {
  return Object.values(best.members).map(({ peer }) => peer);
}

/** The number of spaces that exactly these nodes held. Each accounts for one of their offers. */
function countLostSpaces({ nodes, gone }: GroupFacts, members: readonly GoneNode[]): number {
  const holds = (space: string) => (node: Pick<ObservedNode, "offers">) =>
    spacesOffered(node).includes(space);
  return [...new Set(members.flatMap(spacesOffered))].filter(
    (space) =>
      members.every(holds(space)) &&
      [...nodes, ...gone].filter(holds(space)).length === members.length,
  ).length;
}

/**
 * The number of groups of these nodes that are still reported, but perhaps not offered. An observer makes no offer, and
 * the entry of a node that is in very many groups does not list them all.
 */
function countUnoffered({ nodes, groups }: GroupFacts, members: readonly GoneNode[]): number {
  const offersIt = (node: ObservedNode, { reports }: ObservedGroup): boolean => {
    const joined = Object.values(node.groups ?? {}).filter((one) => one.preference !== "observer");
    const report = reports.get(node.peer);
    return joined.some((one) => one === report) && groupsOffered(node).length >= joined.length;
  };
  return groups.filter(
    (group) =>
      members.every(({ peer }) => peersOf(group).includes(peer)) &&
      !nodes.some((node) => offersIt(node, group)),
  ).length;
}

/** The group whose members differ least from these nodes, and of those the one that was seen last. */
function closestTo(
  members: readonly GoneNode[],
  groups: readonly KnownGroup[],
): KnownGroup | undefined {
  const shared = ({ peers }: KnownGroup): number =>
    members.filter(({ peer }) => peers.includes(peer)).length;
  const distance = (group: KnownGroup): number => group.peers.length - 2 * shared(group);
  return groups
    .filter((group) => shared(group) > 0)
    .sort((a, b) => distance(a) - distance(b) || b.seenAt - a.seenAt)[0];
}
