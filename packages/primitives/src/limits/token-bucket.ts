import { checkOptions, type OptionNames } from "../options.ts";

/** The settings of a {@link TokenBucket}. */
export interface TokenBucketInit {
  /** How many tokens are added per second. Must be greater than 0. */
  readonly perSecond: number;
  /** How many tokens the bucket holds. It starts full. */
  readonly burst: number;
  /** The current time of a monotonic clock, in milliseconds. */
  readonly nowMs: number;
}

const initNames: OptionNames<TokenBucketInit> = { perSecond: true, burst: true, nowMs: true };

/**
 * A rate limit that allows `burst` tokens at once and `perSecond` tokens in the long run. A token can
 * stand for a message, a byte or a millisecond of work. The bucket has no timer: every method is given
 * the current time.
 *
 * To drop what exceeds the rate, use `take`. To delay it, use `spend` and `waitMs`.
 *
 * @example
 * ```ts
 * import { TokenBucket } from "@mosaik/primitives/internal";
 *
 * const requests = new TokenBucket({ perSecond: 10, burst: 1, nowMs: 0 });
 * console.log(requests.take(0), requests.take(50), requests.take(100)); // true false true
 *
 * const bytes = new TokenBucket({ perSecond: 1_000, burst: 100, nowMs: 0 });
 * bytes.spend(0, 600);
 * console.log(bytes.waitMs(0)); // 500
 * ```
 */
export class TokenBucket {
  /** How many tokens the bucket holds. */
  readonly burst: number;
  readonly #perMs: number;
  #tokens: number;
  #filledAtMs: number;

  /** @throws `RangeError` if `perSecond` is not greater than 0, or if `burst` is negative. */
  constructor(init: TokenBucketInit) {
    checkOptions("TokenBucket", init, initNames);
    const { perSecond, burst, nowMs } = init;
    if (!(perSecond > 0)) throw new RangeError(`perSecond must be above 0, got ${perSecond}`);
    if (!(burst >= 0)) throw new RangeError(`burst must be at least 0, got ${burst}`);
    this.burst = burst;
    this.#perMs = perSecond / 1_000;
    this.#tokens = burst;
    this.#filledAtMs = nowMs;
  }

  /** The number of tokens in the bucket. It is negative while the bucket is in debt. */
  available(nowMs: number): number {
    if (nowMs > this.#filledAtMs) {
      const earned = (nowMs - this.#filledAtMs) * this.#perMs;
      this.#tokens = Math.min(this.burst, this.#tokens + earned);
      this.#filledAtMs = nowMs;
    }
    return this.#tokens;
  }

  /** Takes one token. Returns false, and takes nothing, if there is none. */
  take(nowMs: number): boolean {
    if (this.available(nowMs) < 1) return false;
    this.#tokens -= 1;
    return true;
  }

  /**
   * Takes tokens even if that puts the bucket in debt. So an item that is larger than the burst can
   * pass, and the average rate still holds.
   */
  spend(nowMs: number, tokens: number): void {
    this.#tokens = this.available(nowMs) - tokens;
  }

  /**
   * How many milliseconds it takes until the bucket has `tokens` tokens, which must not exceed the
   * burst; by default, until it is out of debt. The result is rounded up to a whole number, so that
   * a timer that waits for it always makes progress.
   */
  waitMs(nowMs: number, tokens = 0): number {
    const missing = tokens - this.available(nowMs);
    return missing > 0 ? Math.ceil(missing / this.#perMs) : 0;
  }
}
