import type { Clock } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { sheddingMs } from "../config.ts";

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
 */
export class LoadShedder {
  readonly #clock: Clock;
  /** The monotonic time until which the function counts as behind. */
  #behindUntil = Number.NEGATIVE_INFINITY;
  /** The longest timeout that has expired since the function fell behind. */
  #expiredMs = 0;
  /** The monotonic time after which no call starts in this turn. */
  #turnDeadline = Number.POSITIVE_INFINITY;
  readonly #turnEnd: OncePerTurn;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#turnEnd = new OncePerTurn(clock, () => {
      this.#turnDeadline = Number.POSITIVE_INFINITY;
    });
  }

  /** Records that a call has expired before it could start. */
  expire(timeoutMs: number): void {
    this.#expiredMs = this.#isBehind ? Math.max(this.#expiredMs, timeoutMs) : timeoutMs;
    this.#prolong(timeoutMs);
  }

  /** Returns true if a call must be refused, which prolongs the shedding. */
  shed(timeoutMs: number, remainingMs: number): boolean {
    const halfMs = timeoutMs / 2;
    if (halfMs > this.#expiredMs || !this.#isBehind) return false;
    const now = this.#clock.monotonic();
    const deadline = Math.min(this.#turnDeadline, now + remainingMs - halfMs);
    if (now > deadline) {
      this.#prolong(timeoutMs);
      return true;
    }
    if (!this.#isHasty(timeoutMs)) {
      this.#turnDeadline = deadline;
      this.#turnEnd.schedule();
    }
    return false;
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
