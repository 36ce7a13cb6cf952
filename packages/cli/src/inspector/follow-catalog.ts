import type { PeerEntry } from "@mosaik/discovery";
import type { PeerId } from "@mosaik/primitives";
import { every } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import { isTrusted, trustedOffers } from "mosaik/internal";
import type { InspectorNode } from "./procedure.ts";
import type { CatalogNews } from "./wire.ts";

/**
 * How long an unreachable peer stays visible, in milliseconds. This node itself may be the one that is cut off, and its
 * connections do not all close at the same time.
 */
const heldMs = 3_000;
/** A node that has heard no peer for this many milliseconds counts as cut off. Its connections may last longer. */
const silentMaxMs = 3_000;
const checkEveryMs = 500;

/**
 * Reports a node's catalog, its changes, and whether the node can reach any other node, until
 * `signal` aborts. A peer that leaves gracefully is reported as gone at once. An unreachable peer
 * is reported only while this node hears from other peers, because a node that is cut off finds
 * everybody unreachable.
 */
export async function followCatalog(
  node: InspectorNode,
  tell: (news: CatalogNews) => void,
  signal: AbortSignal,
): Promise<void> {
  /** For each peer that was reported, whether its offers as a data node were accepted. */
  const known = new Map<PeerId, boolean>();
  const missing = new Map<PeerId, { readonly reason: string; readonly since: number }>();
  let aloneAt = Number.NEGATIVE_INFINITY;
  let ownEntry = node.discovery.catalog.value.me;

  const enter = (signed: PeerEntry): void => {
    const { peer, tags, role, addresses, at } = signed;
    known.set(peer, isTrusted(node, signed));
    missing.delete(peer);
    const offered = trustedOffers(node, signed);
    const entry = {
      tags: [...tags],
      ...(role !== undefined && { role }),
      addresses: [...addresses],
      offers: offered,
      signedAt: at.getTime(),
    };
    tell({ kind: "entry", peer, entry });
  };
  const depart = (peer: PeerId, reason: string): void => {
    known.delete(peer);
    if (reason === "left") tell({ kind: "left", peer, reason });
    else missing.set(peer, { reason, since: systemClock.monotonic() });
  };
  const readAll = (): void => {
    const { peers, me } = node.discovery.catalog.value;
    for (const peer of known.keys())
      if (peer !== me.peer && !peers.has(peer)) depart(peer, "unnoticed");
    for (const entry of [me, ...peers.values()]) enter(entry);
  };
  const check = (): void => {
    const now = systemClock.monotonic();
    const { me, peers } = node.discovery.catalog.value;
    // Discovery has no event for a change of the node's own entry.
    if (me !== ownEntry) enter(me);
    ownEntry = me;
    // A ticket is verified, expires or is revoked without any change of the catalog.
    for (const entry of peers.values())
      if (known.get(entry.peer) === !isTrusted(node, entry)) enter(entry);
    const connections = [...node.connections.value.values()];
    // An application that is its own data node may be the whole network.
    const isAlone =
      node.dataNode === undefined && !connections.some(({ silentMs }) => silentMs < silentMaxMs);
    if (isAlone) aloneAt = now;
    tell({ kind: "reach", reach: isAlone ? "no-nodes" : "connected" });
    for (const [peer, { reason, since }] of missing) {
      if (now - Math.max(since, aloneAt) < heldMs) continue;
      missing.delete(peer);
      tell({ kind: "left", peer, reason });
    }
  };

  const events = node.discovery.events({ signal });
  readAll();
  check();
  const stopChecking = every(systemClock, checkEveryMs, check);
  try {
    for await (const event of events) {
      if (event.kind === "lagged") readAll();
      else if (event.kind === "departed") depart(event.entry.peer, event.reason);
      else enter(event.entry);
    }
  } finally {
    stopChecking();
  }
}
