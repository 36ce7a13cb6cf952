import {
  frameHeaderBytes,
  frameLength,
  framesCost,
  itemCost,
  payloadBytes,
  SendCredit,
} from "@mosaik/transport/internal";
import type {
  EncodedPack,
  Lag,
  LagPolicy,
  OutgoingQueue,
  SelectedItems,
  TakenFrames,
} from "../items/outgoing-queue.ts";

/**
 * Queue of the items that a producer has yet to send to one consumer.
 *
 * Invariants:
 * 1. Items leave in order, each once. Every item that was pushed was sent, is waiting, or was dropped:
 *    `position` = first sequence + sent + dropped + left out by the filter.
 * 2. Items leave only while there is credit for them.
 * 3. After {@link SendQueue.trim} the queue is within the lag limits, or holds a single item.
 * 4. Items are dropped only at the head. Their number is sent before the item that follows them.
 * 5. The cost is constant per pack; frames are read one by one only if a pack must be split.
 */
export class SendQueue implements OutgoingQueue {
  readonly #lag: Lag;
  readonly #credit: SendCredit;
  readonly #convert: ((pack: EncodedPack) => EncodedPack) | undefined;
  #isHeadConverted = false;
  /** Waiting packs, from index `#head` on. */
  #packs: (EncodedPack | undefined)[] = [];
  #head = 0;
  /** Part of the first pack that was sent or dropped. */
  #goneBytes = 0;
  #goneItems = 0;
  #waitingItems = 0;
  #waitingBytes = 0;
  #position: number;
  #gap = 0;
  #items = 0;
  #bytes = 0;
  #dropped = 0;
  #filtered = 0;
  /** Items that the filter left out since the last item that was sent. */
  #skipped = 0;

  /** `init.sequence` is the sequence number of the first item that will be pushed. */
  constructor(init: {
    readonly lag: Lag;
    readonly windowBytes: number;
    readonly sequence: number;
    /** The credit for that window, if the queue shares it with a backlog. */
    readonly credit?: SendCredit;
    /**
     * Gives a pack the form that the consumer reads, when its turn has come. Converting a whole backlog at once would
     * block the process. A queue with this function must not be trimmed.
     */
    readonly convert?: ((pack: EncodedPack) => EncodedPack) | undefined;
  }) {
    this.#convert = init.convert;
    this.#lag = init.lag;
    this.#credit = init.credit ?? new SendCredit(init.windowBytes);
    this.#position = init.sequence;
  }

  get policy(): LagPolicy {
    return this.#lag.policy;
  }

  get items(): number {
    return this.#items;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get dropped(): number {
    return this.#dropped;
  }

  get filtered(): number {
    return this.#filtered;
  }

  get waiting(): { readonly items: number; readonly bytes: number } {
    return { items: this.#waitingItems, bytes: this.#waitingBytes };
  }

  /** Returns the waiting items from a sequence number on. No filter may apply to the queue. */
  packsFrom(sequence: number): EncodedPack[] {
    const packs: EncodedPack[] = [];
    let unwanted = this.#goneItems + Math.max(0, sequence - this.#position);
    for (const pack of this.#packs.filter((each) => each !== undefined)) {
      if (unwanted < pack.items) packs.push(withoutFirstItems(pack, unwanted));
      unwanted = Math.max(0, unwanted - pack.items);
    }
    return packs;
  }

  get position(): number {
    return this.#position;
  }

  get empty(): boolean {
    return this.#waitingItems === 0;
  }

  get hasSkipped(): boolean {
    return this.empty && this.#skipped > 0;
  }

  get ready(): boolean {
    const pack = this.#packToSend();
    if (pack === undefined) return false;
    return this.#credit.allowsOne(itemCost(frameLength(pack.frames, this.#goneBytes)));
  }

  get itemsLeft(): number {
    return this.#lag.maxItems - this.#waitingItems;
  }

  get bytesLeft(): number {
    return this.#lag.maxBytes - this.#waitingBytes;
  }

  get isStarving(): boolean {
    return this.#credit.isStarving(
      this.#waitingBytes + this.#waitingItems * (itemCost(0) - frameHeaderBytes),
    );
  }

  /** True if the queue exceeds its limits. A single item never does, whatever its size. */
  get isOverLimit(): boolean {
    return this.#waitingItems > 1 && (this.itemsLeft < 0 || this.bytesLeft < 0);
  }

  /** Adds a pack at the end, and holds its buffer until all of it was taken or dropped. */
  push(pack: EncodedPack): void {
    if (pack.items === 0) return this.#pushSkipped(pack);
    pack.buffer?.hold();
    this.#packs.push(pack);
    this.#waitingItems += pack.items;
    this.#waitingBytes += pack.frames.byteLength;
  }

  /**
   * Takes the next frames to send and the number of items that were dropped before them. Returns
   * `undefined` if the queue is empty or out of credit. Call `sent` once the frames are no longer
   * needed.
   */
  take(bytesMax: number = Number.POSITIVE_INFINITY): TakenFrames | undefined {
    const pack = this.#packToSend();
    if (pack === undefined) return undefined;
    const frames = this.#goneBytes === 0 ? pack.frames : pack.frames.subarray(this.#goneBytes);
    const items = pack.items - this.#goneItems;
    const cost = framesCost(frames, items);
    const isAllowed = frames.byteLength <= bytesMax && this.#credit.allows(cost);
    if (isAllowed) return this.#takeHead(frames, items, cost);
    const part = this.#credit.affordablePart(frames, bytesMax);
    if (part.items === 0) return undefined;
    return this.#takeHead(frames.subarray(0, part.bytes), part.items, part.cost);
  }

  takeSkipped(end?: number): number {
    if (this.#waitingItems > 0 && end === undefined) return 0;
    const skipped = Math.max(0, this.#skipped - (this.#position - (end ?? this.#position)));
    this.#skipped -= skipped;
    return skipped;
  }

  addCredit(cost: number): boolean {
    return this.#credit.restore(cost);
  }

  trim(): void {
    while (this.isOverLimit) {
      const pack = this.#packs[this.#head];
      if (pack === undefined) return;
      const bytes = frameHeaderBytes + frameLength(pack.frames, this.#goneBytes);
      this.#gap++;
      this.#dropped++;
      this.#advance(bytes, 1);
    }
  }

  clear(): void {
    for (let pack = this.#packs[this.#head]; pack !== undefined; pack = this.#packs[this.#head]) {
      const items = pack.items - this.#goneItems;
      this.#dropped += items;
      this.#advance(pack.frames.byteLength - this.#goneBytes, items);
    }
    this.#gap = 0;
    this.#skipped = 0;
  }

  /** Returns the first pack, in the form that the consumer reads. */
  #packToSend(): EncodedPack | undefined {
    const pack = this.#packs[this.#head];
    if (this.#convert === undefined || this.#isHeadConverted || pack === undefined) return pack;
    const converted = this.#convert(pack);
    this.#isHeadConverted = true;
    this.#packs[this.#head] = converted;
    this.#waitingBytes += converted.frames.byteLength - pack.frames.byteLength;
    converted.buffer?.hold();
    pack.buffer?.release();
    return converted;
  }

  #takeHead(frames: Uint8Array, items: number, cost: number): TakenFrames {
    const head = this.#packs[this.#head];
    const buffer = head?.buffer;
    buffer?.hold();
    const gap = this.#gap;
    const isSelected = head?.selected !== undefined || this.#skipped > 0;
    const runs = isSelected ? this.#takeRuns(head?.selected, items) : undefined;
    this.#gap = 0;
    this.#credit.spend(cost);
    this.#items += items;
    this.#bytes += payloadBytes(frames, items);
    this.#advance(frames.byteLength, items);
    if (runs !== undefined) return { gap, frames, runs, ...(buffer && { sent: buffer.release }) };
    return buffer === undefined ? { gap, frames } : { gap, frames, sent: buffer.release };
  }

  /** Adds items that the filter left out, behind the waiting items. */
  #pushSkipped(pack: EncodedPack): void {
    const after = pack.selected?.after ?? 0;
    const last = this.#packs[this.#packs.length - 1];
    if (last === undefined) return this.#skip(after);
    const selected = { before: [], ...last.selected, after: after + (last.selected?.after ?? 0) };
    this.#packs[this.#packs.length - 1] = { ...last, selected };
  }

  /** Counts filtered items once all items before them have left the queue. */
  #skip(items: number): void {
    this.#position += items;
    this.#filtered += items;
    this.#skipped += items;
  }

  /** The runs of the first items of a pack, see {@link TakenFrames}. */
  #takeRuns(selected: SelectedItems | undefined, items: number): readonly number[] | undefined {
    const runs: number[] = [];
    let run = { filtered: this.#skipped, dropped: this.#gap, taken: 0 };
    let skippedBetween = 0;
    for (let index = this.#goneItems; index < this.#goneItems + items; index++) {
      const skipped = selected?.before[index] ?? 0;
      if (skipped > 0 && run.taken > 0) {
        runs.push(run.filtered, run.dropped, run.taken);
        run = { filtered: 0, dropped: 0, taken: 0 };
      }
      run.filtered += skipped;
      run.taken++;
      skippedBetween += skipped;
    }
    this.#skipped = -skippedBetween; // `#advance` counts them again
    if (runs.length === 0 && run.filtered === 0) return undefined;
    runs.push(run.filtered, run.dropped, run.taken);
    return runs;
  }

  /** Moves the head past items that were sent or dropped. */
  #advance(bytes: number, items: number): void {
    this.#position += items;
    this.#waitingItems -= items;
    this.#waitingBytes -= bytes;
    this.#goneBytes += bytes;
    this.#goneItems += items;
    const pack = this.#packs[this.#head];
    const selected = pack?.selected;
    if (selected !== undefined) this.#skip(sum(selected.before, this.#goneItems - items, items));
    if (this.#goneItems < (pack?.items ?? 0)) return;
    if (selected !== undefined) this.#skip(selected.after);
    pack?.buffer?.release();
    this.#packs[this.#head++] = undefined;
    this.#isHeadConverted = false;
    this.#goneBytes = 0;
    this.#goneItems = 0;
    if (this.#head > 32 && this.#head * 2 > this.#packs.length) {
      this.#packs = this.#packs.slice(this.#head);
      this.#head = 0;
    }
  }
}

/** Returns the rest of a pack to which no filter applies. It shares the pack's buffer. */
export function withoutFirstItems(pack: EncodedPack, count: number): EncodedPack {
  if (count === 0) return pack;
  let at = 0;
  for (let item = 0; item < count; item++) at += frameHeaderBytes + frameLength(pack.frames, at);
  return { ...pack, frames: pack.frames.subarray(at), items: pack.items - count };
}

/** Sum of a part of an array. */
function sum(numbers: readonly number[], from: number, count: number): number {
  let total = 0;
  for (let index = from; index < from + count; index++) total += numbers[index] ?? 0;
  return total;
}
