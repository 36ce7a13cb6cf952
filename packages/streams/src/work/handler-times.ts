/** The weight of the latest call in the moving averages, as in TCP's estimate of the round trip (RFC 6298). */
const weight = 1 / 8;

/** After this many calls in a row that were far quicker than the average, the average is taken for an outlier's work. */
const quickCallsMax = 3;

/** The shortest time that is recorded, in milliseconds, because a clock may not advance during a call. */
const shortestMs = 0.001;

/** How long a call that fails counts at least, in milliseconds, if nothing is known of the handler yet. */
const firstFailureMs = 50;

/** How long the calls of a member's handler take, as far as they say something about its next calls. */
export class HandlerTimes {
  /** The usual time of a call in milliseconds, or `undefined` until one has ended. */
  usualMs: number | undefined;
  /** The usual time until a call returns or awaits something, during which no other handler can run. */
  blockingMs = shortestMs;
  #isOverdue = false;
  #quickCalls = 0;
  #longestQuickMs = 0;

  /** True from {@link markOverdue} until a call has ended. */
  get isOverdue(): boolean {
    return this.#isOverdue;
  }

  /** Records that the running calls take far longer than usual. The next call that ends replaces the usual time. */
  markOverdue(): void {
    this.#isOverdue = true;
  }

  recordBlocking(ms: number): void {
    this.blockingMs += weight * (Math.max(ms, shortestMs) - this.blockingMs);
  }

  recordSuccess(ms: number): void {
    this.#record(Math.max(ms, shortestMs));
  }

  /** Records a call that has thrown or was aborted. Failing quickly must not earn a member more items. */
  recordFailure(ms: number): void {
    this.#record(Math.max(ms, this.usualMs ?? firstFailureMs));
  }

  #record(ms: number): void {
    const earlierMs = this.#isOverdue ? ms : (this.usualMs ?? ms);
    this.#isOverdue = false;
    this.usualMs = earlierMs + weight * (ms - earlierMs);

    // One call of five seconds would otherwise be felt for fifty calls of two milliseconds.
    const isQuick = ms < weight * earlierMs;
    this.#quickCalls = isQuick ? this.#quickCalls + 1 : 0;
    this.#longestQuickMs = isQuick ? Math.max(this.#longestQuickMs, ms) : 0;
    if (this.#quickCalls < quickCallsMax) return;
    this.usualMs = this.#longestQuickMs;
    this.blockingMs = Math.min(this.blockingMs, this.usualMs);
    this.#quickCalls = 0;
    this.#longestQuickMs = 0;
  }
}
