import type { Clock, Timer } from "@mosaik/primitives";
import { backlogBytes, slowMs } from "../config.ts";

/**
 * Decides whether a publisher waits for a link that has a backlog. It waits for a healthy link, so that a fast loop
 * loses nothing, and not for a slow link, which would hold back the messages for everyone else.
 */
export class LinkPace {
  readonly #clock: Clock;
  #isSlow = false;
  /** The credit that was returned since `#measuredFrom`. */
  #credited = 0;
  #measuredFrom = 0;
  #waiting: PromiseWithResolvers<void> | undefined;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isSlow(): boolean {
    return this.#isSlow;
  }

  /** Returns a promise that resolves when the backlog is gone or the link turns out slow, unless it is slow already. */
  wait(): Promise<void> | undefined {
    if (this.#isSlow) return undefined;
    if (this.#waiting === undefined) {
      this.#waiting = Promise.withResolvers();
      this.#measure();
    }
    return this.#waiting.promise;
  }

  /** Notes that the subscriber has dispatched messages of this cost. */
  credited(cost: number): void {
    this.#credited += cost;
    if (this.#credited < backlogBytes) return;
    if (this.#clock.monotonic() - this.#measuredFrom < slowMs) this.#isSlow = false;
    this.#measure();
  }

  /** Notes that the link has no backlog any more. */
  caughtUp(): void {
    this.#isSlow = false;
    this.#release();
  }

  #measure(): void {
    this.#credited = 0;
    this.#measuredFrom = this.#clock.monotonic();
    if (this.#waiting === undefined) return;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(slowMs, () => {
      this.#isSlow = true;
      this.#release();
    });
  }

  #release(): void {
    this.#timer?.cancel();
    this.#waiting?.resolve();
    this.#waiting = undefined;
  }
}
