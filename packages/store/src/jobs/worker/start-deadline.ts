import type { Clock } from "@mosaik/primitives";
import { startWithinMsDefault } from "../config.ts";
import type { JobDelivery } from "../queue/operations/records/mailbox.ts";

/**
 * Decides whether an assignment is still recent enough to start its handler.
 *
 * A valid lease is not enough for that. After a partition an assignment arrives late, just before the message that its
 * job was cancelled long ago, and together with so many others that their starts would exceed the rate limit.
 */
export class StartDeadline {
  readonly #clock: Clock;
  readonly #longestMs: number;
  readonly #onStarved: () => void;
  /** The time of the key space is at most this far ahead of the monotonic clock. */
  #aheadMs = 0;
  /**
   * How many times in a row assignments have arrived too late, and the deadline of the last
   * assignment that was counted.
   */
  #lateRounds = 0;
  #countedUntil = 0;

  /** `onStarved` is called whenever assignments come too late again, although the time cannot double any more. */
  constructor(clock: Clock, longestMs: number, onStarved: () => void) {
    this.#onStarved = onStarved;
    this.#clock = clock;
    this.#longestMs = longestMs;
  }

  /**
   * How long after an assignment the worker may start its handler. It doubles while all assignments come too late, so
   * that a worker behind a slow link still gets work.
   */
  get withinMs(): number {
    return Math.min(startWithinMsDefault * 2 ** Math.max(0, this.#lateRounds - 1), this.#longestMs);
  }

  /**
   * Call this before each request, and pass the time in the response to the function that it
   * returns.
   */
  beginRequest(): (now: number) => void {
    const sentMs = this.#clock.monotonic();
    // The time was taken after the request was sent, so this errs on the side of a late assignment.
    return (now) => {
      this.#aheadMs = now + 1 - sentMs;
    };
  }

  /** Whether the handlers of a delivery may start now. */
  allows({ assignedAt, startBy }: JobDelivery): boolean {
    const now = this.#clock.monotonic() + this.#aheadMs;
    if (now <= assignedAt + startWithinMsDefault) this.#lateRounds = 0;
    else if (now > startBy && assignedAt > this.#countedUntil) {
      if (this.#lateRounds > 1 && this.withinMs === this.#longestMs) this.#onStarved();
      // Assignments that were held up together count once, so that one hiccup is not taken for a slow link.
      this.#lateRounds++;
      this.#countedUntil = startBy;
    }
    return now <= startBy;
  }
}
