// V8 knows which async functions wait for the code that is running, and lists them in the stack of an error. It follows
// `await`, `then` and the combinators such as `Promise.all`. It stops at a promise that has several listeners, and at a
// promise that a callback resolves by hand, as `abortable` does.
//
// Bun follows only `await` and the combinators. So the methods that write use no `then`, and those that are async say
// `return await` where they return a promise. Other engines may list nothing.

/** A minifier renames functions, but leaves a string alone. Bun lists no computed name, so the key below repeats this one. */
const frameName = "mosaik transaction callback";

const frames = {
  async "mosaik transaction callback"<Value>(
    callback: () => Value | PromiseLike<Value>,
    returned: (value: Value) => void,
    threw: (error: unknown) => void,
  ): Promise<void> {
    try {
      returned(await callback());
    } catch (error) {
      threw(error);
    }
  },
};

/** Calls the callback of a transaction, and waits for it under a name that {@link isAwaitedByCallback} finds. */
export const awaitAsCallback: <Value>(
  callback: () => Value | PromiseLike<Value>,
  returned: (value: Value) => void,
  threw: (error: unknown) => void,
) => Promise<void> = frames[frameName];

/** What we use of a frame of V8's stack. */
interface CallSite {
  getFunctionName(): string | null;
}

/** True if the callback of a transaction waits for the calling async function, which must have awaited something. */
export function isAwaitedByCallback(): boolean {
  // The application may have shortened its stacks, or may format them in a way that is slow or drops the names.
  using _limit = overrideOnError("stackTraceLimit", Number.POSITIVE_INFINITY);
  using _format = overrideOnError("prepareStackTrace", (_error: Error, sites: CallSite[]) =>
    sites.map((site) => site.getFunctionName()).join("\n"),
  );
  return new Error().stack?.includes(frameName) === true;
}

/** Replaces a property of `Error` until the result is disposed of. It calls no setter, and leaves a frozen `Error` alone. */
function overrideOnError(name: string, value: unknown): Disposable {
  const before = Object.getOwnPropertyDescriptor(Error, name);
  Reflect.defineProperty(Error, name, { value, configurable: before?.configurable ?? true });
  return {
    [Symbol.dispose]: () => {
      if (before === undefined) Reflect.deleteProperty(Error, name);
      else Reflect.defineProperty(Error, name, before);
    },
  };
}
