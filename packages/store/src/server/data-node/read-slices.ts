import type { Clock } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { readSliceMs } from "../../config.ts";

/**
 * Limits how long a data node spends on reads and on lagging watches before it yields to the event
 * loop. All links share the limit, because the reads of a hundred clients become ready together
 * when their barrier has passed.
 */
export class ReadSlices {
  readonly #clock: Pick<Clock, "monotonic" | "soon">;
  readonly #next: OncePerTurn;
  /** The time spent on reads in the present slice. */
  #spentMs = 0;
  #waiting = new Set<() => void>();

  constructor(clock: Pick<Clock, "monotonic" | "soon">) {
    this.#clock = clock;
    this.#next = new OncePerTurn(clock, () => this.#nextSlice());
  }

  /** Whether the present slice has time left. */
  get hasTime(): boolean {
    return this.#spentMs < readSliceMs;
  }

  /**
   * True if a read may run now. If not, `resume` is called in a later turn, after the callers that
   * have waited longer.
   */
  admit(resume: () => void): boolean {
    if (this.hasTime) return true;
    this.#waiting.add(resume);
    return false;
  }

  /** Runs a read, and counts its time. */
  run<Outcome>(read: () => Outcome): Outcome {
    const startMs = this.#clock.monotonic();
    const outcome = read();
    this.#spentMs += this.#clock.monotonic() - startMs;
    // Each turn begins with most of a slice, so a client with few pending reads is never interrupted,
    // and a lone read rarely pays for scheduling the next slice.
    if (this.#spentMs > readSliceMs / 3) this.#next.schedule();
    return outcome;
  }

  #nextSlice(): void {
    const waiting = [...this.#waiting];
    this.#waiting = new Set();
    this.#spentMs = 0;
    for (let resume = waiting.shift(); resume !== undefined; resume = waiting.shift()) {
      resume();
      if (this.#spentMs < readSliceMs || waiting.length === 0) continue;
      // Callers that have had no time go before the caller that has just used up the slice.
      this.#waiting = new Set([...waiting, ...this.#waiting]);
      return;
    }
  }
}
