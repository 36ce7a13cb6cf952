import { onAbort } from "../async/cleanup.ts";
import { checkInteger } from "../error.ts";
import { checkOptions, type OptionNames } from "../options.ts";

/** A first-in, first-out queue with a maximum length. Adding and taking an item is O(1). */
export class BoundedQueue<Item> {
  readonly #limit: number;
  #items: (Item | undefined)[] = [];
  #head = 0;

  /** @throws `RangeError` if the limit is not a positive integer. */
  constructor(limit: number) {
    checkInteger("the limit of a queue", limit, 1);
    this.#limit = limit;
  }

  /** The number of items. */
  get length(): number {
    return this.#items.length - this.#head;
  }

  /** True if the queue is full. */
  get full(): boolean {
    return this.length >= this.#limit;
  }

  /** Adds an item at the end. If the queue is full, it changes nothing and returns `false`. */
  push(item: Item): boolean {
    if (this.full) return false;
    this.#items.push(item);
    return true;
  }

  /** Removes and returns the oldest item, or `undefined` if the queue is empty. */
  shift(): Item | undefined {
    if (this.length === 0) return undefined;
    const item = this.#items[this.#head];
    this.#items[this.#head++] = undefined;
    if (this.#head > 64 && this.#head * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  /** Returns the oldest item, or the item that many places behind it, without removing it. */
  peek(offset = 0): Item | undefined {
    return this.#items[this.#head + offset];
  }

  /** Removes all items. */
  clear(): void {
    this.#items = [];
    this.#head = 0;
  }
}

/** Options of an {@link EventStream}. */
export interface EventStreamInit<Event> {
  /** The number of events that may wait for the reader. Beyond it the oldest are dropped. */
  readonly backlogMax: number;
  /** Creates the event that tells the reader how many were dropped. */
  readonly lagged: (missed: number) => Event;
  /** Called once, when the stream has ended for any reason. */
  readonly onEnd?: (stream: EventStream<Event>) => void;
  /** Ends the stream when it aborts, and discards the events that wait. */
  readonly signal?: AbortSignal | undefined;
}

const initNames: OptionNames<EventStreamInit<unknown>> = {
  backlogMax: true,
  lagged: true,
  onEnd: true,
  signal: true,
};

/**
 * A stream of events for one reader. If more than `backlogMax` events are waiting, the oldest are
 * dropped, and the reader is told how many it missed.
 *
 * @throws `RangeError` if `backlogMax` is not a positive integer.
 * @example
 * ```ts
 * import { EventStream } from "@mosaik/primitives/internal";
 *
 * const lagged = (missed: number): string => `${missed} missed`;
 * const events = new EventStream<string>({ backlogMax: 2, lagged });
 * for (const event of ["a", "b", "c"]) events.push(event);
 * events.end();
 * for await (const event of events) console.log(event); // 1 missed b c
 * ```
 */
export class EventStream<Event> implements AsyncIterableIterator<Event> {
  readonly #backlog: BoundedQueue<Event>;
  readonly #init: EventStreamInit<Event>;
  readonly #readers: ((result: IteratorResult<Event>) => void)[] = [];
  readonly #aborting: Disposable | undefined;
  #missed = 0;
  #ended = false;

  constructor(init: EventStreamInit<Event>) {
    checkOptions("EventStream", init, initNames);
    this.#backlog = new BoundedQueue(init.backlogMax);
    this.#init = init;
    this.#aborting = onAbort(init.signal, () => void this.return());
  }

  /** True once the stream has ended. */
  get ended(): boolean {
    return this.#ended;
  }

  /** Adds an event. */
  push(event: Event): void {
    if (this.#ended) return;
    const reader = this.#readers.shift();
    if (reader !== undefined) return reader({ done: false, value: event });
    if (this.#backlog.full) {
      this.#backlog.shift();
      this.#missed += 1;
    }
    this.#backlog.push(event);
  }

  /** Ends the stream. Events that wait can still be read. */
  end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#aborting?.[Symbol.dispose]();
    this.#init.onEnd?.(this);
    for (const reader of this.#readers.splice(0)) reader({ done: true, value: undefined });
  }

  next(): Promise<IteratorResult<Event>> {
    if (this.#missed > 0) {
      const value = this.#init.lagged(this.#missed);
      this.#missed = 0;
      return Promise.resolve({ done: false, value });
    }
    const event = this.#backlog.shift();
    if (event !== undefined) return Promise.resolve({ done: false, value: event });
    if (this.#ended) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve) => void this.#readers.push(resolve));
  }

  return(): Promise<IteratorResult<Event>> {
    this.#backlog.clear();
    this.#missed = 0;
    this.end();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
