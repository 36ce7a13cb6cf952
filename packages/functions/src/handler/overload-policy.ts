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
  /** The average time from the start of a call to the turn in which it ends, such as the time of its query. */
  leadMs: number;
  /** The time by which the process should have computed all calls that have started. */
  computedAt: number;
  /** The earliest deadline of the calls that have started since a typical call last ended. */
  dueAt: number;
  /** How many rounds in a row have had a short queue. */
  calmRounds: number;
  round: Round;
}

interface Round {
  /** The estimated work of a call. It is fixed for the round, because cheap calls end first and would lower it. */
  readonly callMs: number;
  /** How many calls have waited for this round, and have not asked again yet. */
  queued: number;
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
 * 2. From then on, a call starts if less than a burst of work is pending, or if it and the calls
 *    before it can all end in time. Pending work is an estimate that shrinks as time passes, so a
 *    call that hangs or waits for another call uses up nothing.
 * 3. The other calls wait in the order of their arrival, and ask again in each round. They are
 *    refused only once they could no longer end in time.
 * 4. The limit ends when the queue has stayed short.
 *
 * A timeout says nothing about calls with more than twice that timeout, so a hasty caller cannot
 * slow down the patient callers. All times are monotonic, in milliseconds.
 */
export class OverloadPolicy {
  /** Moving averages over the recent calls, in which a call that has met its deadline counts as 0. */
  readonly #missed = { share: 0, timeoutMs: 0 };
  /** The recent calls and the time that they have computed. Both lose most of their weight within a timeout. */
  readonly #work = { calls: 0, ms: 0, at: Number.NEGATIVE_INFINITY };
  /** When the first and the last call of this turn of the event loop ended, and by when their answers must leave. */
  #ends: { readonly firstAt: number; lastAt: number; dueAt: number } | undefined;
  /** The answers of this turn. They leave at its end, so they can still miss their deadlines. */
  #unsent: { readonly deadline: number; readonly timeoutMs: number }[] = [];
  /** When a call last arrived that could have gone to another handler, if any has. */
  #sharedAt: number | undefined;
  #limit: Limit | undefined;

  /** The length of a round, or `undefined` if starts are not limited. */
  get roundMs(): number | undefined {
    return this.#limit && shareOf(this.#limit.timeoutMs, overload.roundShare);
  }

  /** True if {@link endTurn} must be called at the end of this turn of the event loop. */
  get awaitsTurnEnd(): boolean {
    return this.#ends !== undefined;
  }

  /** Decides about a call, and counts it for this round. */
  admit(call: Applicant, now: number): Verdict {
    if (call.hasAlternative) this.#sharedAt = now;
    // A long turn can go on to read the calls that it has held up, and must not start them all.
    while (this.#unsent[0] !== undefined && this.#unsent[0].deadline <= now) {
      this.miss(this.#unsent[0].timeoutMs, now);
      this.#unsent.shift();
    }
    const limit = this.#limit;
    if (limit === undefined || isPatient(call.timeoutMs, limit.timeoutMs)) return "start";
    const { round } = limit;
    const burstMs = shareOf(limit.timeoutMs, overload.burstShare);
    const marginMs = limit.leadMs + shareOf(limit.timeoutMs, overload.spareShare);
    const pendingMs = Math.max(0, limit.computedAt - now);
    const computedAt = now + pendingMs + round.callMs;
    const dueAt = Math.min(limit.dueAt, now + call.remainingMs);
    const isNext = round.waiting === 0;
    const isBlocking = round.blockedMs >= burstMs;
    const isInBurst = !isBlocking && (!call.isPaced || (isNext && pendingMs < burstMs));
    // A handler that blocks also holds up the answers of this turn.
    const latestAt = isBlocking ? Math.min(dueAt, this.#ends?.dueAt ?? dueAt) : dueAt;
    const isInTime = isNext && computedAt + marginMs <= latestAt;
    const hasRoom = isInBurst || isInTime;
    if (call.hasWaited) round.queued = Math.max(0, round.queued - 1);
    // Calls that go from handler to handler are in no queue, but can fill a burst and keep it full during its queries.
    // The spare time covers a part of that, and asking for all of it would cost a bounded pool more calls.
    const isShared = this.#sharedAt !== undefined && now - this.#sharedAt < limit.timeoutMs;
    const roamingMs = isShared ? burstMs + limit.leadMs / 2 : 0;
    // Its answer also waits for the calls that start after it. If it left them no time, the process would idle during their queries.
    const followersMs = Math.min(Math.max(round.queued * round.callMs, roamingMs), 2 * burstMs);
    const isTooLate = call.remainingMs < marginMs + Math.max(pendingMs, followersMs);
    // A call can also grow old on the wire, so an idle function starts it however old it is.
    const isIdle = hasRoom && pendingMs === 0 && !call.hasWaited;
    if (isTooLate && !isIdle) return refuse(round, "no-capacity");
    if (hasRoom) {
      limit.computedAt = computedAt;
      limit.dueAt = dueAt;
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
    this.#ends ??= { firstAt: now, lastAt: now, dueAt: Number.POSITIVE_INFINITY };
    this.#recordWork(now - this.#ends.lastAt, limit?.timeoutMs ?? timeoutMs, now);
    this.#ends.lastAt = now;
    this.#ends.dueAt = Math.min(this.#ends.dueAt, now + remainingMs);
    // A call that ends at once, such as a cache hit, says nothing about the calls that compute.
    const isTypical = limit !== undefined && now - invokedAt >= limit.round.callMs / 2;
    if (isTypical) limit.dueAt = Number.POSITIVE_INFINITY;
    if (isTypical && invokedAt >= limit.since && !isPatient(timeoutMs, limit.timeoutMs)) {
      const leadMs = Math.max(0, this.#ends.firstAt - invokedAt);
      limit.leadMs = average(limit.leadMs, Math.min(leadMs, timeoutMs));
    }
    // Timers may fire up to a millisecond early.
    if (remainingMs <= 1) this.miss(timeoutMs, now);
    else this.#unsent.push({ deadline: now + remainingMs, timeoutMs });
  }

  /** Records that a call has missed its deadline, before or after it started. */
  miss(timeoutMs: number, now: number): void {
    const limit = this.#limit;
    if (limit !== undefined) {
      // A call that another handler has refused states only the rest of its timeout. If that lowered the average, the
      // new calls of the same caller would count as patient, and would all start.
      const mayBeRest = this.#sharedAt !== undefined && timeoutMs < limit.timeoutMs;
      if (!mayBeRest && !isPatient(limit.timeoutMs, timeoutMs))
        limit.timeoutMs = average(limit.timeoutMs, timeoutMs);
      return;
    }
    this.#count(timeoutMs);
    const missed = this.#missed;
    if (missed.share <= 1 / 2) return;
    this.#limit = {
      since: now,
      timeoutMs: missed.timeoutMs / missed.share,
      leadMs: 0,
      computedAt: now,
      dueAt: Number.POSITIVE_INFINITY,
      calmRounds: 0,
      round: this.#newRound(0),
    };
  }

  /** Records that a turn of the event loop has ended, and its answers have left. */
  endTurn(now: number): void {
    for (const { deadline, timeoutMs } of this.#unsent) {
      if (deadline <= now) this.miss(timeoutMs, now);
      else this.#count(undefined);
    }
    this.#unsent = [];
    this.#ends = undefined;
  }

  /** Begins the next round or ends the limit. All waiting calls must then ask again, in their order. */
  nextRound(): void {
    const limit = this.#limit;
    if (limit === undefined) return;
    const { started, waiting, hasRefused } = limit.round;
    limit.calmRounds = hasRefused || waiting > started ? 0 : limit.calmRounds + 1;
    limit.round = this.#newRound(waiting);
    if (limit.calmRounds < overload.calmRounds) return;
    this.#limit = undefined;
    this.#missed.share = 0;
    this.#missed.timeoutMs = 0;
  }

  #newRound(queued: number): Round {
    const { calls, ms } = this.#work;
    const callMs = calls === 0 ? 0 : ms / calls;
    return { callMs, queued, blockedMs: 0, started: 0, waiting: 0, hasRefused: false };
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
  #recordWork(sinceLastEndMs: number, timeoutMs: number, now: number): void {
    const work = this.#work;
    // Other work can stall the process between two ends, and must not count for more than one burst.
    const ms = Math.min(sinceLastEndMs, shareOf(timeoutMs, overload.burstShare));
    const kept = Math.exp((work.at - now) / Math.max(timeoutMs, overload.timeoutMsMin));
    work.calls = kept * work.calls + 1;
    work.ms = kept * work.ms + ms;
    work.at = now;
  }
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
