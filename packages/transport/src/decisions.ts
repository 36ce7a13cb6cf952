import {
  type Clock,
  detached,
  every,
  isPromise,
  type LogFacts,
  type Logger,
  OncePerTurn,
  type PeerId,
  TokenBucket,
} from "@mosaik/primitives";
import { endOf, type Rule, type TicketHolder } from "./access/rules.ts";
import { decidingMsMax, decisionsMax, reviewIntervalMs, ruleReports } from "./config.ts";

/** A peer about which a rule decides, with the version of what it says about itself: the latest counts. */
export interface DecidedPeer extends TicketHolder {
  readonly version: { readonly epoch: number; readonly sequence: number };
}

/** The answer of an asynchronous rule about one peer. */
interface Decision {
  /** The version that the rule was asked about. A revoked ticket is missing without a new one. */
  readonly version: DecidedPeer["version"];
  readonly tickets: number;
  /** End of what is allowed, wall-clock ms; 0 if nothing is. While the rule is asked again, its last answer. */
  until: number;
  /** Resolves when the rule has answered; `undefined` if it has. */
  pending: Promise<void> | undefined;
}

/**
 * The decisions of a rule about peers, for code that needs an answer at once.
 *
 * Invariants:
 * 1. Anything but a yes refuses: a pending answer, an error, a time that has passed, any other value.
 * 2. A peer that is allowed stays so while the rule is asked about its changed entry.
 */
export class Decisions<Peer extends DecidedPeer> {
  readonly #rule: Rule<Peer>;
  readonly #clock: Clock;
  readonly #review: () => void;
  readonly #report: (message: string, facts: LogFacts) => void;
  /** The answers of an asynchronous rule, the oldest first. */
  readonly #decisions = new Map<PeerId, Decision>();
  readonly #isOfCall: boolean;
  readonly #stopReviews: () => void;
  /** One review for all answers that arrive in a turn of the event loop. */
  readonly #nextReview: OncePerTurn;
  #isClosed = false;

  constructor(
    rule: Rule<Peer>,
    init: {
      readonly clock: Clock;
      /** Called twice a second, and after an asynchronous answer: decisions may have changed. */
      readonly review: () => void;
      /** Gets the faults of the rule. */
      readonly log: Pick<Logger, "error">;
      /**
       * True for the rule of a single call. What it throws is thrown, otherwise it is reported. There are no regular
       * reviews, so that it need not be closed.
       */
      readonly isOfCall?: boolean;
    },
  ) {
    this.#nextReview = new OncePerTurn(init.clock, () => {
      if (!this.#isClosed) this.#review();
    });
    this.#rule = rule;
    this.#clock = init.clock;
    this.#review = init.review;
    this.#isOfCall = init.isOfCall === true;
    this.#stopReviews = this.#isOfCall
      ? () => {}
      : every(init.clock, reviewIntervalMs, () => this.#review());
    const limit = new TokenBucket({ ...ruleReports, nowMs: init.clock.monotonic() });
    this.#report = (message, facts) => {
      if (limit.take(init.clock.monotonic())) init.log.error(message, facts);
    };
    if (rule.warning !== undefined) this.#report(rule.warning, {});
  }

  /** True if the rule allows a peer. */
  readonly allows = (peer: Peer): boolean => {
    const now = this.#clock.now();
    const known = this.#decisions.get(peer.peer);
    // One question at a time: a peer whose entry changes faster than the rule answers could put off a no for ever.
    const isAsked =
      known?.pending !== undefined ||
      (known?.tickets === peer.tickets.length && !isNewer(peer.version, known.version));
    if (isAsked) return now < known.until;
    let answer: unknown;
    try {
      answer = detached(() => this.#rule(peer, now));
    } catch (error) {
      if (this.#isOfCall) throw error;
      return now < this.#failed(peer, error);
    }
    if (!isPromise(answer)) return now < this.#endOf(peer, answer);
    return now < this.#wait(peer, answer, known?.until ?? 0).until;
  };

  /** Resolves when the rule has decided about a peer that it was asked about; `undefined` if it has. */
  pending(peer: PeerId): Promise<void> | undefined {
    return this.#decisions.get(peer)?.pending;
  }

  /** Ends the reviews. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#stopReviews();
  }

  #wait(peer: Peer, answer: PromiseLike<unknown>, lastUntil: number): Decision {
    const { promise, resolve } = Promise.withResolvers<void>();
    const { version, tickets } = peer;
    const decision: Decision = {
      version,
      tickets: tickets.length,
      until: lastUntil,
      pending: promise,
    };
    const settle = (until: number): void => {
      timer.cancel();
      decision.until = until;
      decision.pending = undefined;
      resolve();
      this.#nextReview.schedule();
    };
    const timer = this.#clock.after(decidingMsMax, () => {
      const message = "a rule about peers did not answer in time, so the peer is refused";
      this.#report(message, { peer: peer.peer, afterMs: decidingMsMax });
      settle(0);
    });
    const isLate = (): boolean => decision.pending === undefined;
    answer.then(
      (value) => isLate() || settle(this.#endOf(peer, value)),
      (error) => isLate() || settle(this.#failed(peer, error)),
    );
    this.#decisions.delete(peer.peer); // the latest question is the last one
    this.#decisions.set(peer.peer, decision);
    this.#makeRoom();
    return decision;
  }

  /** Forgets the oldest answers above the limit. Those that allow a peer stay: any number of strangers may ask. */
  #makeRoom(): void {
    const now = this.#clock.now();
    for (let left = this.#decisions.size; this.#decisions.size > decisionsMax; left--) {
      const [oldest] = this.#decisions;
      if (oldest === undefined) return;
      const [peer, decision] = oldest;
      this.#decisions.delete(peer);
      if (left > 0 && now < decision.until) this.#decisions.set(peer, decision);
    }
  }

  #endOf({ peer }: Peer, answer: unknown): number {
    const end = endOf(answer);
    if (end !== undefined) return end;
    const message =
      "a rule about peers answered neither true, false nor `until`: the peer is refused";
    this.#report(message, { peer, answer: typeof answer });
    return 0;
  }

  #failed({ peer }: Peer, error: unknown): 0 {
    this.#report("a rule about peers threw an error, so the peer is refused", { peer, error });
    return 0;
  }
}

function isNewer(one: DecidedPeer["version"], other: DecidedPeer["version"]): boolean {
  return one.epoch === other.epoch ? one.sequence > other.sequence : one.epoch > other.epoch;
}
