import { backoffMs } from "./backoff.ts";

/** When a {@link CircuitBreaker} opens, and how often it then allows a trial. */
export interface CircuitOptions {
  /** The number of consecutive failures after which a handler is avoided. */
  readonly failures: number;
  /** The time until the first trial, in milliseconds. It doubles with each trial that fails. */
  readonly firstMs: number;
  /** The longest time between two trials, in milliseconds. */
  readonly longestMs: number;
}

/**
 * The circuit of a worker of jobs, events or items. A worker with an open circuit stays idle even if
 * the others are full, so bad inputs must rarely open it: if half of all inputs fail, one in about
 * 131,000 ends a run of 16 failures.
 */
export const workerCircuit: CircuitOptions = { failures: 16, firstMs: 1_000, longestMs: 30_000 };

/**
 * The circuit breaker of one handler or worker (Nygard, "Release It!", 2007). It only steers work to
 * the others, so its owner ignores it for work that no other can take.
 *
 * Invariants:
 * 1. After `failures` consecutive failures, the circuit opens and no work is allowed for a while.
 * 2. Then one trial is allowed. If it succeeds, the circuit closes. If it fails, the next wait is
 *    twice as long.
 * 3. A trial that has not ended after the longest wait is followed by the next, because it may hang.
 */
export class CircuitBreaker {
  readonly #options: CircuitOptions;
  #failures = 0;
  /** How often the circuit has opened since the last success. */
  #openings = 0;
  #openUntil: number | undefined;
  /** It is set while a trial is running. */
  #trialUntil: number | undefined;

  constructor(options: CircuitOptions) {
    this.#options = options;
  }

  /** True while work is kept away, except for an occasional trial. */
  get isOpen(): boolean {
    return this.#openUntil !== undefined;
  }

  /** The time from which a trial is allowed, or `undefined` while the circuit is closed. */
  get openUntil(): number | undefined {
    return this.#trialUntil ?? this.#openUntil;
  }

  /** True if work may start now. */
  allows(now: number): boolean {
    return this.openUntil === undefined || now >= this.openUntil;
  }

  /**
   * Records that work starts, and returns true if it is a trial. Work that starts before its time,
   * because nobody else can take it, is no trial.
   */
  start(now: number): boolean {
    const isTrial = this.isOpen && this.allows(now);
    if (isTrial) this.#trialUntil = now + this.#options.longestMs;
    return isTrial;
  }

  /** Records a success, which closes the circuit. */
  succeed(): void {
    this.#failures = 0;
    this.#openings = 0;
    this.#openUntil = undefined;
    this.#trialUntil = undefined;
  }

  /** Records a failure. Returns true if that opened the circuit. */
  fail(now: number): boolean {
    const { failures } = this.#options;
    const wasOpen = this.isOpen;
    if (++this.#failures < failures || (wasOpen && this.#trialUntil === undefined)) return false;
    this.#trialUntil = undefined;
    // A trial is a single piece of work, so the times need no jitter.
    this.#openUntil = now + backoffMs(this.#options, ++this.#openings, "no-jitter");
    return !wasOpen;
  }

  /** Records that work has ended without telling anything about the handler. A trial is not used up by that. */
  release(): void {
    this.#trialUntil = undefined;
  }
}
