import { onAbort } from "./cleanup.ts";
import { detached } from "./detached.ts";
import { MosaikError } from "./error.ts";
import { checkOptions, waitOptions } from "./options.ts";

/** A value that changes over time, for readers. */
export interface Watch<Value> {
  /** The current value. */
  readonly value: Value;
  /**
   * Calls `listener` after every change, not for the current value, until it is disposed of. Calls
   * `onClose` once when the owner closes the watch, at once where it is closed.
   */
  subscribe(listener: (value: Value) => void, onClose?: () => void): Disposable;
  /**
   * Iterates over the current value and later ones. A slow reader misses values in between, never the
   * latest. Ends when the owner closes the watch or `signal` aborts.
   */
  changes(options?: { readonly signal?: AbortSignal }): AsyncIterable<Value>;
}

interface Subscription<Value> {
  readonly changed: (value: Value) => void;
  readonly closed: (() => void) | undefined;
}

/**
 * A {@link Watch} for its owner, who sets the value. Errors of a listener affect neither the owner nor
 * other listeners; they become uncaught errors.
 */
export class WatchSource<Value> implements Watch<Value> {
  #value: Value;
  /** Makes the value when it is read. */
  #make: (() => Value) | undefined;
  #closed = false;
  readonly #subscriptions = new Set<Subscription<Value>>();

  constructor(value: Value) {
    this.#value = value;
  }

  get value(): Value {
    if (this.#make !== undefined) {
      this.#value = this.#make();
      this.#make = undefined;
    }
    return this.#value;
  }

  /** Sets the value and calls the listeners, unless it is the same value or the watch is closed. */
  set(value: Value): void {
    if (this.#closed) return;
    this.#make = undefined;
    if (Object.is(value, this.#value)) return;
    this.#value = value;
    for (const subscription of [...this.#subscriptions]) {
      if (this.#subscriptions.has(subscription)) report(() => subscription.changed(value));
    }
  }

  /** Sets a value that is made when it is read first; at once if there are listeners. */
  setLater(make: () => Value): void {
    if (this.#subscriptions.size > 0) this.set(make());
    else if (!this.#closed) this.#make = make;
  }

  subscribe(listener: (value: Value) => void, onClose?: () => void): Disposable {
    const subscription = { changed: listener, closed: onClose };
    if (!this.#closed) this.#subscriptions.add(subscription);
    else if (onClose !== undefined) report(onClose);
    return { [Symbol.dispose]: () => void this.#subscriptions.delete(subscription) };
  }

  async *changes(options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<Value> {
    checkOptions("changes()", options, waitOptions);
    const { signal } = options;
    let fresh = true;
    let wake: (() => void) | undefined;
    const notify = (): void => wake?.();
    const subscription = this.subscribe(() => {
      fresh = true;
      notify();
    }, notify);
    const aborting = onAbort(signal, notify);
    try {
      while (!signal?.aborted) {
        if (fresh) {
          fresh = false;
          yield this.value;
        } else if (this.#closed) return;
        else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    } finally {
      subscription[Symbol.dispose]();
      aborting[Symbol.dispose]();
    }
  }

  /** Ends every iteration and removes the listeners. The value stays readable. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    const subscriptions = [...this.#subscriptions];
    this.#subscriptions.clear();
    for (const { closed } of subscriptions) if (closed !== undefined) report(closed);
  }
}

/** Calls a listener outside the context of whoever made the change. Its errors become uncaught errors. */
function report(call: () => void): void {
  try {
    detached(call);
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}

/**
 * A condition that is or may become true. `await` waits until it is: not at all where it is true
 * already, and anew at every later `await`.
 *
 * @example
 * ```ts
 * import { condition, WatchSource } from "@mosaik/primitives";
 *
 * const count = new WatchSource(0);
 * const many = condition(count, (value) => value >= 3);
 * setTimeout(() => count.set(3), 5);
 * await many;
 * console.log(many.met, many.inverse().met); // true false
 * ```
 */
export interface Condition extends Pick<Promise<void>, "then" | "catch" | "finally"> {
  /** True where the condition holds now. */
  readonly met: boolean;
  /** The negated condition. */
  inverse(): Condition;
}

/**
 * A condition over a watched value.
 *
 * Awaiting it rejects with the reason of `signal` when that aborts first, with errors of `test`, and
 * with a MosaikError, code `CLOSED`, when the watch closes first.
 */
export function condition<Value>(
  watch: Watch<Value>,
  test: (value: Value) => boolean,
  options: { readonly signal?: AbortSignal | undefined } = {},
): Condition {
  checkOptions("a condition", options, waitOptions);
  const waited = (): Promise<void> => wait(watch, test, options.signal);
  return {
    get met() {
      return test(watch.value);
    },
    inverse: () => condition(watch, (value) => !test(value), options),
    // biome-ignore lint/suspicious/noThenProperty: being awaited is what a condition is for
    then: (onMet, onFailed) => waited().then(onMet, onFailed),
    catch: (onFailed) => waited().catch(onFailed),
    finally: (onSettled) => waited().finally(onSettled),
  };
}

function wait<Value>(
  watch: Watch<Value>,
  test: (value: Value) => boolean,
  signal: AbortSignal | undefined,
): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    if (test(watch.value)) return resolve();
    const settle = (outcome: () => void): void => {
      subscription?.[Symbol.dispose]();
      aborting[Symbol.dispose]();
      outcome();
    };
    const aborting = onAbort(signal, (reason) => settle(() => reject(reason)));
    let subscription: Disposable | undefined; // stays undefined where the watch is closed already
    subscription = watch.subscribe(
      (value) => {
        try {
          if (test(value)) settle(resolve);
        } catch (error) {
          settle(() => reject(error));
        }
      },
      () => settle(() => reject(closed())),
    );
  });
}

function closed(): MosaikError<"CLOSED"> {
  const message = "the watched value was closed before the condition became true";
  return new MosaikError("CLOSED", message);
}
