import type { Clock, Timer } from "@mosaik/primitives";
import { searchedCallsPerMs } from "../config.ts";

/** Something that ends at its deadline, which is a monotonic time in milliseconds. */
interface Expiring {
  readonly deadline: number;
  expire(): void;
}

/**
 * A single timer for all pending calls, set to the earliest deadline. Most calls are answered long
 * before their deadline, so a timer for each call would only be set and cancelled.
 */
export class Deadlines {
  readonly #clock: Pick<Clock, "monotonic" | "after">;
  readonly #calls: ReadonlySet<Expiring>;
  #timer: Timer | undefined;
  /** The time for which the timer is set. */
  #next = Number.POSITIVE_INFINITY;

  /** @param calls - The pending calls. Their owner adds and removes them. */
  constructor(clock: Pick<Clock, "monotonic" | "after">, calls: ReadonlySet<Expiring>) {
    this.#clock = clock;
    this.#calls = calls;
  }

  /** Must be called when a call was added. */
  added({ deadline }: Expiring): void {
    if (deadline < this.#next) this.#wakeAt(deadline);
  }

  /** Cancels the timer. */
  close(): void {
    this.#timer?.cancel();
  }

  #wakeAt(next: number): void {
    this.#timer?.cancel();
    this.#next = next;
    const ms = Math.max(0, next - this.#clock.monotonic());
    this.#timer = this.#clock.after(ms, () => this.#expireDue());
  }

  #expireDue(): void {
    this.#next = Number.POSITIVE_INFINITY;
    const now = this.#clock.monotonic();
    let next = Number.POSITIVE_INFINITY;
    for (const call of [...this.#calls]) {
      // Timers may fire a fraction of a millisecond early.
      if (call.deadline < now + 1) call.expire();
      else next = Math.min(next, call.deadline);
    }
    if (next < this.#next)
      this.#wakeAt(Math.max(next, now + this.#calls.size / searchedCallsPerMs));
  }
}
