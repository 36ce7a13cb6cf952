import { clockDriftMax } from "../config.ts";

/**
 * What a caller knows about the monotonic clock of a handler. A call may wait for any time in a
 * queue or a socket, so the time that is left when it is sent tells the handler too little. The
 * caller states the deadline on the handler's own clock instead, which needs no synchronised
 * clocks.
 *
 * Invariant: a translated time is never later than the true time. A reading was taken before it
 * arrived, so the handler's clock has advanced at least that far. Delays can only make a reading
 * too low, so the highest reading counts.
 */
export class HandlerClock {
  /**
   * A lower bound for how far the handler's clock was ahead of our clock at `#readAt`, in
   * milliseconds.
   */
  #aheadMs = Number.NEGATIVE_INFINITY;
  #readAt = 0;

  /** Records a reading that arrives `now`. `askedAt` is when this node asked for it, if it did. */
  read(theirs: number, now: number, askedAt = Number.NEGATIVE_INFINITY): void {
    const known = this.#aheadAt(now);
    // The reading was taken after the question. If it is lower than that allows, the handler's clock has stood
    // still, as it does on a suspended machine, and earlier readings no longer hold.
    const hasStoodStill = theirs < askedAt + known;
    this.#aheadMs = hasStoodStill ? theirs - now : Math.max(known, theirs - now);
    this.#readAt = now;
  }

  /** The earliest time that the handler's clock can show when ours shows `time`. Needs at least one reading. */
  translate(time: number, now: number): number {
    return time + this.#aheadAt(now);
  }

  #aheadAt(now: number): number {
    return this.#aheadMs - (now - this.#readAt) * clockDriftMax;
  }
}
