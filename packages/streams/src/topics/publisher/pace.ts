import type { Clock, Timer } from "@mosaik/primitives";
import { backlogBytes, slowMs, slowStartMs, slowStepMs } from "../config.ts";

/**
 * Decides whether a publisher waits for a link that has a backlog. It waits for a healthy link, so that a fast loop
 * loses nothing, and not for a slow link, which would hold back the messages for everyone else.
 */
export class LinkPace {
  readonly #clock: Clock;
  readonly #backlog: () => number;
  readonly #onSlow: () => void;
  #isSlow = false;
  /** The credit that was returned since `#measuredFrom`. */
  #credited = 0;
  #measuredFrom = 0;
  /** The wait that further messages join. */
  #waiting: PromiseWithResolvers<void> | undefined;
  /** The wait of earlier messages, and the credit that is needed to send the last of them. */
  #earlier: PromiseWithResolvers<void> | undefined;
  #creditNeeded = 0;
  #timer: Timer | undefined;

  /** `backlog` returns the cost of all unsent messages. `onSlow` is called when a link that is waited for turns out slow. */
  constructor(clock: Clock, backlog: () => number, onSlow: () => void) {
    this.#clock = clock;
    this.#backlog = backlog;
    this.#onSlow = onSlow;
  }

  get isSlow(): boolean {
    return this.#isSlow;
  }

  /** Returns a promise that resolves when the present backlog is gone or the link turns out slow, unless it is slow already. */
  wait(): Promise<void> | undefined {
    if (this.#isSlow) return undefined;
    if (this.#waiting === undefined) {
      this.#waiting = createWait();
      this.#measure(slowStartMs);
    }
    return this.#waiting.promise;
  }

  /** Notes that the subscriber has dispatched messages of this cost. */
  credited(cost: number): void {
    this.#creditNeeded -= cost;
    // Under a steady stream the link never catches up, so a wait must end although later messages are queued.
    if (this.#waiting !== undefined && this.#creditNeeded <= 0) {
      this.#earlier?.resolve();
      this.#earlier = this.#waiting;
      this.#waiting = createWait();
      this.#creditNeeded = this.#backlog();
    }
    this.#credited += cost;
    if (this.#credited < backlogBytes) return;
    if (this.#clock.monotonic() - this.#measuredFrom < slowMs) this.#isSlow = false;
    this.#measure(slowMs);
  }

  /** Notes that the link has no backlog any more. */
  caughtUp(): void {
    this.#isSlow = false;
    this.#release();
  }

  /** Rejects the promises of `wait()`. */
  fail(error: Error): void {
    this.#earlier?.reject(error);
    this.#waiting?.reject(error);
  }

  #measure(allowedMs: number): void {
    this.#credited = 0;
    this.#measuredFrom = this.#clock.monotonic();
    if (this.#waiting === undefined) return;
    this.#timer?.cancel();
    this.#countDown(allowedMs);
  }

  /** A long burst blocks this process, which then neither sends nor reads credit. That must not make the link slow. */
  #countDown(leftMs: number): void {
    this.#timer = this.#clock.after(slowStepMs, () => {
      if (leftMs > slowStepMs) return this.#countDown(leftMs - slowStepMs);
      this.#isSlow = true;
      this.#release();
      this.#onSlow();
    });
  }

  #release(): void {
    this.#timer?.cancel();
    this.#earlier?.resolve();
    this.#waiting?.resolve();
    this.#earlier = undefined;
    this.#waiting = undefined;
    this.#creditNeeded = 0;
  }
}

/** A promise that many publishes share. It may be rejected although none of them has taken it. */
export function createWait(): PromiseWithResolvers<void> {
  const wait = Promise.withResolvers<void>();
  wait.promise.catch(() => {});
  return wait;
}
