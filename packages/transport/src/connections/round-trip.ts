import type { Clock } from "@mosaik/primitives";
import { clocksAgreeMs } from "../config.ts";

/** How many round trips count as recent. With more, a path that has become longer would be noticed later. */
const recentSamples = 4;

/** A smoothed round-trip time with its variation (RFC 6298, section 2). */
export class RoundTrip {
  #smoothedMs: number | undefined;
  #variationMs = 0;
  readonly #recentMs: number[] = [];
  #shortestMs = 0;

  /** The estimate, 0 before the first sample. */
  get ms(): number {
    return this.#smoothedMs ?? 0;
  }

  /** The shortest recent round trip, 0 before the first sample. A late answer does not raise it. */
  get shortestMs(): number {
    return this.#shortestMs;
  }

  /** The longest time that an answer is likely to take. */
  get longestMs(): number {
    return this.ms + 4 * this.#variationMs;
  }

  /** Adds a measured round trip. */
  sample(ms: number): void {
    const before = this.#smoothedMs;
    this.#variationMs =
      before === undefined ? ms / 2 : (3 * this.#variationMs + Math.abs(before - ms)) / 4;
    this.#smoothedMs = before === undefined ? ms : (7 * before + ms) / 8;
    if (this.#recentMs.push(ms) > recentSamples) this.#recentMs.shift();
    this.#shortestMs = Math.min(...this.#recentMs);
  }
}

/** The wall clock of a peer as measured by pings, accurate to a round trip. */
export class PeerClock {
  /** How many other nodes agree with this clock, according to the peer. */
  witnesses = 0;
  readonly #clock: Clock;
  /**
   * The peer's wall clock minus our monotonic clock, so that changes of our own wall clock do not
   * affect it.
   */
  #offsetMs: number | undefined;
  #roundTripMsMin = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** How far the peer's clock is ahead of our clock, in milliseconds. */
  get aheadMs(): number | undefined {
    if (this.#offsetMs === undefined) return undefined;
    return this.#offsetMs - (this.#clock.now() - this.#clock.monotonic());
  }

  /** Records that it showed `wallMs` at some moment of a round trip that began at `sentAt` on our monotonic clock. */
  sample(wallMs: number, sentAt: number, roundTripMs: number): void {
    const highestMs = wallMs - sentAt;
    const beforeMs = this.#offsetMs ?? highestMs;
    if (this.#offsetMs === undefined || roundTripMs <= this.#roundTripMsMin) {
      this.#roundTripMsMin = roundTripMs;
      this.#offsetMs = highestMs - roundTripMs / 2;
    } else {
      // A full link delays only one direction, so a slower round trip corrects no more than it disproves.
      this.#offsetMs = Math.max(highestMs - roundTripMs, Math.min(highestMs, this.#offsetMs));
    }
    if (Math.abs(this.#offsetMs - beforeMs) > clocksAgreeMs) this.witnesses = 0; // it was set
  }
}
