import { isTool } from "@mosaik/primitives/internal";
import { defaultSpace } from "@mosaik/store/internal";
import type { EventFact } from "@mosaik/transport/internal";
import { type Disappearances, findGone, withoutReplaced } from "./disappeared.ts";
import { groupsOf, type ObservedGroup } from "./groups.ts";
import { findLostGroups, type KnownGroup, type LostGroup } from "./lost-groups.ts";
import type { ObservedNode } from "./observed-node.ts";
import { type ObservedPlacement, placementOf } from "./placement.ts";
import { missingSpacesOf, type ObservedSpace, spacesOf, spacesOffered } from "./spaces.ts";
import { type ObservedStream, streamsOf } from "./streams.ts";
import { nameFrom } from "./tags.ts";

/**
 * The input of {@link assessNetwork}: the state of a network at one time, as seen by one of its
 * nodes (the reader).
 */
export interface NetworkState {
  /** The current time on the reader's clock, in milliseconds since 1970. */
  readonly at: number;
  /** All nodes in the catalog, and the reader itself. */
  readonly nodes: readonly ObservedNode[];
  /**
   * The events of the last few minutes. Without them, problems such as frequent leader changes are
   * not detected.
   */
  readonly events?: readonly ObservedEvent[];
}

/** An event that a node reported. */
export interface ObservedEvent {
  readonly at: number;
  /** The peer that reported it. */
  readonly peer: string;
  readonly name: string;
  readonly facts: Readonly<Record<string, EventFact>>;
}

/**
 * A network as the checks see it. Tools are left out, but what they report about other nodes is
 * used.
 */
export interface NetworkSnapshot extends Disappearances {
  readonly at: number;
  readonly nodes: readonly ObservedNode[];
  readonly groups: readonly ObservedGroup[];
  /** The groups whose members have all disappeared. */
  readonly lostGroups: readonly LostGroup[];
  readonly streams: readonly ObservedStream[];
  readonly spaces: readonly ObservedSpace[];
  readonly placement: ObservedPlacement;
  /** The spaces that were founded on disk, and of which no running data node has data. */
  readonly missingSpaces: readonly string[];
  /** False in a network that has only the default space, whose users must never meet the word. */
  readonly namesSpaces: boolean;
  /** Peers that offer to produce a stream, by its id. */
  readonly producers: ReadonlyMap<string, readonly string[]>;
  readonly events: readonly ObservedEvent[];
  /** The name of a peer from its tags, or else its shortened id. */
  readonly nameOf: (peer: string) => string;
}

/** Prepares the state of a network for the checks. `knownGroups` gives lost groups their names. */
export function snapshotOf(
  { at, nodes: listed, events = [] }: NetworkState,
  knownGroups: readonly KnownGroup[] = [],
): NetworkSnapshot {
  const nodes = withoutReplaced(listed);
  const { gone, departures, lostRuns } = findGone(nodes);
  const tags = new Map([...gone, ...nodes].map((node) => [node.peer, node.tags]));
  const producers = new Map<string, string[]>();
  for (const { peer, offers } of nodes) {
    for (const id of offers["stream.producer"] ?? []) {
      producers.set(id, [...(producers.get(id) ?? []), peer]);
    }
  }
  const counted = nodes.filter((node) => !isTool(node.tags));
  const groups = groupsOf(counted);
  const spaces = spacesOf(counted);
  const placement = placementOf(counted);
  const missingSpaces = missingSpacesOf(counted, placement);
  const mentioned = [
    ...missingSpaces,
    ...spaces.map(({ name }) => name),
    ...gone.flatMap(spacesOffered),
    ...counted.flatMap(({ dataClient }) => dataClient?.spaces ?? []).map(({ space }) => space),
  ];
  const members = new Map(groups.flatMap(({ members }) => members.map((one) => [one.peer, one])));
  const nameOf = (peer: string): string => {
    const known = tags.get(peer);
    const member = members.get(peer);
    // A member stays in its group for longer than the network remembers its tags.
    const name = (known === undefined ? member?.name : undefined) ?? nameFrom(known ?? [], peer);
    return member?.isReplaced ? `the former ${name}` : name;
  };
  return {
    at,
    nodes: counted,
    groups,
    lostGroups: findLostGroups({ at, nodes: counted, gone, groups }, knownGroups),
    streams: streamsOf(counted),
    spaces,
    placement,
    missingSpaces,
    namesSpaces: mentioned.some((space) => space !== defaultSpace),
    producers,
    gone,
    departures,
    lostRuns,
    events,
    nameOf,
  };
}

/** Replaces the ids of peers in a text by their names. */
export function withNames({ nameOf }: NetworkSnapshot, text: string): string {
  return text.replaceAll(/\b[0-9a-f]{64}\b(?:#[0-9a-f]+)?/g, (id) => nameOf(id.slice(0, 64)));
}
