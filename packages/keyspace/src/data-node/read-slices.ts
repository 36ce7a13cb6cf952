import type { Clock } from "@mosaik/primitives";
import { readSliceMs } from "../config.ts";

/**
 * Limits how long a data node answers reads and lets watches catch up without letting its event loop turn. All links share it, because the reads
 * of a hundred clients become ready together, when their barrier has passed.
 */
export class ReadSlices {
  readonly #clock: Pick<Clock, "monotonic" | "soon">;
  /** The time of the reads since the last pause. It may span several turns, which only costs a needless pause. */
  #spentMs = 0;
  #waiting = new Set<() => void>();

  constructor(clock: Pick<Clock, "monotonic" | "soon">) {
    this.#clock = clock;
  }

  /** Whether a read may run now. If not, `resume` is called in a later turn, after those who have waited longer. */
  admit(resume: () => void): boolean {
    if (this.#spentMs < readSliceMs) return true;
    if (this.#waiting.size === 0) this.#clock.soon(() => this.#nextSlice());
    this.#waiting.add(resume);
    return false;
  }

  /** Runs a read, and counts its time. */
  run<Outcome>(read: () => Outcome): Outcome {
    const startMs = this.#clock.monotonic();
    const outcome = read();
    this.#spentMs += this.#clock.monotonic() - startMs;
    return outcome;
  }

  #nextSlice(): void {
    const waiting = [...this.#waiting];
    this.#waiting = new Set();
    this.#spentMs = 0;
    for (let resume = waiting.shift(); resume !== undefined; resume = waiting.shift()) {
      resume();
      if (this.#spentMs < readSliceMs || waiting.length === 0) continue;
      // Those who have had no time go before the one who has just used it up.
      if (this.#waiting.size === 0) this.#clock.soon(() => this.#nextSlice());
      this.#waiting = new Set([...waiting, ...this.#waiting]);
      return;
    }
  }
}
