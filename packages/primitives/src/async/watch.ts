import { MosaikError } from "../error.ts";
import { checkOptions, waitOptions } from "../options.ts";
import { type ChangeStream, changeStream } from "./change-stream.ts";
import { onAbort } from "./cleanup.ts";
import { detached } from "./detached.ts";

/**
 * A read-only value that changes over time, such as `node.status`. You can read it, subscribe to it
 * or iterate over it.
 */
export interface Watch<Value> {
  /** The current value. */
  readonly value: Value;
  /**
   * Calls `listener` after every change, until you dispose of the result. It is not called for the
   * current value. An error that the listener throws becomes an uncaught exception.
   *
   * @param onClose - Called once when the watch closes, or immediately if it is already closed.
   * @example
   * ```ts
   * const subscription = node.connections.subscribe((peers) => console.log(`${peers.size} connected`));
   * ```
   */
  subscribe(listener: (value: Value) => void, onClose?: () => void): Disposable;
  /**
   * Iterates over the current value and all later values, until the watch closes or `signal`
   * aborts. A slow reader skips intermediate values, but always gets the latest value.
   *
   * @example
   * ```ts
   * for await (const { problems } of node.status.changes()) {
   *   if (problems.length === 0) break;
   *   console.warn(problems.map(({ message }) => message));
   * }
   * ```
   */
  changes(options?: { readonly signal?: AbortSignal }): AsyncIterable<Value>;
}

interface WatchListener<Value> {
  readonly changed: (value: Value) => void;
  readonly closed: (() => void) | undefined;
}

/** A change that is being announced. */
interface ValueChange<Value> {
  readonly value: Value;
  /** The subscriptions that have not been told of it yet. */
  readonly remaining: Iterator<WatchListener<Value>, undefined>;
}

/**
 * The writable side of a {@link Watch}. An error in a listener affects neither the owner nor the
 * other listeners: it becomes an uncaught exception.
 */
export class WatchSource<Value> implements Watch<Value> {
  #value: Value;
  /** Computes the value when it is next read. See `setLater`. */
  #make: ((before: Value) => Value) | undefined;
  #closed = false;
  readonly #subscriptions = new Set<WatchListener<Value>>();
  /** Oldest first. There are several if a listener has set another value. */
  readonly #changes: ValueChange<Value>[] = [];

  constructor(value: Value) {
    this.#value = value;
  }

  get value(): Value {
    if (this.#make !== undefined) {
      this.#value = this.#make(this.#value);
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
    if (this.#subscriptions.size === 0) return;
    this.#changes.push({ value, remaining: [...this.#subscriptions].values() });
    this.#announce();
  }

  /**
   * Calls the listeners. If one of them sets another value, the nested call first finishes the earlier
   * change. Otherwise the other listeners would get the earlier value last, and take it for the current one.
   */
  #announce(): void {
    while (this.#changes[0] !== undefined) {
      const { value, remaining } = this.#changes[0];
      const subscription = remaining.next().value;
      if (subscription === undefined) this.#changes.shift();
      else if (this.#subscriptions.has(subscription)) report(() => subscription.changed(value));
    }
  }

  /**
   * Sets a value that is computed only when it is first read, or immediately if there are
   * listeners. `make` is given the last value that was computed.
   * @internal
   */
  setLater(make: (before: Value) => Value): void {
    if (this.#subscriptions.size > 0) this.set(make(this.#value));
    else if (!this.#closed) this.#make = make;
  }

  subscribe(listener: (value: Value) => void, onClose?: () => void): Disposable {
    const subscription = { changed: listener, closed: onClose };
    if (!this.#closed) this.#subscriptions.add(subscription);
    else if (onClose !== undefined) report(onClose);
    return { [Symbol.dispose]: () => void this.#subscriptions.delete(subscription) };
  }

  changes(options: { readonly signal?: AbortSignal } = {}): ChangeStream<Value> {
    checkOptions("changes()", options, waitOptions);
    return changeStream((ended) => this.#values(ended), options.signal);
  }

  async *#values(signal: AbortSignal): AsyncGenerator<Value> {
    let fresh = true;
    let wake: (() => void) | undefined;
    const notify = (): void => wake?.();
    const subscription = this.subscribe(() => {
      fresh = true;
      notify();
    }, notify);
    const aborting = onAbort(signal, notify);
    try {
      while (!signal.aborted) {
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
 * A condition that you can test or await. `await` resolves as soon as the condition is true,
 * immediately if it already is. Unlike a promise, it can become false again, and every `await`
 * checks it anew.
 *
 * Awaiting rejects with `CLOSED` if the condition's owner closes first, or with the reason of its
 * `signal` if that aborts.
 *
 * @example
 * ```ts
 * const hasWorkers = node.discovery.when.discovered({ tags: ["worker"] });
 *
 * async function reportOutage() {
 *   await hasWorkers;
 *   await hasWorkers.inverse();
 *   console.warn("the last worker has left");
 * }
 * ```
 */
export interface Condition extends Pick<Promise<void>, "then" | "catch" | "finally"> {
  /** True if the condition holds right now. */
  readonly met: boolean;
  /** Returns the opposite condition, which is true while this condition is false. */
  inverse(): Condition;
}

/**
 * Creates a {@link Condition} that is true while a watched value passes a test.
 *
 * @throws When awaited: `CLOSED` if the watch closes first, the reason of `signal` if it aborts, or
 * whatever `test` throws.
 * @example
 * ```ts
 * await condition(node.status, ({ problems }) => problems.length === 0);
 * ```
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
