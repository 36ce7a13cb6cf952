/**
 * A promise that reports when somebody asks for its result. It has to be a subclass, because `await` does not call
 * `then` on a native promise.
 */
class WatchedPromise<Value> extends Promise<Value> {
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  /** Gets each promise that `then`, `catch` or `finally` derives from this one, and returns its replacement. */
  onDerived: <Derived>(derived: Promise<Derived>) => Promise<Derived> = (derived) => derived;

  /** Like `catch`, but does not count as asking for the result. */
  listenForFailure(listener: (error: unknown) => void): void {
    void super.then(undefined, listener);
  }

  // biome-ignore lint/suspicious/noThenProperty: this class is a promise.
  override then<Fulfilled = Value, Rejected = never>(
    onFulfilled?: ((value: Value) => Fulfilled | PromiseLike<Fulfilled>) | null,
    onRejected?: ((error: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    return this.onDerived(super.then(onFulfilled, onRejected));
  }
}

/**
 * Finds the failed calls of an attempt that its callback has not handled: those whose result it never asked for, and
 * those that failed after it had returned. It watches the methods of the handles, because a call can fail before it
 * reaches the attempt, as with a value that the schema refuses, or afterwards, as with a value that cannot be read.
 */
export class CallFailures {
  readonly #failures: { readonly error: unknown; isHandled(): boolean }[] = [];
  #phase: "running" | "returned" | "ended" = "running";

  /** Wraps a handle, so that the promises of all its methods are watched. */
  watchHandle<Handle>(handle: Handle): Handle {
    if (typeof handle !== "object" || handle === null) return handle;
    return new Proxy(handle, {
      get: (target, name) => {
        const member: unknown = Reflect.get(target, name);
        if (typeof member !== "function" || name === "constructor") return member;
        return (...args: unknown[]) => {
          const result: unknown = member.apply(target, args);
          return result instanceof Promise ? this.watch(result) : result;
        };
      },
    });
  }

  /** Notes that the callback has returned, so that it cannot handle any further failure. */
  callbackReturned(): void {
    this.#phase = "returned";
  }

  /** Stops watching. From now on, a failure that nobody handles is an ordinary unhandled rejection. */
  end(): void {
    this.#phase = "ended";
  }

  /** @throws the first error that the callback has not handled. */
  throwIfUnhandled(): void {
    const failure = this.#failures.find(({ isHandled }) => !isHandled());
    if (failure !== undefined) throw failure.error;
  }

  /** Watches the promise of one call, and returns the promise to give to the callback. */
  watch<Value>(promise: Promise<Value>): Promise<Value> {
    if (this.#phase === "ended") return promise;
    let isObserved = false;
    const note = (error: unknown): void => {
      if (this.#phase === "ended" && !isObserved) throw error;
      const isInTime = this.#phase === "running";
      this.#failures.push({ error, isHandled: () => isInTime && isObserved });
    };
    const watched = new WatchedPromise<Value>((resolve, reject) =>
      promise.then(resolve, (error: unknown) => {
        // It listens only now, because a second listener would hide that a callback waits for a nested transaction.
        watched.listenForFailure(note);
        reject(error);
      }),
    );
    // A `then` without a handler for errors only passes the failure on, so the derived promise is watched too.
    watched.onDerived = (derived) => {
      isObserved = true;
      return this.watch(derived);
    };
    return watched;
  }
}
