import { DisappearedSection } from "@mosaik/discovery/diagnostics";
import { type ConnectivityCause, explainDisconnect } from "@mosaik/operations";
import { StreamsSection } from "@mosaik/streams/diagnostics";
import {
  ConnectionsSection,
  DialsSection,
  NodeSection,
  ReachabilitySection,
  RefusalsSection,
} from "@mosaik/transport/diagnostics";
import { type Snapshot, sectionOf } from "./snapshot.ts";

type PeerReport = Parameters<typeof explainDisconnect>[0];

/** The first pages of catalogs, by the id of their node. No snapshot has them, since each names all nodes. */
type Catalogs = ReadonlyMap<
  string,
  NonNullable<PeerReport["catalog"]> & { readonly next?: string | undefined }
>;

/** Explains why two peers are not connected, based on their diagnostics. */
export function explainConnectivity(
  snapshot: Snapshot,
  one: string,
  two: string,
  catalogs: Catalogs,
): readonly ConnectivityCause[] {
  return explainDisconnect(reportOf(snapshot, one, catalogs), reportOf(snapshot, two, catalogs));
}

function reportOf(snapshot: Snapshot, id: string, catalogs: Catalogs): PeerReport {
  const peer = snapshot.peers.get(id);
  const page = catalogs.get(id);
  const reported = {
    node: sectionOf(peer, NodeSection),
    connections: sectionOf(peer, ConnectionsSection),
    dials: sectionOf(peer, DialsSection),
    reachability: sectionOf(peer, ReachabilitySection),
    refusals: sectionOf(peer, RefusalsSection),
    streams: sectionOf(peer, StreamsSection),
    catalog: page?.next === undefined ? page : undefined, // the other may be on a later page
    disappeared: sectionOf(peer, DisappearedSection),
  };
  const held = peer?.sections.get(NodeSection.name);
  const known = Object.entries(reported).filter(([, value]) => value !== undefined);
  const readAt = held === undefined ? {} : { readAt: held.at };
  return { peer: id, ...readAt, ...Object.fromEntries(known) };
}
