import type { Clock, Timer } from "@mosaik/primitives";
import { ageIntervalMs } from "../config.ts";

/** Measures the age of waiting items from time to time. It has no timer while the stream is idle. */
export class AgeWatch {
  readonly #clock: Clock;
  readonly #measure: () => number;
  #timer: Timer | undefined;
  #isClosed = false;

  /** @param measure - Updates a gauge, and returns the age of the oldest item in milliseconds, or 0 if none waits. */
  constructor(clock: Clock, measure: () => number) {
    this.#clock = clock;
    this.#measure = measure;
  }

  /** Says that items may be waiting. */
  wake(): void {
    if (this.#timer === undefined && !this.#isClosed) this.#schedule();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedule(): void {
    this.#timer = this.#clock.after(ageIntervalMs, () => {
      this.#timer = undefined;
      if (this.#measure() > 0) this.wake();
    });
  }
}
