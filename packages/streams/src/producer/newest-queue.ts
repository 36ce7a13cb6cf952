import { frameHeaderBytes, itemCost, payloadBytes, SendCredit } from "@mosaik/transport/internal";
import { UndecidedKey } from "../items/item-key.ts";
import type {
  EncodedPack,
  Lag,
  NewestItem,
  OutgoingQueue,
  TakenFrames,
} from "../items/outgoing-queue.ts";
import { joinBytes } from "../structures/join-bytes.ts";

/** An item that waits, with its position since the queue was created. */
interface WaitingItem {
  readonly frame: Uint8Array;
  /** The number of items before this item, and how many of them the consumer's filter left out. */
  readonly before: number;
  readonly skipped: number;
}

/**
 * Queues the newest item of each key for one consumer. The consumer asks for more by returning all
 * of its credit, so it never has stale items waiting. Items with an {@link UndecidedKey} replace none
 * and would pile up, so they leave as soon as there is credit, and the consumer keeps the newest.
 *
 * Invariants:
 * 1. There is at most one item for each key. Items leave in the order in which they were produced.
 * 2. Every item is sent, waiting, replaced by a newer item, skipped by the filter, or trimmed.
 *    The consumer is told how many were trimmed, because only trimmed items are data loss.
 * 3. The queue is within the lag limits, or holds a single item.
 */
export class NewestQueue implements OutgoingQueue {
  readonly policy = "latest";
  /** Always true, because a newer item is better than any waiting item. */
  readonly isStarving = true;
  readonly #lag: Lag;
  readonly #credit: SendCredit;
  readonly #start: number;
  readonly #convert: ((frame: Uint8Array) => Uint8Array) | undefined;
  readonly #waiting = new Map<unknown, WaitingItem>();
  #waitingBytes = 0;
  /** The number of waiting items with an {@link UndecidedKey}. */
  #undecided = 0;
  /** The number of pushed items including the skipped items, and the number of skipped items. */
  #seen = 0;
  #seenSkipped = 0;
  /** The same two numbers, up to the last item that was sent. */
  #told = 0;
  #toldSkipped = 0;
  /** Items that were trimmed since the consumer was last told. */
  #lostKeys = 0;
  #items = 0;
  #bytes = 0;

  constructor(init: {
    readonly lag: Lag;
    readonly windowBytes: number;
    readonly sequence: number;
    /** The credit for that window, if the queue shares it with a backlog. */
    readonly credit?: SendCredit;
    /** Gives a frame the form that the consumer reads, as it is sent. It leaves a frame alone that has that form. */
    readonly convert?: ((frame: Uint8Array) => Uint8Array) | undefined;
  }) {
    this.#convert = init.convert;
    this.#lag = init.lag;
    this.#credit = init.credit ?? new SendCredit(init.windowBytes);
    this.#start = init.sequence;
  }

  get items(): number {
    return this.#items;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get dropped(): number {
    return this.#seen - this.#seenSkipped - this.#items - this.#waiting.size;
  }

  get filtered(): number {
    return this.#seenSkipped;
  }

  get waiting(): { readonly items: number; readonly bytes: number } {
    return { items: this.#waiting.size, bytes: this.#waitingBytes };
  }

  get position(): number {
    const [oldest] = this.#waiting.values();
    return this.#start + (oldest?.before ?? this.#seen);
  }

  get empty(): boolean {
    return this.#waiting.size === 0;
  }

  get ready(): boolean {
    if (!this.hasUndecided) return this.#waiting.size > 0 && this.#credit.outstanding === 0;
    const [oldest] = this.#waiting.values();
    return this.#credit.allowsOne(itemCost((oldest?.frame.byteLength ?? 0) - frameHeaderBytes));
  }

  /** True if items wait about which only the consumer can decide. */
  get hasUndecided(): boolean {
    return this.#undecided > 0;
  }

  get itemsLeft(): number {
    return this.#lag.maxItems - this.#waiting.size;
  }

  get bytesLeft(): number {
    return this.#lag.maxBytes - this.#waitingBytes;
  }

  get isOverLimit(): boolean {
    return this.#waiting.size > 1 && (this.itemsLeft < 0 || this.bytesLeft < 0);
  }

  push({ selected }: EncodedPack): void {
    const { before = [], after = 0, newest = [] } = selected ?? {};
    for (const item of newest) this.#add(item);
    const skipped = before.reduce((sum, each) => sum + each, after);
    this.#seenSkipped += skipped;
    this.#seen += before.length + skipped;
  }

  /**
   * Takes the waiting items, as far as the window and `bytesMax` allow. Without undecided items, it
   * takes nothing until the consumer has read everything that was sent.
   */
  take(bytesMax = Number.POSITIVE_INFINITY): TakenFrames | undefined {
    if (!this.ready) return undefined;
    const frames: Uint8Array[] = [];
    const runs: number[] = [];
    let bytes = 0;
    for (const [key, item] of this.#waiting) {
      const frame = this.#convert?.(item.frame) ?? item.frame;
      const cost = itemCost(frame.byteLength - frameHeaderBytes);
      const isTooMuch = !this.#credit.allows(cost) || bytes + frame.byteLength > bytesMax;
      if (frames.length > 0 ? isTooMuch : !this.#credit.allowsOne(cost)) break;
      this.#credit.spend(cost);
      this.#remove(key, item);
      bytes += frame.byteLength;
      frames.push(frame);
      this.#tell(item, runs);
    }
    if (frames.length === 0) return undefined; // the conversion has made the first item too large for the credit
    this.#items += frames.length;
    const joined = joinBytes(frames);
    this.#bytes += payloadBytes(joined, frames.length);
    return { gap: 0, frames: joined, runs };
  }

  /** Takes the number of items that were dropped although they were the newest of their keys. */
  takeLostKeys(): number {
    const lost = this.#lostKeys;
    this.#lostKeys = 0;
    return lost;
  }

  takeSkipped(): number {
    if (this.#waiting.size > 0) return 0;
    const skipped = this.#seenSkipped - this.#toldSkipped;
    this.#told += skipped;
    this.#toldSkipped += skipped;
    return skipped;
  }

  addCredit(cost: number): boolean {
    return this.#credit.restore(cost);
  }

  trim(): void {
    if (!this.isOverLimit) return;
    for (const [key, item] of this.#waiting) {
      this.#remove(key, item);
      this.#lostKeys++;
      if (!this.isOverLimit) return;
    }
  }

  clear(): void {
    this.#waiting.clear();
    this.#waitingBytes = 0;
    this.#undecided = 0;
    this.#lostKeys = 0;
    this.#told = this.#seen;
    this.#toldSkipped = this.#seenSkipped;
  }

  #add({ key, frame, index, skipped }: NewestItem): void {
    const older = this.#waiting.get(key);
    if (older !== undefined) this.#remove(key, older); // the newer one goes to the end
    const before = this.#seen + index + skipped;
    this.#waiting.set(key, { frame, before, skipped: this.#seenSkipped + skipped });
    this.#waitingBytes += frame.byteLength;
    if (key instanceof UndecidedKey) this.#undecided++;
  }

  #remove(key: unknown, { frame }: WaitingItem): void {
    this.#waiting.delete(key);
    this.#waitingBytes -= frame.byteLength;
    if (key instanceof UndecidedKey) this.#undecided--;
  }

  /** Adds an item to the runs of a pack, see `TakenFrames`. */
  #tell({ before, skipped }: WaitingItem, runs: number[]): void {
    const filtered = skipped - this.#toldSkipped;
    const dropped = before - this.#told - filtered;
    if (runs.length > 0 && filtered === 0 && dropped === 0)
      runs[runs.length - 1] = 1 + (runs.at(-1) ?? 0);
    else runs.push(filtered, dropped, 1);
    this.#told = before + 1;
    this.#toldSkipped = skipped;
  }
}
