import type { EventFact } from "@mosaik/transport/diagnostics";
import type { PeerReport, StreamsReport } from "../connectivity.ts";

/** The state of a network at one time, as one of its nodes sees it. */
export interface NetworkState {
  /** The time by the clock of the reader, wall-clock milliseconds. */
  readonly at: number;
  /** All nodes in the catalog, and the reader itself. */
  readonly nodes: readonly ObservedNode[];
  /** Events of the last minutes, if they are known: without them, changes over time are not found. */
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

/** A node with its catalog entry and its diagnostics. Sections that could not be read are absent. */
export interface ObservedNode extends Pick<PeerReport, "peer" | "node" | "readAt"> {
  readonly tags: readonly string[];
  /** Ids by kind of offer, from its catalog entry. */
  readonly offers: Readonly<Record<string, readonly string[]>>;
  /** `opening` until it answers; `refused` without the right key; `silent` if it does not answer. */
  readonly access: "opening" | "open" | "refused" | "silent";
  /** The reason why it cannot be inspected. */
  readonly failure?: string | undefined;
  readonly connections?: PeerReport["connections"] | undefined;
  readonly dials?: PeerReport["dials"] | undefined;
  /** The part of `CatalogSection` of `@mosaik/discovery` that is not about other peers. */
  readonly catalog?:
    | {
        readonly refused: Readonly<Record<string, number>>;
        readonly duplicate?: readonly string[] | undefined;
      }
    | undefined;
  /** `DisappearedSection` of `@mosaik/discovery`. */
  readonly disappeared?: Readonly<Record<string, Omit<DisappearedNode, "peer">>> | undefined;
  /** `StreamsSection` of `@mosaik/streams`. */
  readonly streams?: StreamLoads | undefined;
  /** An earlier value of `streams`, for rates. */
  readonly streamsBefore?: { readonly value: StreamLoads; readonly elapsedMs: number } | undefined;
  /** `GroupsSection` of `@mosaik/groups`. */
  readonly groups?: Readonly<Record<string, MemberReport>> | undefined;
  /** An earlier value of `groups`, for rates. */
  readonly groupsBefore?:
    | { readonly value: Readonly<Record<string, MemberReport>>; readonly elapsedMs: number }
    | undefined;
  /** `CollectionsSection` of `@mosaik/collections`. */
  readonly collections?: Readonly<
    Record<string, { readonly name: string; readonly group: string }>
  >;
  /** `RetainedStreamsSection` of `@mosaik/store`. */
  readonly histories?:
    | Readonly<
        Record<
          string,
          { readonly stream: string; readonly state: string; readonly damagedBlocks: number }
        >
      >
    | undefined;
}

/** Codes of errors of nodes that run, and do not let the reader inspect them. */
const refusals: ReadonlySet<string> = new Set([
  "DIAGNOSTICS_REFUSED",
  "DIAGNOSTICS_UNKNOWN",
  "CHANNEL_UNSUPPORTED_PROTOCOL",
  "NETWORK_NO_CAPACITY",
]);

/** The `access` to a node that cannot be inspected, by the code of the error. */
export function accessAfter(code: string): "refused" | "silent" {
  return refusals.has(code) ? "refused" : "silent";
}

/** A node that disappeared without a leave message. */
export interface DisappearedNode {
  readonly peer: string;
  readonly tags: readonly string[];
  readonly offers: Readonly<Record<string, readonly string[]>>;
  /** The time at which it was found missing, wall-clock milliseconds. */
  readonly at: number;
  /** True if an operator said that it is gone for good: then it is not a problem. */
  readonly dismissed?: boolean | undefined;
}

/** The part of a node's streams that the health of a network needs. */
export interface StreamLoads extends StreamsReport {
  readonly produced: Readonly<Record<string, StreamsReport["produced"][string] & ProducerLoad>>;
  readonly consumed: Readonly<
    Record<
      string,
      StreamsReport["consumed"][string] & { readonly producers: Readonly<Record<string, unknown>> }
    >
  >;
}

interface ProducerLoad {
  readonly name: string;
  readonly stream: string;
  readonly incarnation: string;
  readonly lag: { readonly policy: string; readonly itemsMax: number; readonly bytesMax: number };
  readonly consumers: Readonly<Record<string, ConsumerLoad>>;
}

interface ConsumerLoad {
  readonly items: number;
  readonly dropped: number;
  readonly waitingItems: number;
  readonly waitingBytes: number;
  /** The lag policy that the consumer chose. One of `latest` wants to miss items. */
  readonly lag?: string | undefined;
}

/** The part of a member's report about its group that the health of a network needs. */
export interface MemberReport {
  readonly machine: string;
  readonly preference: string;
  readonly me: string;
  readonly state: string;
  readonly reason?: string | undefined;
  readonly role: string;
  readonly term: number;
  readonly leader?: string | undefined;
  readonly instance: string;
  readonly conflicts: readonly string[];
  readonly online: boolean;
  readonly durable: boolean;
  readonly commit: number;
  readonly alarms: readonly { readonly peer: string; readonly reason: string }[];
  /** The version of the protocol that its members have agreed on. */
  readonly version?: number | undefined;
  /** By member id. */
  readonly members: Readonly<
    Record<
      string,
      {
        readonly peer: string;
        readonly kind: string;
        readonly voting: boolean;
        readonly bonded: boolean;
        readonly lag?: number | undefined;
        readonly version?: number | undefined;
      }
    >
  >;
  readonly checkpoint?: { readonly position: number; readonly hash: string } | undefined;
}

/** Tags of nodes that only look or measure: they come and go, and are not part of the network. */
const observerTags: readonly string[] = ["inspector", "cli", "bench"];

/** A network as the checks see it: observers are left out, except where they know of others. */
export interface Look {
  readonly at: number;
  readonly nodes: readonly ObservedNode[];
  /** Peers that offer to produce a stream, by its id. */
  readonly producers: ReadonlyMap<string, readonly string[]>;
  /** Nodes that disappeared, and neither returned nor were replaced; the first that did is first. */
  readonly gone: readonly DisappearedNode[];
  /** Times at which nodes disappeared, by name or else by peer. */
  readonly departures: ReadonlyMap<string, readonly number[]>;
  readonly events: readonly ObservedEvent[];
  /** The name of a peer from its tag `name=…`, or else its shortened id. */
  readonly nameOf: (peer: string) => string;
}

/** Prepares the state of a network for the checks. */
export function lookAt({ at, nodes, events = [] }: NetworkState): Look {
  const { gone, departures } = findGone(nodes);
  const tags = new Map([...gone, ...nodes].map((node) => [node.peer, node.tags]));
  const producers = new Map<string, string[]>();
  for (const { peer, offers } of nodes) {
    for (const id of offers["stream.producer"] ?? []) {
      producers.set(id, [...(producers.get(id) ?? []), peer]);
    }
  }
  return {
    at,
    nodes: nodes.filter((node) => !isObserver(node)),
    producers,
    gone,
    departures,
    events,
    nameOf: (peer) => nameFrom(tags.get(peer) ?? [], peer),
  };
}

/** The name of a peer: from its tag `name=…`, or else the start of its id. */
export function nameFrom(tags: Iterable<string>, peer: string): string {
  return nameTagOf([...tags])?.slice(5, 45) ?? `${peer.slice(0, 8)}…`;
}

/** Replaces the ids of peers in a text by their names. */
export function withNames({ nameOf }: Look, text: string): string {
  return text.replaceAll(/\b[0-9a-f]{64}\b(?:#[0-9a-f]+)?/g, (id) => nameOf(id.slice(0, 64)));
}

/** The role of a node: its first tag that is not of the form `key=value`. */
export function roleFrom(tags: Iterable<string>): string {
  return [...tags].find((tag) => tag !== "" && !tag.includes("="))?.slice(0, 24) ?? "node";
}

/** True for a node that only looks or measures. */
export function isObserver({ tags }: { readonly tags: Iterable<string> }): boolean {
  return [...tags].some((tag) => observerTags.includes(tag));
}

function nameTagOf(tags: readonly string[]): string | undefined {
  return tags.find((tag) => tag.startsWith("name=") && tag.length > 5);
}

function findGone(nodes: readonly ObservedNode[]): Pick<Look, "gone" | "departures"> {
  const present = new Set(nodes.map(({ peer }) => peer));
  const first = new Map<string, DisappearedNode>();
  const reports = nodes.flatMap((node) => Object.entries(node.disappeared ?? {}));
  const dismissed = new Set(reports.flatMap(([peer, one]) => (one.dismissed ? [peer] : [])));
  for (const [peer, one] of reports) {
    if (present.has(peer) || dismissed.has(peer) || isObserver(one)) continue;
    if (one.at < (first.get(peer)?.at ?? Number.POSITIVE_INFINITY))
      first.set(peer, { peer, ...one });
  }
  const all = [...first.values()].sort((a, b) => a.at - b.at);
  // a node that was restarted with a new key several times is one
  const keyOf = (one: DisappearedNode): string => nameTagOf(one.tags) ?? one.peer;
  const distinct = new Map(all.map((one) => [keyOf(one), one]));
  const departures = new Map<string, number[]>();
  for (const one of all) {
    departures.set(keyOf(one), [...(departures.get(keyOf(one)) ?? []), one.at]);
  }
  const others = [...nodes];
  const gone = [...distinct.values()].filter((one) => {
    const place = others.findIndex((node) => replaces(node, one));
    if (place >= 0) others.splice(place, 1);
    return place < 0;
  });
  return { gone, departures };
}

/** Time that it may take to notice that a node is gone, ms: its replacement may have started earlier. */
const noticeMs = 15_000;

/** True for a node of the same name, or without names for one with the same tags that started since. */
function replaces({ tags, node, readAt }: ObservedNode, gone: DisappearedNode): boolean {
  const name = nameTagOf(gone.tags);
  if (name !== undefined) return tags.includes(name);
  if (node === undefined || readAt === undefined) return false;
  const startedAt = readAt - (node.now - node.startedAt);
  return startedAt > gone.at - noticeMs && [...tags].sort().join() === [...gone.tags].sort().join();
}

/** Number of items that a send queue holds at most, if they are of the size of those that wait in it. */
export function queueCapacity(
  { itemsMax, bytesMax }: Pick<ProducerLoad["lag"], "itemsMax" | "bytesMax">,
  { waitingItems, waitingBytes }: Pick<ConsumerLoad, "waitingItems" | "waitingBytes">,
): number {
  return Math.min(itemsMax, Math.ceil((bytesMax * waitingItems) / waitingBytes) || itemsMax);
}
