/** A variable whose value follows a function through its promises and timers. */
export interface AsyncVariable<Value> {
  /** Calls a function, in which the variable has a value. Returns what the function returns. */
  run<Result>(value: Value, run: () => Result): Result;
  /** The value that the calling code runs with, if there is one. */
  getStore(): Value | undefined;
}

/** Browsers have no asynchronous context, so there a value lasts only until the function first awaits. */
let create = <Value>(): AsyncVariable<Value> => {
  let current: Value | undefined;
  return {
    getStore: () => current,
    run(value, run) {
      const outer = current;
      current = value;
      try {
        return run();
      } finally {
        current = outer;
      }
    },
  };
};

/**
 * Creates a variable that follows asynchronous calls. It is an `AsyncLocalStorage` once `@mosaik/primitives/system` is
 * loaded, so create it when it is first needed. In browsers, its value lasts only until the function first awaits.
 */
export function createAsyncVariable<Value>(): AsyncVariable<Value> {
  return create();
}

/** Sets how {@link createAsyncVariable} works on this platform. Called by the adapter for Node. */
export function setAsyncVariables(platform: <Value>() => AsyncVariable<Value>): void {
  create = platform;
}
