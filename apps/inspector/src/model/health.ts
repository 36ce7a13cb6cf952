import { DisappearedSection, discoveryMetrics } from "@mosaik/discovery";
import { GroupsSection } from "@mosaik/groups";
import { ClientSection, DataNodeSection } from "@mosaik/store";
import { RetainedStreamsSection } from "@mosaik/store/history";
import { StreamsSection } from "@mosaik/streams";
import {
  ConnectionsSection,
  DialsSection,
  MetricsSection,
  NodeSection,
} from "@mosaik/transport/advanced";
import { accessAfter, type NetworkState, type ObservedNode } from "mosaik/internal";
import type { NodeEvent } from "./fact.ts";
import { tagsOf } from "./identity.ts";
import { earlierOf, type Peer, type Snapshot, sectionOf } from "./snapshot.ts";

/** The state of the network in the form in which its health is assessed. */
export function networkStateOf(snapshot: Snapshot, events: readonly NodeEvent[]): NetworkState {
  return { at: snapshot.at, nodes: [...snapshot.peers.values()].map(observedNode), events };
}

function observedNode(peer: Peer): ObservedNode {
  const { id, entry, access } = peer;
  return {
    peer: id,
    tags: tagsOf(peer),
    offers: entry?.offers ?? {},
    access: accessOf(peer),
    failure: access?.state === "failed" ? access.why : undefined,
    ...promptReport(peer),
    dataNode: sectionOf(peer, DataNodeSection),
    dataClient: sectionOf(peer, ClientSection),
    disappeared: sectionOf(peer, DisappearedSection),
    connections: sectionOf(peer, ConnectionsSection),
    dials: sectionOf(peer, DialsSection),
    catalog: catalogOf(peer),
    streams: sectionOf(peer, StreamsSection),
    streamsBefore: earlierOf(peer, StreamsSection),
    groups: sectionOf(peer, GroupsSection),
    groupsBefore: earlierOf(peer, GroupsSection),
    histories: sectionOf(peer, RetainedStreamsSection),
  };
}

/**
 * The report of a node about itself, and the time at which it was read. Of the last two, it is the one
 * that arrived with less delay: a page that was busy reads late, and the clocks would seem to differ.
 */
function promptReport(peer: Peer): Pick<ObservedNode, "node" | "readAt"> {
  const node = sectionOf(peer, NodeSection);
  const readAt = peer.sections.get(NodeSection.name)?.at;
  if (node === undefined || readAt === undefined) return {};
  const { value: before, elapsedMs = 0 } = earlierOf(peer, NodeSection) ?? {};
  const isSame = before?.startedAt === node.startedAt;
  const isLate = isSame && before.now - (readAt - elapsedMs) > node.now - readAt;
  return isLate ? { node: before, readAt: readAt - elapsedMs } : { node, readAt };
}

/** The alarms of the catalog, from metrics: the catalog itself is large. */
function catalogOf(peer: Peer): ObservedNode["catalog"] {
  const metrics = sectionOf(peer, MetricsSection) ?? {};
  const isCopied = metrics[discoveryMetrics.duplicates.name]?.numbers[""] === 1;
  const refused = metrics[discoveryMetrics.refused.name]?.numbers ?? {};
  return { refused, ...(isCopied && { duplicate: [] }) };
}

function accessOf({ access }: Peer): ObservedNode["access"] {
  if (access?.state !== "failed") return access?.state ?? "opening";
  if (access.code === "INTERNAL") return "opening"; // this page failed, not the node
  return accessAfter(access.code);
}

/**
 * The clock difference between a node and the inspector, ms, without the network latency. Positive
 * if the node is ahead.
 */
export function driftOf(snapshot: Snapshot, id: string): number | undefined {
  const peer = snapshot.peers.get(id);
  const held = peer?.sections.get(NodeSection.name);
  const reported = sectionOf(peer, NodeSection);
  return held === undefined || reported === undefined ? undefined : reported.now - held.at;
}
