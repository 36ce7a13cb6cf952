/** A scheduled event in virtual time. */
export interface ScheduledEvent {
  /** When the event is due, in virtual milliseconds. */
  readonly at: number;
  /** Orders events that are due at the same time. The event that was scheduled first runs first. */
  readonly sequence: number;
  /** The function to run, or `undefined` if the event was cancelled. */
  run: (() => void) | undefined;
}

/** A binary heap of events, ordered by time and then by the order of scheduling. */
export class EventQueue {
  readonly #heap: ScheduledEvent[] = [];
  #sequence = 0;
  #cancelled = 0;

  /** The number of scheduled events. */
  get size(): number {
    return this.#heap.length - this.#cancelled;
  }

  /** Schedules an event. */
  add(at: number, run: () => void): ScheduledEvent {
    const event = { at, sequence: this.#sequence++, run };
    this.#heap.push(event);
    this.#rise(this.#heap.length - 1);
    return event;
  }

  /** Cancels an event. Does nothing if the event has already run. */
  cancel(event: ScheduledEvent): void {
    if (event.run === undefined) return;
    event.run = undefined;
    this.#cancelled++;
    if (this.#cancelled > cancelledKeptMax && this.#cancelled > this.#heap.length / 2) {
      this.#dropCancelled();
    }
  }

  /** The time of the next event, or `Infinity` if there is none. */
  get nextAt(): number {
    for (let first = this.#heap[0]; first !== undefined; first = this.#heap[0]) {
      if (first.run !== undefined) return first.at;
      this.#removeFirst();
      this.#cancelled--;
    }
    return Number.POSITIVE_INFINITY;
  }

  /** Removes the next event and returns its function, or `undefined` if there is none. */
  take(): (() => void) | undefined {
    if (this.nextAt === Number.POSITIVE_INFINITY) return undefined;
    const first = this.#removeFirst();
    const run = first?.run;
    if (first !== undefined) first.run = undefined; // a later cancel does nothing
    return run;
  }

  #removeFirst(): ScheduledEvent | undefined {
    const first = this.#heap[0];
    const last = this.#heap.pop();
    if (last !== undefined && this.#heap.length > 0) {
      this.#heap[0] = last;
      this.#sink(0);
    }
    return first;
  }

  #dropCancelled(): void {
    const live = this.#heap.filter((event) => event.run !== undefined).sort(compareEvents);
    this.#heap.length = 0;
    for (const event of live) this.#heap.push(event); // a sorted array is a heap
    this.#cancelled = 0;
  }

  #rise(from: number): void {
    for (let index = from; index > 0; ) {
      const parent = (index - 1) >> 1;
      if (!this.#swapIfLater(parent, index)) return;
      index = parent;
    }
  }

  #sink(from: number): void {
    for (let index = from; ; ) {
      const left = 2 * index + 1;
      const child = this.#isLater(left, left + 1) ? left + 1 : left;
      if (!this.#swapIfLater(index, child)) return;
      index = child;
    }
  }

  #isLater(first: number, second: number): boolean {
    const [a, b] = [this.#heap[first], this.#heap[second]];
    return a !== undefined && b !== undefined && compareEvents(a, b) > 0;
  }

  #swapIfLater(upper: number, lower: number): boolean {
    const [a, b] = [this.#heap[upper], this.#heap[lower]];
    if (a === undefined || b === undefined || compareEvents(a, b) < 0) return false;
    this.#heap[upper] = b;
    this.#heap[lower] = a;
    return true;
  }
}

/**
 * Cancelled events stay in the heap until they exceed this number and outnumber the live events.
 */
const cancelledKeptMax = 1024;

function compareEvents(a: ScheduledEvent, b: ScheduledEvent): number {
  return a.at - b.at || a.sequence - b.sequence;
}
