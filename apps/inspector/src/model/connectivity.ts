import { DisappearedSection } from "@mosaik/discovery";
import { StreamsSection } from "@mosaik/streams";
import {
  ConnectionsSection,
  DialsSection,
  NodeSection,
  ReachabilitySection,
  RefusalsSection,
} from "@mosaik/transport/advanced";
import { type ConnectivityCause, explainDisconnect, type NodeReport } from "mosaik/operations";
import { type Snapshot, sectionOf } from "./snapshot.ts";

/** The first pages of catalogs, by the id of their node. No snapshot has them, since each names all nodes. */
type Catalogs = ReadonlyMap<string, NonNullable<NodeReport["catalog"]>>;

/** Explains why two peers are not connected, based on their diagnostics. */
export function explainConnectivity(
  snapshot: Snapshot,
  one: string,
  two: string,
  catalogs: Catalogs,
): readonly ConnectivityCause[] {
  return explainDisconnect(reportOf(snapshot, one, catalogs), reportOf(snapshot, two, catalogs));
}

function reportOf(snapshot: Snapshot, id: string, catalogs: Catalogs): NodeReport {
  const peer = snapshot.peers.get(id);
  const page = catalogs.get(id);
  return {
    peer: id,
    readAt: peer?.sections.get(NodeSection.name)?.at,
    node: sectionOf(peer, NodeSection),
    connections: sectionOf(peer, ConnectionsSection),
    dials: sectionOf(peer, DialsSection),
    reachability: sectionOf(peer, ReachabilitySection),
    refusals: sectionOf(peer, RefusalsSection),
    streams: sectionOf(peer, StreamsSection),
    catalog: page?.next === undefined ? page : undefined, // the other may be on a later page
    disappeared: sectionOf(peer, DisappearedSection),
  };
}
