/** A scheduled call. */
export interface Timer {
  /** Cancels the call. It does nothing if the call has already run or was cancelled. */
  cancel(): void;
}

/** A clock. The real one is in `@mosaik/primitives/system`; `@mosaik/testing` has a virtual one. */
export interface Clock {
  /** The wall-clock time in milliseconds since 1970. It may jump forwards or backwards. */
  now(): number;
  /** The milliseconds since some fixed moment. This value never decreases. */
  monotonic(): number;
  /** Runs a function once, `ms` milliseconds from now. A pending timer does not keep a process alive. */
  after(ms: number, run: () => void): Timer;
  /** Runs a function once, after the current turn of the event loop and its promise callbacks. */
  soon(run: () => void): void;
  /**
   * Waits for an `import()`, or another read of the real disk. Virtual time stands still meanwhile,
   * so a simulation takes the same course however long that takes.
   */
  load<Module>(importing: Promise<Module>): Promise<Module>;
  /**
   * Keeps the test kit from skipping the next `ms` milliseconds as idle time, or until the result is disposed of. The kit
   * adds the time that messages need. Call it if work becomes due by something that a skip leaves behind: a periodic
   * check, or the monotonic clock of leases and connections. Only the clocks of the test kit have this method.
   * @internal
   */
  preventSkips?(ms: number): Disposable;
  /**
   * Lets virtual time wait for the work of another thread, as it does for a busy handler. Only the clocks of the test
   * kit have this method.
   * @internal
   */
  waitForThread?(work: Promise<unknown>): void;
}

/** Runs a function every `ms` milliseconds. Call the returned function to stop. */
export function every(clock: Clock, ms: number, run: () => void): () => void {
  let timer: Timer;
  const wait = (): void => {
    timer = clock.after(ms, () => {
      wait(); // first, so that `run` can cancel the next call
      run();
    });
  };
  wait();
  return () => timer.cancel();
}

/**
 * Smaller changes of the wall clock do not count as steps, because time servers also speed clocks
 * up and slow them down. In milliseconds.
 */
const clockStepMinMs = 1_000;

/**
 * Detects when a time server or an operator sets the wall clock, by comparing it with the monotonic
 * clock.
 */
export class ClockSteps {
  readonly #clock: Clock;
  #offsetMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offsetMs = clock.now() - clock.monotonic();
  }

  /**
   * How far the wall clock was set forward since the last call, in milliseconds. It is negative if
   * the clock was set back, and 0 if it was not set.
   */
  take(): number {
    const offsetMs = this.#clock.now() - this.#clock.monotonic();
    const stepMs = offsetMs - this.#offsetMs;
    this.#offsetMs = offsetMs;
    return Math.abs(stepMs) < clockStepMinMs ? 0 : stepMs;
  }
}
