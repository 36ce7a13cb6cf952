// V8 knows which async functions wait for the code that is running, and lists them in the stack of an error. It follows
// `await`, `then` and the combinators such as `Promise.all`. It stops at a promise that has several listeners, and at a
// promise that a callback resolves by hand, as `abortable` does. Other engines may list nothing.

/** A minifier renames functions, but leaves a string alone. */
const frameName = "mosaikTransactionCallback";

const frames = {
  async [frameName](result: Promise<unknown>): Promise<void> {
    await result;
  },
};

/** Waits for the result of a transaction's callback, under a name that {@link isAwaitedByCallback} finds. */
export const awaitAsCallback: (result: Promise<unknown>) => Promise<void> = frames[frameName];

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
