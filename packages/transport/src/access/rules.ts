import type { NetworkId, PeerId } from "@mosaik/primitives";

/**
 * A rule's decision about a peer. Only `true` allows the peer, or an object whose `until` is in the future, in
 * milliseconds since 1970. What the peer was allowed ends within a second after that time, unless the rule has allowed
 * more by then. `grants` counts only in the decisions of a node's `admit` rule.
 */
export type PeerDecision =
  | boolean
  | { readonly until: number; readonly grants?: readonly TicketGrants[] };

/** The grants of one ticket. They end when that ticket expires or is revoked, even if the peer has other tickets. */
export interface TicketGrants {
  /** The ticket, as the peer has shown it. */
  readonly ticket: string;
  /** When the ticket expires, in milliseconds since 1970. */
  readonly until: number;
  /** Grants such as `read:collection:prices`. Unknown ones are ignored. */
  readonly grants: readonly string[];
}

/** A peer with the tickets that it shows. Revoked tickets are left out. */
export interface TicketHolder {
  readonly peer: PeerId;
  /** The network in which the peer shows them. */
  readonly network: NetworkId;
  /** At most 8, of at most 8 KiB each. */
  readonly tickets: readonly string[];
}

/** A rule about peers, of which it may know more than their tickets. */
export interface Rule<Peer> {
  (peer: Peer, now: number): PeerDecision | PromiseLike<PeerDecision>;
  /** A risk of the rule, which a node logs when it begins to use it. */
  readonly warning?: string;
}

/**
 * A rule that decides by a peer's tickets whether it may join the network, produce, consume or call. `jwtTickets()`
 * makes one; any other check of tickets implements the same interface. It may answer with a promise: until that
 * resolves, and if it takes longer than 10 seconds, the peer is refused. `now` is the wall-clock time of the node, in
 * milliseconds since 1970.
 */
export type TicketRule = Rule<TicketHolder>;

/** When a rule's answer ends, in wall-clock milliseconds: 0 for a refusal, `undefined` if it is not a decision. */
export function endOf(answer: unknown): number | undefined {
  if (answer === true) return Number.POSITIVE_INFINITY;
  if (answer === false) return 0;
  if (typeof answer !== "object" || answer === null || !("until" in answer)) return undefined;
  const { until } = answer;
  return typeof until === "number" && !Number.isNaN(until) ? until : undefined;
}
