import { type Clock, MosaikError, type PeerId, type TraceContext } from "@mosaik/primitives";
import { microtasks, OncePerTurn } from "@mosaik/primitives/internal";
import { frameHeaderBytes, frameLength, itemCost } from "@mosaik/transport/internal";
import { rememberedMax } from "../config.ts";
import { decodeItem, type StreamDefinition } from "../define-stream.ts";
import { itemOfTraced, traceOfTraced } from "../items/item-trace.ts";
import type { ProducerPosition, StreamPosition } from "../items/start.ts";
import { type CallTimeout, PendingCalls } from "../structures/pending-calls.ts";
import type { ConsumerSpans } from "./consumer-spans.ts";
import type { RawListener } from "./incoming-stream.ts";
import type { RawSource } from "./raw-source.ts";

/**
 * The result of taking an item from an empty inbox. It is a symbol because an item may have any
 * value, even `undefined`.
 */
export const emptyInbox: unique symbol = Symbol("emptyInbox");

/**
 * Small items are acknowledged together until they reach this cost. If it is too large, the
 * producer gets its credit in bursts.
 */
const acknowledgedBytesMin = 16 * 1024;

/** The part of a consumer's options that its inbox must implement. */
export interface InboxSelection {
  /** The filter, for producers that do not apply it. */
  readonly matches?: (item: unknown) => boolean;
  /** True if items are acknowledged only when the application asks for more, so that it gets the newest. */
  readonly isConflating?: boolean;
  /** True if a gap must lie within one run of its producer, because a recorder counts the missing end of each run. */
  readonly separatesRuns?: boolean;
  /** Where an earlier consumer has stopped. */
  readonly position?: StreamPosition;
  /** Called when the application passes over lost items without seeing their gap, unless it has chosen to lose them. */
  readonly onUnseenLoss?: (items: number) => void;
}

/**
 * What {@link Consumer.deliveries} yields: an item with its origin, or a gap that stands for missed
 * items.
 */
export type Delivery<Item> =
  | {
      readonly kind: "item";
      /** The decoded and validated item. */
      readonly item: Item;
      /** The node that sent the item. */
      readonly producer: PeerId;
      /** The number of the item, counted from 0 since the producer started. */
      readonly sequence: number;
    }
  /** Items from a producer that this consumer will not receive. */
  | {
      readonly kind: "gap";
      /**
       * The exact number of missed items, or `undefined` if it is unknown because the producer
       * restarted before the end of its run had arrived, was cut off while it closed, or took the place of
       * another of the `best` producers.
       */
      readonly count: number | undefined;
      /** The node that sent the missed items. After a switch of producers, it is the new producer. */
      readonly producer: PeerId;
      /**
       * The error if a single item does not match this node's codec or schema. It is an
       * `OVERLOADED` error if a consumer that conflates may have lost the newest items of some keys, and an
       * `UNAVAILABLE` error if that happened while a consumer with `latestBy` was away.
       */
      readonly reason?: unknown;
    };

/**
 * What {@link Consumer.deliveries} yields for the `initialState` of a producer. It replaces
 * everything that this producer has sent before. A producer sends its state again if it has
 * restarted, if it no longer has the items that a lost connection has missed, or if the state was
 * taken in the middle of a `sendMany()`.
 */
export interface InitialState<Item> {
  readonly kind: "initial-state";
  /** All items of the state that match the consumer's filter. */
  readonly items: readonly Item[];
  /** The node whose state it is. */
  readonly producer: PeerId;
  /** The number of the first item that was sent after the state was taken. */
  readonly sequence: number;
}

/** An item or a gap, with its place in a run of its producer. */
export type RunDelivery<Item> = {
  readonly producer: PeerId;
  readonly incarnation: string;
  /** The number of the item, or of the item that follows the gap. */
  readonly sequence: number;
} & (
  | {
      readonly kind: "item";
      readonly item: Item;
      /** The item as it was received, in this version of the stream, and possibly packed. It keeps its whole pack in memory. */
      readonly encoded: Uint8Array;
      readonly version: number;
    }
  | { readonly kind: "gap"; readonly count: number | undefined }
);

/** The items of one pack or state that have not been taken yet, or a gap. */
interface InboxEntry {
  source: RawSource;
  /** `undefined` if the entry is a gap. */
  readonly frames: Uint8Array | undefined;
  /** True if the items have trace contexts. */
  readonly traces: boolean;
  /** Remaining items, or the length of the gap. A gap of no items only marks a position. */
  items: number | undefined;
  /** The offset of the next item in the frames. */
  offset: number;
  /** The sequence number of that item, or of the item that follows the gap or the state. */
  sequence: number;
  /** When the items were produced, in milliseconds of the monotonic clock. A gap does not have it. */
  readonly sinceMs?: number;
  /** True if the items are an initial state. */
  readonly isState?: true;
  /** Set on a gap after which the application has caught up with this source. */
  caughtUpWith?: RawSource;
  /** The reason of a gap, if it has one. */
  reason?: unknown;
  /** How many items of a gap the consumer has not chosen to lose. */
  unintended?: number;
}

/** A position in the items of a subscription. */
type Place = Pick<InboxEntry, "source" | "sequence">;

/**
 * Buffers the items that a consumer has received and its application has not read. Items stay
 * encoded until they are read, so the windows limit the memory and unread items are never decoded.
 *
 * Invariants:
 * 1. Items are taken once and in order of arrival, whichever method takes them.
 * 2. Every taken item is acknowledged to its source, either immediately or when the application
 *    asks for more and the inbox is empty.
 * 3. An item that cannot be decoded becomes a gap of one item, and the next item follows.
 */
export class Inbox<Item> implements RawListener {
  /** Reader that waits for items. */
  readonly reader: InboxReader<Item>;
  readonly #definition: StreamDefinition<Item, never>;
  readonly #matches: InboxSelection["matches"];
  readonly #onUnseenLoss: InboxSelection["onUnseenLoss"];
  readonly #isConflating: boolean;
  readonly #separatesRuns: boolean;
  readonly #spans: ConsumerSpans | undefined;
  /** Cost of the taken items that were not acknowledged. */
  readonly #unacknowledged = new Map<RawSource, number>();
  /** The position after the entries that have been removed. */
  readonly #position: Map<PeerId, ProducerPosition>;
  /** The positions behind filtered items that follow all entries of their producer. They count once the inbox is empty. */
  readonly #skippedTo = new Map<PeerId, Place>();
  #entries: (InboxEntry | undefined)[] = [];
  #head = 0;

  constructor(
    definition: StreamDefinition<Item, never>,
    selection: InboxSelection = {},
    spans?: ConsumerSpans,
  ) {
    this.#spans = spans;
    this.#definition = definition;
    this.#matches = selection.matches;
    this.#onUnseenLoss = selection.onUnseenLoss;
    this.#isConflating = selection.isConflating ?? false;
    this.#separatesRuns = selection.separatesRuns ?? false;
    this.#position = new Map(selection.position);
    this.reader = new InboxReader(this);
  }

  /** True if there is neither an item nor a gap. */
  get empty(): boolean {
    return this.#head === this.#entries.length;
  }

  get unreadUnderWait(): number {
    let items = 0;
    for (const entry of this.#entries) {
      if (entry?.frames !== undefined && entry.source.waits) items += entry.items ?? 0;
    }
    return items;
  }

  get unread(): number {
    let items = 0;
    for (const entry of this.#entries) if (entry?.frames !== undefined) items += entry.items ?? 0;
    return items;
  }

  get unreadSinceMs(): ReadonlyMap<PeerId, number> {
    const oldest = new Map<PeerId, number>();
    for (const entry of this.#entries) {
      if (entry?.sinceMs === undefined || oldest.has(entry.source.peer)) continue;
      oldest.set(entry.source.peer, entry.sinceMs);
    }
    return oldest;
  }

  get isLoopRunning(): boolean {
    return this.reader.isLoopRunning;
  }

  /** The position after the items and gaps that have been taken. */
  get position(): StreamPosition {
    const head = this.#entries[this.#head];
    // Half of a state has no position.
    if (head !== undefined && head.offset > 0 && !head.isState) this.#moveTo(head);
    return new Map(this.#position);
  }

  onPack(
    source: RawSource,
    frames: Uint8Array,
    items: number,
    sequence: number,
    sinceMs: number,
  ): void {
    const { traces } = source;
    this.#add({ source, frames, traces, items, offset: 0, sequence, sinceMs });
    this.reader.wake();
  }

  onState(source: RawSource, frames: Uint8Array, items: number, sinceMs: number): void {
    const { traces, position: sequence } = source;
    this.#add({
      source,
      frames,
      traces,
      items,
      offset: 0,
      sequence,
      sinceMs,
      isState: true,
    });
    this.reader.wake();
  }

  onGap(
    source: RawSource,
    count: number | undefined,
    reason?: unknown,
    isUnintended = false,
  ): void {
    const gap = this.#addGap(source, count);
    gap.reason ??= reason;
    if (isUnintended) gap.unintended = (gap.unintended ?? 0) + (count ?? 0);
    this.reader.wake();
  }

  onSkipped(source: RawSource): void {
    const place = { source, sequence: source.position };
    if (this.empty) this.#moveTo(place);
    else this.#skippedTo.set(source.peer, place);
  }

  #add(entry: InboxEntry): void {
    if (this.#skippedTo.size > 0) this.#skippedTo.delete(entry.source.peer);
    this.#entries.push(entry);
  }

  /** Adds a gap. Adjacent gaps from the same producer are merged. */
  #addGap(source: RawSource, count: number | undefined): InboxEntry {
    let gap = this.#entries[this.#entries.length - 1];
    if (gap === undefined || gap.frames !== undefined || !this.#mayMerge(gap.source, source)) {
      gap = { source, frames: undefined, traces: false, items: 0, offset: 0, sequence: 0 };
      this.#entries.push(gap);
    }
    this.#skippedTo.delete(source.peer);
    gap.source = source;
    gap.sequence = source.position;
    gap.items = sum(gap.items, count);
    return gap;
  }

  #mayMerge(earlier: RawSource, later: RawSource): boolean {
    if (earlier.peer !== later.peer) return false;
    return !this.#separatesRuns || earlier.incarnation === later.incarnation;
  }

  onCaughtUp(source: RawSource): void {
    const wasEmpty = this.empty;
    this.#addGap(source, 0).caughtUpWith = source;
    if (wasEmpty) this.#removeHead();
  }

  onClose(): void {
    this.reader.end();
  }

  /** Takes the next item, skipping gaps. Returns {@link emptyInbox} if there is none. */
  take(): Item | typeof emptyInbox {
    let entry = this.#entries[this.#head];
    for (; entry !== undefined; entry = this.#entries[this.#head]) {
      if (entry.frames === undefined || entry.items === 0) {
        this.#removeHead();
        if (entry.unintended) this.#onUnseenLoss?.(entry.unintended);
      } else {
        const item = this.#takeFrom(entry, entry.frames);
        if (!(item instanceof LeftOut)) return item;
      }
    }
    if (this.#unacknowledged.size > 0) this.#acknowledgeAll();
    return emptyInbox;
  }

  /** Takes up to `max` items, skipping gaps. */
  takeBatch(max: number): Item[] {
    const batch: Item[] = [];
    while (batch.length < max) {
      const entry = this.#entries[this.#head];
      // The application has caught up only when it has dealt with this batch.
      if (entry?.caughtUpWith !== undefined && batch.length > 0) break;
      if (entry?.frames !== undefined && this.#isPlain(entry)) {
        this.#takeMany(entry, entry.frames, max, batch);
        continue;
      }
      const item = this.take();
      if (item === emptyInbox) break;
      batch.push(item);
    }
    return batch;
  }

  /** True if the entry's items only need to be decoded. */
  #isPlain({ source, traces, isState }: InboxEntry): boolean {
    const isFiltered = this.#matches === undefined || source.filters;
    return isFiltered && !traces && !isState && !this.#isConflating;
  }

  /** Takes items from one entry, and acknowledges small items together. */
  #takeMany(entry: InboxEntry, frames: Uint8Array, max: number, batch: Item[]): void {
    const { source, items = 0 } = entry;
    const { buffer, byteOffset } = frames;
    let { offset } = entry;
    let left = items;
    let taken = 0;
    for (; left > 0 && batch.length < max; left--) {
      if (taken >= acknowledgedBytesMin) {
        source.acknowledge(taken);
        taken = 0;
      }
      const length = frameLength(frames, offset);
      taken += itemCost(length);
      const start = offset + frameHeaderBytes;
      offset = start + length;
      try {
        const encoded = new Uint8Array(buffer, byteOffset + start, length);
        batch.push(decodeItem(this.#definition, encoded, source.version));
      } catch (error) {
        source.countUnreadable(error);
      }
    }
    entry.offset = offset;
    entry.sequence += items - left;
    entry.items = left;
    if (left === 0) this.#removeHead();
    source.acknowledge(taken);
  }

  /** Takes the next item or gap with its origin. */
  takeDelivery(): Delivery<Item> | InitialState<Item> | undefined {
    let entry = this.#entries[this.#head];
    for (; entry !== undefined; entry = this.#entries[this.#head]) {
      const producer = entry.source.peer;
      if (entry.frames === undefined) {
        const { items: count, reason } = entry;
        if (count === 0 || entry.caughtUpWith === undefined) this.#removeHead();
        else {
          // The application has caught up only when it has dealt with this gap.
          this.#moveTo(entry);
          entry.items = 0;
          entry.reason = undefined;
          entry.unintended = 0;
        }
        if (count === 0) continue;
        return { kind: "gap", count, producer, ...(reason !== undefined && { reason }) };
      }
      if (entry.isState) return this.#takeState(entry, entry.frames);
      const { sequence } = entry;
      const trace = entry.traces && this.#spans ? traceAt(entry.frames, entry.offset) : undefined;
      const item = this.#takeFrom(entry, entry.frames);
      if (!(item instanceof LeftOut)) {
        const delivery = { kind: "item", item, producer, sequence } as const;
        this.#spans?.remember(delivery, trace);
        return delivery;
      }
      if (item !== filtered) return { kind: "gap", count: 1, producer, reason: item.error };
    }
    if (this.#unacknowledged.size > 0) this.#acknowledgeAll();
    return undefined;
  }

  /** Takes the next item or gap with its place in its run. The inbox must have no filter and no states. */
  takeRunDelivery(): RunDelivery<Item> | undefined {
    let entry = this.#entries[this.#head];
    for (; entry !== undefined; entry = this.#entries[this.#head]) {
      const { frames, sequence, offset, items: count } = entry;
      const { peer: producer, incarnation, version } = entry.source;
      if (frames === undefined) {
        this.#removeHead();
        if (count === 0) continue;
        return { kind: "gap", producer, incarnation, sequence, count };
      }
      const item = this.#takeFrom(entry, frames);
      if (item instanceof LeftOut)
        return { kind: "gap", producer, incarnation, sequence: sequence + 1, count: 1 };
      const start = offset + frameHeaderBytes;
      const bytes = new Uint8Array(frames.buffer, frames.byteOffset + start, entry.offset - start);
      const encoded = entry.traces ? itemOfTraced(bytes) : bytes;
      return { kind: "item", producer, incarnation, sequence, item, encoded, version };
    }
    return undefined;
  }

  /** Takes a whole state. Its items that cannot be decoded become a gap behind it. */
  #takeState(entry: InboxEntry, frames: Uint8Array): InitialState<Item> {
    const { source, sequence } = entry;
    const items: Item[] = [];
    const errors: unknown[] = [];
    if (entry.items === 0) this.#removeHead();
    while (entry.items !== 0) {
      const item = this.#takeFrom(entry, frames);
      if (!(item instanceof LeftOut)) items.push(item);
      else if (item !== filtered) errors.push(item.error);
    }
    if (errors.length > 0) {
      const gap = { frames: undefined, traces: false, items: errors.length, offset: 0, sequence };
      this.#entries.splice(this.#head, 0, { source, ...gap, reason: errors[0] });
    }
    return { kind: "initial-state", items, producer: source.peer, sequence };
  }

  #takeFrom(entry: InboxEntry, frames: Uint8Array): Item | LeftOut {
    const start = entry.offset + frameHeaderBytes;
    const length = frameLength(frames, entry.offset);
    const { source } = entry;
    let item: Item | LeftOut;
    try {
      // A plain view costs half as much as the `subarray` of a Node Buffer, and does not expose a
      // Buffer to users.
      const bytes = new Uint8Array(frames.buffer, frames.byteOffset + start, length);
      const encoded = entry.traces ? itemOfTraced(bytes) : bytes;
      item = decodeItem(this.#definition, encoded, source.version);
      if (this.#matches !== undefined && !source.filters && !this.#matches(item)) {
        source.countFiltered();
        item = filtered;
      } else if (entry.traces) this.#spans?.received(traceOfTraced(bytes));
    } catch (error) {
      source.countUnreadable(error);
      item = new LeftOut(error);
    }
    entry.offset = start + length;
    if (!entry.isState) entry.sequence++;
    entry.items = (entry.items ?? 0) - 1;
    if (entry.items === 0) this.#removeHead();
    if (this.#isConflating) this.#acknowledgeLater(source, itemCost(length));
    else source.acknowledge(itemCost(length));
    return item;
  }

  #acknowledgeLater(source: RawSource, cost: number): void {
    this.#unacknowledged.set(source, cost + (this.#unacknowledged.get(source) ?? 0));
  }

  #acknowledgeAll(): void {
    const all = [...this.#unacknowledged];
    this.#unacknowledged.clear();
    for (const [source, cost] of all) source.acknowledge(cost);
  }

  #moveTo({ source: { peer, incarnation }, sequence }: Place): void {
    this.#position.delete(peer); // moves it to the end, so that a producer in use is not forgotten
    this.#position.set(peer, { incarnation, sequence });
    if (this.#position.size <= rememberedMax) return;
    const [oldest = peer] = this.#position.keys();
    this.#position.delete(oldest);
  }

  #passSkipped(): void {
    for (const place of this.#skippedTo.values()) this.#moveTo(place);
    this.#skippedTo.clear();
  }

  #removeHead(): void {
    const entry = this.#entries[this.#head];
    if (entry !== undefined) this.#moveTo(entry);
    this.#entries[this.#head++] = undefined;
    if (this.#head === this.#entries.length) {
      this.#entries.length = 0;
      this.#head = 0;
      if (this.#skippedTo.size > 0) this.#passSkipped();
    } else if (this.#head > 64 && this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
    entry?.caughtUpWith?.markCaughtUp();
  }
}

/** An item that cannot be decoded, or that the filter leaves out. */
class LeftOut {
  readonly error: unknown;

  constructor(error: unknown) {
    this.error = error;
  }
}

/** An item that the filter leaves out. */
const filtered = new LeftOut(undefined);

/** The trace context of an item in frames. */
function traceAt(frames: Uint8Array, offset: number): TraceContext | undefined {
  const start = offset + frameHeaderBytes;
  return traceOfTraced(frames.subarray(start, start + frameLength(frames, offset)));
}

function sum(left: number | undefined, right: number | undefined): number | undefined {
  return left === undefined || right === undefined ? undefined : left + right;
}

/** A function that takes something from an inbox, or returns {@link emptyInbox}. */
type TakeFromInbox<Value> = () => Value | typeof emptyInbox;

/** The consumer as its loops and its calls of `receive()` see it. */
export interface ReadOwner {
  /** The name of the stream. */
  readonly name: string;
  /** Once it has aborted, loops take no more items. */
  readonly signal: AbortSignal | undefined;
  readonly clock: Clock;
  /** Closes the consumer, and thereby ends the pending reads. */
  close(): void;
}

/** Waits for the content of an inbox. Concurrent reads are served in the order in which they started. */
class InboxReader<Item> {
  /**
   * True from when a loop gets a value until it asks for the next. A caller of {@link receive} does not count, because
   * nothing says that it will call again.
   */
  isLoopRunning = false;
  readonly #inbox: Inbox<Item>;
  /** The pending reads, each with the result that it gets if the inbox ends. */
  readonly #reads = new PendingCalls<
    { take: TakeFromInbox<unknown>; whenEnded: unknown },
    unknown
  >();
  readonly #waking = new OncePerTurn(microtasks, () => this.#serve());
  #isEnded = false;
  #wasLoopLeft = false;

  constructor(inbox: Inbox<Item>) {
    this.#inbox = inbox;
  }

  /**
   * Serves pending reads after something was added to the inbox. It first lets everything else that
   * arrives in the same step be added, because a read costs more than an item.
   */
  wake(): void {
    if (this.#reads.size > 0) this.#waking.schedule();
  }

  #serve(): void {
    for (const { call, resolve } of this.#reads) {
      // Taking from an empty inbox is not in vain: it asks the producers for their newest items.
      const value = call.take();
      if (value === emptyInbox) return;
      resolve(value);
    }
  }

  /** Ends pending and future reads, once the inbox is empty. */
  end(): void {
    this.#serve();
    this.#isEnded = true;
    for (const { call, resolve } of this.#reads) resolve(call.whenEnded);
  }

  /**
   * Waits for the next item. Resolves with `undefined` after {@link end}, once the inbox is empty.
   *
   * @throws `TIMEOUT` after `timeoutMs`, or the reason of `signal` if it aborts.
   */
  receive(
    owner: ReadOwner,
    timeoutMs: number | undefined,
    signal: AbortSignal | undefined,
  ): Promise<Item | undefined> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    this.#waking.flush();
    const item = this.#inbox.take();
    if (item !== emptyInbox) return Promise.resolve(item);
    const timeout = timeoutOf(owner, timeoutMs);
    return this.#wait<Item | undefined>(() => this.#inbox.take(), undefined, signal, timeout);
  }

  /** Iterates over single items. */
  items(owner: ReadOwner): AsyncIterator<Item> {
    return this.#iterate(owner, () => this.#inbox.take());
  }

  /** Iterates over items and gaps with their origin. */
  deliveries(owner: ReadOwner): AsyncIterator<Delivery<Item> | InitialState<Item>> {
    return this.#iterate(owner, () => this.#inbox.takeDelivery() ?? emptyInbox);
  }

  /** Iterates over items and gaps with their places in their runs. */
  runDeliveries(owner: ReadOwner): AsyncIterator<RunDelivery<Item>> {
    return this.#iterate(owner, () => this.#inbox.takeRunDelivery() ?? emptyInbox);
  }

  /** Iterates over arrays of up to `max` items. */
  batches(owner: ReadOwner, max: number): AsyncIterator<readonly Item[]> {
    return this.#iterate(owner, () => {
      const batch = this.#inbox.takeBatch(max);
      return batch.length === 0 ? emptyInbox : batch;
    });
  }

  /** Creates the iterator by hand: an async generator would cost several promises per item. */
  #iterate<Value>(owner: ReadOwner, take: TakeFromInbox<Value>): AsyncIterator<Value> {
    const { name, signal } = owner;
    if (this.#wasLoopLeft) {
      const message = `this consumer of "${name}" was closed when an earlier loop over it was left; call consume() again, or read with receive(), which leaves it open`;
      return { next: () => Promise.reject(new MosaikError("CLOSED", message)) };
    }
    const done = { done: true, value: undefined } as const;
    let isOver = false;
    const takeResult: TakeFromInbox<IteratorResult<Value>> = () => {
      if (isOver || signal?.aborted) return done; // a read was pending at the end: it takes nothing
      const value = take();
      this.isLoopRunning = value !== emptyInbox;
      return value === emptyInbox ? emptyInbox : { done: false, value };
    };
    return {
      next: () => {
        if (isOver) return Promise.resolve(done);
        this.#waking.flush();
        const result = takeResult();
        if (result !== emptyInbox) return Promise.resolve(result);
        return this.#wait<IteratorResult<Value>>(takeResult, done, undefined);
      },
      return: () => {
        isOver = true;
        this.#wasLoopLeft = true;
        owner.close();
        return Promise.resolve(done);
      },
    };
  }

  #wait<Value>(
    take: TakeFromInbox<Value>,
    whenEnded: Value,
    signal: AbortSignal | undefined,
    timeout?: CallTimeout,
  ): Promise<Value> {
    if (this.#isEnded) return Promise.resolve(whenEnded);
    // Resolved only with what `take` returned, or with `whenEnded`.
    return this.#reads.add({ take, whenEnded }, signal, 0, timeout) as Promise<Value>;
  }
}

function timeoutOf(
  { name, clock }: ReadOwner,
  timeoutMs: number | undefined,
): CallTimeout | undefined {
  if (timeoutMs === undefined || timeoutMs === Number.POSITIVE_INFINITY) return undefined;
  const error = (): MosaikError =>
    new MosaikError(
      "TIMEOUT",
      `no item of "${name}" has arrived within ${timeoutMs} ms, and the call has taken nothing: call receive() again, or look at consumer.producers and consumer.refusals if you expected an item`,
      { detail: "no-effect" },
    );
  // A real timer takes a millisecond too. Without it, a loop that polls with 0 would make virtual time stand still.
  return { clock, ms: Math.max(1, timeoutMs), error };
}
