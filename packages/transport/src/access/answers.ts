// What a node remembers of one rule's answers, for code that cannot wait for them.
//
// A rule is asked two kinds of questions about a peer:
//
//   first question   The peer is unknown or has changed. `pending` shows the question, and a failure refuses the peer.
//   renewal          The same question again, or one about an allowed peer that has changed only its offers. Nothing
//                    waits for it, and after a failure the last answer stands.
//
// Many lookups say no by throwing, as `findUniqueOrThrow` does, and such an error looks like an outage. So a bare `true`,
// which has no end of its own, stands only for five minutes of errors. That limit would dissolve a cluster whose
// `admit` or rule of a group reads its own store, so those rules must name the end of an asynchronous yes themselves.
//
// No timer starts a renewal. It begins when somebody uses an answer that is due, and the services use the answers about
// their open links in every review. So a rule is left alone once its producer, function or group has closed.
import {
  type Clock,
  isMosaikError,
  type LogFacts,
  type Logger,
  MosaikError,
  type PeerId,
} from "@mosaik/primitives";
import {
  checkDate,
  detached,
  hasSameContent,
  isPromise,
  TokenBucket,
} from "@mosaik/primitives/internal";
import { decidingMsMax, decisionsMax, renewals, reviewIntervalMs, ruleReports } from "../config.ts";
import { GrantSet } from "./grants.ts";
import { checkTicketLimits, type TicketLimits } from "./limits.ts";
import type { RenewalWatch } from "./renewal-watch.ts";
import { endOf, type PeerDecision, type Rule, type TicketHolder } from "./rules.ts";
import type { UntilWatch } from "./until-watch.ts";

/** What a rule is asked about: a peer's tickets, and all fields of its catalog entry if the rule sees the entry. */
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
  /** Why one of the tickets could not be verified, although another is valid. */
  readonly failure?: unknown;
  /** When the gate first saw that one of `tickets` was revoked, as monotonic time. */
  doubtedAt?: number;
}

/** Refuses a peer about which the rule has given no usable answer. */
const noAnswer: Answer = { tickets: [], until: 0, grants: [] };

/** Refuses a peer about which the rule has promised a bare `true`, although it must say how long that lasts. */
const lacksUntil: Answer = { ...noAnswer };

/** A time by both clocks, because the wall clock can be set, and the monotonic clock stops while a machine sleeps. */
interface Moment {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** One call of a rule. */
interface Evaluation {
  readonly kind: "first" | "renewal";
  readonly at: Moment;
  /** The reading of {@link RenewalWatch.awakeMs} at that time. */
  readonly awakeMs: number;
  /** How far that reading has advanced since the evaluation before. */
  readonly gapMs: number;
  /** True if it was due before the last review, which means that the peer was not in use. */
  readonly isLate: boolean;
  /** Resolves when the rule has answered or failed, and is `undefined` from then on. */
  pending: Promise<void> | undefined;
}

/** Where a peer stands with a rule. */
interface Standing {
  question: Question;
  latest: Evaluation;
  /** The answer that counts, and when it was asked for. */
  answer: Answer;
  answerAt: Moment;
  /** The first evaluation since that answer whose error may have been a refusal. */
  firstError?: Evaluation | undefined;
  /** True once the rule has returned a promise about this peer. Until then, it is asked every time. */
  isAsynchronous: boolean;
  /** True if the peer has shown its tickets again since the latest evaluation began. */
  isShownAgain: boolean;
  /** The links that have been allowed, and that may therefore rely on an answer of any age. */
  links?: WeakSet<object>;
}

type ErrorLogger = Pick<Logger, "error">;

interface AnswersInit {
  readonly rule: Rule<Question>;
  readonly clock: Clock;
  readonly watch: RenewalWatch;
  /** True if asynchronous answers are remembered although nobody uses them. */
  readonly keepsUnused: boolean;
  /** Present if an asynchronous yes needs an `until`. */
  readonly untilWatch?: UntilWatch | undefined;
  /** Called after an asynchronous answer, unless that has only confirmed a yes or a no. */
  readonly answered: () => void;
}

/** The answers of one rule. Only a yes allows a peer, and any value that is not a decision is a no. */
export class Answers {
  readonly #init: AnswersInit;
  readonly #reports: TokenBucket;
  /** In the order in which `#makeRoom` looks at them. */
  readonly #standings = new Map<PeerId, Standing>();

  constructor(init: AnswersInit) {
    this.#init = init;
    this.#reports = new TokenBucket({ ...ruleReports, nowMs: init.clock.monotonic() });
  }

  /**
   * Returns the rule's latest answer about a peer, and asks the rule if that is due. Errors of the rule go to `log`.
   * With `throws`, a synchronous error that refuses the peer is thrown instead.
   */
  about(question: Question, log: ErrorLogger, throws = false): Answer {
    const now = this.#now();
    const known = this.#standingOf(question.peer);
    const kind = known === undefined ? "first" : dueEvaluation(known, question, now);
    if (kind === undefined) return known?.answer ?? noAnswer;

    const { awakeMs } = this.#init.watch;
    const gapMs = awakeMs - (known?.latest.awakeMs ?? awakeMs);
    const isLate = gapMs > renewals.everyMs + reviewIntervalMs;
    const latest = { kind, at: now, awakeMs, gapMs, isLate, pending: undefined };
    const standing = known ?? this.#add(question, latest);
    if (!standing.isAsynchronous || compareVersions(question, standing.question) >= 0)
      standing.question = question;
    standing.latest = latest;
    standing.isShownAgain = false;
    this.#evaluate(standing, log, throws);
    // A synchronous refusal is never used again, and any number of strangers may show large tickets.
    if (!standing.isAsynchronous && standing.answer.until <= now.wallMs)
      this.#standings.delete(question.peer);
    return standing.answer;
  }

  /** True if a question about this peer is remembered. */
  has(peer: PeerId): boolean {
    return this.#standings.has(peer);
  }

  /** True if a peer is refused because the rule's yes has no `until`. */
  lacksUntil(peer: PeerId): boolean {
    return this.#standings.get(peer)?.answer === lacksUntil;
  }

  /** True if a link may rely on the latest answer about its peer, because that is recent or the link is not new. */
  covers(peer: PeerId, link: object | "new"): boolean {
    const standing = this.#standings.get(peer);
    if (standing === undefined) return false;
    if (link !== "new" && standing.links?.has(link)) return true;
    // A peer that was away must not get in ahead of a no that is overdue.
    if (standing.latest.isLate && standing.latest.pending !== undefined) return false;
    return elapsedMs(standing.answerAt, this.#now()) <= renewals.newLinkMs;
  }

  /** Notes that a link has been allowed, so that it is no longer new. */
  noteAllowed(peer: PeerId, link: object): void {
    const standing = this.#standings.get(peer);
    if (standing === undefined) return;
    standing.links ??= new WeakSet();
    standing.links.add(link);
  }

  /**
   * Returns a promise that resolves when the rule has answered the first question about a peer, or `undefined` if no
   * such question is open. For a link that cannot rely on the last answer, a renewal counts as a first question.
   */
  pending(peer: PeerId, link?: object | "new"): Promise<void> | undefined {
    const latest = this.#standings.get(peer)?.latest;
    const isFirst = latest?.kind === "first" || (link !== undefined && !this.covers(peer, link));
    return isFirst ? latest?.pending : undefined;
  }

  /** True if the rule refuses a peer, and no question is open that could change that. */
  hasRefused(peer: PeerId, link?: object | "new"): boolean {
    const standing = this.#standings.get(peer);
    if (standing === undefined) return true; // a synchronous refusal leaves nothing behind
    if (this.pending(peer, link) !== undefined) return false;
    return (
      this.#init.clock.now() >= standing.answer.until ||
      (link !== undefined && !this.covers(peer, link))
    );
  }

  /** Lets the rule be asked about a peer that shows its tickets, even if they have not changed. */
  noteShown(peer: PeerId): void {
    const standing = this.#standings.get(peer);
    if (standing !== undefined) standing.isShownAgain = true;
  }

  /** An answer that has missed its renewal is forgotten, or an idle peer would keep its access. */
  #standingOf(peer: PeerId): Standing | undefined {
    const { keepsUnused, watch } = this.#init;
    const standing = this.#standings.get(peer);
    if (standing === undefined || (keepsUnused && standing.isAsynchronous)) return standing;
    return watch.hasLapsed(standing.latest.awakeMs) ? undefined : standing;
  }

  #add(question: Question, latest: Evaluation): Standing {
    const standing: Standing = {
      question,
      latest,
      answer: noAnswer,
      answerAt: latest.at,
      isAsynchronous: false,
      isShownAgain: false,
    };
    this.#standings.delete(question.peer);
    this.#makeRoom(latest.at.wallMs);
    this.#standings.set(question.peer, standing);
    return standing;
  }

  /**
   * Looks at two answers for each new one, and forgets them if they are unused. At the limit, it forgets refusals
   * first, because any number of strangers may ask.
   */
  #makeRoom(now: number): void {
    const standings = this.#standings;
    const { size } = standings;
    let visited = 0;
    for (const [peer, standing] of standings) {
      const isFull = standings.size >= decisionsMax;
      if (++visited > 2 && !isFull) return;
      const isDisplaced = isFull && (visited > size || now >= standing.answer.until);
      const isKept = !isDisplaced && this.#standingOf(peer) !== undefined;
      standings.delete(peer);
      if (isKept) standings.set(peer, standing);
    }
  }

  #evaluate(standing: Standing, log: ErrorLogger, throws: boolean): void {
    const { question, latest } = standing;
    try {
      const decision = detached(() => this.#init.rule(question, latest.at.wallMs));
      if (isPromise(decision)) this.#await(standing, decision, log);
      else this.#accept(standing, latest, this.#read(question, decision, log));
    } catch (error) {
      if (!throws || outlastsFailure(standing, error)) return this.#fail(standing, error, log);
      standing.answer = noAnswer;
      throw error;
    }
  }

  #await(standing: Standing, decision: PromiseLike<unknown>, log: ErrorLogger): void {
    const { question, latest: evaluation } = standing;
    const { promise, resolve } = Promise.withResolvers<void>();
    standing.isAsynchronous = true;
    evaluation.pending = promise;
    const settle = (apply: () => void): void => {
      if (evaluation.pending === undefined) return; // it has timed out
      timer.cancel();
      const now = this.#init.clock.now();
      const wasAllowed = now < standing.answer.until;
      apply();
      const isAllowed = now < standing.answer.until;
      evaluation.pending = undefined;
      resolve();
      // A review looks at all peers, so one for each renewal would cost the square of their number.
      const wasAwaited = evaluation.kind === "first" || evaluation.isLate;
      if (wasAwaited || isAllowed !== wasAllowed) this.#init.answered();
    };
    // If the peer changes or its time ends during a renewal, a first question overtakes it. The renewal's answer
    // then counts only until that question is answered, and its failure does not count at all.
    const succeed = (value: unknown): void => {
      const isNewest = standing.latest === evaluation || standing.answerAt === answerAt;
      if (isNewest) this.#accept(standing, evaluation, this.#readPromised(question, value, log));
    };
    const fail = (error: unknown): void => {
      if (standing.latest === evaluation) this.#fail(standing, error, log);
    };
    const { answerAt } = standing;
    const timer = this.#init.clock.after(decidingMsMax, () => {
      const message = `the rule did not answer within ${decidingMsMax / 1_000} seconds`;
      settle(() => fail(new MosaikError("UNAVAILABLE", message)));
    });
    // After the timeout, an answer can still shorten the access, or a slow database could never remove a peer.
    const shorten = (until: number): void => {
      if (standing.answerAt === answerAt && until < standing.answer.until)
        standing.answer = { ...standing.answer, until };
    };
    decision.then(
      (value) => {
        if (evaluation.pending !== undefined) settle(() => succeed(value));
        else shorten(endOf(value) ?? 0);
      },
      (error) => {
        if (evaluation.pending !== undefined) settle(() => fail(error));
        else if (isVerdict(error)) shorten(0);
      },
    );
  }

  #accept(standing: Standing, { kind, at }: Evaluation, answer: Answer): void {
    const { clock, watch, untilWatch } = this.#init;
    // The end of an answer causes a first question. If that is too late as well, it must not cause another.
    const isTooLate = kind === "first" && answer.until > 0 && answer.until <= clock.now();
    standing.answer = isTooLate ? { ...answer, until: 0 } : answer;
    standing.answerAt = at;
    standing.firstError = undefined;
    if (standing.answer.until > at.wallMs) untilWatch?.allowed(this, standing.question.peer);
    if (answer.failure === undefined) watch.answered(standing);
    else watch.failed(standing, { peer: standing.question.peer, error: answer.failure });
  }

  #fail(standing: Standing, error: unknown, log: ErrorLogger): void {
    const facts = { peer: standing.question.peer, error };
    let message = "a rule about peers has failed, so the peer is refused";
    if (outlastsFailure(standing, error)) {
      this.#init.watch.failed(standing, facts);
      if (isOutage(error)) return;
      standing.firstError ??= standing.latest;
      if (!this.#hasWornOut(standing.answer, standing.firstError)) return;
      message =
        "a rule about peers has kept throwing for minutes, so the peer is refused: if access must outlast a longer outage, return `{ until }` instead of `true`";
    }
    standing.answer = this.#refuse(log, message, facts);
    standing.answerAt = standing.latest.at;
    if (isVerdict(error)) this.#init.watch.answered(standing);
  }

  /** True if an answer must end with this error, because the next error could come after its time. */
  #hasWornOut({ until }: Answer, firstError: Evaluation): boolean {
    if (until !== Number.POSITIVE_INFINITY) return false;
    // The rule may have begun to throw right after the question before.
    const throwingMs = firstError.gapMs + elapsedMs(firstError.at, this.#now());
    return throwingMs + renewals.lapseMs + 2 * reviewIntervalMs >= renewals.errorsMs;
  }

  #readPromised(question: Question, decision: unknown, log: ErrorLogger): Answer {
    const { untilWatch } = this.#init;
    if (decision !== true || untilWatch === undefined) return this.#read(question, decision, log);
    untilWatch.refused(this, question.peer);
    return lacksUntil;
  }

  #read({ peer, tickets }: Question, decision: unknown, log: ErrorLogger): Answer {
    const until = endOf(decision);
    if (until === undefined) {
      const message =
        "a rule about peers answered neither true, false nor `until` with a valid Date: the peer is refused";
      return this.#refuse(log, message, { peer, answer: typeof decision });
    }
    try {
      const valid = decision as PeerDecision; // it has an end
      const failure = typeof valid === "object" ? valid.failure : undefined;
      return { tickets, until, grants: grantsOf(valid), failure };
    } catch (error) {
      const message = "a ticket has malformed grants or limits, so the peer is refused";
      return this.#refuse(log, message, { peer, error });
    }
  }

  #refuse(log: ErrorLogger, message: string, facts: LogFacts): Answer {
    if (this.#reports.take(this.#init.clock.monotonic())) log.error(message, facts);
    return noAnswer;
  }

  #now(): Moment {
    const { clock } = this.#init;
    return { wallMs: clock.now(), monotonicMs: clock.monotonic() };
  }
}

/** Which question the rule must be asked now, if any. */
function dueEvaluation(
  standing: Standing,
  question: Question,
  now: Moment,
): Evaluation["kind"] | undefined {
  const { latest, answer } = standing;
  // A peer that changes faster than the rule answers could otherwise delay a refusal forever.
  if (latest.pending !== undefined && latest.kind === "first") return undefined;

  const isAllowed = now.wallMs < answer.until;
  if (hasChanged(question, standing.question)) {
    // A peer that can make the rule throw, as with a malformed ticket, must not keep its access that way.
    if (!isAllowed || !differsOnlyInOffers(question, standing.question)) return "first";
    return latest.pending === undefined ? "renewal" : undefined;
  }

  const hasExpired = !isAllowed && latest.at.wallMs < answer.until;
  if (hasExpired) return "first";
  if (latest.pending !== undefined) return undefined;
  // A ticket that seemed to have expired may be valid after the clock was set back.
  const isSetBack = now.wallMs < latest.at.wallMs;
  if (!standing.isAsynchronous || standing.isShownAgain || isSetBack)
    return isAllowed ? "renewal" : "first";
  return elapsedMs(latest.at, now) >= renewalDelayMs(standing) ? "renewal" : undefined;
}

/** An answer that ends soon is renewed at the last review before half of its time is over. So is each of its grants. */
function renewalDelayMs({ answer, latest }: Standing): number {
  const delayFor = ({ until }: { readonly until: number }): number => {
    const leftMs = until - latest.at.wallMs;
    return leftMs > 0 ? leftMs / 2 - reviewIntervalMs : renewals.everyMs;
  };
  let delayMs = Math.min(renewals.everyMs, delayFor(answer));
  for (const grant of answer.grants) delayMs = Math.min(delayMs, delayFor(grant));
  return Math.max(delayMs, renewals.soonestMs);
}

/** A verifier of evidence says no by throwing its reason. */
function isVerdict(error: unknown): boolean {
  return isMosaikError(error, "VERIFICATION_FAILED");
}

/**
 * True for an error that cannot be meant as a refusal. `AbortSignal.timeout()` causes a `TimeoutError`, and `fetch` gives
 * its timeouts as the cause of a `TypeError`.
 */
function isOutage(error: unknown, causesLeft = 8): boolean {
  if (isMosaikError(error)) return error.retryable || error.code === "TIMEOUT";
  if (!(error instanceof Error)) return false;
  const isTimeout = /TimeoutError$/.test(error.name) || Reflect.get(error, "code") === "ETIMEDOUT";
  return isTimeout || (causesLeft > 0 && isOutage(error.cause, causesLeft - 1));
}

/** True if the last answer can stand although the latest evaluation has failed. */
function outlastsFailure({ latest, answer, isAsynchronous }: Standing, error: unknown): boolean {
  if (isVerdict(error)) return false;
  return isAsynchronous && latest.kind === "renewal" && answer !== noAnswer;
}

function elapsedMs(from: Moment, to: Moment): number {
  return Math.max(to.wallMs - from.wallMs, to.monotonicMs - from.monotonicMs);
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
function hasChanged(question: Question, last: Question): boolean {
  const order = compareVersions(question, last);
  // Two services may hold entries of different ages, and must not make the rule alternate between them.
  return order === 0 ? !areEqual(question.tickets, last.tickets) : order > 0;
}

/** Compares all fields but those named here, so a field that is added to entries later does not count as an offer. */
function differsOnlyInOffers(question: Question, last: Question): boolean {
  const rest = (whole: Question) => ({
    ...whole,
    offers: undefined,
    more: undefined, // the offers that do not fit into the entry
    notes: undefined, // what a service has attached to its offers
    // Every change has a new time and sequence number. A new epoch is more than that, such as a restart.
    at: undefined,
    version: whole.version?.epoch,
    // These are measured or estimated here, and change all the time.
    rttMs: undefined,
    estimatedRttMs: undefined,
  });
  return hasSameContent(rest(question), rest(last));
}

function compareVersions({ version: one }: Question, { version: other }: Question): number {
  if (one === undefined || other === undefined) return 0;
  return one.epoch - other.epoch || one.sequence - other.sequence;
}

function areEqual(one: readonly string[], other: readonly string[]): boolean {
  if (one === other) return true;
  return one.length === other.length && one.every((ticket, at) => ticket === other[at]);
}
