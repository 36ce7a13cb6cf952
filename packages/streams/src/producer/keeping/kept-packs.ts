import { frameHeaderBytes, frameLength, itemCost } from "@mosaik/transport/internal";
import { keptPackOverheadBytes } from "../../config.ts";
import type { BacklogBytes } from "../../environment/backlog-budget.ts";
import type { EncodedPack, Lag } from "../../items/outgoing-queue.ts";
import { withoutFirstItems } from "../send-queue.ts";

/** A pack, and its place among all packs that were ever kept. */
interface KeptPack {
  readonly pack: EncodedPack;
  /** The sequence of its first item. */
  readonly sequence: number;
  /** The bytes of the frames before it. */
  readonly offset: number;
  /** The bytes of the buffers before its own buffer. */
  readonly bufferOffset: number;
}

type Limits = Pick<Lag, "maxItems" | "maxBytes">;

/**
 * The newest packs of a producer, as far as they fit into a window and a queue. It holds their buffers and copies nothing.
 *
 * A `SendQueue` cannot serve here. It trims item by item, which a fast stream would pay for all the time, and it counts
 * only the frames, although a small pack keeps its whole buffer in memory.
 */
export class KeptPacks {
  readonly #lag: Limits;
  /** The lag limits, with room for the items that the largest window lets be under way. */
  #withWindow: Limits;
  readonly #source = Symbol("kept items");
  /** The packs, from index `#head` on. Their items are consecutive. */
  #packs: (KeptPack | undefined)[] = [];
  #head = 0;
  /** The sequence and the two offsets that follow the last pack. */
  readonly #end = { sequence: 0, offset: 0, bufferOffset: 0 };

  constructor(lag: Lag) {
    this.#lag = lag;
    this.#withWindow = lag;
  }

  /** Where all packs end, so that the backlogs of several consumers count their shared bytes once. */
  get place(): BacklogBytes {
    return { source: this.#source, end: this.#end.offset };
  }

  /** Makes room for the items that a consumer with this window can have under way. */
  allowFor(windowBytes: number): void {
    const { maxItems, maxBytes } = this.#lag;
    if (maxBytes + windowBytes <= this.#withWindow.maxBytes) return;
    const items = Math.ceil(windowBytes / itemCost(0));
    this.#withWindow = { maxItems: maxItems + items, maxBytes: maxBytes + windowBytes };
  }

  /** The memory that all packs use, in bytes. */
  get bytes(): number {
    return this.#bytesAt(this.#head);
  }

  /**
   * The sequence of the oldest item for a consumer whose unsent items begin at a sequence. It is infinite if there is
   * none. Only unsent items count against the lag limits, as in a queue: a producer that waits for its consumer fills
   * both the window and the queue before it notices an outage.
   */
  oldestFor(unsentFrom: number): number {
    const first = this.#packs[this.#head];
    if (first === undefined) return Number.POSITIVE_INFINITY;
    const fitting = this.#firstWithinLag();
    return fitting <= unsentFrom ? first.sequence : fitting;
  }

  #firstWithinLag(): number {
    const index = this.#search((kept) => !this.#exceeds(this.#lag, kept.sequence, kept.offset));
    const before = index > this.#head ? this.#packs[index - 1] : undefined;
    if (before === undefined) return (this.#packs[index] ?? this.#end).sequence;
    let { sequence, offset } = before;
    while (this.#exceeds(this.#lag, sequence, offset)) {
      offset += frameHeaderBytes + frameLength(before.pack.frames, offset - before.offset);
      sequence++;
    }
    return sequence;
  }

  /** Adds the producer's next pack, and drops the packs that lie wholly beyond a window and a queue. */
  push(pack: EncodedPack, sequence: number): void {
    const end = this.#end;
    const last = this.#packs.at(-1);
    const sharesBuffer = pack.buffer !== undefined && pack.buffer === last?.pack.buffer;
    const bufferOffset = sharesBuffer ? last.bufferOffset : end.bufferOffset;
    pack.buffer?.hold();
    this.#packs.push({ pack, sequence, offset: end.offset, bufferOffset });
    end.sequence = sequence + pack.items;
    end.offset += pack.frames.byteLength;
    end.bufferOffset = bufferOffset + (pack.buffer?.bytes ?? pack.frames).byteLength;
    for (;;) {
      const second = this.#packs[this.#head + 1];
      if (!second || !this.#exceeds(this.#withWindow, second.sequence, second.offset)) return;
      this.#dropFirst();
    }
  }

  /** Drops the packs that have only items before a sequence. */
  dropBefore(sequence: number): void {
    for (let count = this.#indexOf(sequence) - this.#head; count > 0; count--) this.#dropFirst();
  }

  /** Returns the items from a sequence on. Whoever keeps them must hold their buffers. */
  packsFrom(sequence: number): EncodedPack[] {
    return this.#packs
      .slice(this.#indexOf(sequence))
      .filter((kept) => kept !== undefined)
      .map((kept) => withoutFirstItems(kept.pack, Math.max(0, sequence - kept.sequence)));
  }

  /** The memory that the items from a sequence on use, in bytes. */
  bytesFrom(sequence: number): number {
    return this.#bytesAt(this.#indexOf(sequence));
  }

  /** The first sequence from which on the items use at most so many bytes of memory. */
  firstWithin(bytes: number): number {
    const index = this.#search((_, at) => this.#bytesAt(at) <= bytes);
    return (this.#packs[index] ?? this.#end).sequence;
  }

  /** True if the items from this place on are too many. As in a queue, a single item never is. */
  #exceeds({ maxItems, maxBytes }: Limits, sequence: number, offset: number): boolean {
    const items = this.#end.sequence - sequence;
    return items > 1 && (items > maxItems || this.#end.offset - offset > maxBytes);
  }

  #bytesAt(index: number): number {
    const { bufferOffset } = this.#packs[index] ?? this.#end;
    const overhead = (this.#packs.length - index) * keptPackOverheadBytes;
    return this.#end.bufferOffset - bufferOffset + overhead;
  }

  /** The index of the first pack that has this item or a later item. */
  #indexOf(sequence: number): number {
    return this.#search((kept) => kept.sequence + kept.pack.items > sequence);
  }

  /** A binary search for the first pack from which on a condition holds. */
  #search(holds: (kept: KeptPack, index: number) => boolean): number {
    let [low, high] = [this.#head, this.#packs.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const kept = this.#packs[middle];
      if (kept !== undefined && holds(kept, middle)) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  #dropFirst(): void {
    this.#packs[this.#head]?.pack.buffer?.release();
    this.#packs[this.#head++] = undefined;
    if (this.#head * 2 < this.#packs.length) return;
    this.#packs = this.#packs.slice(this.#head);
    this.#head = 0;
  }
}
