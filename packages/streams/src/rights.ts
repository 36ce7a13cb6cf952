// The rights on a stream and on everything derived from it. The node's gate decides who holds them.
import type { PeerInfo, PeerRule } from "@mosaik/discovery";
import type { Logger } from "@mosaik/primitives";
import type { Gate, Right } from "@mosaik/transport";
import type { StreamIdentity } from "./define-stream.ts";

/** A right whose rule sees the catalog entry of a peer. */
export type PeerRight = Right<PeerInfo>;

/** Tells whether one peer holds a right. */
export type Holds = (right: PeerRight) => boolean;

/** The rights on a stream, with the defaults that `StreamPolicy` describes. */
export class StreamRights {
  /** The right to send items and initial states. */
  readonly produce: PeerRight;
  /** The right to read the stream. */
  readonly consume: PeerRight;
  /** The right to join consumer groups. */
  readonly work: PeerRight;
  /** The right to serve the history and to confirm items. */
  readonly retain: PeerRight;
  /** The rule in the options of a producer or a history, which applies to everyone who gets items from it. */
  readonly local: PeerRight;
  readonly #hasRetainRule: boolean;

  constructor({ name, allow = {} }: StreamIdentity, log: Logger, local?: PeerRule) {
    this.produce = { rule: allow.produce, log };
    this.consume = { rule: allow.consume, log };
    this.work = { rule: allow.work, log };
    // Items are not signed, so whoever forwards them can forge them. That takes as much trust as
    // producing them.
    this.retain = { grant: `retain:stream:${name}`, rule: allow.retain ?? allow.produce, log };
    this.local = { rule: local, log };
    this.#hasRetainRule = allow.retain !== undefined;
  }

  /**
   * Returns true if a peer may consume the stream from this node, with its own filter and lag
   * policy.
   */
  mayConsume(holds: Holds): boolean {
    return holds(this.consume) && holds(this.local);
  }

  /**
   * Returns true if a peer may copy all encoded items. Consumers may, and so may keepers that match
   * an explicit `retain` rule.
   */
  mayCopy(holds: Holds): boolean {
    return (
      (holds(this.consume) || (this.#hasRetainRule && holds(this.retain))) && holds(this.local)
    );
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
  let pending: Promise<void> | undefined;
  const reached = verdict((right) => {
    if (gate.allows(peer, right)) return true;
    pending ??= gate.pending(peer, right);
    return false;
  });
  return pending ?? reached;
}

/**
 * Returns true if some peers may lack a right. Otherwise, decisions that depend on the right never
 * need a review.
 */
export function isRestricted(gate: Gate, { grant, rule }: PeerRight): boolean {
  return rule !== undefined || (grant !== undefined && gate.checksGrants);
}

/** The peers from which a reader accepts data that others have produced: the keepers of a stream. */
export class TrustedServers {
  /** False if every peer is trusted. */
  readonly isRestricted: boolean;
  readonly #gate: Gate;
  readonly #right: PeerRight;
  readonly #log: Logger;
  readonly #warning: string;
  #hasWarned = false;

  /**
   * Creates the set of peers that hold `right`. `warning` is logged for the first peer that is
   * refused.
   */
  constructor(gate: Gate, right: PeerRight, log: Logger, warning: string) {
    this.isRestricted = isRestricted(gate, right);
    this.#gate = gate;
    this.#right = right;
    this.#log = log;
    this.#warning = gate.checksGrants ? `${warning}, and the grant "${right.grant}"` : warning;
  }

  /** Returns the keepers that hold the right to retain a stream. */
  static ofHistory(gate: Gate, stream: StreamIdentity, log: Logger): TrustedServers {
    const warning =
      "a node retains this stream without the right to, so its history is not used: it needs to match allow.retain of the stream, which defaults to allow.produce";
    return new TrustedServers(gate, new StreamRights(stream, log).retain, log, warning);
  }

  /** True if a peer that offers the data is trusted. */
  includes(peer: PeerInfo): boolean {
    if (!this.isRestricted || this.#gate.stillAllows(peer, this.#right)) return true;
    if (!this.#hasWarned && !this.isUndecided(peer)) {
      this.#hasWarned = true;
      this.#log.warn(this.#warning, { peer: peer.peer });
    }
    return false;
  }

  /** True while a rule has not decided about a peer that {@link includes} has refused. */
  isUndecided(peer: PeerInfo): boolean {
    return this.#gate.pending(peer, this.#right) !== undefined;
  }

  /** Calls `review` whenever the trusted peers may have changed, until the result is disposed of. */
  onReview(review: () => void): Disposable | undefined {
    return this.isRestricted ? this.#gate.onReview(review) : undefined;
  }
}
