/** The resolving functions that these promises have called. The races that they belong to are over. */
const calledResolvers = new WeakSet<object>();

/**
 * The promise of a step or a wait, or one that is derived from it with `then`, `catch` or `finally`. It knows who listens
 * to it, from what ECMAScript specifies:
 *
 * - `await` reads the `constructor` of a promise. If that is `Promise`, it does nothing else that can be seen.
 * - `Promise.race` reads it too, and then calls `then` with the same two resolving functions for all of its members. So
 *   the race is over once one of them has been called. `Promise.all` shares only `reject`, and `Promise.any` only `resolve`.
 */
export class StepPromise<Value> extends Promise<Value> {
  /** The promise of the step or the wait itself. It keeps the listeners of all promises that are derived from it. */
  #root: StepPromise<unknown> | undefined;
  #onListen: (() => void) | undefined;
  /** The resolving functions of each race that listens. */
  #races: (readonly object[])[] | undefined;
  /** The number of other listeners. A promise to which nobody listens counts as one, because it may run a callback. */
  #others = 1;
  #hasListener = false;
  /** Who has read the `constructor` since the last call of `then`, or is about to. */
  #reader: "listener" | "self" | undefined;

  static {
    // biome-ignore lint/complexity/noThisInStatic: the name of the class is not bound yet in every bundler's output
    Object.defineProperty(this.prototype, "constructor", {
      get(this: object) {
        if (!(#root in this) || this.#root === undefined) return Promise;
        if (this.#reader === "self") {
          this.#reader = undefined;
          return StepPromise;
        }
        this.#reader = "listener";
        this.#addListener(this.#root);
        // Any other answer would make `Promise.race` wrap this promise, and hide its resolving functions.
        return Promise;
      },
    });
  }

  /** Follows a promise, and calls `onListen` whenever somebody listens to the result or to a promise derived from it. */
  static of<Value>(source: Promise<Value>, onListen: () => void): StepPromise<Value> {
    const promise = new StepPromise<Value>((resolve, reject) => source.then(resolve, reject));
    // The run reports a failure that nobody listens to, so it must not also crash the process.
    promise.catch(() => {});
    promise.#root = promise;
    promise.#onListen = onListen;
    return promise;
  }

  /** Whether all of its listeners are races. */
  get isOnlyRaced(): boolean {
    return this.#others === 0;
  }

  /** Whether all of its listeners are races that another of these promises has won. A new listener changes that. */
  get isLost(): boolean {
    if (!this.isOnlyRaced) return false;
    this.#races = this.#races?.filter((race) => !race.some((one) => calledResolvers.has(one)));
    return this.#races?.length === 0;
  }

  /**
   * Lets `mosaik/testing` follow this promise without counting as a listener. Calls `onListen` whenever somebody listens
   * to it, and returns a promise of the same outcome that notices nothing.
   */
  [Symbol.for("mosaik.follow")](onListen: () => void): Promise<Value> {
    const own = this.#onListen;
    this.#onListen = () => {
      own?.();
      onListen();
    };
    this.#reader = "self";
    return super.then();
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<Fulfilled = Value, Rejected = never>(
    fulfilled?: ((value: Value) => Fulfilled | PromiseLike<Fulfilled>) | null,
    rejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    const root = this.#root;
    if (root === undefined) return super.then(fulfilled, rejected);
    const isPair = this.#reader === "listener" && !Object.is(fulfilled, rejected);
    if (isPair && mayBeResolver(fulfilled) && mayBeResolver(rejected)) {
      // The listener that has just read the `constructor` was no `await` after all.
      root.#others--;
      root.#races ??= [];
      root.#races.push([fulfilled, rejected]);
      this.#reader = "self";
      return super.then(noting(fulfilled), noting(rejected));
    }
    this.#addListener(root);
    this.#reader = "self";
    const derived = super.then(fulfilled, rejected);
    (derived as StepPromise<Fulfilled | Rejected>).#root = root; // its class was read from the `constructor`
    return derived;
  }

  /** The original reads the `constructor` and calls `then`, just like a race. */
  override finally(cleanUp?: (() => void) | null): Promise<Value> {
    this.#reader = "self";
    return super.finally(cleanUp);
  }

  /** The first listener of a promise takes the place of that promise in the count. */
  #addListener(root: StepPromise<unknown>): void {
    if (this.#hasListener) root.#others++;
    this.#hasListener = true;
    root.#onListen?.();
  }
}

function mayBeResolver(callback: unknown): callback is object {
  return typeof callback === "function" && callback.name === "" && callback.length === 1;
}

function noting<Input, Output>(resolver: (input: Input) => Output): (input: Input) => Output {
  return (input) => {
    calledResolvers.add(resolver);
    return resolver(input);
  };
}

/** A promise that never settles. Whatever awaits only such promises is collected as garbage. */
export function never(): Promise<never> {
  return new Promise(() => {});
}
