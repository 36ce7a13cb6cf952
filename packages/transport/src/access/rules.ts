import type { NetworkId, PeerId } from "@mosaik/primitives";
import type { TicketLimits } from "./limits.ts";

/**
 * What a rule returns. `true` allows the peer, and so does an object whose `until` is a `Date` in the
 * future. The peer loses its access within a second after that time,
 * unless the rule has extended it by then. `grants` has an effect only in the `admit` rule of a
 * node.
 */
export type PeerDecision =
  | boolean
  | {
      readonly until: Date;
      readonly grants?: readonly TicketGrants[];
      /** @internal Why a further ticket could not be verified. The node reports it, before the valid ticket ends. */
      readonly failure?: unknown;
    };

/** The grants of one ticket. They end when that ticket expires or is revoked, even if the peer has other tickets. */
export interface TicketGrants {
  /** The ticket, as the peer has shown it. */
  readonly ticket: string;
  /** When the ticket expires. */
  readonly until: Date;
  /** Grants such as `read:collection:prices`. Unknown grants are ignored. */
  readonly grants: readonly string[];
  /** The limits that come with the ticket. Default: none. */
  readonly limits?: TicketLimits | undefined;
}

/** A peer with the tickets that it shows. Revoked tickets are left out. */
export interface TicketHolder {
  /** The id of the peer. */
  readonly peer: PeerId;
  /** The id of the network in which the peer shows its tickets. */
  readonly networkId: NetworkId;
  /** Up to 8 tickets, each of at most 8 KiB. */
  readonly tickets: readonly string[];
}

/** A rule that decides about a peer. `Peer` is what the rule is told about it, and `Promised` what it may answer asynchronously. */
export interface Rule<Peer, Promised extends PeerDecision = PeerDecision> {
  (peer: Peer, now: number): PeerDecision | PromiseLike<Promised>;
  /** Describes a risk of this rule. A node logs it when it first uses the rule. */
  readonly warning?: string;
  /** @internal The rules that this rule combines. The gate asks each of them separately. */
  readonly parts?: readonly Rule<Peer>[];
}

/**
 * A rule that decides from a peer's tickets whether it may join the network, produce, consume or
 * call. `jwtTickets()` creates such a rule, and you can write your own for other kinds of tickets.
 * It receives the peer and the current time in milliseconds since 1970.
 *
 * A rule may return a promise of `false` or `{ until }`, but not of a bare `true`. A new or changed
 * peer is refused if that promise rejects or takes longer than 10 seconds. The rule is asked again
 * every 15 seconds, and if it fails then, the peer stays up to the `until` of its last answer. A rule
 * that reads the cluster's own store needs a distant `until` for the data nodes.
 */
export type TicketRule = Rule<TicketHolder, Exclude<PeerDecision, true>>;

/** A {@link TicketRule} that always returns a promise, so that your own asynchronous rule can pass its answer on. */
export interface AsyncTicketRule {
  (peer: TicketHolder, now: number): Promise<Exclude<PeerDecision, true>>;
  /** Describes a risk of this rule. A node logs it when it first uses the rule. */
  readonly warning?: string;
}

/**
 * Returns when a rule's answer expires, in milliseconds since 1970. It returns 0 for a refusal, and
 * `undefined` if the answer is not a decision.
 */
export function endOf(answer: unknown): number | undefined {
  if (answer === true) return Number.POSITIVE_INFINITY;
  if (answer === false) return 0;
  if (typeof answer !== "object" || answer === null || !("until" in answer)) return undefined;
  const { until } = answer;
  return until instanceof Date && !Number.isNaN(until.getTime()) ? until.getTime() : undefined;
}
