import type { Clock, Timer } from "@mosaik/primitives";
import { queueLimits } from "../queue/operations/limits.ts";

/** How the wait for a slot has ended. */
export type SlotWaitEnd = "ready" | "timed-out";

interface Waiter {
  readonly timer: Timer;
  ended(how: SlotWaitEnd): void;
}

/** The parked runs whose jobs have woken while all slots were taken, in the order of their assignments. */
export class SlotQueue {
  readonly #clock: Clock;
  readonly #isReady: () => boolean;
  readonly #waiters = new Set<Waiter>();

  /** `isReady` says whether the next run can stop waiting. */
  constructor(clock: Clock, isReady: () => boolean) {
    this.#clock = clock;
    this.#isReady = isReady;
  }

  get isEmpty(): boolean {
    return this.#waiters.size === 0;
  }

  /** Calls `ended` when it is the run's turn, or after `queueLimits.slotWaitMs`. */
  add(ended: (how: SlotWaitEnd) => void): void {
    const timer = this.#clock.after(queueLimits.slotWaitMs, () => this.#end(waiter, "timed-out"));
    const waiter: Waiter = { timer, ended };
    this.#waiters.add(waiter);
  }

  /** Ends as many waits as there are free slots. */
  advance(): void {
    for (const waiter of this.#waiters) {
      if (!this.#isReady()) return;
      this.#end(waiter, "ready");
    }
  }

  /** Forgets all runs. */
  clear(): void {
    for (const { timer } of this.#waiters) timer.cancel();
    this.#waiters.clear();
  }

  #end(waiter: Waiter, how: SlotWaitEnd): void {
    waiter.timer.cancel();
    this.#waiters.delete(waiter);
    waiter.ended(how);
  }
}
