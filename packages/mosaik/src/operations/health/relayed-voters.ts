import { relayOf } from "@mosaik/transport/internal";
import type { ObservedGroup } from "../snapshot/groups.ts";
import type { NetworkSnapshot } from "../snapshot/network-snapshot.ts";
import type { ObservedNode } from "../snapshot/observed-node.ts";

/** Two voters of a group whose connection runs through a relay. */
export interface RelayedVoters {
  readonly ends: readonly [ObservedNode, ObservedNode];
  readonly relay: string;
  /** True if they could connect again through another relay. */
  readonly hasSpareRelay: boolean;
  /** The age of the connection, in milliseconds. */
  readonly ageMs: number;
}

/** Finds the pairs of a group's voters that have no direct connection. */
export function relayedVotersOf({ nodes }: NetworkSnapshot, group: ObservedGroup): RelayedVoters[] {
  const peers = new Set(
    Object.values(group.best.members).flatMap(({ peer, voting }) => (voting ? [peer] : [])),
  );
  const voters = nodes.filter(({ peer }) => peers.has(peer));
  return voters.flatMap((one, at) =>
    voters
      .slice(at + 1)
      .flatMap((other) => asSeenBy(one, other, nodes) ?? asSeenBy(other, one, nodes) ?? []),
  );
}

function asSeenBy(
  one: ObservedNode,
  other: ObservedNode,
  nodes: readonly ObservedNode[],
): RelayedVoters | undefined {
  const connection = one.connections?.[other.peer];
  if (connection?.path !== "relay" || one.node === undefined) return undefined;
  const relay = relayOf(connection.address);
  if (relay === undefined) return undefined;
  const hasSpareRelay = nodes.some(
    (spare) => spare.peer !== relay && (canRelay(spare, one, other) || canRelay(spare, other, one)),
  );
  return { ends: [one, other], relay, hasSpareRelay, ageMs: one.node.now - connection.since };
}

/** True if `from` is connected to a relay that carries the traffic of groups, and `to` has a reservation there. */
function canRelay({ peer, relay }: ObservedNode, from: ObservedNode, to: ObservedNode): boolean {
  if (relay === undefined || relay.isLimited || from.connections?.[peer]?.path !== "direct")
    return false;
  return to.node?.addresses.some((address) => relayOf(address) === peer) ?? false;
}
