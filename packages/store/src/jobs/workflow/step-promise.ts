/**
 * The promise of a step or a wait. It notices when the handler listens to it, because `await`, `catch`, `finally` and
 * the functions of `Promise` all call `then` on the promise of a subclass.
 */
export class StepPromise<Value> extends Promise<Value> {
  #onListen: (() => void) | undefined;
  #reject: ((reason: unknown) => void) | undefined;

  /** The promises that are derived from it are ordinary ones. */
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  /** Follows a promise, and calls `onListen` whenever somebody listens to the result. */
  static of<Value>(source: Promise<Value>, onListen: () => void): StepPromise<Value> {
    let rejectEarly: ((reason: unknown) => void) | undefined;
    const promise = new StepPromise<Value>((resolve, reject) => {
      rejectEarly = reject;
      source.then(resolve, reject);
    });
    promise.#reject = rejectEarly;
    // The run reports a failure that nobody listens to, so it must not also crash the process.
    promise.catch(() => {});
    promise.#onListen = onListen;
    return promise;
  }

  /** Rejects this promise without waiting for the one that it follows. */
  reject(reason: unknown): void {
    this.#reject?.(reason);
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
    return super.then();
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<Fulfilled = Value, Rejected = never>(
    fulfilled?: ((value: Value) => Fulfilled | PromiseLike<Fulfilled>) | null,
    rejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    this.#onListen?.();
    return super.then(fulfilled, rejected);
  }
}

/** A promise that never settles. Whatever awaits only such promises is collected as garbage. */
export function never(): Promise<never> {
  return new Promise(() => {});
}
