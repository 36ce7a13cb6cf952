import { ConnectionsSection } from "@mosaik/transport/advanced";
import type { ObservedGroup, ObservedStream } from "mosaik/internal";
import { type Snapshot, sectionOf } from "./snapshot.ts";

/** Kinds of edges between peers. */
export const edgeKinds = ["stream", "group", "gossip", "connection"] as const;
/** One of the {@link edgeKinds}. */
export type EdgeKind = (typeof edgeKinds)[number];

/** An edge between two peers. Edges of streams have a direction; others have the lower id first. */
export interface Edge {
  readonly kind: EdgeKind;
  readonly from: string;
  readonly to: string;
  /** Name of the stream or group. */
  readonly of: string;
  readonly relayed: boolean;
  readonly rttMs: number | undefined;
  readonly itemsPerSecond: number | undefined;
  /** True if the edge is only inferred from offers in the catalog. */
  readonly inferred: boolean;
}

const plainEdge = {
  of: "",
  relayed: false,
  rttMs: undefined,
  itemsPerSecond: undefined,
  inferred: false,
};
const gossip = /^\/mosaik\/discovery\/gossip\//;

/** All edges between the peers of a snapshot. */
export function edgesOf(
  snapshot: Snapshot,
  streams: readonly ObservedStream[],
  groups: readonly ObservedGroup[],
): Edge[] {
  return [
    ...streamEdges(snapshot, streams),
    ...groupEdges(snapshot, groups),
    ...connectionEdges(snapshot),
  ];
}

function connectionEdges(snapshot: Snapshot): Edge[] {
  const edges = new Map<string, Edge>();
  for (const peer of snapshot.peers.values()) {
    for (const [other, reported] of Object.entries(sectionOf(peer, ConnectionsSection) ?? {})) {
      if (!snapshot.peers.has(other)) continue;
      const [from, to] = peer.id < other ? [peer.id, other] : [other, peer.id];
      const neighbours = Object.entries(reported.protocols).some(
        ([protocol, { links }]) => gossip.test(protocol) && links > 0,
      );
      const known = edges.get(`${from} ${to}`);
      const kind = neighbours || known?.kind === "gossip" ? "gossip" : "connection";
      const relayed = reported.path === "relay";
      edges.set(`${from} ${to}`, { ...plainEdge, kind, from, to, relayed, rttMs: reported.rttMs });
    }
  }
  return [...edges.values()];
}

function streamEdges(snapshot: Snapshot, streams: readonly ObservedStream[]): Edge[] {
  const reported = streams.flatMap(({ id, name, subscriptions }) =>
    subscriptions.map(({ producer: from, consumer: to, itemsPerSecond }) => ({
      ...plainEdge,
      kind: "stream" as const,
      id,
      from,
      to,
      of: name,
      itemsPerSecond,
    })),
  );
  return [
    ...reported.filter(({ from, to }) => isThere(snapshot, from, to)),
    ...inferredEdges(snapshot, streams),
  ];
}

/** Infers subscriptions from catalog offers, for peers that cannot be inspected. */
function inferredEdges(snapshot: Snapshot, streams: readonly ObservedStream[]): Edge[] {
  const names = new Map(streams.map(({ id, name }) => [id, name]));
  const dark = [...snapshot.peers.values()].filter(({ access }) => access?.state !== "open");
  const offering = (kind: string, id: string) =>
    [...snapshot.peers.values()].filter(({ entry }) => entry?.offers[kind]?.includes(id));
  return dark.flatMap(({ id: from, entry }) =>
    (entry?.offers["stream.producer"] ?? []).flatMap((stream) =>
      offering("stream.consumer", stream)
        .filter(({ id, access }) => id !== from && access?.state !== "open")
        .map(({ id: to }) => ({
          ...plainEdge,
          kind: "stream" as const,
          from,
          to,
          of: names.get(stream) ?? stream.slice(0, 8),
          inferred: true,
        })),
    ),
  );
}

function groupEdges(snapshot: Snapshot, groups: readonly ObservedGroup[]): Edge[] {
  return groups.flatMap(({ name, members, leader }) =>
    members
      .filter(({ peer, bonded }) => bonded && leader !== undefined && peer !== leader)
      .map(({ peer, own }) => ({
        ...plainEdge,
        kind: "group" as const,
        from: own?.source?.split("#")[0] ?? leader ?? "", // an observer receives entries from its source
        to: peer,
        of: name,
      }))
      .filter(({ from, to }) => isThere(snapshot, from, to)),
  );
}

function isThere({ peers }: Snapshot, from: string, to: string): boolean {
  return from !== to && peers.has(from) && peers.has(to);
}
