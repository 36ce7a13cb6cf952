import { backoffMs } from "@mosaik/primitives/internal";
import type { CircuitOptions } from "../config.ts";

/**
 * The circuit breaker between a caller and one handler. It only steers calls to other handlers, so
 * a call that no other handler can take is sent anyway.
 *
 * Invariants:
 * 1. After `failures` consecutive failures, the circuit opens and no call is allowed for a while.
 * 2. Then one trial call is allowed. If it succeeds, the circuit closes. If it fails, the next wait
 *    is twice as long.
 */
export class CircuitBreaker {
  readonly #options: CircuitOptions;
  #failures = 0;
  /** How often the circuit has opened since the last success. */
  #openings = 0;
  /** The time from which a trial call is allowed, or `undefined` while the circuit is closed. */
  #openUntil: number | undefined;
  #isTrying = false;

  constructor(options: CircuitOptions) {
    this.#options = options;
  }

  /** True while calls are kept away, except for an occasional trial call. */
  get isOpen(): boolean {
    return this.#openUntil !== undefined;
  }

  /** True if a call may start now. */
  allows(now: number): boolean {
    return this.#openUntil === undefined || (!this.#isTrying && now >= this.#openUntil);
  }

  /**
   * Records that a call starts. A call that starts only because there is no other handler does not
   * count as a trial.
   */
  start(now: number): void {
    if (this.isOpen && this.allows(now)) this.#isTrying = true;
  }

  /** Records that the handler answered a call. */
  succeed(): void {
    this.#failures = 0;
    this.#openings = 0;
    this.#openUntil = undefined;
    this.#isTrying = false;
  }

  /** Records that the handler failed. Returns true if that opened the circuit. */
  fail(now: number): boolean {
    const { failures } = this.#options;
    const wasOpen = this.isOpen;
    if (++this.#failures < failures || (wasOpen && !this.#isTrying)) return false;
    this.#isTrying = false;
    // Each caller sends a single trial call, so the times need no jitter.
    this.#openUntil = now + backoffMs(this.#options, ++this.#openings, "no-jitter");
    return !wasOpen;
  }

  /** Records that a call ended without telling anything about the handler. */
  release(): void {
    this.#isTrying = false;
  }
}
