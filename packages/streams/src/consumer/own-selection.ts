import type { Clock, Timer } from "@mosaik/primitives";
import { frameHeaderBytes, frameLength, itemCost } from "@mosaik/transport/internal";
import { joinBytes } from "../structures/join-bytes.ts";
import type { RunListener } from "./item-positions.ts";

/** What a consumer has chosen with `filter` and `lag`. */
export interface ItemChoices {
  readonly matches: ((item: unknown) => boolean) | undefined;
  /** Set if only the newest item of each key is wanted. */
  readonly keyOf: ((item: unknown) => unknown) | undefined;
  /** The shortest time between two items, in milliseconds. */
  readonly everyMs: number | undefined;
}

/** The subscription for which an {@link OwnSelection} selects. */
export interface SelectingStream extends RunListener {
  /** Called when no item follows the omitted items for now. */
  reportPosition(): void;
  /** Returns an item as the application would get it, and throws if it cannot be read. */
  decode(item: Uint8Array): unknown;
  /** Called with the cost of items that will never be read, and with how many of them the filter has left out. */
  discard(cost: number, filtered: number): void;
}

/** A number of items since the subscription began, and how many of them a filter has left out. */
interface Place {
  items: number;
  filtered: number;
}

/** Stands for the key of an item that does not match the filter. */
const leftOut = Symbol("left out");

/**
 * Applies a consumer's `filter` and `lag` to the items of a producer that cannot do so exactly, because its schema may
 * differ. It selects as items arrive and returns the credit for the others at once, so that a slow application fills
 * no queue with items that it does not want. What it passes on is what a producer with the same schema would send.
 *
 * Invariants:
 * 1. Each item is passed on once and in order: as an item, as filtered, or as dropped.
 * 2. A held item keeps its credit, so the window limits the memory.
 */
export class OwnSelection implements RunListener {
  readonly #stream: SelectingStream;
  readonly #choices: ItemChoices;
  readonly #clock: Clock;
  /** The newest item of each key with the place before it, oldest first. */
  readonly #held = new Map<unknown, Place & { readonly frame: Uint8Array }>();
  readonly #seen: Place = { items: 0, filtered: 0 };
  readonly #told: Place = { items: 0, filtered: 0 };
  /** The cost of the items that were passed on, and that the application has not acknowledged. */
  #unreadCost = 0;
  /** Runs until `everyMs` has passed since the last item. */
  #interval: Timer | undefined;

  constructor(stream: SelectingStream, choices: ItemChoices, clock: Clock) {
    this.#stream = stream;
    this.#choices = choices;
    this.#clock = clock;
  }

  omitted(filtered: number, dropped: number): void {
    this.#seen.items += filtered + dropped;
    this.#seen.filtered += filtered;
  }

  items(frames: Uint8Array, count: number): void {
    const seen = this.#seen;
    const filteredBefore = seen.filtered;
    let discardedCost = 0;
    for (let index = 0, at = 0; index < count; index++, seen.items++) {
      const length = frameHeaderBytes + frameLength(frames, at);
      const frame = new Uint8Array(frames.buffer, frames.byteOffset + at, length);
      at += length;
      const key = this.#keyOf(frame.subarray(frameHeaderBytes));
      if (key === leftOut) {
        seen.filtered++;
        discardedCost += costOf(frame);
        continue;
      }
      const older = this.#held.get(key);
      if (older !== undefined) discardedCost += costOf(older.frame);
      this.#held.delete(key); // the newer item goes to the end
      // A copy, because an item that waits for long would keep its whole pack in memory.
      this.#held.set(key, { ...seen, frame: frame.slice() });
    }
    if (discardedCost > 0) this.#stream.discard(discardedCost, seen.filtered - filteredBefore);
  }

  /** Counts items that the application has read. With conflation, it acknowledges them when it asks for more. */
  acknowledge(cost: number): void {
    this.#unreadCost -= cost;
    // The read that has found the inbox empty is not waiting yet, and would miss items that were added now.
    if (this.#unreadCost === 0 && this.#held.size > 0) this.#clock.soon(() => this.review());
  }

  /** Passes on what has arrived, unless a newer item might still replace an item before the application wants it. */
  review(): void {
    const isEarly = this.#unreadCost > 0 || this.#interval !== undefined;
    if (isEarly && this.#held.size > 0 && this.#choices.keyOf !== undefined) return;
    this.flush();
  }

  /** Passes on what has arrived, because something else must follow it. */
  flush(): void {
    const held = [...this.#held.values()];
    this.#held.clear();
    if (held.length > 0) this.#beginInterval();
    let adjacent: Uint8Array[] = [];
    const passAdjacent = (): void => {
      if (adjacent.length > 0) this.#stream.items(joinBytes(adjacent), adjacent.length);
      adjacent = [];
    };
    for (const item of held) {
      if (item.items > this.#told.items) passAdjacent();
      this.#omitUpTo(item);
      adjacent.push(item.frame);
      this.#told.items++;
      this.#unreadCost += costOf(item.frame);
    }
    passAdjacent();
    if (this.#seen.items === this.#told.items) return;
    this.#omitUpTo(this.#seen);
    this.#stream.reportPosition();
  }

  /** Passes on the last items. */
  close(): void {
    this.flush();
    this.#interval?.cancel();
  }

  #beginInterval(): void {
    const { everyMs } = this.#choices;
    if (everyMs === undefined) return;
    this.#interval?.cancel();
    this.#interval = this.#clock.after(everyMs, () => {
      this.#interval = undefined;
      this.review();
    });
  }

  #omitUpTo(place: Place): void {
    const [items, filtered] = [
      place.items - this.#told.items,
      place.filtered - this.#told.filtered,
    ];
    this.#told.items = place.items;
    this.#told.filtered = place.filtered;
    if (items > 0) this.#stream.omitted(filtered, items - filtered);
  }

  #keyOf(encoded: Uint8Array): unknown {
    const { matches, keyOf } = this.#choices;
    let item: unknown;
    try {
      item = this.#stream.decode(encoded);
    } catch {
      return Symbol("unreadable"); // it is passed on, so that the inbox reports it
    }
    if (matches?.(item) === false) return leftOut;
    return keyOf === undefined ? this.#seen.items : keyOf(item);
  }
}

function costOf(frame: Uint8Array): number {
  return itemCost(frame.byteLength - frameHeaderBytes);
}
