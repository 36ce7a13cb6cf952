import { abortable, onAbort } from "../async/cleanup.ts";
import { checkOptions, type OptionNames } from "../options.ts";
import type { Clock, Timer } from "./clock.ts";

/** Options of a {@link Deadline}. */
export interface DeadlineOptions {
  /** A signal that ends the operation early, with its own reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Creates the abort reason. It is only called when the time is up. Default: an `Error` named
   * `TimeoutError`.
   */
  readonly reason?: () => unknown;
}

const deadlineOptions: OptionNames<DeadlineOptions> = { signal: true, reason: true };

/**
 * A time limit for one operation, as an `AbortSignal`.
 *
 * Unlike `AbortSignal.timeout` it follows a {@link Clock}, so it works in virtual time, and it can be
 * disposed of. From then on its signal never aborts, and it holds neither a timer nor a listener.
 * That matters for a dial, where a late abort would close the new connection.
 *
 * @example
 * ```ts
 * import { abortable, Deadline } from "@mosaik/primitives/internal";
 * import { systemClock } from "@mosaik/primitives/system";
 *
 * const slowAnswer = new Promise((resolve) => setTimeout(resolve, 200));
 * const deadline = new Deadline(systemClock, 10);
 * await abortable(slowAnswer, deadline.signal).catch((error) => console.log(error.name)); // TimeoutError
 * deadline[Symbol.dispose]();
 * ```
 */
export class Deadline implements Disposable {
  /** Aborts when the time is up or when the signal in the options aborts, whichever comes first. */
  readonly signal: AbortSignal;
  readonly #timer: Timer | undefined;
  readonly #listener: Disposable;

  /**
   * @param ms - The time limit in milliseconds, of any length. `Infinity` means no limit.
   * @throws `RangeError` if `ms` is `NaN`.
   */
  constructor(clock: Pick<Clock, "after">, ms: number, options: DeadlineOptions = {}) {
    checkOptions("Deadline", options, deadlineOptions);
    const { signal, reason = timeoutError } = options;
    const controller = new AbortController();
    this.signal = controller.signal;
    this.#timer = startTimer(clock, ms, () => {
      this.#listener[Symbol.dispose]();
      controller.abort(reason());
    });
    this.#listener = onAbort(signal, (cause) => {
      this.#timer?.cancel();
      controller.abort(cause);
    });
  }

  /** Cancels the deadline. Call it, or let `using` call it, when the operation has ended. */
  [Symbol.dispose](): void {
    this.#timer?.cancel();
    this.#listener[Symbol.dispose]();
  }
}

/**
 * Waits for a promise, but no longer than `ms` milliseconds. Use it if running out of time is not an
 * error, as in a graceful shutdown. The work behind the promise is not stopped.
 *
 * @returns True if the promise resolved in time.
 * @throws The error of the promise, if it rejects in time. `RangeError` if `ms` is `NaN`.
 * @example
 * ```ts
 * import { waitAtMost } from "@mosaik/primitives/internal";
 * import { systemClock } from "@mosaik/primitives/system";
 *
 * const drained = new Promise((resolve) => setTimeout(resolve, 200));
 * if (!(await waitAtMost(systemClock, 10, drained))) console.log("closing anyway"); // closing anyway
 * ```
 */
export function waitAtMost(
  clock: Pick<Clock, "after">,
  ms: number,
  promise: PromiseLike<unknown>,
): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const timer = startTimer(clock, ms, () => resolve(false));
    promise.then(
      () => {
        timer?.cancel();
        resolve(true);
      },
      (error: unknown) => {
        timer?.cancel();
        reject(error);
      },
    );
  });
}

/**
 * Resolves after `ms` milliseconds. Like every timer of a {@link Clock}, it does not keep the process
 * alive.
 *
 * @throws The reason of the signal, as soon as it aborts. `RangeError` if `ms` is `NaN`.
 * @example
 * ```ts
 * import { sleep } from "@mosaik/primitives/internal";
 * import { systemClock } from "@mosaik/primitives/system";
 *
 * const closing = new AbortController();
 * const pause = sleep(systemClock, 60_000, closing.signal);
 * closing.abort(new Error("closed"));
 * await pause.catch((error) => console.log(error.message)); // closed
 * ```
 */
export function sleep(
  clock: Pick<Clock, "after">,
  ms: number,
  signal?: AbortSignal,
): Promise<void> {
  let timer: Timer | undefined;
  const over = new Promise<void>((resolve) => {
    timer = startTimer(clock, ms, resolve);
  });
  return signal === undefined ? over : abortable(over, signal, () => timer?.cancel());
}

function startTimer(clock: Pick<Clock, "after">, ms: number, run: () => void): Timer | undefined {
  // The platform would treat NaN as 1 ms, and so end every operation at once.
  if (Number.isNaN(ms)) throw new RangeError("a time must be a number of milliseconds, got NaN");
  return ms === Number.POSITIVE_INFINITY ? undefined : clock.after(Math.max(0, ms), run);
}

function timeoutError(): Error {
  return Object.assign(new Error("no answer in time"), { name: "TimeoutError" });
}
