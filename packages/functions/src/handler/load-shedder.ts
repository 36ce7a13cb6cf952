import type { Clock } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { busyTurnShare, sheddingMs } from "../config.ts";

/** A turn of the event loop, measured from the first call that it started. */
interface Turn {
  readonly durationMs: number;
  readonly endedAt: number;
}

/**
 * Sheds the old calls of a function that is behind, so that its capacity does not go to callers who
 * are about to give up.
 *
 * 1. Only an expired call begins this, because a burst or a pause in which all calls can still start
 *    is no overload.
 * 2. A call says nothing about calls with more than twice its timeout. Otherwise, one hasty caller
 *    would take half of their time from all the patient callers.
 * 3. Answers leave at the end of a turn of the event loop, so no further call starts once a call of
 *    this turn has used half of its timeout. With many callers, each socket that is read has young
 *    calls, and the turn would otherwise outlast every deadline.
 * 4. A refusal prolongs the shedding only if the function has recently kept its process busy. A call
 *    can also grow old on the wire, and an idle function would otherwise refuse slow uploads and
 *    distant callers for good.
 *
 * A call is old once it has used half of its timeout between being sent and starting. Streaming calls are never shed.
 */
export class LoadShedder {
  readonly #clock: Clock;
  /** The monotonic time until which the function counts as behind. */
  #behindUntil = Number.NEGATIVE_INFINITY;
  /** The longest timeout that has expired since the function fell behind. */
  #expiredMs = 0;
  /** The monotonic time after which no call starts in this turn. */
  #turnDeadline = Number.POSITIVE_INFINITY;
  /** The monotonic time at which this turn started its first call, if it has started any. */
  #turnStartedAt: number | undefined;
  /**
   * The recent turns that were longer than every later turn. Their durations are different whole
   * milliseconds, so fewer than 150 fit into `sheddingMs`.
   */
  #longestTurns: Turn[] = [];
  readonly #turnEnd: OncePerTurn;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#turnEnd = new OncePerTurn(clock, () => this.#endTurn());
  }

  /** Records that a call has expired before it could start. */
  expire(timeoutMs: number): void {
    this.#expiredMs = this.#isBehind ? Math.max(this.#expiredMs, timeoutMs) : timeoutMs;
    this.#prolong(timeoutMs);
  }

  /** Returns true if a call must be refused. */
  shed(timeoutMs: number, remainingMs: number): boolean {
    const halfMs = timeoutMs / 2;
    if (halfMs > this.#expiredMs || !this.#isBehind) return false;
    const now = this.#clock.monotonic();
    const deadline = Math.min(this.#turnDeadline, now + remainingMs - halfMs);
    if (now > deadline) {
      if (this.#hasTurnLasted(busyTurnShare * timeoutMs, now)) this.#prolong(timeoutMs);
      return true;
    }
    if (!this.#isHasty(timeoutMs)) {
      this.#turnDeadline = deadline;
      this.#turnEnd.schedule();
    }
    return false;
  }

  /** Records that a call starts. */
  start(): void {
    // A function that keeps up does not pay for measuring its turns.
    if (!this.#isBehind) return;
    this.#turnStartedAt ??= this.#clock.monotonic();
    this.#turnEnd.schedule();
  }

  #endTurn(): void {
    this.#turnDeadline = Number.POSITIVE_INFINITY;
    if (this.#turnStartedAt === undefined) return; // the function had no room for its calls
    const now = this.#clock.monotonic();
    const durationMs = Math.round(now - this.#turnStartedAt);
    this.#turnStartedAt = undefined;
    this.#longestTurns = this.#longestTurns.filter(
      (turn) => isRecent(turn, now) && turn.durationMs > durationMs,
    );
    this.#longestTurns.push({ durationMs, endedAt: now });
  }

  /** True if this turn or a recent turn has started calls and lasted at least `ms`. */
  #hasTurnLasted(ms: number, now: number): boolean {
    if (this.#turnStartedAt !== undefined && now - this.#turnStartedAt >= ms) return true;
    return this.#longestTurns.some((turn) => isRecent(turn, now) && turn.durationMs >= ms);
  }

  get #isBehind(): boolean {
    return this.#clock.monotonic() < this.#behindUntil;
  }

  #isHasty(timeoutMs: number): boolean {
    return 2 * timeoutMs < this.#expiredMs;
  }

  #prolong(timeoutMs: number): void {
    if (!this.#isHasty(timeoutMs)) this.#behindUntil = this.#clock.monotonic() + sheddingMs;
  }
}

function isRecent(turn: Turn, now: number): boolean {
  return now - turn.endedAt < sheddingMs;
}
