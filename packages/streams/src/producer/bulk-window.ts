import { lowPriority } from "../config.ts";

/** Data whose round trip to the consumer is being measured. */
interface Round {
  /** The cost of the data for which the consumer has not returned credit yet. */
  left: number;
  readonly sinceMs: number;
}

/** A measurement of how long a round usually takes. */
interface Measurement {
  readonly times: number[];
  readonly sinceMs: number;
  /** The window before the measurement began. */
  readonly before: number;
}

/**
 * The window of a low-priority stream to one consumer. It is just large enough to keep the
 * connection busy, so that other streams on the connection hardly wait. Like FAST TCP (Wei et al.,
 * 2006), it follows the time between sending data and getting its credit back. If that takes a
 * quarter longer than with the smallest window, data is waiting in a queue.
 *
 * Invariants:
 * 1. The window is never smaller than `windowBytes` of {@link lowPriority}, unless the consumer's
 *    own window is.
 * 2. In the long run, bulk data delays other data by at most a quarter of a round trip, or by the
 *    time that the smallest window takes.
 */
export class BulkWindow {
  readonly #smallest: number;
  readonly #largest: number;
  #bytes: number;
  #round: Round | undefined;
  /** Usual time of a round with the smallest window, and when it is measured again. */
  #usualMs = 0;
  #measureAtMs = Number.NEGATIVE_INFINITY;
  #measurement: Measurement | undefined;

  /** @param largest - The window that the consumer grants. */
  constructor(largest: number) {
    this.#largest = largest;
    this.#smallest = Math.min(largest, lowPriority.windowBytes);
    this.#bytes = this.#smallest;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Records that more could be sent if the window were larger. `outstanding` is the cost of the
   * data in flight.
   */
  onFull(outstanding: number, nowMs: number): void {
    // The consumer may keep credit for a quarter of the smallest window until it has more to return.
    this.#round ??= { left: outstanding - (this.#smallest >> 2), sinceMs: nowMs };
  }

  /** Records credit that the consumer returned, and changes the window. */
  onReturned(cost: number, nowMs: number): void {
    const round = this.#round;
    if (round === undefined) return;
    round.left -= cost;
    if (round.left > 0) return;
    this.#round = undefined;
    const tookMs = Math.max(shortestMs, nowMs - round.sinceMs);
    if (this.#measurement !== undefined) return this.#measure(tookMs, nowMs, this.#measurement);
    if (nowMs >= this.#measureAtMs) {
      this.#measurement = { times: [], sinceMs: nowMs, before: this.#bytes };
      this.#bytes = this.#smallest;
      return;
    }
    // The duration of a round reflects the window of the previous round, so a full correction would
    // overshoot and build a queue. Like FAST TCP, apply half of the correction.
    const correction = ((1 + queuedPart) * this.#usualMs) / tookMs;
    const factor = (1 + correction) / 2;
    this.#resize(this.#bytes * Math.min(growthMax, Math.max(1 / growthMax, factor)));
  }

  /** Adds a time to a measurement. The median counts: single rounds are late whenever a processor is busy. */
  #measure(tookMs: number, nowMs: number, { times, sinceMs, before }: Measurement): void {
    times.push(tookMs);
    if (times.length < 1 + measuredRounds) return;
    const sorted = times.slice(1).sort((a, b) => a - b); // the first had data of the larger window before it
    this.#usualMs = sorted[measuredRounds >> 1] ?? tookMs;
    const intervalMs = (nowMs - sinceMs) * lowPriority.measureIntervalFactor;
    this.#measureAtMs = nowMs + Math.min(lowPriority.measureIntervalMaxMs, intervalMs);
    this.#measurement = undefined;
    this.#resize(Math.min(before, growthMax * this.#bytes)); // all of it at once would be a queue
  }

  #resize(bytes: number): void {
    this.#bytes = Math.round(Math.min(this.#largest, Math.max(this.#smallest, bytes)));
  }
}

/** The fraction of a round trip that data may spend waiting in a queue. */
const queuedPart = 0.25;
/** Largest factor by which one round changes the window. */
const growthMax = 1.5;
/** The number of rounds in a measurement. */
const measuredRounds = 5;
/** Times below this are treated as equal, in milliseconds. */
const shortestMs = 0.05;
