import type { Random } from "@mosaik/primitives";
import { backoffMs, jitter } from "@mosaik/primitives/internal";
import type { RetryTimings } from "../config.ts";
import type { RefusalReason } from "../wire.ts";

/** State of a consumer's subscription to one producer. */
export type SubscriptionState =
  | { readonly state: "idle" }
  /**
   * `isOutdated` is true if the producer's entry has changed since the attempt began, so that a
   * refusal may no longer apply.
   */
  | { readonly state: "trying"; readonly isOutdated: boolean }
  | { readonly state: "subscribed"; readonly since: number }
  /** Retried at `until` (monotonic milliseconds), or as soon as the producer's entry changes. */
  | { readonly state: "waiting"; readonly until: number; readonly reason: RefusalReason };

/**
 * Decides when a consumer retries its subscription to one producer.
 *
 * Invariants:
 * 1. There is at most one attempt or subscription at a time.
 * 2. The delay grows from attempt to attempt, up to a limit. Only a stable subscription resets it.
 *    A subscription that ends with its producer is no failure, and is retried after a fixed delay.
 * 3. A refusal that stands until the producer or the consumer changes (`not-allowed`, `not-wanted`,
 *    `incompatible`) is retried as soon as a change is seen. Not every change is visible, so it is
 *    also retried at long intervals.
 */
export class SubscribeRetry {
  readonly #retry: RetryTimings;
  readonly #random: Random;
  #state: SubscriptionState = { state: "idle" };
  #attempts = 0;

  constructor(retry: RetryTimings, random: Random) {
    this.#retry = retry;
    this.#random = random;
  }

  get state(): SubscriptionState {
    return this.#state;
  }

  /**
   * True if it is time for an attempt. `isChanged` says whether the producer's entry has changed
   * since the last attempt.
   */
  isDue(now: number, isChanged: boolean): boolean {
    const state = this.#state;
    return (
      state.state === "idle" || (state.state === "waiting" && (isChanged || now >= state.until))
    );
  }

  /** Starts an attempt. */
  start(): void {
    this.#state = { state: "trying", isOutdated: false };
  }

  /** Records that the producer's entry changed. */
  outdate(): void {
    if (this.#state.state === "trying") this.#state = { state: "trying", isOutdated: true };
  }

  /** Stops retrying because the producer withdrew the stream. An established subscription continues. */
  withdraw(): void {
    if (this.#state.state !== "waiting") return;
    this.#state = { state: "idle" };
    this.#attempts = 0;
  }

  /** Records that the attempt succeeded. */
  succeed(now: number): void {
    this.#state = { state: "subscribed", since: now };
  }

  /** Records that the attempt failed or the subscription ended. */
  end(now: number, reason: RefusalReason): void {
    const state = this.#state;
    const lasted = state.state === "subscribed" ? now - state.since : -1;
    if (lasted >= this.#retry.settledMs) this.#attempts = 0;
    const isOutdated = state.state === "trying" && state.isOutdated;
    // A right may have ended only because its renewal was late, so the next attempt finds out.
    const hasLostRight = reason === "not-allowed" && lasted >= 0;
    const isRare = isLasting(reason) && !isOutdated && !hasLostRight;
    const waitMs = isRare
      ? jitter(this.#random, this.#retry.refusedMs, this.#retry.jitter)
      : this.#wait(reason, lasted >= 0);
    this.#state = { state: "waiting", until: now + waitMs, reason };
  }

  #wait(reason: RefusalReason, wasSubscribed: boolean): number {
    // The producer has ended, and a successor with a short answer does not wait for long.
    if (wasSubscribed && reason === "not-found") return this.#retry.afterLossMs;
    const attempt = this.#attempts++;
    if (attempt === 0 && wasSubscribed && reason === "unreachable") {
      return this.#retry.afterLossMs * this.#random.next();
    }
    return backoffMs(this.#retry, attempt + 1, this.#random);
  }
}

/** True for a refusal that stands until the producer or the consumer changes. */
function isLasting(reason: RefusalReason): boolean {
  return reason === "not-allowed" || reason === "not-wanted" || reason === "incompatible";
}
