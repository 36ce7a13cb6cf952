import type { Schema, SchemaOption } from "@mosaik/primitives";
import { BoundedQueue, holdStream, isAsyncIterable, readSource } from "@mosaik/primitives/internal";
import { itemCost, ReceiveCredit } from "@mosaik/transport/internal";
import { itemsWindowBytes, outputWindowBytesMax, valueBytesMax } from "./config.ts";

const brand = Symbol.for("mosaik.items");

/** The schema of a streamed input or output, as returned by {@link itemsOf}. */
export interface ItemsSchema<Item, Input = Item>
  extends Schema<AsyncIterable<Item>, AsyncIterable<Input>> {
  /** The schema of a single item, or `undefined` if items are not validated. */
  readonly [brand]: { readonly item: Schema<Item> | undefined };
}

/**
 * Creates the schema of a streamed input or output. The function then takes or returns an async
 * iterable. Items are sent with backpressure, only as fast as the other end reads them.
 *
 * The items of an input are read from their source only after a handler has accepted the call. An input or output can
 * also be a Node.js stream, such as `createReadStream(path)`, or a web stream. If an input fails, the call rejects
 * with its error. When a call ends early, its streams are destroyed or cancelled, even while they are idle. If the
 * input is an HTTP request, your server can still respond to it.
 *
 * An input that the call has not begun to read stays open, so pass it to another call or close it yourself. If it is
 * a `readline` interface, continue it with `for await`. A stream or generator that a call has read is refused with a
 * `TypeError`, so create a new one for each retry.
 *
 * @example
 * ```ts
 * const Words = defineFunction("words", { input: z.string(), output: itemsOf(z.string()) });
 * node.functions.serve(Words, async function* (text) {
 *   yield* text.split(" ");
 * });
 *
 * for await (const word of await node.functions.call(Words, "one by one")) console.log(word);
 * ```
 */
export function itemsOf<Item = unknown, Input = Item>(
  item?: SchemaOption<Item, Input>,
): ItemsSchema<Item, Input> {
  return {
    [brand]: { item },
    "~standard": {
      version: 1,
      vendor: "mosaik",
      validate: (value) =>
        isAsyncIterable<Item>(value)
          ? { value }
          : { issues: [{ message: "expected an async iterable" }] },
    },
  };
}

/**
 * Returns `{ item }` with the schema of a single item if `schema` comes from {@link itemsOf}, and
 * `undefined` otherwise.
 */
export function itemSchemaOf(
  schema: Schema | undefined,
): { readonly item: Schema | undefined } | undefined {
  return schema !== undefined && brand in schema
    ? (schema as ItemsSchema<unknown>)[brand]
    : undefined;
}

/** Closes a source of items that nobody will read, so that it releases what it holds. Never rejects. */
export async function discardItems(source: unknown): Promise<void> {
  try {
    if (isAsyncIterable(source)) await readSource(source).return?.();
  } catch {
    // The items are no longer needed, and neither is the error.
  }
}

/**
 * Sends the items of one call. It reads from their source only while it has credit from the other
 * end.
 */
export class ItemSender {
  readonly #source: AsyncIterable<unknown>;
  #iterator: AsyncIterator<unknown> | undefined;
  readonly #send: (item: unknown) => number;
  #window = itemsWindowBytes;
  /** The cost of the sent items whose credit has not been returned yet. */
  #outstanding: number;
  #isStopped = false;
  #onCredit: (() => void) | undefined;
  readonly #stopped = Promise.withResolvers<void>();
  /** Chained in the constructor, so that the source is closed in the asynchronous context in which it is read. */
  readonly #closed = this.#stopped.promise.then(() => this.#close());
  readonly #sent: Promise<void>;

  /**
   * `send` sends an item and returns its encoded size. `end` is called once when the source has
   * ended, and gets the error if the source or `send` has thrown. The source is not read until there
   * is credit, and an unread source is left open.
   */
  constructor(
    source: AsyncIterable<unknown>,
    credit: number,
    send: (item: unknown) => number,
    end: (failure?: { readonly error: unknown }) => void,
  ) {
    this.#source = source;
    // The part of the window that the other end has not granted yet counts as outstanding.
    this.#outstanding = itemsWindowBytes - credit;
    this.#send = send;
    this.#sent = this.#sendAll().then(
      () => end(),
      (error: unknown) => {
        void this.stop(); // `send` may have thrown it
        end({ error });
      },
    );
  }

  /** Resolves when the source has ended or has been closed. */
  get ended(): Promise<void> {
    return this.#sent.then(() => (this.#isStopped ? this.#closed : undefined));
  }

  /**
   * Adds credit that the other end has returned. Credit beyond the window would let it fill this
   * end's memory.
   *
   * @param wantedWindow - The window doubles or halves with each round trip until it has this many bytes.
   */
  addCredit(bytes: number, wantedWindow = itemsWindowBytes): void {
    const returned = Math.min(bytes, this.#outstanding);
    this.#outstanding -= returned;
    const grown = Math.min(this.#window + returned, wantedWindow);
    this.#window = Math.max(grown, this.#window - returned / 2);
    this.#onCredit?.();
  }

  /**
   * Stops reading from the source, and closes it. Resolves when it has closed, which may be never: a generator that
   * is waiting can only be ended at its next `yield`.
   */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#onCredit?.();
    this.#stopped.resolve();
    return this.#closed;
  }

  async #close(): Promise<void> {
    try {
      await this.#iterator?.return?.();
    } catch {
      // The items are no longer needed, and neither is the error.
    }
  }

  /** Rejects if the source fails meanwhile, because a call may wait for a handler without a deadline. */
  async #awaitCredit(): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#onCredit = resolve;
    using _ = holdStream(this.#source, reject);
    await promise;
  }

  async #sendAll(): Promise<void> {
    while (!this.#isStopped) {
      // The size of an item is unknown until it has been read, so any credit is enough for one.
      if (this.#outstanding >= this.#window) {
        await this.#awaitCredit();
        continue;
      }
      this.#iterator ??= readSource(this.#source);
      const next = await this.#iterator.next();
      if (next.done || this.#isStopped) return;
      const bytes = this.#send(next.value);
      this.#outstanding += itemCost(bytes);
    }
  }
}

interface PendingNext {
  resolve(result: IteratorResult<unknown>): void;
  reject(error: unknown): void;
}

/** The window of a receiver that shares its memory with others. */
interface SharedWindow {
  readonly bytes: number;
  /** Called with the size of the unread items whenever it may have changed. */
  readonly onUnread?: (bytes: number) => void;
}

/** The items of one call, for the application to read once. Returns credit as they are read. */
export class ItemReceiver implements AsyncIterableIterator<unknown> {
  readonly #decode: (bytes: Uint8Array) => unknown;
  readonly #returnCredit: (bytes: number) => void;
  readonly #stop: () => void;
  readonly #window: SharedWindow | undefined;
  readonly #credit: ReceiveCredit;
  readonly #waiting = new BoundedQueue<Uint8Array>(outputWindowBytesMax / itemCost(0) + 1);
  readonly #readers: PendingNext[] = [];
  #end: { readonly error?: unknown } | undefined;

  /**
   * @param stop - Called if the application stops reading before the end.
   * @param window - The window of a streamed input. The window of an output is its handler's choice.
   */
  constructor(
    decode: (bytes: Uint8Array) => unknown,
    returnCredit: (bytes: number) => void,
    stop: () => void,
    window?: SharedWindow,
  ) {
    this.#window = window;
    // The credit for an output returns in steps that suit its smallest window, because the handler decides on the growth.
    const growthBytes = window ? 0 : outputWindowBytesMax - itemsWindowBytes;
    this.#credit = new ReceiveCredit(
      window?.bytes ?? itemsWindowBytes,
      growthBytes + valueBytesMax,
    );
    this.#decode = decode;
    this.#returnCredit = returnCredit;
    this.#stop = stop;
  }

  /** Adds an item that arrived. Returns false if the other end had no credit for it. */
  push(bytes: Uint8Array): boolean {
    if (this.#end !== undefined) return true;
    if (!this.#credit.receive(itemCost(bytes.byteLength))) return false;
    if (!this.#waiting.push(bytes)) return false;
    this.#serve();
    return true;
  }

  /** Ends the iteration after the buffered items, with `end.error` if that is given. */
  end(end: { readonly error?: unknown } = {}): void {
    this.#end ??= end;
    this.#serve();
  }

  /** Frees the buffered items. */
  discard(): void {
    this.#waiting.clear();
    this.#credit.release(this.#credit.waiting);
  }

  next(): Promise<IteratorResult<unknown>> {
    return new Promise((resolve, reject) => {
      this.#readers.push({ resolve, reject });
      this.#serve();
    });
  }

  return(): Promise<IteratorResult<unknown>> {
    const wasOpen = this.#end === undefined;
    this.discard();
    this.#end = {};
    this.#serve();
    if (wasOpen) this.#stop();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  #serve(): void {
    while (this.#readers.length > 0) {
      const bytes = this.#waiting.shift();
      if (bytes === undefined && this.#end === undefined) break;
      const reader = this.#readers.shift();
      if (bytes !== undefined) this.#deliver(bytes, reader);
      else if (this.#end !== undefined && "error" in this.#end) {
        reader?.reject(this.#end.error);
        this.#end = {}; // an iterator throws once
      } else reader?.resolve({ done: true, value: undefined });
    }
    this.#window?.onUnread?.(this.#credit.waiting);
  }

  #deliver(bytes: Uint8Array, reader: PendingNext | undefined): void {
    const due = this.#credit.take(itemCost(bytes.byteLength));
    if (due > 0 && this.#end === undefined) this.#returnCredit(due);
    try {
      reader?.resolve({ done: false, value: this.#decode(bytes) });
    } catch (error) {
      reader?.reject(error);
      void this.return();
    }
  }
}
