import type { ErrorCode } from "@mosaik/primitives";
import type { ProducedStream } from "@mosaik/streams";
import type { EventFact } from "@mosaik/transport/advanced";
import type { NodeReport } from "../report.ts";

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
  /** Ids by kind of offer, from its catalog entry. */
  readonly offers: Readonly<Record<string, readonly string[]>>;
  /** `opening` until it answers; `refused` without the right key; `silent` if it does not answer. */
  readonly access: "opening" | "open" | "refused" | "silent";
  /** The reason why it cannot be inspected. */
  readonly failure?: string | undefined;
  /** The alarms of its catalog. The peers in it are not needed, and there may be thousands. */
  readonly catalog?: Pick<Reported<"catalog">, "refused" | "duplicate"> | undefined;
  readonly streamsBefore?: Earlier<"streams"> | undefined;
  readonly groupsBefore?: Earlier<"groups"> | undefined;
}

/** Codes of errors of nodes that run, and do not let the reader inspect them. */
const refusals: ReadonlySet<string> = new Set<ErrorCode>([
  "NOT_ALLOWED",
  "UNSUPPORTED",
  "OVERLOADED",
]);

/** The `access` to a node that cannot be inspected, by the code of the error. */
export function accessAfter(code: string): "refused" | "silent" {
  return refusals.has(code) ? "refused" : "silent";
}

/** A node that disappeared without a leave message. */
export type DisappearedNode = Readonly<{ peer: string } & Reported<"disappeared">[string]>;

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
  { itemsMax, bytesMax }: Pick<ProducedStream["lag"], "itemsMax" | "bytesMax">,
  {
    waitingItems,
    waitingBytes,
  }: Pick<ProducedStream["consumers"][string], "waitingItems" | "waitingBytes">,
): number {
  return Math.min(itemsMax, Math.ceil((bytesMax * waitingItems) / waitingBytes) || itemsMax);
}
