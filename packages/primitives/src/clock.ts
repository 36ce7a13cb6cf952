/** A scheduled call. */
export interface Timer {
  /** Cancels the call. Does nothing where it has run or was cancelled. */
  cancel(): void;
}

/** A clock. The real one is in `@mosaik/primitives/system`; `@mosaik/testing` has a virtual one. */
export interface Clock {
  /** Wall-clock time in milliseconds since 1970. May jump either way. */
  now(): number;
  /** Milliseconds since some fixed moment. Never goes back. */
  monotonic(): number;
  /** Runs a function once, `ms` milliseconds from now. A pending timer does not keep a process alive. */
  after(ms: number, run: () => void): Timer;
  /** Runs a function once when the present turn of the event loop, its promises included, is over. */
  soon(run: () => void): void;
}

/** Runs something every `ms` milliseconds, until the function that is returned is called. */
export function every(clock: Clock, ms: number, run: () => void): () => void {
  let timer: Timer;
  const wait = (): void => {
    timer = clock.after(ms, () => {
      wait(); // before it runs: what runs may be what ends it
      run();
    });
  };
  wait();
  return () => timer.cancel();
}

/** Changes of a wall clock below this size are not steps, ms: time servers let clocks run faster or slower. */
const clockStepMinMs = 1_000;

/**
 * A detector of steps of the wall clock, as by a time server or an operator: compares it with the
 * monotonic one.
 */
export class ClockSteps {
  readonly #clock: Clock;
  #offsetMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offsetMs = clock.now() - clock.monotonic();
  }

  /** How far the wall clock was set forward (back where negative) since the last call, ms; 0 if it was not. */
  take(): number {
    const offsetMs = this.#clock.now() - this.#clock.monotonic();
    const stepMs = offsetMs - this.#offsetMs;
    this.#offsetMs = offsetMs;
    return Math.abs(stepMs) < clockStepMinMs ? 0 : stepMs;
  }
}
