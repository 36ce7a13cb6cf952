import type { Clock, Timer } from "@mosaik/primitives";
import { creditBatch } from "@mosaik/transport/internal";
import { progressIntervalMs } from "../config.ts";

/** The consumer's end of a subscription, as far as {@link ReadingProgress} is concerned. */
interface WaitingProducer {
  /** Tells the producer that the application reads, if it may be waiting for credit. Returns true if it was told. */
  reportProgress(): boolean;
}

/**
 * Tells the producers of a consumer that its application is reading. Items are read in order of arrival, so a producer
 * gets no credit while the application reads the windows of the others, and would take the consumer for stalled.
 *
 * A report is due whenever a lone producer would have got credit. Reports that would follow each other within
 * {@link progressIntervalMs} are merged into one at the end of that time, so no producer sees a longer pause than
 * that, unless the application has made it.
 */
export class ReadingProgress {
  /** The cost of all items that the application has taken. */
  readCost = 0;
  readonly #clock: Clock;
  readonly #costMax: number;
  readonly #producers: () => Iterable<WaitingProducer>;
  /** The cost of the items that were read since a report was last due. */
  #cost = 0;
  /** Runs while it is too early for another report. */
  #pause: Timer | undefined;
  #isDue = false;

  constructor(clock: Clock, windowBytes: number, producers: () => Iterable<WaitingProducer>) {
    this.#clock = clock;
    this.#costMax = creditBatch(windowBytes);
    this.#producers = producers;
  }

  /** Counts items that the application has taken. `credited` has just got credit for them, and needs no report. */
  count(cost: number, credited?: WaitingProducer): void {
    this.readCost += cost;
    this.#cost += cost;
    if (this.#cost < this.#costMax) return;
    this.#cost = 0;
    if (this.#pause === undefined) this.#report(credited);
    else this.#isDue = true;
  }

  close(): void {
    this.#pause?.cancel();
  }

  #report(credited?: WaitingProducer): void {
    this.#isDue = false;
    let hasReported = false;
    for (const producer of this.#producers()) {
      if (producer !== credited && producer.reportProgress()) hasReported = true;
    }
    if (!hasReported) return;
    this.#pause = this.#clock.after(progressIntervalMs, () => {
      this.#pause = undefined;
      if (this.#isDue) this.#report();
    });
  }
}
