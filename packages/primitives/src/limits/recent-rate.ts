/** The number of whole seconds that a rate looks back, besides the current second. */
const secondsKept = 5;

/**
 * Measures how often something has happened in the last five to six seconds, without a timer. Two readings of a counter
 * would have to be as far apart to tell a slow, steady rate. All times are monotonic, in milliseconds.
 */
export class RecentRate {
  readonly #startedAtMs: number;
  /** The counts of the latest seconds, as a ring. */
  readonly #counts: number[] = Array(secondsKept + 1).fill(0);
  /** The latest second in the ring, counted from the start. */
  #second = 0;

  constructor(startedAtMs: number) {
    this.#startedAtMs = startedAtMs;
  }

  /** Counts something that has happened `count` times just now. */
  add(count: number, nowMs: number): void {
    this.#advance(nowMs);
    const at = this.#second % this.#counts.length;
    this.#counts[at] = (this.#counts[at] ?? 0) + count;
  }

  /** The average over the recent seconds. During the first second, it is the count so far. */
  perSecond(nowMs: number): number {
    this.#advance(nowMs);
    const seconds = (nowMs - this.#startedAtMs) / 1_000 - Math.max(0, this.#second - secondsKept);
    return this.#counts.reduce((sum, count) => sum + count, 0) / Math.max(1, seconds);
  }

  /** Empties the places of the seconds that have begun since the last call. */
  #advance(nowMs: number): void {
    const second = Math.floor((nowMs - this.#startedAtMs) / 1_000);
    if (second <= this.#second) return;
    const { length } = this.#counts;
    for (let next = Math.max(this.#second, second - length) + 1; next <= second; next++)
      this.#counts[next % length] = 0;
    this.#second = second;
  }
}
