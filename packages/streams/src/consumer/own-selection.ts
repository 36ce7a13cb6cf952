import type { Clock, Timer } from "@mosaik/primitives";
import { creditBatch, frameHeaderBytes, frameLength, itemCost } from "@mosaik/transport/internal";
import { ownSelectionCostMax } from "../config.ts";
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
  /** Called with a number of items that have arrived, and do not match the filter. */
  countUnwanted(items: number): void;
  /** Called when {@link OwnSelection.takeCredit} may have credit, although no item has arrived or was read. */
  returnSelectionCredit(): void;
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
 * 2. The held and the unread items cost at most the window, and {@link ownSelectionCostMax} more with conflation.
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
  #heldCost = 0;
  /** The cost of the items that have arrived, less the credit that was taken. */
  #owedCost = 0;
  /** With so much credit outstanding, a producer still sends undecided items of any size, but goes on conflating the others. */
  readonly #reserveCost: number;
  /** Runs until `everyMs` has passed since the last item. */
  #interval: Timer | undefined;
  /**
   * True during the interval after an item that had to wait for its turn. A producer that keeps the interval too would
   * send each further item just as early, so it lacks one byte of credit until this interval has ended.
   */
  #isDelayingProducer = false;

  constructor(stream: SelectingStream, choices: ItemChoices, clock: Clock, windowBytes: number) {
    this.#reserveCost = creditBatch(windowBytes) - 1;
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
    for (let index = 0, at = 0; index < count; index++, seen.items++) {
      const length = frameHeaderBytes + frameLength(frames, at);
      const frame = new Uint8Array(frames.buffer, frames.byteOffset + at, length);
      at += length;
      this.#owedCost += costOf(frame);
      const key = this.#keyOf(frame.subarray(frameHeaderBytes));
      if (key === leftOut) {
        seen.filtered++;
        continue;
      }
      const older = this.#held.get(key);
      this.#heldCost += costOf(frame) - (older ? costOf(older.frame) : 0);
      this.#held.delete(key); // the newer item goes to the end
      // A copy, because an item that waits for long would keep its whole pack in memory.
      this.#held.set(key, { ...seen, frame: frame.slice() });
    }
    this.#stream.countUnwanted(seen.filtered - filteredBefore);
  }

  /**
   * Takes the credit that may go back to the producer. With conflation, that includes most of the credit for the items
   * that wait here. Otherwise the newest items of many keys would fill the window, and keep newer items out.
   */
  takeCredit(): number {
    const cost = this.#heldCost + this.#unreadCost;
    const beyondReserve = Math.max(0, cost - this.#reserveCost);
    const early = this.#choices.keyOf ? Math.min(beyondReserve, ownSelectionCostMax) : 0;
    const withheld = Math.max(cost - early, this.#isDelayingProducer ? 1 : 0);
    const credit = Math.max(0, this.#owedCost - withheld);
    this.#owedCost -= credit;
    return credit;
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
    this.#unreadCost += this.#heldCost;
    this.#heldCost = 0;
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
    this.#isDelayingProducer = false;
    this.#stream.returnSelectionCredit();
  }

  #beginInterval(): void {
    const { everyMs } = this.#choices;
    if (everyMs === undefined) return;
    this.#interval?.cancel();
    this.#interval = this.#clock.after(everyMs, () => {
      this.#interval = undefined;
      this.#isDelayingProducer = this.#held.size > 0;
      this.review();
      this.#stream.returnSelectionCredit();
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
