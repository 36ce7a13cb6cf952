import { frameHeaderBytes, itemCost, payloadBytes, SendCredit } from "@mosaik/transport/internal";
import { UndecidedKey } from "../items/item-key.ts";
import type {
  EncodedPack,
  KeptNewest,
  Lag,
  NewestItem,
  OutgoingQueue,
  TakenFrames,
} from "../items/outgoing-queue.ts";
import { joinBytes } from "../structures/join-bytes.ts";

/** The number of items since the queue was created, and how many of them the consumer's filter left out. */
interface Place {
  readonly before: number;
  readonly skipped: number;
}

/** An item that waits, with the place before it. */
interface WaitingItem extends Place {
  readonly frame: Uint8Array;
}

/** An item that was sent, but may not have arrived. `cost` is the credit that it has used. */
interface SentItem extends WaitingItem {
  readonly key: unknown;
  readonly cost: number;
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
 * 3. The queue is within the lag limits, or holds a single item. So are the sent items that it keeps.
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
  /** The items whose credit has not come back, oldest first. It is `undefined` if the queue does not keep them. */
  readonly #sent: SentItem[] | undefined;
  #sentCost = 0;
  /** From this place on, the newest item of each key is either waiting or among `#sent`. */
  #complete: Place = { before: 0, skipped: 0 };

  constructor(init: {
    readonly lag: Lag;
    readonly windowBytes: number;
    readonly sequence: number;
    /** The credit for that window, if the queue shares it with a backlog. */
    readonly credit?: SendCredit;
    /** Gives a frame the form that the consumer reads, as it is sent. It leaves a frame alone that has that form. */
    readonly convert?: ((frame: Uint8Array) => Uint8Array) | undefined;
    /** True if the queue must be able to serve {@link newestFrom} after a lost connection. */
    readonly keepsSent?: boolean;
  }) {
    this.#sent = init.keepsSent ? [] : undefined;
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

  /** The lowest sequence that {@link newestFrom} accepts. */
  get oldestKept(): number {
    return this.#start + this.#complete.before;
  }

  /** The sent items that are kept, and about how many bytes they have. */
  get unconfirmed(): { readonly items: number; readonly bytes: number } {
    return { items: this.#sent?.length ?? 0, bytes: this.#sentCost };
  }

  get empty(): boolean {
    return this.#waiting.size === 0;
  }

  get hasSkipped(): boolean {
    return this.empty && this.#seenSkipped > this.#toldSkipped;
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

  /** Returns what a consumer lacks that has received everything before a sequence. The queue does not change. */
  newestFrom(sequence: number): KeptNewest {
    const from = sequence - this.#start;
    const waiting = Array.from(this.#waiting, ([key, item]) => ({ ...item, key }));
    const all = [...(this.#sent ?? []), ...waiting];
    const lacking = all.filter(({ before }) => before >= from);
    const received = all.findLast(({ before }) => before < from);
    const last = received ? placeAfter(received) : this.#complete;
    const next = lacking[0] ?? { before: this.#seen, skipped: this.#seenSkipped };
    // Between two items, a consumer has been told either of filtered items only, or of all that precede the next item.
    const skipped = Math.min(next.skipped, last.skipped + from - last.before);
    return {
      newest: lacking.map((item) => ({
        key: item.key,
        frame: item.frame,
        index: item.before - from - (item.skipped - skipped),
        skipped: item.skipped - skipped,
      })),
      items: this.#seen - from,
      skipped: this.#seenSkipped - skipped,
    };
  }

  /** Adds what the queue of the consumer's previous subscription has kept. */
  restore({ newest, items, skipped }: KeptNewest): void {
    for (const item of newest) this.#add(item);
    this.#seen += items;
    this.#seenSkipped += skipped;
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
      if (this.#sent === undefined) continue;
      this.#sent.push({ ...item, key, cost });
      this.#sentCost += cost;
    }
    this.#forgetSent();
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
    if (!this.#credit.restore(cost)) return false;
    this.#forgetSent();
    return true;
  }

  trim(): void {
    if (!this.isOverLimit) return;
    for (const [key, item] of this.#waiting) {
      this.#remove(key, item);
      this.#lostKeys++;
      this.#forgetUpTo(placeAfter(item));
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
    this.#forgetUpTo({ before: this.#seen, skipped: this.#seenSkipped });
  }

  /** Forgets the sent items that exceed the lag limits, or that have arrived. Credit comes back only for the latter. */
  #forgetSent(): void {
    const sent = this.#sent;
    if (sent === undefined) return;
    const costMax = Math.min(this.#credit.outstanding, this.#lag.maxBytes);
    let count = 0;
    for (const item of sent) {
      const isNeeded = this.#sentCost - item.cost < costMax;
      if (isNeeded && sent.length - count <= this.#lag.maxItems) break;
      this.#sentCost -= item.cost;
      this.#complete = placeAfter(item);
      count++;
    }
    sent.splice(0, count);
  }

  /** Notes that the queue lacks items before a place, which lies behind all sent items. */
  #forgetUpTo(place: Place): void {
    this.#complete = place;
    this.#sent?.splice(0);
    this.#sentCost = 0;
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

function placeAfter({ before, skipped }: WaitingItem): Place {
  return { before: before + 1, skipped };
}
