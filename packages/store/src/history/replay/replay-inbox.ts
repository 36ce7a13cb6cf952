import type { PeerId } from "@mosaik/primitives";
import { emptyInbox } from "@mosaik/streams/advanced";
import { frameHeaderBytes, frameLength, itemCost } from "@mosaik/transport/advanced";
import type { Frames } from "../frames.ts";
import type { Offset, Position } from "../position.ts";
import type { Gap } from "./producer-cursor.ts";

/**
 * What {@link HistoryConsumer.deliveries} yields: an item with its origin, an item of an initial
 * state, or a gap.
 */
export type HistoryDelivery<Item> =
  | {
      readonly kind: "item";
      /** The decoded and validated item. */
      readonly item: Item;
      /** The node that sent the item. */
      readonly producer: PeerId;
      /** The id of the producer's run. Later runs have greater ids. */
      readonly incarnation: string;
      /** The number of the item in that run, counted from 0. */
      readonly sequence: number;
    }
  /** An item of a producer's initial state. */
  | {
      readonly kind: "initial-state";
      /** The decoded and validated item. */
      readonly item: Item;
      /** The node that provides the initial state. */
      readonly producer: PeerId;
      /**
       * True if the initial state starts with this item. It can start again after an interruption,
       * so discard everything that you have received from this producer before.
       */
      readonly isFirst: boolean;
    }
  /** Items from a producer that this replay will not receive. */
  | ({ readonly kind: "gap"; readonly producer: PeerId } & Gap);

/** The origin of a batch of items. */
export interface ItemOrigin {
  readonly producer: PeerId;
  /** `undefined` for items of an initial state. */
  readonly incarnation: string | undefined;
  /** Sequence of the first item; for an initial state, its index there. */
  readonly sequence: number;
  /** Returns credit to the sender after items were taken. */
  acknowledge(cost: number): void;
}

type Entry =
  | {
      readonly origin: ItemOrigin;
      readonly frames: Uint8Array;
      readonly version: number | undefined;
      at: number;
      left: number;
      next: number;
    }
  | { readonly producer: PeerId; readonly gap: Gap };

/**
 * A queue of encoded items and gaps, which are decoded when the application takes them.
 *
 * Invariants:
 * 1. Everything is taken once, in the order in which it was added.
 * 2. An item that cannot be decoded becomes a gap of one item.
 */
export class ReplayInbox<Item> {
  readonly #decode: (bytes: Uint8Array, version: number | undefined) => Item;
  readonly #onDecodeError: (producer: PeerId, error: unknown) => void;
  #entries: (Entry | undefined)[] = [];
  #head = 0;
  #items = 0;

  constructor(
    decode: (bytes: Uint8Array, version: number | undefined) => Item,
    onDecodeError: (producer: PeerId, error: unknown) => void,
  ) {
    this.#decode = decode;
    this.#onDecodeError = onDecodeError;
  }

  /** Number of waiting items. */
  get items(): number {
    return this.#items;
  }

  get empty(): boolean {
    return this.#head === this.#entries.length;
  }

  /** Adds items. */
  push(origin: ItemOrigin, { frames, items, version }: Frames): void {
    this.#items += items;
    this.#entries.push({ origin, frames, version, at: 0, left: items, next: origin.sequence });
  }

  /** Adds a gap. */
  pushGap(producer: PeerId, gap: Gap): void {
    this.#entries.push({ producer, gap });
  }

  /** The offset of each producer's first waiting item; for producers without one, the one in `next`. */
  position(next: Position): Position {
    const position = new Map(next);
    const seen = new Set<PeerId>();
    for (let index = this.#head; index < this.#entries.length; index++) {
      const entry = this.#entries[index];
      if (entry === undefined) continue;
      const producer = "gap" in entry ? entry.producer : entry.origin.producer;
      if (seen.has(producer)) continue;
      seen.add(producer);
      const offset = startOf(entry);
      if (offset === undefined) position.delete(producer);
      else position.set(producer, offset);
    }
    return position;
  }

  /** Takes the next item and skips gaps. */
  take(): Item | typeof emptyInbox {
    for (;;) {
      const delivery = this.takeDelivery();
      if (delivery === undefined) return emptyInbox;
      if (delivery.kind !== "gap") return delivery.item;
    }
  }

  /** Takes up to `max` items and skips gaps. */
  takeBatch(max: number): Item[] {
    const batch: Item[] = [];
    while (batch.length < max) {
      const entry = this.#entries[this.#head];
      if (entry === undefined) break;
      if ("gap" in entry) this.#removeHead();
      else {
        const item = this.#takeFrom(entry);
        if (!(item instanceof Unreadable)) batch.push(item);
      }
    }
    return batch;
  }

  /** Takes the next item or gap. */
  takeDelivery(): HistoryDelivery<Item> | undefined {
    const entry = this.#entries[this.#head];
    if (entry === undefined) return undefined;
    if ("gap" in entry) {
      this.#removeHead();
      return { kind: "gap", producer: entry.producer, ...entry.gap };
    }
    const { producer, incarnation } = entry.origin;
    const sequence = entry.next;
    const item = this.#takeFrom(entry);
    if (item instanceof Unreadable) {
      const lost = { incarnation: incarnation ?? "", from: sequence, to: sequence + 1 };
      return { kind: "gap", producer, ...lost, reason: "unreadable" };
    }
    if (incarnation !== undefined) return { kind: "item", item, producer, incarnation, sequence };
    return { kind: "initial-state", item, producer, isFirst: sequence === 0 };
  }

  #takeFrom(entry: Extract<Entry, { left: number }>): Item | Unreadable {
    const { frames, origin, version } = entry;
    const start = entry.at + frameHeaderBytes;
    const length = frameLength(frames, entry.at);
    entry.at = start + length;
    entry.next++;
    entry.left--;
    this.#items--;
    if (entry.left === 0) this.#removeHead();
    origin.acknowledge(itemCost(length));
    try {
      // A plain view costs half of what `subarray` of a Node Buffer does.
      const bytes = new Uint8Array(frames.buffer, frames.byteOffset + start, length);
      return this.#decode(bytes, version);
    } catch (error) {
      this.#onDecodeError(origin.producer, error);
      return unreadable;
    }
  }

  #removeHead(): void {
    this.#entries[this.#head++] = undefined;
    if (this.#head === this.#entries.length) {
      this.#entries.length = 0;
      this.#head = 0;
    } else if (this.#head > 64 && this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }
}

/** The result for an item that cannot be decoded. Items may have any other value. */
class Unreadable {}

const unreadable = new Unreadable();

function startOf(entry: Entry): Offset | undefined {
  if ("gap" in entry) return { incarnation: entry.gap.incarnation, sequence: entry.gap.from };
  const { incarnation } = entry.origin;
  return incarnation === undefined ? undefined : { incarnation, sequence: entry.next };
}
