import type { EncodedBatch, Lag, OutgoingQueue, TakenFrames } from "./outgoing-queue.ts";
import { SendQueue } from "./send-queue.ts";
import { withPolicy } from "./shared-resources.ts";

/** The items that paused consumers share, starting with the oldest item that any of them lacks. */
interface SharedItems {
  readonly queue: SendQueue;
  /** Bytes of all items that were ever added. */
  bytes: number;
}

/** A subscription that can be paused. */
export interface PausableStream {
  queue: OutgoingQueue;
  /** True if the consumer gets all items as the producer encodes them. */
  readonly isPlain: boolean;
  /** How many times there was something to send since the consumer ran out of credit. */
  flushesWithoutCredit: number;
}

/**
 * The consumers of a producer that have returned no credit for a while. They share a single queue,
 * in which each consumer is just a position, so an item costs the same however many consumers are
 * paused.
 *
 * Invariants:
 * 1. The shared queue has all items that a paused consumer may still get.
 * 2. A paused consumer has the same statistics as if it had its own queue.
 * 3. Consumers with the policy `disconnect` are paused only while the shared queue has room and has
 *    dropped nothing, so none of them is too slow.
 */
export class PausedConsumers<Stream extends PausableStream> {
  /** Number of consumers. */
  size = 0;
  readonly #lag: Lag;
  readonly #events: PausedConsumersEvents<Stream>;
  readonly #dropping = new Map<Stream, PausedQueue>();
  readonly #disconnecting = new Map<Stream, PausedQueue>();
  #shared: SharedItems | undefined;

  constructor(lag: Lag, events: PausedConsumersEvents<Stream>) {
    this.#lag = lag;
    this.#events = events;
  }

  get streams(): readonly Stream[] {
    return [...this.#dropping.keys(), ...this.#disconnecting.keys()];
  }

  /** One consumer for each policy, which is all that the lag policies need to look at. */
  get examples(): readonly Stream[] {
    const [dropping] = this.#dropping.keys();
    const [disconnecting] = this.#disconnecting.keys();
    return [dropping, disconnecting].filter((stream) => stream !== undefined);
  }

  /** Pauses a consumer. Returns false if that is not possible now. */
  add(stream: Stream): boolean {
    const { queue } = stream;
    const paused = queue.policy === "drop-oldest" ? this.#dropping : this.#disconnecting;
    stream.flushesWithoutCredit = 0; // it is tried again later
    if (!stream.isPlain || !(queue instanceof SendQueue) || queue.policy === "wait") return false;
    const mayPause = queue.hasRoom && (this.#shared?.queue.dropped ?? 0) === 0;
    if (paused === this.#disconnecting && !mayPause) return false;
    const lag = withPolicy(this.#lag, "drop-oldest");
    const { position } = queue;
    this.#shared ??= {
      queue: new SendQueue({ lag, windowBytes: 0, sequence: position }),
      bytes: 0,
    };
    const shared = this.#shared;
    if (this.size === 0 || position < shared.queue.position) {
      shared.queue.clear(position); // this consumer has everything that the others have, and more
      shared.queue.copy(queue);
    }
    const own = new PausedQueue(queue, shared, () => this.#resume(stream));
    stream.queue = own;
    paused.set(stream, own);
    this.size++;
    return true;
  }

  /** Adds a batch for all of them. */
  push(batch: EncodedBatch): void {
    if (this.#shared === undefined) return;
    const { queue } = this.#shared;
    queue.push(batch);
    this.#shared.bytes += batch.frames.byteLength;
    if (queue.hasRoom) return;
    for (const stream of [...this.#disconnecting.keys()]) this.#resume(stream);
    queue.trim();
  }

  /** Ends the pause of all consumers. */
  resumeAll(): void {
    for (const stream of this.streams) this.#resume(stream);
  }

  /** Removes a consumer whose subscription has ended. Returns false if it was not paused. */
  delete(stream: Stream): boolean {
    const paused = this.#dropping.get(stream) ?? this.#disconnecting.get(stream);
    if (paused === undefined) return false;
    this.#events.onLost(paused.takeLost());
    this.#dropping.delete(stream);
    this.#disconnecting.delete(stream);
    this.size--;
    if (this.size > 0) return true;
    this.#shared?.queue.clear(0);
    this.#shared = undefined;
    return true;
  }

  /** Reports the items that were dropped since the last time. */
  countLost(): void {
    let lost = 0;
    for (const paused of this.#dropping.values()) lost += paused.takeLost();
    this.#events.onLost(lost);
  }

  /** Gives a consumer a queue of its own again, if it was paused. */
  #resume(stream: Stream): void {
    const paused = this.#dropping.get(stream) ?? this.#disconnecting.get(stream);
    if (paused === undefined) return;
    stream.queue = paused.resume();
    this.delete(stream);
    this.#events.onResume(stream);
  }
}

/** Callbacks of {@link PausedConsumers}. */
export interface PausedConsumersEvents<Stream> {
  /** Called when a consumer has a queue of its own again, which gets the next batches. */
  onResume(stream: Stream): void;
  /** Called with a number of items that were dropped. */
  onLost(items: number): void;
}

/** The queue of a paused consumer: a position among the shared items. It ends with the first credit. */
class PausedQueue implements OutgoingQueue {
  readonly isOverLimit = false;
  readonly isStarving = false;
  readonly empty = false;
  readonly ready = false;
  readonly filtered = 0;
  readonly #own: SendQueue;
  readonly #shared: SharedItems;
  readonly #onCredit: () => void;
  /**
   * The bytes that were added to the shared items before the first item that this consumer lacks.
   */
  readonly #bytesBefore: number;
  #lost: number;

  constructor(own: SendQueue, shared: SharedItems, onCredit: () => void) {
    this.#own = own;
    this.#shared = shared;
    this.#onCredit = onCredit;
    this.#bytesBefore = shared.bytes - own.waiting.bytes;
    this.#lost = own.dropped;
    own.clear(own.position);
  }

  get policy(): OutgoingQueue["policy"] {
    return this.#own.policy;
  }

  get items(): number {
    return this.#own.items;
  }

  get bytes(): number {
    return this.#own.bytes;
  }

  get position(): number {
    return Math.max(this.#own.position, this.#shared.queue.position);
  }

  get dropped(): number {
    return this.#own.dropped + this.position - this.#own.position;
  }

  get waiting(): { readonly items: number; readonly bytes: number } {
    const { position, waiting } = this.#shared.queue;
    const bytes = Math.min(waiting.bytes, this.#shared.bytes - this.#bytesBefore);
    return { items: position + waiting.items - this.position, bytes };
  }

  get itemsLeft(): number {
    return this.#own.itemsLeft - this.waiting.items;
  }

  get bytesLeft(): number {
    return this.#own.bytesLeft - this.waiting.bytes;
  }

  /** Returns a separate queue for this consumer, with all of its waiting items. */
  resume(): SendQueue {
    this.#own.copy(this.#shared.queue);
    return this.#own;
  }

  /** Number of items that were dropped since the last call. */
  takeLost(): number {
    const lost = this.dropped - this.#lost;
    this.#lost += lost;
    return lost;
  }

  addCredit(cost: number): boolean {
    if (!this.#own.addCredit(cost)) return false;
    this.#onCredit();
    return true;
  }

  take(): TakenFrames | undefined {
    return undefined;
  }

  takeSkipped(): number {
    return 0;
  }

  push(): void {
    // all items are shared
  }

  trim(): void {
    // the shared items are within the limits
  }
}
