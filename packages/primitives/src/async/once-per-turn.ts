import type { Clock } from "../time/clock.ts";

/**
 * Runs a function once at the end of the current turn of the event loop, however often it was
 * scheduled during the turn. Use it to batch writes, or to react once to many changes. Scheduling
 * it again in the same turn only tests a flag, so it is safe on hot paths.
 *
 * @example
 * ```ts
 * import { OncePerTurn } from "@mosaik/primitives/internal";
 * import { systemClock } from "@mosaik/primitives/system";
 *
 * const lines: string[] = [];
 * const write = new OncePerTurn(systemClock, () => console.log(lines.splice(0).join(" "))); // a b c
 * for (const line of ["a", "b", "c"]) {
 *   lines.push(line);
 *   write.schedule();
 * }
 * ```
 */
export class OncePerTurn {
  readonly #clock: Pick<Clock, "soon">;
  readonly #run: () => void;
  #isScheduled = false;

  /** @param clock - A clock, or {@link microtasks} to run as soon as the current code has returned. */
  constructor(clock: Pick<Clock, "soon">, run: () => void) {
    this.#clock = clock;
    this.#run = run;
  }

  /** True from a call of `schedule()` until the function starts. */
  get isScheduled(): boolean {
    return this.#isScheduled;
  }

  /** Schedules the function, unless it is scheduled already. The function may schedule itself again. */
  schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(this.flush);
  }

  /** Runs the function now instead of later. Does nothing if it is not scheduled. */
  readonly flush = (): void => {
    if (!this.#isScheduled) return;
    // Cleared first, so that a function that throws can be scheduled again.
    this.#isScheduled = false;
    this.#run();
  };
}

/**
 * Makes a {@link OncePerTurn} run in a microtask, before any timer or I/O. That adds no latency, but
 * only batches what happens before the microtask runs.
 */
export const microtasks: Pick<Clock, "soon"> = {
  // The fake timers of jest replace queueMicrotask(), which would stop a node in a test.
  soon: (run) => void Promise.resolve().then(run),
};
