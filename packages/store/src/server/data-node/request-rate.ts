import type { Clock, Timer } from "@mosaik/primitives";
import { TokenBucket } from "@mosaik/primitives/internal";

/** Holds the reads or the writes of a peer to the rate in its tickets. A second's worth may come at once. */
export class RequestRate {
  readonly #clock: Clock;
  /** It outlasts the ticket, so that a peer gains nothing by switching between tickets. */
  #bucket: TokenBucket | undefined;
  #isLimited = false;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True if forgetting the peer would give it no additional requests. */
  get isUnused(): boolean {
    return this.#bucket?.available(this.#clock.monotonic()) === this.#bucket?.burst;
  }

  /** Sets the rate, or lifts it if it is `undefined`. */
  limitTo(perSecond: number | undefined): void {
    this.#isLimited = perSecond !== undefined;
    if (perSecond === undefined || perSecond === this.#bucket?.burst) return;
    const nowMs = this.#clock.monotonic();
    const left = this.#bucket?.available(nowMs) ?? perSecond;
    this.#bucket = new TokenBucket({ perSecond, burst: perSecond, nowMs });
    this.#bucket.spend(nowMs, Math.max(0, perSecond - left));
  }

  /** How many requests may run now. If that is 0, `resume` is called once another may. */
  available(resume: () => void): number {
    if (!this.#isLimited || this.#bucket === undefined) return Number.POSITIVE_INFINITY;
    const nowMs = this.#clock.monotonic();
    const count = Math.floor(this.#bucket.available(nowMs));
    if (count > 0) return count;
    this.#timer ??= this.#clock.after(this.#bucket.waitMs(nowMs, 1), () => {
      this.#timer = undefined;
      resume();
    });
    return 0;
  }

  /** Counts requests. A negative count gives back those that were not carried out. */
  spend(count: number): void {
    if (this.#isLimited) this.#bucket?.spend(this.#clock.monotonic(), count);
  }

  /** Cancels the call of `resume`. */
  stopWaiting(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
