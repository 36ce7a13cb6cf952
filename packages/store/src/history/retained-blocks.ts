import type { PeerId } from "@mosaik/primitives";
import { blockBytesMax, blockOpenMs, blocksMin, producerRunsMax } from "../config.ts";
import { type Frames, firstOf, type VersionedFrames, withoutFirst } from "../frames.ts";
import type { Offset } from "../position.ts";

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

interface Run {
  readonly producer: PeerId;
  readonly incarnation: string;
  readonly blocks: Block[];
  end: number;
  /** Ages of dropped items. */
  dropped: DroppedItems[];
}

/**
 * The retained items of a stream, in blocks.
 *
 * Invariants:
 * 1. The limits for items and bytes are never exceeded; after {@link RetainedBlocks.expire} neither is
 *    the one for age, by any block.
 * 2. The items that were retained first are dropped first, in blocks of at most an eighth of the limits.
 * 3. The items of a run are in order and stored once. Items that were not retained leave a gap between
 *    blocks, before the first or after the last.
 * 4. A sealed block never changes, except its times if the clock that gave them was wrong.
 * 5. An item that was retained at or after a time never counts as older than this time.
 */
export class RetainedBlocks {
  readonly #limits: HistoryLimits;
  readonly #onSealed: (block: Block) => void;
  readonly #onDropped: (block: Block) => void;
  readonly #runs = new Map<string, Run>();
  /** All blocks in the order of their creation, starting at `#head`. */
  #blocks: (Block | undefined)[] = [];
  #head = 0;
  readonly #open = new Set<Block>();
  #nextNumber = 0;
  #items = 0;
  #bytes = 0;

  constructor(
    limits: HistoryLimits,
    on: {
      /** Called when a block is complete. */
      readonly sealed?: (block: Block) => void;
      /** Called when a block was dropped; all blocks before it were too. */
      readonly dropped?: (block: Block) => void;
    } = {},
  ) {
    this.#limits = limits;
    this.#onSealed = on.sealed ?? (() => {});
    this.#onDropped = on.dropped ?? (() => {});
  }

  get items(): number {
    return this.#items;
  }

  get bytes(): number {
    return this.#bytes;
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
      const block = this.#openBlock(run, rest, sequence, atMs);
      const part = firstOf(rest, this.#blockItemsMax - block.items, this.#blockBytesMax);
      block.append(part, atMs);
      this.#items += part.items;
      this.#bytes += part.frames.byteLength;
      sequence += part.items;
      run.end = sequence;
      rest = withoutFirst(rest, part.items);
      this.#trim();
    }
  }

  /** Adds a stored block. Called in order of the block numbers. */
  restore(block: Block): void {
    const run = this.#run(block.producer, block.incarnation);
    if (block.sequence < run.end) return;
    this.#nextNumber = Math.max(this.#nextNumber, block.number + 1);
    this.#add(run, block);
    this.#items += block.items;
    this.#bytes += block.bytes;
    run.end = block.end;
    this.#trim();
  }

  /** Completes all open blocks, or those that have been open for long enough. */
  seal(nowMs: number, which: "due" | "all" = "due"): void {
    for (const block of [...this.#open]) {
      if (which === "all" || nowMs - block.fromMs >= blockOpenMs) this.#close(block);
    }
  }

  /** Corrects the times of the blocks that were not restored: the clock was set by that much. */
  shift(ms: number): void {
    for (const block of this.#blocks) block?.shift(ms);
  }

  /** Drops blocks that exceed the age limit. */
  expire(nowMs: number): void {
    for (let block = this.#oldest(); block !== undefined; block = this.#oldest()) {
      if (nowMs - block.toMs <= this.#limits.ageMs) return;
      this.#drop(block);
    }
  }

  /** Removes an unreadable block, which leaves a gap. */
  remove(block: Block): void {
    const run = this.#runs.get(keyOf(block.producer, block.incarnation));
    const index = run?.blocks.indexOf(block) ?? -1;
    if (index >= 0) run?.blocks.splice(index, 1);
    const place = this.#blocks.indexOf(block);
    if (place >= 0) this.#blocks.splice(place, 1);
    if (index >= 0) this.#subtract(block);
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
    const run = { producer, incarnation, blocks: [], end: 0, dropped: [] };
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
      const fits =
        last.end === sequence &&
        last.version === batch.version &&
        last.items + batch.items <= this.#blockItemsMax &&
        last.bytes + batch.frames.byteLength <= this.#blockBytesMax &&
        atMs - last.fromMs < blockOpenMs;
      if (fits) return last;
      this.#close(last);
    }
    const { producer, incarnation } = run;
    const number = this.#nextNumber++;
    const { version } = batch;
    const block = new Block({ number, producer, incarnation, sequence, fromMs: atMs, version });
    this.#open.add(block);
    this.#add(run, block);
    return block;
  }

  #add(run: Run, block: Block): void {
    run.blocks.push(block);
    this.#blocks.push(block);
  }

  #close(block: Block): void {
    if (!this.#open.delete(block)) return;
    block.seal();
    this.#onSealed(block);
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

  /** Drops the oldest block, which is also the first one of its run. */
  #drop(block: Block): void {
    const run = this.#runs.get(keyOf(block.producer, block.incarnation));
    run?.blocks.shift();
    if (run !== undefined) run.dropped = addDropped(run.dropped, block);
    this.#blocks[this.#head++] = undefined;
    if (this.#head > 64 && this.#head * 2 > this.#blocks.length) {
      this.#blocks = this.#blocks.slice(this.#head);
      this.#head = 0;
    }
    this.#subtract(block);
    this.#onDropped(block);
  }

  #subtract(block: Block): void {
    this.#open.delete(block);
    this.#items -= block.items;
    this.#bytes -= block.bytes;
  }
}

function keyOf(producer: PeerId, incarnation: string): string {
  return `${producer}/${incarnation}`;
}

const bufferBytesMin = 4_096;

/** Consecutive items of one run of a producer. */
export class Block {
  /** Number of the block in its history. */
  readonly number: number;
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
  /** Missing if only the storage has the items. */
  #buffer: Uint8Array | undefined;

  constructor(init: {
    readonly number: number;
    readonly producer: PeerId;
    readonly incarnation: string;
    readonly sequence: number;
    readonly fromMs: number;
    readonly version: number;
    /** Set for a block whose items are in the storage. */
    readonly stored?: { readonly items: number; readonly bytes: number; readonly toMs: number };
  }) {
    this.number = init.number;
    this.producer = init.producer;
    this.incarnation = init.incarnation;
    this.sequence = init.sequence;
    this.version = init.version;
    this.#fromMs = init.fromMs;
    this.#isRestored = init.stored !== undefined;
    this.#items = init.stored?.items ?? 0;
    this.#bytes = init.stored?.bytes ?? 0;
    this.#toMs = init.stored?.toMs ?? init.fromMs;
    this.#buffer = init.stored === undefined ? new Uint8Array(0) : undefined;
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
    this.#bytes = end;
    this.#items += items;
    this.#toMs = Math.max(this.#toMs, atMs);
  }

  /** See {@link RetainedBlocks.shift}. */
  shift(ms: number): void {
    if (this.#isRestored) return;
    this.#fromMs += ms;
    this.#toMs += ms;
  }

  /** Frees unused memory. No items are added afterwards. */
  seal(): void {
    if (this.#buffer !== undefined && this.#buffer.byteLength > this.#bytes * 1.25) {
      this.#buffer = this.#buffer.slice(0, this.#bytes);
    }
  }

  /** Frees the items in memory, because the storage has them. */
  release(): void {
    this.#buffer = undefined;
  }
}

/** Dropped items: those before `end`, and after an earlier entry, were retained until `toMs`. */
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
