import { NodeSection } from "@mosaik/transport";
import {
  accessAfter,
  type ComparedReport,
  type ObservedNode,
  reportSections,
} from "mosaik/internal";
import { tagsOf } from "./identity.ts";
import { earlierOf, type Peer, type Snapshot, sectionOf } from "./snapshot.ts";

/** Cached by peer, because a new snapshot shares the peers that have not changed. */
const observed = new WeakMap<Peer, ObservedNode>();

/** The peers of a snapshot, in the form from which groups, streams and the verdict are derived. */
export function observedNodesOf({ peers }: Snapshot): ObservedNode[] {
  return [...peers.values()].map((peer) => {
    const node = observed.get(peer) ?? observe(peer);
    observed.set(peer, node);
    return node;
  });
}

function observe(peer: Peer): ObservedNode {
  const { entry, access } = peer;
  return {
    ...reportOf(peer),
    tags: tagsOf(peer),
    role: entry?.role,
    offers: entry?.offers ?? {},
    hasNoAddress: entry?.addresses.length === 0,
    access: accessOf(peer),
    failure: access?.state === "failed" ? access.why : undefined,
    failureCode: access?.state === "failed" ? access.code : undefined,
  };
}

/** The report of a peer, put together from the sections that have arrived. */
export function reportOf(peer: Peer): ComparedReport {
  const now = reportSections.map(({ field, section }) => [field, sectionOf(peer, section)]);
  const earlier = reportSections.map(({ field, section }) => [field, earlierOf(peer, section)]);
  return {
    peer: peer.id,
    ...Object.fromEntries(now),
    ...promptReport(peer),
    earlier: Object.fromEntries(earlier),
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
  return isLate
    ? { node: before, readAt: new Date(readAt - elapsedMs) }
    : { node, readAt: new Date(readAt) };
}

function accessOf({ access }: Peer): ObservedNode["access"] {
  if (access?.state !== "failed") return access?.state ?? "opening";
  if (access.code === "INTERNAL") return "opening"; // this page failed, not the node
  return accessAfter(access.code);
}
