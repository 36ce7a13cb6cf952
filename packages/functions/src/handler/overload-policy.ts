import { overload } from "../config.ts";

/** What the policy needs to know about a call. */
export interface TimedCall {
  /** The time that was left when the call was sent, or `Infinity` if it has no deadline. */
  readonly timeoutMs: number;
  readonly remainingMs: number;
}

/** A call that asks whether it may start. */
export interface Applicant extends TimedCall {
  /** True if its caller can try another handler, and comes back if that handler is busy too. */
  readonly hasAlternative: boolean;
  /** False if it has to wait only while handlers have blocked the process before their first `await`. */
  readonly isPaced: boolean;
  readonly hasWaited: boolean;
}

/** A call starts, asks again in the next round, goes to another handler, or is refused because it would end too late. */
export type Verdict = "start" | "wait" | "busy" | "no-capacity";

/** The state of a function whose starts are limited. */
interface Limit {
  /** The monotonic time at which it began. */
  readonly since: number;
  /** The average timeout of the calls that have missed their deadlines. */
  timeoutMs: number;
  /** The average time for which the calls have run that were started under this limit. */
  runMs: number;
  /** How many rounds in a row have had a short queue. */
  calmRounds: number;
  round: Round;
}

interface Round {
  readonly startedAt: number;
  /** The work that it may start. It is negative if earlier rounds have started too much. */
  readonly creditMs: number;
  /** The time for which its handlers have blocked the process before their first `await`. */
  blockedMs: number;
  started: number;
  waiting: number;
  hasRefused: boolean;
}

/**
 * Decides when the calls of a function start, so that an overload does not spend the whole process
 * on callers who are about to give up.
 *
 * 1. All calls start at once until most of the recent calls have missed their deadlines.
 * 2. From then on, calls start in rounds, and only as fast as the process can compute them. This is
 *    a token bucket of work, so a stall earns no more than one burst. Running calls are not limited,
 *    so a call that hangs or waits for another call uses up nothing.
 * 3. The other calls wait in the order of their arrival, and are refused only once they could no
 *    longer end in time. A client with a fixed number of calls in flight therefore loses none.
 * 4. The limit ends when the queue has stayed short.
 *
 * A timeout says nothing about calls with more than twice that timeout, so a hasty caller cannot
 * slow down the patient callers. All times are monotonic, in milliseconds.
 */
export class OverloadPolicy {
  /** Moving averages over the recent calls, in which a call that has met its deadline counts as 0. */
  readonly #missed = { share: 0, timeoutMs: 0 };
  /** The recent calls and the time that they have computed. Both fade as time passes. */
  readonly #work = { calls: 0, ms: 0, at: Number.NEGATIVE_INFINITY };
  /** When the last call of this turn of the event loop ended. */
  #lastEndAt: number | undefined;
  /** The answers of this turn. They leave at its end, so they can still miss their deadlines. */
  #unsent: { readonly deadline: number; readonly timeoutMs: number }[] = [];
  #limit: Limit | undefined;

  /** The length of a round, or `undefined` if starts are not limited. */
  get roundMs(): number | undefined {
    return this.#limit && shareOf(this.#limit.timeoutMs, overload.roundShare);
  }

  /** True if {@link endTurn} must be called at the end of this turn of the event loop. */
  get awaitsTurnEnd(): boolean {
    return this.#lastEndAt !== undefined;
  }

  /** Decides about a call, and counts it for this round. */
  admit(call: Applicant, now: number): Verdict {
    // A long turn can go on to read the calls that it has held up, and must not start them all.
    while (this.#unsent[0] !== undefined && this.#unsent[0].deadline <= now) {
      this.miss(this.#unsent[0].timeoutMs, now);
      this.#unsent.shift();
    }
    const limit = this.#limit;
    if (limit === undefined || isPatient(call.timeoutMs, limit.timeoutMs)) return "start";
    const { round } = limit;
    const burstMs = shareOf(limit.timeoutMs, overload.burstShare);
    const isFull = call.isPaced
      ? this.#spentMs(round) >= round.creditMs
      : round.blockedMs >= burstMs;
    // A handler that blocks runs only for its own work, but its answer waits for the rest of its burst.
    const runMs = Math.max(limit.runMs, burstMs / 2);
    const isTooLate = call.remainingMs < runMs + shareOf(limit.timeoutMs, overload.spareShare);
    // A call can also grow old on the wire, so its age alone is no reason to refuse it.
    if (isTooLate && (isFull || call.hasWaited)) return refuse(round, "no-capacity");
    if (!isFull) {
      round.started++;
      return "start";
    }
    if (call.hasAlternative) return refuse(round, "busy");
    round.waiting++;
    return "wait";
  }

  /** Records for how long a handler has blocked the process before it returned or awaited something. */
  block(ms: number): void {
    if (this.#limit !== undefined) this.#limit.round.blockedMs += ms;
  }

  /** Records that the handler of a call has returned. */
  end({ timeoutMs, remainingMs }: TimedCall, invokedAt: number, now: number): void {
    const limit = this.#limit;
    if (limit === undefined && remainingMs >= (1 - overload.promptShare) * timeoutMs)
      return this.#count(undefined);
    this.#measureWork(limit?.timeoutMs ?? timeoutMs, now);
    if (limit && invokedAt >= limit.since && !isPatient(timeoutMs, limit.timeoutMs))
      limit.runMs = average(limit.runMs, Math.min(now - invokedAt, timeoutMs));
    // Timers may fire up to a millisecond early.
    if (remainingMs <= 1) this.miss(timeoutMs, now);
    else this.#unsent.push({ deadline: now + remainingMs, timeoutMs });
  }

  /** Records that a call has missed its deadline, before or after it started. */
  miss(timeoutMs: number, now: number): void {
    const limit = this.#limit;
    if (limit !== undefined) {
      if (!isPatient(limit.timeoutMs, timeoutMs))
        limit.timeoutMs = average(limit.timeoutMs, timeoutMs);
      return;
    }
    this.#count(timeoutMs);
    const missed = this.#missed;
    if (missed.share <= 1 / 2) return;
    const averageMs = missed.timeoutMs / missed.share;
    const round = newRound(now, shareOf(averageMs, overload.burstShare));
    this.#limit = { since: now, timeoutMs: averageMs, runMs: 0, calmRounds: 0, round };
  }

  /** Records that a turn of the event loop has ended, and its answers have left. */
  endTurn(now: number): void {
    for (const { deadline, timeoutMs } of this.#unsent) {
      if (deadline <= now) this.miss(timeoutMs, now);
      else this.#count(undefined);
    }
    this.#unsent = [];
    this.#lastEndAt = undefined;
  }

  /** Begins the next round or ends the limit. All waiting calls must then ask again, in their order. */
  nextRound(now: number): void {
    const limit = this.#limit;
    if (limit === undefined) return;
    const { startedAt, creditMs, started, waiting, hasRefused } = limit.round;
    limit.calmRounds = hasRefused || waiting > started ? 0 : limit.calmRounds + 1;
    const burstMs = shareOf(limit.timeoutMs, overload.burstShare);
    const leftMs = Math.max(-burstMs, creditMs - this.#spentMs(limit.round));
    limit.round = newRound(now, Math.min(burstMs, leftMs + now - startedAt));
    if (limit.calmRounds < overload.calmRounds) return;
    this.#limit = undefined;
    this.#missed.share = 0;
    this.#missed.timeoutMs = 0;
  }

  /** The work that a round has started. What its calls compute after an `await` is estimated from earlier calls. */
  #spentMs({ blockedMs, started }: Round): number {
    const { calls, ms } = this.#work;
    return Math.max(blockedMs, calls === 0 ? 0 : (started * ms) / calls);
  }

  /** Counts a call with the timeout that it has missed, if any. */
  #count(missedMs: number | undefined): void {
    const missed = this.#missed;
    missed.share = average(missed.share, missedMs === undefined ? 0 : 1);
    missed.timeoutMs = average(missed.timeoutMs, missedMs ?? 0);
  }

  /**
   * Takes the time between two ends in one turn for the work of the later call. Calls that compute
   * end one after the other, whereas cheap calls that other work has held up end all at once.
   */
  #measureWork(timeoutMs: number, now: number): void {
    const work = this.#work;
    // Other work can stall the process between two ends, and must not count for more than one burst.
    const ms = Math.min(now - (this.#lastEndAt ?? now), shareOf(timeoutMs, overload.burstShare));
    const kept = Math.exp((work.at - now) / shareOf(timeoutMs, overload.workMemoryShare));
    work.calls = kept * work.calls + 1;
    work.ms = kept * work.ms + ms;
    work.at = now;
    this.#lastEndAt = now;
  }
}

function newRound(startedAt: number, creditMs: number): Round {
  return { startedAt, creditMs, blockedMs: 0, started: 0, waiting: 0, hasRefused: false };
}

function refuse(round: Round, verdict: Verdict): Verdict {
  round.hasRefused = true;
  return verdict;
}

function shareOf(timeoutMs: number, share: number): number {
  return share * Math.max(timeoutMs, overload.timeoutMsMin);
}

function isPatient(timeoutMs: number, comparedMs: number): boolean {
  return timeoutMs > 2 * comparedMs;
}

/** Adds a sample to an exponential moving average. */
function average(before: number, sample: number): number {
  return before + (sample - before) / overload.recentCalls;
}
