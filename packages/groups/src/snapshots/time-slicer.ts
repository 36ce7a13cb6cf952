import type { Clock } from "@mosaik/primitives";
import { snapshotSliceMs, snapshotSliceMsMax } from "../config.ts";

/**
 * A cooperative scheduler for long work: cuts it into slices, and lets the event loop turn between
 * two.
 */
export class TimeSlicer {
  readonly #clock: Clock;
  readonly #rest: number;
  #beganMs: number;
  #sliceMs = snapshotSliceMs;

  /**
   * @param rest - the pause after a slice, as a multiple of its duration. Without one the work is urgent, and
   * each slice is about as long as the time that other work has taken since the last slice.
   */
  constructor(clock: Clock, rest = 0) {
    this.#clock = clock;
    this.#rest = rest;
    this.#beganMs = clock.monotonic();
  }

  /** True if the slice is used up. */
  get isOver(): boolean {
    return this.#clock.monotonic() - this.#beganMs >= this.#sliceMs;
  }

  /** Waits if the slice is used up. */
  async pause(): Promise<void> {
    if (this.isOver) await this.turn((this.#clock.monotonic() - this.#beganMs) * this.#rest);
  }

  /** Ends the slice, and starts the next one after at least this pause. */
  turn(restMs = 0): Promise<void> {
    return this.#nextSliceAfter(this.#wait(restMs));
  }

  /** Ends the slice, and starts the next one once the event loop has turned and some I/O has finished. */
  turnDuring(pending: Promise<unknown>): Promise<void> {
    return this.#nextSliceAfter(Promise.all([pending, this.#wait(0)]));
  }

  #wait(restMs: number): Promise<void> {
    return new Promise((resolve) => {
      if (restMs > 0) this.#clock.after(restMs, resolve);
      else this.#clock.soon(resolve);
    });
  }

  async #nextSliceAfter(pending: Promise<unknown>): Promise<void> {
    const endedMs = this.#clock.monotonic();
    await pending;
    this.#beganMs = this.#clock.monotonic();
    if (this.#rest > 0) return;
    this.#sliceMs = Math.min(
      Math.max(this.#beganMs - endedMs, snapshotSliceMs),
      snapshotSliceMsMax,
    );
  }
}
