import type { Logger } from "../telemetry/log.ts";
import { detached } from "./detached.ts";

/**
 * A stack of cleanup steps. They run once, in reverse order, and each is awaited before the next. A
 * step that fails does not keep the others from running.
 *
 * @example
 * ```ts
 * import { Cleanup } from "@mosaik/primitives/internal";
 *
 * const cleanup = new Cleanup();
 * const timer = setInterval(() => console.log("still running"), 1_000);
 * cleanup.add(() => clearInterval(timer));
 * await cleanup.close();
 * ```
 */
export class Cleanup {
  readonly #steps: (() => void | Promise<void>)[] = [];
  #closing: Promise<void> | undefined;

  /**
   * Adds a step. If closing has already begun, the step runs as soon as the earlier steps are done,
   * and the next `close()` throws its error.
   */
  add(step: () => void | Promise<void>): void {
    this.#steps.push(step);
    if (this.#closing === undefined) return;
    this.#closing = this.#closing.then(
      () => this.#run(),
      (error: unknown) => this.#run([error]),
    );
    this.#closing.catch(() => {}); // kept for the next `close()`
  }

  /** True once closing has begun. */
  get closed(): boolean {
    return this.#closing !== undefined;
  }

  /**
   * Runs the steps in reverse order. Calling it again waits for the first call.
   *
   * @throws The error of a failed step, after all steps have run, or an `AggregateError` if several
   * failed.
   */
  close(): Promise<void> {
    this.#closing ??= this.#run();
    return this.#closing;
  }

  async #run(errors: unknown[] = []): Promise<void> {
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) {
      try {
        await step();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length === 1) throw errors[0];
    if (errors.length > 1) throw new AggregateError(errors, "several steps of a cleanup failed");
  }
}

/**
 * The callbacks of one signal, which share one listener. An `EventTarget` scans its listeners whenever one is added or
 * removed, so thousands of calls with one signal would otherwise take quadratic time.
 */
class AbortCallbacks {
  readonly #signal: AbortSignal;
  readonly #callbacks = new Map<Disposable, (reason: unknown) => void>();

  constructor(signal: AbortSignal) {
    this.#signal = signal;
    abortCallbacks.set(signal, this);
    signal.addEventListener("abort", this);
  }

  add(callback: (reason: unknown) => void): Disposable {
    const entry = new AbortEntry(this);
    this.#callbacks.set(entry, callback);
    return entry;
  }

  remove(entry: Disposable): void {
    if (!this.#callbacks.delete(entry) || this.#callbacks.size > 0) return;
    abortCallbacks.delete(this.#signal);
    // A listener would keep a signal of `AbortSignal.any()` or `AbortSignal.timeout()` in memory.
    this.#signal.removeEventListener("abort", this);
  }

  /** Called by the signal. */
  handleEvent(): void {
    const errors: unknown[] = [];
    for (const [entry, callback] of this.#callbacks) {
      this.remove(entry);
      try {
        callback(this.#signal.reason);
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length === 1) throw errors[0];
    if (errors.length > 1) throw new AggregateError(errors, "several callbacks of a signal failed");
  }
}

/** Removes one callback. It is a class because a closure for each call is measurably slower. */
class AbortEntry implements Disposable {
  readonly #owner: AbortCallbacks;

  constructor(owner: AbortCallbacks) {
    this.#owner = owner;
  }

  [Symbol.dispose](): void {
    this.#owner.remove(this);
  }
}

const abortCallbacks = new WeakMap<AbortSignal, AbortCallbacks>();

/**
 * Calls a function with the signal's reason when the signal aborts, or immediately if it has
 * already aborted. Dispose of the result to remove the function. Both take constant time, however
 * many functions wait for the signal. They are called in the order in which they were added.
 */
export function onAbort(
  signal: AbortSignal | undefined,
  aborted: (reason: unknown) => void,
): Disposable {
  if (!signal || signal.aborted) {
    if (signal) aborted(signal.reason);
    return { [Symbol.dispose]: () => {} };
  }
  const callbacks = abortCallbacks.get(signal) ?? new AbortCallbacks(signal);
  return callbacks.add(aborted);
}

/**
 * Begins to close a resource when a signal aborts, or immediately if it has already aborted. Nobody
 * awaits that, so a failure is logged. Dispose of the result when the resource closes.
 */
export function closeOnAbort(
  signal: AbortSignal | undefined,
  resource: { close(): Promise<void> },
  log: Pick<Logger, "error">,
): Disposable {
  return onAbort(signal, () => {
    detached(async () => resource.close()).catch((error: unknown) =>
      log.error("close() has failed after its signal had aborted", { error }),
    );
  });
}

/** Waits for a promise, but resolves early if the signal aborts. */
export function waitUnlessAborted(
  promise: Promise<unknown>,
  signal: AbortSignal | undefined,
): Promise<unknown> {
  if (signal === undefined) return promise;
  return abortable(promise, signal).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
}

/**
 * Waits for a promise, but rejects with the signal's reason if the signal aborts first. The work
 * behind the promise continues unless `cancel` stops it.
 * @example
 * ```ts
 * import { abortable } from "@mosaik/primitives/internal";
 *
 * const abort = new AbortController();
 * setTimeout(() => abort.abort(new Error("enough")), 10);
 * const answer = new Promise(() => {}); // never comes
 * await abortable(answer, abort.signal).catch((error) => console.log(error.message)); // enough
 * ```
 */
export function abortable<Value>(
  promise: PromiseLike<Value>,
  signal: AbortSignal | undefined,
  cancel?: () => void,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const listening = onAbort(signal, (reason) => {
      reject(reason);
      cancel?.();
    });
    const settled = (): void => listening[Symbol.dispose]();
    promise.then(
      (value) => {
        settled();
        resolve(value);
      },
      (error: unknown) => {
        settled();
        reject(error);
      },
    );
  });
}

/**
 * True if `await` would wait for a value: it has a `then` method. An object whose `then` field is not a
 * function, such as `{ if: "rain", then: "close the window" }`, is an ordinary value.
 */
export function isPromise(value: unknown): value is PromiseLike<unknown> {
  const isObject = (typeof value === "object" && value !== null) || typeof value === "function";
  return isObject && "then" in value && typeof value.then === "function";
}

/** True if an error only reports the abort of a signal. Node.js wraps the reason in an error of its own. */
export function isAbortOf({ aborted, reason }: AbortSignal, error: unknown): boolean {
  return aborted && (error === reason || (error instanceof Error && error.cause === reason));
}
