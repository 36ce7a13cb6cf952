import type { Clock } from "@mosaik/primitives";
import { sheddingMs } from "../config.ts";

/**
 * Sheds the old calls of a function that is behind, so that its capacity does not go to callers who
 * are about to give up.
 *
 * 1. Only an expired call begins this, because a burst or a pause in which all calls can still start
 *    is no overload.
 * 2. A call says nothing about calls with more than twice its timeout. Otherwise, one hasty caller
 *    would take half of their time from all the patient callers.
 */
export class LoadShedder {
  readonly #clock: Clock;
  /** The monotonic time until which the function counts as behind. */
  #behindUntil = Number.NEGATIVE_INFINITY;
  /** The longest timeout that has expired since the function fell behind. */
  #expiredMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records that a call has expired before it could start. */
  expire(timeoutMs: number): void {
    this.#expiredMs = this.#isBehind ? Math.max(this.#expiredMs, timeoutMs) : timeoutMs;
    this.#prolong(timeoutMs);
  }

  /** Returns true if a call must be refused, which prolongs the shedding. */
  shed(timeoutMs: number, remainingMs: number): boolean {
    const halfMs = timeoutMs / 2;
    if (remainingMs >= halfMs || halfMs > this.#expiredMs || !this.#isBehind) return false;
    this.#prolong(timeoutMs);
    return true;
  }

  get #isBehind(): boolean {
    return this.#clock.monotonic() < this.#behindUntil;
  }

  #prolong(timeoutMs: number): void {
    if (2 * timeoutMs >= this.#expiredMs) this.#behindUntil = this.#clock.monotonic() + sheddingMs;
  }
}
