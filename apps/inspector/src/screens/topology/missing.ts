// A page that was opened after a crash knows the streams, topics and served functions of the missing node, but not
// its queues or consumer groups. An arrow is dotted and says "broken" if no running node is left on it.

import { GroupsSection } from "@mosaik/groups/internal";
import type { Peer } from "../../model/snapshot.ts";
import { View } from "../../model/view.ts";
import type { End, Flow } from "./flows.ts";

/**
 * How long a node that has gone stays in the drawing although it does not count as missing, in milliseconds. The other
 * nodes report a crash a moment after it has left the catalog, and the drawing would otherwise jump twice.
 */
const lingerMs = 3_000;

/** The flows of a network together with the last known flows of its missing nodes, which are marked as broken. */
export function flowsWithMissing(view: View, flowsOf: (view: View) => Flow[]): Flow[] {
  const { snapshot } = view;
  const missing = new Map(view.missing.map((peer) => [peer.id, peer]));
  // This page knows more about a node that it has inspected than the catalog does.
  const remembered = snapshot.departed
    .filter(({ id, leftAt }) => missing.has(id) || snapshot.at - leftAt < lingerMs)
    .filter(({ sections }) => sections.size > 0)
    .map(lastKnown);
  const absent = [...missing.values(), ...remembered].filter(({ id }) => !snapshot.peers.has(id));
  const live = flowsOf(view);
  const peers = new Map([...snapshot.peers, ...absent.map((peer) => [peer.id, peer] as const)]);
  const all = absent.length === 0 ? live : flowsOf(new View({ ...snapshot, peers }, []));
  // The backlog of a channel is what the running nodes say about it.
  const current = new Map(live.flatMap(({ from, to }) => [from, to]).map((end) => [end.id, end]));
  const mark = (end: End): End => {
    if (end.kind !== "node") return current.get(end.id) ?? end;
    return missing.has(end.id) ? { ...end, state: "missing" } : end;
  };
  return all.map((flow) => {
    const [from, to] = [mark(flow.from), mark(flow.to)];
    if (!isMissing(from) && !isMissing(to)) return { ...flow, from, to };
    return { ...flow, from, to, counters: undefined, perSecond: undefined, isBroken: true };
  });
}

/** True for a node that has disappeared, or that its group has lost. */
export function isMissing(end: End): boolean {
  return end.kind === "node" && end.state === "missing";
}

/** A node with its last reports, but without rates, and without its groups: only running members know who leads now. */
function lastKnown(peer: Peer): Peer {
  const sections = [...peer.sections]
    .filter(([name]) => name !== GroupsSection.name)
    .map(([name, section]) => [name, { ...section, before: undefined }] as const);
  return { ...peer, access: undefined, sections: new Map(sections) };
}
