import type { Clock, Timer } from "@mosaik/primitives";
import { noWorkerMs } from "../../config.ts";

/** Measures how long the items of a consumer group have had no worker. */
export class NoWorkerWatch {
  readonly #clock: Clock;
  readonly #onOverdue: () => void;
  #timer: Timer | undefined;
  #isOverdue = false;
  /** True if items have waited at some point since the last review. */
  #hasWaited = false;

  constructor(clock: Clock, onOverdue: () => void) {
    this.#clock = clock;
    this.#onOverdue = onOverdue;
  }

  get isRunning(): boolean {
    return this.#timer !== undefined;
  }

  /** True once it has been running for `noWorkerMs`. */
  get isOverdue(): boolean {
    return this.#isOverdue;
  }

  /** Records that items are waiting without a worker. */
  record(): void {
    this.#hasWaited = true;
    this.#timer ??= this.#clock.after(noWorkerMs, () => {
      this.#isOverdue = true;
      this.#onOverdue();
    });
  }

  /**
   * Stops if no item has waited since the last review. An empty queue is not enough, because the
   * queue is empty for a moment whenever a sender times out and tries again.
   */
  review(): void {
    if (!this.#hasWaited) this.stop();
    this.#hasWaited = false;
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isOverdue = false;
  }
}
