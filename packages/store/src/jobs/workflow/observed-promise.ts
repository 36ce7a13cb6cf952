type Callback = ((value: never) => unknown) | null | undefined;

/** A call of `then`, by the handler or by a function such as `Promise.race`. */
type Reaction =
  | { readonly derived: ObservedPromise<unknown> }
  | { readonly resolvers: readonly object[] };

/**
 * The resolving functions that observed promises have called. `Promise.race` passes the same pair to all of its
 * participants, so once one of them has been called, the race is over for the others.
 */
const calledResolvers = new WeakSet<object>();

/** Who is interested in a promise: nobody so far, only races that it has lost, or somebody who would get its value. */
export type WaitUse = "none" | "lost" | "awaited";

/**
 * A promise that knows whether anybody awaits it, and whether it has lost a race. It relies only on what the language
 * specifies: `await` reads the `constructor` of a promise and nothing else, while `Promise.race` and its relatives read
 * the `constructor` and then call `then` with their own resolving functions.
 */
export class ObservedPromise<Value> extends Promise<Value> {
  #changed: (() => void) | undefined;
  #awaits = 0;
  readonly #reactions: Reaction[] = [];

  static {
    // biome-ignore lint/complexity/noThisInStatic: the name of the class is not bound yet in every bundler's output
    Object.defineProperty(this.prototype, "constructor", {
      get(this: object) {
        if (#awaits in this) {
          this.#awaits++;
          this.#changed?.();
        }
        // Any other answer would make `Promise.race` wrap this promise, and hide its resolving functions.
        return Promise;
      },
    });
  }

  /** Follows a promise, and calls `changed` whenever somebody begins to await it. */
  static of<Value>(source: Promise<Value>, changed: () => void): ObservedPromise<Value> {
    const promise = ObservedPromise.#follow(source, changed);
    // It may be rejected before the handler gets to it, which must not crash the process.
    promise.#then(undefined, () => {});
    return promise;
  }

  static #follow<Value>(source: Promise<Value>, changed: (() => void) | undefined) {
    const promise = new ObservedPromise<Value>((resolve, reject) => source.then(resolve, reject));
    promise.#changed = changed;
    return promise;
  }

  /**
   * Lets `mosaik/testing` follow this promise without counting as somebody who awaits it. Calls `listener` whenever
   * somebody begins to await it, and returns a plain promise of the same outcome.
   */
  [Symbol.for("mosaik.follow")](listener: () => void): Promise<Value> {
    const changed = this.#changed;
    this.#changed = undefined;
    const outcome = this.#then<Value>(undefined, undefined);
    this.#changed = () => {
      changed?.();
      listener();
    };
    return outcome;
  }

  get interest(): WaitUse {
    if (this.#awaits > 0) return "awaited";
    if (this.#reactions.length === 0) return "none";
    const isLost = this.#reactions.every((reaction) =>
      "derived" in reaction
        ? reaction.derived.interest === "lost"
        : reaction.resolvers.some((resolver) => calledResolvers.has(resolver)),
    );
    return isLost ? "lost" : "awaited";
  }

  // biome-ignore lint/suspicious/noThenProperty: observing its calls is the purpose of this class
  override then<Fulfilled = Value, Rejected = never>(
    fulfilled?: ((value: Value) => Fulfilled | PromiseLike<Fulfilled>) | null,
    rejected?: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null,
  ): Promise<Fulfilled | Rejected> {
    this.#changed?.();
    if (!isResolver(fulfilled) || !isResolver(rejected)) {
      // A handler often labels the participants of a race with `then`, so the result is observed too.
      const derived = ObservedPromise.#follow(this.#then(fulfilled, rejected), this.#changed);
      this.#reactions.push({ derived });
      return derived;
    }
    // The caller has just read the `constructor`, which was no `await` after all.
    this.#awaits = Math.max(0, this.#awaits - 1);
    this.#reactions.push({ resolvers: [fulfilled, rejected] });
    return this.#then(noting(fulfilled), noting(rejected));
  }

  /** The original `finally` passes functions to `then` that would be taken for those of a race. */
  override finally(cleanUp?: (() => unknown) | null): Promise<Value> {
    return this.then(
      async (value) => {
        await cleanUp?.();
        return value;
      },
      async (reason) => {
        await cleanUp?.();
        throw reason;
      },
    );
  }

  /** The original `then` reads the `constructor` too, which must not count. */
  #then<Fulfilled = Value, Rejected = never>(
    fulfilled: ((value: Value) => Fulfilled | PromiseLike<Fulfilled>) | null | undefined,
    rejected: ((reason: unknown) => Rejected | PromiseLike<Rejected>) | null | undefined,
  ): Promise<Fulfilled | Rejected> {
    const awaits = this.#awaits;
    const result = super.then(fulfilled, rejected);
    this.#awaits = awaits;
    return result;
  }
}

/** Whether the engine has made a function to settle a promise. The handler's own functions may be called many times. */
function isResolver<Given extends Callback>(callback: Given): callback is NonNullable<Given> {
  return (
    typeof callback === "function" &&
    callback.name === "" &&
    /\[native code\]\s*\}$/.test(Function.prototype.toString.call(callback))
  );
}

function noting<Input, Output>(resolver: (input: Input) => Output): (input: Input) => Output {
  return (input) => {
    calledResolvers.add(resolver);
    return resolver(input);
  };
}
