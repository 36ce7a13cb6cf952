// What is down must not look as if it had never existed. This file finds what only absent nodes have provided.
import { dataNodeOffer } from "@mosaik/store/internal";
import { spacesOffered } from "mosaik/internal";
import { observedNodesOf } from "./reports.ts";
import { View } from "./view.ts";

/** A data node that is known, but does not run or does not answer. */
export interface AbsentDataNode {
  readonly peer: string;
  /** A `silent` node is still in the catalog, and one that has `left` was not reported as missing. */
  readonly state: "missing" | "silent" | "left";
  /** When it went, in milliseconds since 1970. */
  readonly at: number | undefined;
  readonly spaces: readonly string[];
}

/** The data nodes that are down. One that has left counts only while no other runs, because it may have been replaced. */
export function absentDataNodesIn({ snapshot, health }: View): AbsentDataNode[] {
  const present = observedNodesOf(snapshot).filter(isDataNode);
  const found = new Map<string, AbsentDataNode>();
  for (const { id: peer, entry, leftAt: at } of present.length === 0 ? snapshot.departed : []) {
    if (entry !== undefined && isDataNode(entry))
      found.set(peer, { peer, state: "left", at, spaces: spacesOffered(entry) });
  }
  for (const node of health.missing.filter(isDataNode)) {
    const { peer, at } = node;
    found.set(peer, { peer, state: "missing", at: at.getTime(), spaces: spacesOffered(node) });
  }
  for (const node of present) {
    const { peer, access, failureCode } = node;
    if (access === "silent" && failureCode !== "UNSUPPORTED")
      found.set(peer, { peer, state: "silent", at: undefined, spaces: spacesOffered(node) });
  }
  return [...found.values()];
}

/** True if the network has had data nodes, and none of them runs and answers now. */
export function isStoreDown(view: View): boolean {
  const nodes = observedNodesOf(view.snapshot);
  const absent = new Set(absentDataNodesIn(view).map(({ peer }) => peer));
  if (nodes.some((node) => isDataNode(node) && !absent.has(node.peer))) return false;
  // The nodes forget a crash after an hour, and never report a graceful stop. A client that was served is proof enough.
  const wasServed = nodes.some(({ dataClient: used }) => used && used.reads + used.writes > 0);
  return absent.size > 0 || wasServed;
}

/** True if the catalog has a data node, whether or not it can be inspected. */
export function isDataNodeOffered({ snapshot }: View): boolean {
  return observedNodesOf(snapshot).some(isDataNode);
}

function isDataNode({ offers }: { readonly offers: object }): boolean {
  return dataNodeOffer.kind in offers;
}

/** The missing nodes that have produced a stream. */
export function missingProducersOf({ health }: View, stream: string): string[] {
  const missing = health.missing.filter(({ offers }) =>
    offers["stream.producer"]?.includes(stream),
  );
  return missing.map(({ peer }) => peer);
}

/** A stream or a function all of whose nodes have disappeared. */
export interface DownChannel {
  readonly id: string;
  /** The catalog has only the id, so the name is known only if this page has inspected one of the nodes. */
  readonly name: string | undefined;
  readonly peers: readonly string[];
  /** When the last of them disappeared, in milliseconds since 1970. */
  readonly at: number;
}

const offerKinds = {
  streams: ["stream.producer", "stream.consumer"],
  functions: ["function.handler"],
} as const;

/** The streams or the functions that missing nodes have offered, and that no running node offers or reports. */
export function downChannelsIn(view: View, kind: keyof typeof offerKinds): DownChannel[] {
  const { snapshot, health } = view;
  if (health.missing.length === 0) return [];
  const idsOf = (node: { readonly offers: Readonly<Record<string, readonly string[]>> }) =>
    new Set(offerKinds[kind].flatMap((offer) => node.offers[offer] ?? []));
  const running = new Set([
    ...view[kind].map(({ id }) => id),
    ...observedNodesOf(snapshot).flatMap((node) => [...idsOf(node)]),
  ]);
  const offers = health.missing.flatMap((node) => [...idsOf(node)].map((id) => ({ id, node })));
  const peers = new Map(snapshot.departed.map((peer) => [peer.id, peer]));
  const remembered = new View({ ...snapshot, peers }, [])[kind];
  return [...Map.groupBy(offers, ({ id }) => id)]
    .filter(([id]) => !running.has(id))
    .map(([id, its]) => ({
      id,
      name: remembered.find((one) => one.id === id)?.name,
      peers: its.map(({ node }) => node.peer),
      at: Math.max(...its.map(({ node }) => node.at.getTime())),
    }));
}
