import { invariant, type PeerId } from "@mosaik/primitives";
import { blockBytesMax, blockOpenMs, blocksMin, producerRunsMax } from "../config.ts";
import { type Frames, firstOf, offsetOf, type VersionedFrames, withoutFirst } from "../frames.ts";
import type { Offset } from "../position.ts";
import type { DroppedRun, PlacedRecord, RecordHeader, StoredRecord } from "./block-storage.ts";

/** Limits of a history. */
export interface HistoryLimits {
  readonly items: number;
  /** Size of the frames: 4 bytes more than the content of each item. */
  readonly bytes: number;
  readonly ageMs: number;
}

/** The retained items of one run of a producer. */
export interface RetainedRun {
  readonly producer: PeerId;
  readonly incarnation: string;
  /** Sequence of the first retained item; `end` if none is. */
  readonly first: number;
  /** Sequence after the last item that was ever retained. */
  readonly end: number;
  /** Sequence of the first retained item that is not older than the requested time. */
  readonly since?: number;
  /** All items before this one, retained or not, are known to be older than the requested time. */
  readonly older?: number;
}

/** The result of looking up an offset: its block, or where the next block starts. */
export type BlockLookup =
  | { readonly kind: "block"; readonly block: Block }
  | { readonly kind: "gap"; readonly until: number }
  | { readonly kind: "end" };

/** Consecutive items of a run, from a sequence up to another (exclusive). */
export interface SequenceRange {
  readonly from: number;
  readonly to: number;
}

/** Callbacks of {@link RetainedBlocks}. */
export interface BlockEvents {
  /** Called when items of that size were added to a block. */
  readonly appended?: (block: Block, bytes: number) => void;
  /** Called when an item is left out because it alone exceeds the limit for bytes. */
  readonly tooLarge?: (producer: PeerId, sequence: number, bytes: number) => void;
  /** Called when a block is complete. */
  readonly sealed?: (block: Block) => void;
  /** Called when a block has left the history. */
  readonly dropped?: (block: Block) => void;
}

interface Run {
  readonly producer: PeerId;
  readonly incarnation: string;
  readonly blocks: Block[];
  end: number;
  /** Ages of dropped items. */
  dropped: DroppedItems[];
  /** The latest items that were stored without a gap. Some may have been dropped since. */
  stored: SequenceRange;
}

/**
 * The retained items of a stream, in blocks.
 *
 * Invariants:
 * 1. The limits for items and bytes are never exceeded. After {@link RetainedBlocks.expire}, no
 * block exceeds the
 *    age limit either.
 * 2. When the limit for items or bytes is reached, the items that arrived first are dropped first,
 * in blocks of at
 *    most an eighth of the limit.
 * 3. The items of a run are in order and stored once. Items that were not retained leave a gap
 * between
 *    blocks, before the first block or after the last block.
 * 4. A sealed block never changes, except that its times are corrected if the clock was wrong.
 * 5. An item that was retained at or after some time never counts as older than that time.
 */
export class RetainedBlocks {
  readonly #limits: HistoryLimits;
  readonly #on: BlockEvents;
  readonly #runs = new Map<string, Run>();
  /** All blocks in the order of their creation, starting at `#head`. Some of them may be dropped already. */
  #blocks: (Block | undefined)[] = [];
  #head = 0;
  readonly #open = new Set<Block>();
  #items = 0;
  #storedItems = 0;
  #bytes = 0;

  constructor(limits: HistoryLimits, on: BlockEvents = {}) {
    this.#limits = limits;
    this.#on = on;
  }

  get items(): number {
    return this.#items;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Number of retained items that the storage has. */
  get storedItems(): number {
    return this.#storedItems;
  }

  /** How far the items of each run were dropped. */
  get droppedRuns(): DroppedRun[] {
    return [...this.#runs.values()].flatMap(({ producer, incarnation, dropped }) => {
      const end = dropped.at(-1)?.end;
      if (end === undefined) return [];
      return { producer, incarnation, end, toMs: Math.max(...dropped.map(({ toMs }) => toMs)) };
    });
  }

  /** The offset after the last item of each producer's latest run. */
  get ends(): Map<PeerId, Offset> {
    const ends = new Map<PeerId, Offset>();
    for (const { producer, incarnation, end } of this.#runs.values()) {
      const known = ends.get(producer);
      if (known !== undefined && known.incarnation > incarnation) continue;
      ends.set(producer, { incarnation, sequence: end });
    }
    return ends;
  }

  /** Adds the items that are new. `atMs`: when any history first retained them. */
  append(producer: PeerId, at: Offset, batch: VersionedFrames, atMs: number): void {
    const run = this.#run(producer, at.incarnation);
    let rest = withoutFirst(batch, Math.min(batch.items, Math.max(0, run.end - at.sequence)));
    let sequence = at.sequence + batch.items - rest.items;
    while (rest.items > 0) {
      const firstBytes = offsetOf(rest.frames, 1);
      if (firstBytes > this.#limits.bytes) {
        // Making room for it would drop all other items, and then the item itself.
        this.#on.tooLarge?.(producer, sequence, firstBytes);
        run.end = ++sequence;
        rest = withoutFirst(rest, 1);
        continue;
      }
      const block = this.#openBlock(run, rest, sequence, atMs);
      const part = firstOf(rest, this.#blockItemsMax - block.items, this.#blockBytesMax);
      block.append(part, atMs);
      this.#items += part.items;
      this.#bytes += part.frames.byteLength;
      sequence += part.items;
      run.end = sequence;
      rest = withoutFirst(rest, part.items);
      this.#on.appended?.(block, part.frames.byteLength);
      this.#trim();
    }
  }

  /** Continues after the items of a run that were dropped before a restart. Called before {@link restore}. */
  restoreDropped({ producer, incarnation, end, toMs }: DroppedRun): void {
    const run = this.#run(producer, incarnation);
    run.end = end;
    run.dropped = [{ end, toMs }];
  }

  /**
   * Adds a record that was stored before a restart, in the order of storing. Returns false if its items were dropped
   * or added already.
   */
  restore(header: RecordHeader, place: unknown): boolean {
    const run = this.#run(header.producer, header.incarnation);
    if (header.sequence < run.end) return false;
    let block = run.blocks.at(-1);
    // The records of one block have the same start time.
    if (block?.fromMs !== header.fromMs || !this.#continues(block, header)) {
      block = new Block(header, "restored");
      this.#add(run, block);
    }
    block.grow(header.items, header.bytes, header.toMs);
    this.#items += header.items;
    this.#bytes += header.bytes;
    run.end = block.end;
    this.markStored(block, header, place);
    this.#trim();
    return true;
  }

  /** Notes that the storage has the next record of a block. */
  markStored(block: Block, header: RecordHeader, place: unknown): void {
    block.markStored(header, place);
    if (!block.isDropped) this.#storedItems += header.items;
    const run = this.#runs.get(keyOf(block.producer, block.incarnation));
    if (run === undefined) return;
    const from = run.stored.to === header.sequence ? run.stored.from : header.sequence;
    run.stored = { from, to: header.sequence + header.items };
  }

  /** The latest items of a run that were stored without a gap. The range is empty if there are none. */
  storedRange(producer: PeerId, incarnation: string): SequenceRange {
    return this.#runs.get(keyOf(producer, incarnation))?.stored ?? noItems;
  }

  /** Completes all open blocks, or those that have been open for long enough. */
  seal(nowMs: number, which: "due" | "all" = "due"): void {
    for (const block of [...this.#open]) {
      if (which === "all" || nowMs - block.fromMs >= blockOpenMs) this.#close(block);
    }
  }

  /**
   * Corrects the times of the blocks that were not restored from the storage, after the clock was
   * adjusted by `ms`.
   */
  shift(ms: number): void {
    for (const block of this.#blocks) block?.shift(ms);
  }

  /** Drops blocks that exceed the age limit. */
  expire(nowMs: number): void {
    // Check each run separately, because items that were copied from another node are older than
    // the blocks before them.
    for (const { blocks } of this.#runs.values()) {
      while (blocks[0] && nowMs - blocks[0].toMs > this.#limits.ageMs) this.#drop(blocks[0]);
    }
  }

  /**
   * Removes a damaged block, which leaves gaps. Its `intact` records, which are in order, remain as
   * separate blocks.
   */
  remove(block: Block, intact: readonly PlacedRecord[] = []): void {
    const run = this.#runs.get(keyOf(block.producer, block.incarnation));
    if (run === undefined || block.isDropped) return;
    if (run.stored.from < block.end) {
      run.stored = { from: block.end, to: Math.max(block.end, run.stored.to) };
    }
    const parts = intact.map(({ header, place }) => {
      const part = new Block(header, "restored");
      part.grow(header.items, header.bytes, block.toMs);
      part.markStored(header, place);
      block.places.splice(block.places.indexOf(place), 1);
      this.#items += part.items;
      this.#storedItems += part.items;
      this.#bytes += part.bytes;
      return part;
    });
    run.blocks.splice(run.blocks.indexOf(block), 1, ...parts);
    if (parts.length > 0) this.#blocks.splice(this.#blocks.indexOf(block), 0, ...parts);
    this.#subtract(block);
  }

  /** The retained items of each run. With a time, also where items of that age or newer start. */
  runs(sinceMs?: number): RetainedRun[] {
    return [...this.#runs.values()].map(({ producer, incarnation, blocks, end, dropped }) => {
      const first = blocks[0]?.sequence ?? end;
      const run = { producer, incarnation, first, end };
      if (sinceMs === undefined) return run;
      const older = endOfOlder([...dropped, ...blocks], sinceMs);
      const since = blocks.find(({ toMs }) => toMs >= sinceMs)?.sequence;
      return { ...run, older, ...(since !== undefined && { since }) };
    });
  }

  /** Looks up an offset. */
  find(producer: PeerId, { incarnation, sequence }: Offset): BlockLookup {
    const { blocks = [], end = 0 } = this.#runs.get(keyOf(producer, incarnation)) ?? {};
    let [low, high] = [0, blocks.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((blocks[middle]?.end ?? 0) > sequence) high = middle;
      else low = middle + 1;
    }
    const block = blocks[low];
    if (block === undefined) return sequence < end ? { kind: "gap", until: end } : { kind: "end" };
    return block.sequence > sequence
      ? { kind: "gap", until: block.sequence }
      : { kind: "block", block };
  }

  get #blockItemsMax(): number {
    return Math.max(1, Math.floor(this.#limits.items / blocksMin));
  }

  get #blockBytesMax(): number {
    return Math.min(blockBytesMax, Math.max(1, Math.floor(this.#limits.bytes / blocksMin)));
  }

  #run(producer: PeerId, incarnation: string): Run {
    const key = keyOf(producer, incarnation);
    const known = this.#runs.get(key);
    if (known !== undefined) return known;
    if (this.#runs.size >= producerRunsMax) this.#forgetOldestRun();
    const run = { producer, incarnation, blocks: [], end: 0, dropped: [], stored: noItems };
    this.#runs.set(key, run);
    return run;
  }

  #forgetOldestRun(): void {
    for (const [key, { blocks }] of this.#runs) {
      if (blocks.length > 0) continue;
      this.#runs.delete(key);
      return;
    }
    const oldest = this.#oldest();
    if (oldest === undefined) return;
    for (const run of this.#runs.values()) {
      if (run.blocks[0] !== oldest) continue;
      for (const block of [...run.blocks]) this.remove(block);
      this.#runs.delete(keyOf(run.producer, run.incarnation));
      return;
    }
  }

  /** The open block for the first of the items. */
  #openBlock(run: Run, batch: VersionedFrames, sequence: number, atMs: number): Block {
    const last = run.blocks.at(-1);
    if (last !== undefined && this.#open.has(last)) {
      const { items, version } = batch;
      const fits = this.#continues(last, {
        sequence,
        items,
        version,
        bytes: batch.frames.byteLength,
      });
      if (fits && atMs - last.fromMs < blockOpenMs) return last;
      this.#close(last);
    }
    const { producer, incarnation } = run;
    const { version } = batch;
    const block = new Block({ producer, incarnation, sequence, fromMs: atMs, version }, "open");
    this.#open.add(block);
    this.#add(run, block);
    return block;
  }

  /** True if items directly follow those of a block and fit into it. */
  #continues(
    block: Block,
    next: { sequence: number; items: number; bytes: number; version: number },
  ): boolean {
    return (
      block.end === next.sequence &&
      block.version === next.version &&
      block.items + next.items <= this.#blockItemsMax &&
      block.bytes + next.bytes <= this.#blockBytesMax
    );
  }

  #add(run: Run, block: Block): void {
    run.blocks.push(block);
    this.#blocks.push(block);
  }

  #close(block: Block): void {
    if (!this.#open.delete(block)) return;
    block.seal();
    this.#on.sealed?.(block);
  }

  #oldest(): Block | undefined {
    return this.#blocks[this.#head];
  }

  #trim(): void {
    while (this.#items > this.#limits.items || this.#bytes > this.#limits.bytes) {
      const block = this.#oldest();
      if (block === undefined) return;
      this.#drop(block);
    }
  }

  /** Drops the first block of a run. */
  #drop(block: Block): void {
    const run = this.#runs.get(keyOf(block.producer, block.incarnation));
    invariant(run?.blocks.shift() === block, "the blocks of a run are dropped in order");
    run.dropped = addDropped(run.dropped, block);
    this.#subtract(block);
  }

  #subtract(block: Block): void {
    this.#open.delete(block);
    this.#items -= block.items;
    this.#storedItems -= block.storedItems;
    this.#bytes -= block.bytes;
    block.drop();
    while (this.#oldest()?.isDropped) this.#blocks[this.#head++] = undefined;
    if (this.#head > 64 && this.#head * 2 > this.#blocks.length) {
      this.#blocks = this.#blocks.slice(this.#head);
      this.#head = 0;
    }
    this.#on.dropped?.(block);
  }
}

const noItems: SequenceRange = { from: 0, to: 0 };

function keyOf(producer: PeerId, incarnation: string): string {
  return `${producer}/${incarnation}`;
}

const bufferBytesMin = 4_096;

/** Consecutive items of one run of a producer. The storage has them as one or more records. */
export class Block {
  /** Where the storage has the records, in order. */
  readonly places: unknown[] = [];
  readonly producer: PeerId;
  readonly incarnation: string;
  /** Sequence of the first item. */
  readonly sequence: number;
  /** Version of the items, see {@link Frames}. */
  readonly version: number;
  #fromMs: number;
  #toMs: number;
  readonly #isRestored: boolean;
  #items = 0;
  #bytes = 0;
  #storedItems = 0;
  #storedBytes = 0;
  #state: "open" | "sealed" | "dropped";
  /** Missing if only the storage has the items. */
  #buffer: Uint8Array | undefined;

  constructor(
    init: {
      readonly producer: PeerId;
      readonly incarnation: string;
      readonly sequence: number;
      readonly fromMs: number;
      readonly version: number;
    },
    origin: "open" | "restored",
  ) {
    this.producer = init.producer;
    this.incarnation = init.incarnation;
    this.sequence = init.sequence;
    this.version = init.version;
    this.#fromMs = init.fromMs;
    this.#toMs = init.fromMs;
    this.#isRestored = origin === "restored";
    this.#state = origin === "open" ? "open" : "sealed";
    this.#buffer = origin === "open" ? new Uint8Array(0) : undefined;
  }

  /** True if the block has left the history. */
  get isDropped(): boolean {
    return this.#state === "dropped";
  }

  /** Number of items that the storage has. */
  get storedItems(): number {
    return this.#storedItems;
  }

  get items(): number {
    return this.#items;
  }

  /** Size of the frames. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Sequence after the last item. */
  get end(): number {
    return this.sequence + this.#items;
  }

  /** Time at which the first item was retained, wall-clock milliseconds. */
  get fromMs(): number {
    return this.#fromMs;
  }

  /** Time at which the last item was retained, wall-clock milliseconds. */
  get toMs(): number {
    return this.#toMs;
  }

  /** The items so far; `undefined` if only the storage has them. */
  get frames(): Uint8Array | undefined {
    return this.#buffer?.subarray(0, this.#bytes);
  }

  /** Adds copies of items. Frames that were returned before do not change. */
  append({ frames, items }: Frames, atMs: number): void {
    const end = this.#bytes + frames.byteLength;
    let buffer = this.#buffer ?? new Uint8Array(0);
    if (end > buffer.byteLength) {
      const grown = new Uint8Array(Math.max(end, bufferBytesMin, buffer.byteLength * 2));
      grown.set(buffer.subarray(0, this.#bytes));
      buffer = grown;
      this.#buffer = grown;
    }
    buffer.set(frames, this.#bytes);
    this.grow(items, frames.byteLength, atMs);
  }

  /** Counts further items, which were retained until `toMs`. */
  grow(items: number, bytes: number, toMs: number): void {
    this.#items += items;
    this.#bytes += bytes;
    this.#toMs = Math.max(this.#toMs, toMs);
  }

  /** The items that the storage does not have yet, as a record. */
  unstored(): StoredRecord {
    const frames = this.frames?.subarray(this.#storedBytes);
    invariant(frames !== undefined, "a block is in memory until all of it is stored");
    const { producer, incarnation, fromMs, toMs, version } = this;
    const header = {
      producer,
      incarnation,
      sequence: this.sequence + this.#storedItems,
      items: this.#items - this.#storedItems,
      bytes: frames.byteLength,
      fromMs,
      toMs,
      version,
    };
    return { header, frames };
  }

  /** Notes that the storage has the next record. */
  markStored({ sequence, items, bytes }: RecordHeader, place: unknown): void {
    invariant(sequence === this.sequence + this.#storedItems, "items are stored once and in order");
    this.places.push(place);
    this.#storedItems += items;
    this.#storedBytes += bytes;
    this.#releaseIfStored();
  }

  /** See {@link RetainedBlocks.shift}. */
  shift(ms: number): void {
    if (this.#isRestored) return;
    this.#fromMs += ms;
    this.#toMs += ms;
  }

  /** Frees unused memory. No items are added afterwards. */
  seal(): void {
    this.#state = "sealed";
    this.#releaseIfStored();
    if (this.#buffer !== undefined && this.#buffer.byteLength > this.#bytes * 1.25) {
      this.#buffer = this.#buffer.slice(0, this.#bytes);
    }
  }

  /** Notes that the block has left the history. */
  drop(): void {
    this.#state = "dropped";
    this.#releaseIfStored();
  }

  #releaseIfStored(): void {
    if (this.#state !== "open" && this.#storedItems === this.#items) this.#buffer = undefined;
  }
}

/**
 * The dropped items between the previous entry and `end`. All of them were first retained at or
 * before `toMs`.
 */
export interface DroppedItems {
  readonly end: number;
  readonly toMs: number;
}

/** An entry covers at most this fraction of the items between its end and the last dropped one. */
const droppedFraction = 8;

/**
 * Adds an entry for dropped items, the newest last. Merges older entries, so that there are few regardless
 * of how much was dropped. Ages of items become less exact the longer ago they were dropped.
 */
export function addDropped(
  entries: readonly DroppedItems[],
  { end, toMs }: DroppedItems,
): DroppedItems[] {
  const kept: DroppedItems[] = [];
  let latest = 0;
  for (const [index, entry] of entries.entries()) {
    const next = entries[index + 1]?.end ?? end;
    latest = Math.max(latest, entry.toMs);
    if ((next - (kept.at(-1)?.end ?? 0)) * droppedFraction <= end - next) continue; // merged into next
    kept.push({ end: entry.end, toMs: latest });
    latest = 0;
  }
  return [...kept, { end, toMs: Math.max(latest, toMs) }];
}

/** Sequence after the last item that is known to be older than a time, given entries in order. */
export function endOfOlder(entries: Iterable<DroppedItems>, sinceMs: number): number {
  let older = 0;
  for (const { end, toMs } of entries) {
    if (toMs >= sinceMs) break;
    older = end;
  }
  return older;
}
