// The async iterator of a stream is not enough to read it safely. It cannot be ended while it waits for an item. Until
// its first read, the iterator of a Node.js stream also neither closes the stream nor listens for its errors.

/** What we use of a Node.js `EventEmitter`, which browsers cannot import. */
interface NodeEmitter {
  on(event: "error" | "readable", listener: (error: unknown) => void): unknown;
  off(event: "error" | "readable" | "data", listener: (error: unknown) => void): unknown;
  listenerCount(event: "data"): number;
}

/** What we use of a Node.js `Readable`. */
interface NodeStream extends NodeEmitter {
  readonly errored?: unknown;
  readonly readableFlowing?: boolean | null;
  readonly readableDidRead?: boolean;
  readonly readableEnded?: boolean;
  once(event: "data", listener: () => void): unknown;
  destroy(): unknown;
}

/** True if `for await` can read a value asynchronously. */
export function isAsyncIterable<Item>(value: unknown): value is AsyncIterable<Item> {
  return typeof value === "object" && value !== null && Symbol.asyncIterator in value;
}

function isNodeStream(value: unknown): value is NodeStream {
  return isAsyncIterable(value) && "pipe" in value && "destroy" in value && "off" in value;
}

function isWebStream<Item>(value: AsyncIterable<Item>): value is ReadableStream<Item> {
  return "getReader" in value;
}

/** True for an `Interface` of `node:readline`, such as the result of `fileHandle.readLines()`. */
function isReadline(value: unknown): value is NodeEmitter & AsyncIterable<string> {
  return isAsyncIterable(value) && "input" in value && "getPrompt" in value;
}

function isGenerator(value: object): boolean {
  return Object.prototype.toString.call(value) === "[object AsyncGenerator]";
}

/** True for a request that an HTTP server has received. The response that a client receives has no method. */
function isServerRequest(stream: NodeStream): boolean {
  return "httpVersion" in stream && "method" in stream && typeof stream.method === "string";
}

function ignore(): void {}

/**
 * If a value is a Node.js stream, keeps its errors from ending the process. The listener stays, as with `pipeline()`,
 * because a file may fail to open after we have given it up. Whoever iterates over the stream still gets the error.
 */
export function catchStreamErrors(value: unknown): void {
  if (!isNodeStream(value) && !isReadline(value)) return;
  value.off("error", ignore); // A retry passes the same stream again.
  value.on("error", ignore);
}

/**
 * If a value is a Node.js stream, keeps its data for a later reader, and calls `onError` when it fails, or at once if it
 * has failed. Without this, Node.js discards the output of a child process that exits before anybody reads it.
 */
export function holdStream(
  value: unknown,
  onError: (error: unknown) => void,
): Disposable | undefined {
  // It drops its lines and throws its errors until it has an iterator. A later reader gets the same iterator.
  if (isReadline(value)) value[Symbol.asyncIterator]();
  else if (!isNodeStream(value)) return undefined;
  else if (value.errored) onError(value.errored);
  value.on("error", onError);
  if (isNodeStream(value)) watchForOtherReaders(value);
  const isHeld = isNodeStream(value) && mayBeHeld(value);
  if (isHeld) value.on("readable", ignore); // A stream with such a listener does not flow.
  return {
    [Symbol.dispose]: () => {
      value.off("error", onError);
      if (isHeld) value.off("readable", ignore);
    },
  };
}

function mayBeHeld(stream: NodeStream): boolean {
  // A server skips the body of a request only if nobody has listened to it.
  if (isServerRequest(stream)) return false;
  // The end of the hold would resume a stream that its owner listens to and has paused.
  return stream.readableFlowing !== false || stream.listenerCount("data") === 0;
}

/** The streams and generators that were taken over. To a second reader, they would look empty. */
const usedUp = new WeakSet<object>();

/** The Node.js streams for which `readableDidRead` means that somebody has read them since they were passed to us. */
const watched = new WeakSet<object>();

function watchForOtherReaders(stream: NodeStream): void {
  if (!stream.readableDidRead) watched.add(stream);
  // Its owner has read a header. Only a listener drains it unasked, and without one, ours would make it flow.
  else if (stream.listenerCount("data") > 0) {
    stream.off("data", noteRead); // that of an earlier attempt
    stream.once("data", noteRead);
  }
}

function noteRead(this: object): void {
  watched.add(this);
}

/** True if data that we were meant to read has gone elsewhere, for example between two attempts. */
function hasDrained(stream: NodeStream): boolean {
  if (!stream.readableDidRead) return false;
  return stream.readableEnded === true || watched.has(stream);
}

/**
 * Takes over an async iterable of the application. If it is a Node.js stream or a web stream, `return()` closes it even
 * before the first read or during a read.
 *
 * @throws `TypeError` if it is a stream or a generator that has already been read.
 */
export function readSource<Item>(source: AsyncIterable<Item>): AsyncIterator<Item> {
  if (usedUp.has(source) || (isNodeStream(source) && hasDrained(source))) {
    throw new TypeError(
      "this stream or generator has already been read, so its items are gone: create a new one for each attempt",
    );
  }
  if (isWebStream(source) || isNodeStream(source) || isReadline(source) || isGenerator(source))
    usedUp.add(source);
  if (isWebStream(source)) return readWebStream(source);
  catchStreamErrors(source);
  const iterator = source[Symbol.asyncIterator]();
  // Destroying a request would close the socket that its response needs, which the iterator leaves open.
  if (!isNodeStream(source) || isServerRequest(source)) return iterator;
  return {
    next: () => iterator.next(),
    return: async () => {
      source.destroy();
      await iterator.return?.();
      return { done: true, value: undefined };
    },
  };
}

function readWebStream<Item>(stream: ReadableStream<Item>): AsyncIterator<Item> {
  const reader = stream.getReader();
  return {
    next: async () => {
      const result = await reader.read();
      return result.done ? { done: true, value: undefined } : result;
    },
    return: async () => {
      const cancelled = reader.cancel();
      reader.releaseLock();
      await cancelled;
      return { done: true, value: undefined };
    },
  };
}
