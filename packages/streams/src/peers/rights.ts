// The rights on a stream. The node's gate decides who holds them.
import type { PeerInfo, PeerRule } from "@mosaik/discovery";
import type { Logger } from "@mosaik/primitives";
import type { Gate, Right } from "@mosaik/transport";
import type { StreamIdentity } from "../define-stream.ts";

/** A right whose rule sees the catalog entry of a peer. */
export type PeerRight = Right<PeerInfo>;

/** Tells whether one peer holds a right. */
export type Holds = (right: PeerRight) => boolean;

/** The rights on a stream, with the defaults that `StreamPolicy` describes. */
export class StreamRights {
  /** The right to send items. */
  readonly produce: PeerRight;
  /** The right to read the stream. */
  readonly consume: PeerRight;
  /** The right to join consumer groups. */
  readonly work: PeerRight;
  /** The rule in the options of a producer, which applies to everyone who gets items from it. */
  readonly local: PeerRight;

  constructor({ allow = {} }: StreamIdentity, log: Logger, local?: PeerRule) {
    this.produce = { rule: allow.produce, log };
    this.consume = { rule: allow.consume, log };
    this.work = { rule: allow.work, log };
    this.local = { rule: local, log };
  }
}

/**
 * Decides on a peer's new request by calling `verdict`. If the decision depends on a rule that has
 * not answered yet, it returns a promise instead. Call the function again when that promise
 * resolves.
 */
export function judge<Verdict>(
  gate: Gate,
  peer: PeerInfo,
  verdict: (holds: Holds) => Verdict,
): Verdict | Promise<void> {
  const pending: (Promise<void> | undefined)[] = [];
  const reached = verdict((right) => {
    if (gate.allows(peer, right, "new")) return true;
    pending.push(gate.pending(peer, right, "new"));
    return false;
  });
  // Once one right is refused, the others are not worth waiting for.
  return pending.includes(undefined) ? reached : (pending[0] ?? reached);
}

/**
 * Returns true if some peers may lack a right. Otherwise, decisions that depend on the right never
 * need a review.
 */
export function isRestricted({ rule }: PeerRight): boolean {
  return rule !== undefined;
}
