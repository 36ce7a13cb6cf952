import type { ErrorCode } from "@mosaik/primitives";
import type { ProducedStream } from "@mosaik/streams";
import type { EventFact } from "@mosaik/transport/advanced";
import type { NodeReport } from "../report.ts";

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

/** The value of a section in a report. */
type Reported<Name extends keyof NodeReport> = NonNullable<NodeReport[Name]>;

/** The value that a section had some time ago, from which rates are computed. */
interface Earlier<Name extends keyof NodeReport> {
  readonly value: Reported<Name>;
  readonly elapsedMs: number;
}

/** A node's report, together with its catalog entry and what the reader knows about it. */
export interface ObservedNode extends Omit<NodeReport, "catalog"> {
  readonly tags: readonly string[];
  /** The ids of what the node offers according to its catalog entry, by kind of offer. */
  readonly offers: Readonly<Record<string, readonly string[]>>;
  /**
   * Whether the node can be inspected: `open` if it can, `opening` until it first answers,
   * `refused` without the right key, and `silent` if it does not answer.
   */
  readonly access: "opening" | "open" | "refused" | "silent";
  /** The reason why it cannot be inspected. */
  readonly failure?: string | undefined;
  /**
   * The alarms of the node's catalog. The catalog's peers are left out, because there may be
   * thousands.
   */
  readonly catalog?: Pick<Reported<"catalog">, "refused" | "duplicate"> | undefined;
  readonly streamsBefore?: Earlier<"streams"> | undefined;
  readonly groupsBefore?: Earlier<"groups"> | undefined;
}

/** The error codes of nodes that are running but do not let the reader inspect them. */
const refusals: ReadonlySet<string> = new Set<ErrorCode>([
  "NOT_ALLOWED",
  "UNSUPPORTED",
  "OVERLOADED",
]);

/** Returns the `access` value for a node whose inspection failed with this error code. */
export function accessAfter(code: string): "refused" | "silent" {
  return refusals.has(code) ? "refused" : "silent";
}

/** A node that disappeared without leaving gracefully: it crashed, froze or was cut off. */
export type DisappearedNode = Readonly<{ peer: string } & Reported<"disappeared">[string]>;

/**
 * The tags of tools that only observe or benchmark. They come and go, so they do not count as part
 * of the network.
 */
const observerTags: readonly string[] = ["inspector", "cli", "bench"];

/**
 * A network as the checks see it. Observers are left out, but what they report about other nodes is
 * used.
 */
export interface NetworkSnapshot {
  readonly at: number;
  readonly nodes: readonly ObservedNode[];
  /** Peers that offer to produce a stream, by its id. */
  readonly producers: ReadonlyMap<string, readonly string[]>;
  /**
   * Nodes that disappeared and have neither returned nor been replaced, in the order of their
   * disappearance.
   */
  readonly gone: readonly DisappearedNode[];
  /** The times at which nodes disappeared, by name, or by peer id for nodes without a name. */
  readonly departures: ReadonlyMap<string, readonly number[]>;
  readonly events: readonly ObservedEvent[];
  /** The name of a peer from its tag `name=…`, or else its shortened id. */
  readonly nameOf: (peer: string) => string;
}

/** Prepares the state of a network for the checks. */
export function snapshotOf({ at, nodes, events = [] }: NetworkState): NetworkSnapshot {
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

/** Returns a peer's name from its `name=…` tag, or the start of its id if it has no such tag. */
export function nameFrom(tags: Iterable<string>, peer: string): string {
  return nameTagOf([...tags])?.slice(5, 45) ?? `${peer.slice(0, 8)}…`;
}

/** Replaces the ids of peers in a text by their names. */
export function withNames({ nameOf }: NetworkSnapshot, text: string): string {
  return text.replaceAll(/\b[0-9a-f]{64}\b(?:#[0-9a-f]+)?/g, (id) => nameOf(id.slice(0, 64)));
}

/**
 * Returns a node's role, which is its first tag that is not of the form `key=value`, or `node` if
 * there is none.
 */
export function roleFrom(tags: Iterable<string>): string {
  return [...tags].find((tag) => tag !== "" && !tag.includes("="))?.slice(0, 24) ?? "node";
}

/**
 * Returns true for a tool that only observes or benchmarks: a node tagged `inspector`, `cli` or
 * `bench`.
 */
export function isObserver({ tags }: { readonly tags: Iterable<string> }): boolean {
  return [...tags].some((tag) => observerTags.includes(tag));
}

function nameTagOf(tags: readonly string[]): string | undefined {
  return tags.find((tag) => tag.startsWith("name=") && tag.length > 5);
}

function findGone(nodes: readonly ObservedNode[]): Pick<NetworkSnapshot, "gone" | "departures"> {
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
  // A named node counts once, even if it was restarted several times with new keys.
  const keyOf = (one: DisappearedNode): string => nameTagOf(one.tags) ?? one.peer;
  const distinct = new Map(all.map((one) => [keyOf(one), one]));
  const departures = new Map<string, number[]>();
  for (const one of all) {
    departures.set(keyOf(one), [...(departures.get(keyOf(one)) ?? []), one.at]);
  }
  const others = [...nodes];
  const aliveAt = lastSignsOfLife(nodes);
  const gone = [...distinct.values()].filter((one) => {
    const failedAfter = Math.max(one.at - noticeMs, aliveAt.get(one.peer) ?? 0);
    const place = others.findIndex((node) => replaces(node, one, failedAfter));
    if (place >= 0) others.splice(place, 1);
    return place < 0;
  });
  return { gone, departures };
}

/** The last time at which any node knew each disappeared peer to be alive, by the reader's clock. */
function lastSignsOfLife(nodes: readonly ObservedNode[]): ReadonlyMap<string, number> {
  const times = new Map<string, number>();
  for (const { disappeared = {}, node, readAt } of nodes) {
    const behindMs = node === undefined || readAt === undefined ? 0 : readAt - node.now;
    for (const [peer, { aliveAt }] of Object.entries(disappeared)) {
      if (aliveAt !== undefined)
        times.set(peer, Math.max(times.get(peer) ?? 0, aliveAt + behindMs));
    }
  }
  return times;
}

/** How long it can take to notice that a node is gone, in milliseconds. Its replacement may start in the meantime. */
const noticeMs = 15_000;

/**
 * True if a node has the name of the node that disappeared. If that had no name, a replacement has the same tags and
 * started after `failedAfter`: a node that ran beside it is a sibling, and the network is still one node short.
 */
function replaces(
  { tags, node, readAt }: ObservedNode,
  gone: DisappearedNode,
  failedAfter: number,
): boolean {
  const name = nameTagOf(gone.tags);
  if (name !== undefined) return tags.includes(name);
  if (node === undefined || readAt === undefined) return false;
  const startedAt = readAt - (node.now - node.startedAt);
  return startedAt > failedAfter && [...tags].sort().join() === [...gone.tags].sort().join();
}

/**
 * Estimates how many items fit into a send queue, assuming that they are as large as the items
 * already in it.
 */
export function queueCapacity(
  { itemsMax, bytesMax }: Pick<ProducedStream["lag"], "itemsMax" | "bytesMax">,
  {
    waitingItems,
    waitingBytes,
  }: Pick<ProducedStream["consumers"][string], "waitingItems" | "waitingBytes">,
): number {
  return Math.min(itemsMax, Math.ceil((bytesMax * waitingItems) / waitingBytes) || itemsMax);
}
