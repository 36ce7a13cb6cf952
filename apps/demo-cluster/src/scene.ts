import type { PeerEntry, PeerId } from "mosaik";
import type { ClusterView } from "./cluster-view.ts";
import { type Role, type Status, tagsOf } from "./contract.ts";

// Fixtures for unit tests of the view and the expectations.

/** The id of the peer of a number. */
export function peerNumber(number: number): PeerId {
  return number.toString(16).padStart(8, "0").padEnd(64, "a") as PeerId; // it has the form of one
}

/** A catalog entry of a peer. */
export function entryOf(peer: PeerId, role: Role, name: string): PeerEntry {
  return {
    peer,
    tags: new Set(tagsOf(role, name)),
    addresses: [],
    offers: new Map(),
    tickets: [],
    at: new Date(0),
    version: { epoch: 1, sequence: 1 },
  } as unknown as PeerEntry; // the network's id does not matter here
}

/** An input or output with everything usual. */
export function subscribed(
  stream: string,
  peer: PeerId,
  figures: Partial<Status["inputs"][number]> = {},
): Status["inputs"][number] {
  return { stream, peer, items: 0, dropped: 0, ...figures };
}

/** A status that knows some peers. */
export function statusWith(peers: readonly PeerId[], status: Partial<Status> = {}): Status {
  return {
    at: 1_000,
    peers: [...peers],
    inputs: [],
    outputs: [],
    offered: 0,
    audit: { items: 0, gaps: 0, lost: 0, disorder: 0 },
    ...status,
  };
}

/** A node of a scene. */
export interface Player {
  readonly role: Role;
  readonly name: string;
}

/** Puts nodes into a view, each of which knows all the others; returns their ids in order. */
export function settle(view: ClusterView, players: readonly Player[]): PeerId[] {
  const peers = players.map((_, index) => peerNumber(index + 1));
  for (const [index, player] of players.entries()) {
    const peer = peers[index];
    if (peer === undefined) continue;
    view.discovered(entryOf(peer, player.role, player.name));
    view.reported(peer, statusWith(peers.filter((other) => other !== peer)));
  }
  return peers;
}
