import type { Clock, LogFacts, Logger, PeerId } from "@mosaik/primitives";
import { checkDate, detached, isPromise, TokenBucket } from "@mosaik/primitives/internal";
import { decidingMsMax, decisionsMax, ruleReports } from "../config.ts";
import { GrantSet } from "./grants.ts";
import { checkTicketLimits, type TicketLimits } from "./limits.ts";
import { endOf, type PeerDecision, type Rule, type TicketHolder } from "./rules.ts";

/** What a rule is asked about: a peer's tickets, and the version of its catalog entry if the rule sees the entry. */
export interface Question extends TicketHolder {
  readonly version?: { readonly epoch: number; readonly sequence: number } | undefined;
}

/** What a rule has said about a peer. */
export interface Answer {
  /** The tickets that the rule saw. */
  readonly tickets: readonly string[];
  /** When the permission ends, in milliseconds since 1970. It is 0 for a refusal. */
  readonly until: number;
  readonly grants: readonly {
    readonly ticket: string;
    readonly until: number;
    readonly set: GrantSet;
    readonly limits: TicketLimits | undefined;
  }[];
  /** When the gate first saw that one of `tickets` was revoked, as monotonic time. */
  doubtedAt?: number;
}

const refusal: Answer = { tickets: [], until: 0, grants: [] };

/** The latest question to an asynchronous rule about one peer. */
interface RuleEvaluation {
  /** `undefined` if the rule is to be asked again even though nothing has changed. */
  question: Pick<Question, "tickets" | "version"> | undefined;
  /** The wall-clock time that the rule was given. */
  readonly askedAt: number;
  /** While the rule is busy, its answer to the previous question. */
  answer: Answer;
  /** Resolves when the rule has answered. It is `undefined` if no answer is outstanding. */
  pending: Promise<void> | undefined;
}

type ErrorLogger = Pick<Logger, "error">;

/**
 * The answers of one rule, for code that cannot wait. A synchronous rule is asked every time. An asynchronous rule is
 * asked when a peer's tickets or catalog entry have changed, and its last answer stands in the meantime.
 *
 * Anything but a yes is a refusal: an error, a late answer, and any value that is not a decision.
 */
export class Answers<Peer extends Question> {
  readonly #rule: Rule<Peer>;
  readonly #clock: Clock;
  readonly #answered: () => void;
  readonly #reports: TokenBucket;
  /** In the order in which the rule was asked. */
  readonly #exchanges = new Map<PeerId, RuleEvaluation>();

  /** @param answered - Called after each asynchronous answer. */
  constructor(rule: Rule<Peer>, clock: Clock, answered: () => void) {
    this.#rule = rule;
    this.#clock = clock;
    this.#answered = answered;
    this.#reports = new TokenBucket({ ...ruleReports, nowMs: clock.monotonic() });
  }

  /**
   * Returns the rule's latest answer about a peer. Errors of the rule go to `log`. With `throws`, a
   * synchronous error is thrown instead.
   */
  about(peer: Peer, log: ErrorLogger, throws = false): Answer {
    const last = this.#exchanges.get(peer.peer);
    // A ticket that seemed to have expired may be valid after the clock was set back.
    if (last !== undefined && last.answer.until <= 0 && this.#clock.now() < last.askedAt)
      this.renew(peer.peer);
    // Ask one question at a time. A peer that changes faster than the rule answers could otherwise
    // delay a refusal forever.
    if (last !== undefined && (last.pending !== undefined || !hasChanged(peer, last))) {
      return last.answer;
    }
    try {
      const decision = detached(() => this.#rule(peer, this.#clock.now()));
      if (isPromise(decision)) return this.#await(peer, decision, last?.answer ?? refusal, log);
      this.#exchanges.delete(peer.peer);
      return this.#read(peer, decision, log);
    } catch (error) {
      this.#exchanges.delete(peer.peer);
      if (throws) throw error;
      return this.#failed(peer, error, log);
    }
  }

  /**
   * Returns a promise that resolves when the rule has answered the latest question about a peer, or
   * `undefined` if it has answered already.
   */
  pending(peer: PeerId): Promise<void> | undefined {
    return this.#exchanges.get(peer)?.pending;
  }

  /** Lets the rule be asked about a peer again, even if the peer has not changed. */
  renew(peer: PeerId): void {
    const last = this.#exchanges.get(peer);
    if (last !== undefined) last.question = undefined;
  }

  #await(peer: Peer, decision: PromiseLike<unknown>, previous: Answer, log: ErrorLogger): Answer {
    const { promise, resolve } = Promise.withResolvers<void>();
    const question = { tickets: peer.tickets, version: peer.version };
    const exchange: RuleEvaluation = {
      question,
      askedAt: this.#clock.now(),
      answer: previous,
      pending: promise,
    };
    const settle = (read: () => Answer): void => {
      if (exchange.pending === undefined) return; // it has timed out
      timer.cancel();
      exchange.answer = read();
      exchange.pending = undefined;
      resolve();
      this.#answered();
    };
    const timer = this.#clock.after(decidingMsMax, () => {
      const message = "a rule about peers did not answer in time, so the peer is refused";
      settle(() => this.#refuse(log, message, { peer: peer.peer, afterMs: decidingMsMax }));
    });
    decision.then(
      (value) => settle(() => this.#read(peer, value, log)),
      (error) => settle(() => this.#failed(peer, error, log)),
    );
    this.#exchanges.delete(peer.peer); // moves it to the end
    this.#exchanges.set(peer.peer, exchange);
    this.#makeRoom();
    return previous;
  }

  /**
   * Forgets the oldest answers above the limit. Answers that allow a peer are kept, because any
   * number of strangers may ask.
   */
  #makeRoom(): void {
    const now = this.#clock.now();
    for (let left = this.#exchanges.size; this.#exchanges.size > decisionsMax; left--) {
      const [oldest] = this.#exchanges;
      if (oldest === undefined) return;
      const [peer, exchange] = oldest;
      this.#exchanges.delete(peer);
      if (left > 0 && now < exchange.answer.until) this.#exchanges.set(peer, exchange);
    }
  }

  #read({ peer, tickets }: Peer, decision: unknown, log: ErrorLogger): Answer {
    const until = endOf(decision);
    if (until === undefined) {
      const message =
        "a rule about peers answered neither true, false nor `until` with a valid Date: the peer is refused";
      return this.#refuse(log, message, { peer, answer: typeof decision });
    }
    try {
      return { tickets, until, grants: grantsOf(decision as PeerDecision) }; // it has an end
    } catch (error) {
      const message = "a ticket has malformed grants or limits, so the peer is refused";
      return this.#refuse(log, message, { peer, error });
    }
  }

  #failed({ peer }: Peer, error: unknown, log: ErrorLogger): Answer {
    const message = "a rule about peers threw an error, so the peer is refused";
    return this.#refuse(log, message, { peer, error });
  }

  #refuse(log: ErrorLogger, message: string, facts: LogFacts): Answer {
    if (this.#reports.take(this.#clock.monotonic())) log.error(message, facts);
    return refusal;
  }
}

/** The grants in a decision. @throws if they or their limits are malformed. */
function grantsOf(decision: PeerDecision): Answer["grants"] {
  if (typeof decision === "boolean" || decision.grants === undefined) return [];
  return decision.grants.map(({ ticket, until, grants, limits }) => {
    checkTicketLimits(limits);
    checkDate("until", until);
    return { ticket, until: until.getTime(), set: new GrantSet(grants), limits };
  });
}

/** True if a peer has other tickets or a newer catalog entry than the rule last saw. */
function hasChanged({ tickets, version }: Question, { question }: RuleEvaluation): boolean {
  if (question === undefined) return true;
  const seen = question.version;
  const order = version && seen && (version.epoch - seen.epoch || version.sequence - seen.sequence);
  if (order !== undefined && order > 0) return true;
  if (tickets === question.tickets) return false;
  // Two services may hold entries of different ages, and must not make the rule alternate between them.
  const isOlder = order !== undefined && order < 0;
  return !isOlder && !areEqual(tickets, question.tickets);
}

function areEqual(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((ticket, at) => ticket === other[at]);
}
