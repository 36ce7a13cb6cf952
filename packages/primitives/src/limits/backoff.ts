import type { Random } from "../random.ts";

/** How the delay between attempts grows. See {@link backoffMs}. */
export interface BackoffPolicy {
  /** The delay after the first failure, in milliseconds. */
  readonly firstMs: number;
  /** The longest delay, in milliseconds. Jitter never exceeds it. */
  readonly longestMs: number;
  /** The factor by which the delay grows with each further failure. Default: 2. */
  readonly factor?: number;
  /** The largest fraction, from 0 to 1, that is taken off a delay at random. Default: 0.5. */
  readonly jitter?: number;
}

/**
 * Exponential backoff with jitter: how many milliseconds to wait before the next attempt.
 *
 * Jitter only shortens a delay. So `longestMs` is a true limit, and nodes that have all reached it
 * still retry at different times.
 *
 * @param failures - The number of failures in a row, including the one that has just happened.
 * @param random - The source of the jitter. Pass `"no-jitter"` only if no other node can be retrying
 * the same thing at the same time, as with a local disk.
 * @example
 * ```ts
 * import { backoffMs } from "@mosaik/primitives/internal";
 * import { systemRandom } from "@mosaik/primitives/system";
 *
 * const reconnect = { firstMs: 100, longestMs: 5_000 };
 * const delayMs = backoffMs(reconnect, 3, systemRandom); // after the third failure
 * console.log(delayMs > 200 && delayMs <= 400); // true
 * ```
 */
export function backoffMs(
  policy: BackoffPolicy,
  failures: number,
  random: Random | "no-jitter",
): number {
  const { firstMs, longestMs, factor = 2, jitter = 0.5 } = policy;
  // After a thousand failures the power is Infinity, which a first delay of 0 would turn into NaN.
  const growth = Math.min(factor ** Math.max(0, failures - 1), Number.MAX_VALUE);
  const delayMs = Math.min(longestMs, firstMs * growth);
  return random === "no-jitter" ? delayMs : delayMs * (1 - random.next() * jitter);
}
