import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { allocateToFill, freeBytes, invariant, ownsBytes } from "@mosaik/primitives/internal";
import { bookkeepingBytes, type DiskLimits, largeValueBytes } from "../../config.ts";
import type { Engine, EngineSnapshot } from "../engine.ts";
import { SortedTree } from "../sorted-tree.ts";
import {
  afterAllKeys,
  boundsUnder,
  compareKeys,
  type Entry,
  type Key,
  keyAfter,
  LazyEntry,
  type Range,
} from "../table.ts";
import { decodeData, encodeData } from "../wire.ts";
import { type BlockBuffers, EntryBlock, type Pointer } from "./block.ts";
import { damaged, type RowChange, type RowReader, type RowStore } from "./row-store.ts";
import { overwrittenBytesMax, UnsavedValues } from "./unsaved-values.ts";

/** The row with the id 0, which every checkpoint writes last. */
interface Root {
  readonly format: number;
  readonly nextId: number;
  /** The sum of the checksums of all blocks, modulo 2^32. */
  readonly sum: number;
  /** What the caller has stored with the checkpoint. */
  readonly attachments: readonly Pointer[];
}

/** A verification that is under way: it has added up the checksums of the blocks that start below `cursor`. */
interface Verification {
  cursor: Key;
  sum: number;
}

/**
 * The blocks of the checkpoint that is being written. Sealing thousands at once would stall the event loop, so each is
 * sealed when the store asks for it, or just before it changes again.
 */
interface Saving {
  readonly unsealed: Set<EntryBlock>;
  readonly rows: Map<EntryBlock, Uint8Array>;
  /** The sum of the checksums in the checkpoint, not counting the unsealed blocks. */
  sum: number;
}

/** An entry whose value has a row of its own. */
class RowEntry extends LazyEntry {
  /** Set once the entry has been replaced or removed. `unsaved` is its value, if no checkpoint has that yet. */
  undo:
    | { readonly key: Key; readonly pointer: Pointer; readonly unsaved: Uint8Array | undefined }
    | undefined;
}

const format = 1;
const rootId = 0;
/**
 * The minimum number of unchanged blocks that stay in the cache, however many changed blocks there
 * are.
 */
const cleanBlocksMin = 4;
/**
 * The cache admits one of this many blocks that are only read. A block that is needed often soon gets in, while scans
 * and scattered reads neither pay for the cache nor flush it.
 */
const missesPerAdmission = 7;

/**
 * An engine that keeps its entries in a database, in blocks of neighbouring keys with one row each. Changed blocks stay
 * in memory until a checkpoint writes all of them in one transaction. After a crash it has the last checkpoint.
 *
 * 1. The ranges of the blocks cover all keys without a gap, and each block has a checksum that includes its range. So
 *    damage cannot pass for an absent key: every read is checked, also one that finds nothing.
 * 2. A range that no block in memory covers is the same in the last checkpoint and in the one being written. So reads
 *    need not know whether that checkpoint has been committed yet.
 * 3. The first failure is final. Every later call throws the same `STORAGE_FAILED`.
 */
export class DiskEngine implements Engine {
  readonly #rows: RowStore;
  readonly #limits: DiskLimits;
  readonly #failed: (error: MosaikError) => void;
  readonly #checksum: (bytes: Uint8Array) => number;
  readonly #buffers: BlockBuffers;
  /** The blocks in memory by their start. Each is clean, changed, or being saved by the present checkpoint. */
  readonly #blocks = new SortedTree<Key, EntryBlock>(compareKeys);
  readonly #clean = new Set<EntryBlock>();
  #changed = new Set<EntryBlock>();
  #evictionHand: Iterator<EntryBlock, undefined> = this.#clean.values();
  /** The block that was read from the disk last, unless the cache has admitted it. */
  #visitor: EntryBlock | undefined;
  #misses = 0;
  /** Counts the changes of blocks, so that a scan notices one. */
  #modifications = 0;
  /** The block of the last lookup. A write looks up the key that was just read. */
  #recent: EntryBlock | undefined;
  readonly #unusedSlabs: Uint8Array[] = [];
  /** The large values of the next checkpoint, and of the checkpoint that is being written. */
  #newValues = new UnsavedValues(this.#unusedSlabs);
  #savingValues = new UnsavedValues(this.#unusedSlabs);
  /** What the removed large values count towards `unsavedBytes`. */
  #removedValueBytes = 0;
  readonly #removedRows = new Set<number>();
  /** Counts the starts and ends of checkpoints. Only those can change what a {@link RowEntry} would load. */
  #generation = 0;
  /** Rows with this id or a higher id are not in any checkpoint yet. */
  #firstNewId: number;
  #nextId: number;
  /** The sum of the checksums of all blocks that are neither changed nor waiting to be sealed. */
  #sum: number;
  #attachments: readonly Pointer[];
  readonly #verifications = new Set<Verification>();
  #checkpoint: Promise<void> | undefined;
  #saving: Saving | undefined;
  #failure: MosaikError | undefined;
  #closing: Promise<void> | undefined;
  /** Set during {@link lend}: the values that were got or set, and own their buffers. */
  #lent: Uint8Array[] | undefined;

  /**
   * Opens the last checkpoint of a store, or begins empty if it has none. The engine owns the store from then on.
   *
   * @param failed - is told of the first failure after the opening, before the call that met it throws.
   * @throws `STORAGE_FAILED`, or `INCOMPATIBLE` if a later release has written the store.
   */
  static async open(
    rows: RowStore,
    limits: DiskLimits,
    failed: (error: MosaikError) => void,
  ): Promise<DiskEngine> {
    try {
      return new DiskEngine(rows, limits, failed);
    } catch (error) {
      await rows.close();
      throw error;
    }
  }

  private constructor(rows: RowStore, limits: DiskLimits, failed: (error: MosaikError) => void) {
    this.#rows = rows;
    this.#limits = limits;
    this.#failed = failed;
    this.#checksum = (bytes) => rows.checksum(bytes);
    this.#buffers = reusedBuffers(limits);
    const root = readRoot(rows);
    this.#nextId = root?.nextId ?? rootId + 1;
    this.#firstNewId = this.#nextId;
    this.#sum = root?.sum ?? 0;
    this.#attachments = root?.attachments ?? [];
    if (root === undefined)
      this.#add(new EntryBlock(this.#nextId++, "", afterAllKeys, this.#buffers));
  }

  /** The size of the changes that no checkpoint has begun to write, in bytes. */
  get unsavedBytes(): number {
    const rows = this.#newValues.byId.size + this.#removedRows.size;
    const valueBytes = this.#newValues.bytes + this.#removedValueBytes;
    return this.#changed.size * this.#limits.blockBytes + valueBytes + rows * bookkeepingBytes;
  }

  /** Runs a command or a read, and then frees the large values that it has got or set. It must keep no view of any value. */
  lend<Result>(run: () => Result): Result {
    const outer = this.#lent;
    const lent: Uint8Array[] = [];
    this.#lent = lent;
    try {
      return run();
    } finally {
      this.#lent = outer;
      for (const value of lent) freeBytes(value);
    }
  }

  get(key: Key): Entry | undefined {
    const block = this.#find(key, true);
    const at = block.seek(key);
    return block.holds(at, key) ? this.#entry(block, at) : undefined;
  }

  set(key: Key, entry: Entry): Entry | undefined {
    const block = this.#find(key, true);
    const at = block.seek(key);
    const isNew = !block.holds(at, key);
    const before = isNew ? undefined : this.#replaced(block, at, key);
    this.#change(block);
    const former = isNew ? undefined : block.pointer(at);
    const payload =
      entry instanceof RowEntry && entry.undo?.key === key
        ? this.#putBack(former, entry.undo)
        : this.#replaceValue(former, this.#freeLater(entry.value));
    if (isNew) block.insert(at, key, entry, payload);
    else block.replace(at, entry, payload);
    const isAscending = isNew && at === block.afterLastInsert;
    if (isNew) block.afterLastInsert = block.next(at);
    this.#splitIfFull(block, isAscending ? block.afterLastInsert : undefined);
    return before;
  }

  delete(key: Key): Entry | undefined {
    const block = this.#find(key, true);
    const at = block.seek(key);
    if (!block.holds(at, key)) return undefined;
    const before = this.#replaced(block, at, key);
    this.#change(block);
    this.#removeValue(block.pointer(at));
    block.remove(at);
    if (block.recordBytes * 4 > this.#limits.blockBytes) return before;
    if (block.end !== afterAllKeys) this.#mergeIfSmall(block, this.#find(block.end, true));
    if (block.start !== "") this.#mergeIfSmall(this.#find(block.start, false), block);
    return before;
  }

  scan(range: Range, prefix: Key = ""): Iterable<readonly [Key, Entry]> {
    const { start, end } = boundsUnder(prefix, range);
    return range.reverse
      ? this.#descending(start, end, prefix)
      : this.#ascending(start, end, prefix);
  }

  snapshot(): EngineSnapshot {
    this.#check();
    const buffers = reusedBuffers(this.#limits);
    const unsaved = new Map<Key, EntryBlock>();
    for (const [start, block] of this.#blocks.scan({})) {
      if (!this.#clean.has(block)) unsaved.set(start, block.clone(buffers));
    }
    const values = new Map([...this.#savingValues.share(), ...this.#newValues.share()]);
    const view = this.#guarded(() => this.#rows.view());
    const entries = this.#entriesOf(view, unsaved, values, buffers);
    return { [Symbol.iterator]: () => entries, [Symbol.dispose]: () => view[Symbol.dispose]() };
  }

  /** What was attached to the last checkpoint. It is empty for a new engine. */
  *attachments(): Generator<Uint8Array> {
    for (const pointer of this.#attachments) yield this.#readValue(this.#rows, pointer);
  }

  /**
   * Makes the entries durable as they are at the call, together with attachments that replace those of the last
   * checkpoint. The attachments are read later, one by one. The engine may be used meanwhile, but it takes one
   * checkpoint at a time.
   */
  checkpoint(attachments: Iterable<Uint8Array>): Promise<void> {
    return this.#takeCheckpoint(attachments, (changes) => this.#rows.commit(changes));
  }

  /**
   * Moves the changes out of memory while a new engine is being filled, faster than a checkpoint would. Until the next
   * checkpoint is complete, the engine can give no snapshot, and its store must not be opened again after a crash.
   */
  spill(): Promise<void> {
    const rows = this.#rows;
    return this.#takeCheckpoint([], (changes) => rows.load?.(changes) ?? rows.commit(changes));
  }

  /**
   * Reads everything from the disk again, and throws if a row is changed, missing or out of date. It yields after each
   * slice of the work. The engine may be changed, and may take checkpoints, between the slices.
   */
  *verify(): Generator<void> {
    const verification: Verification = { cursor: "", sum: 0 };
    this.#verifications.add(verification);
    let bytes = 0;
    function* pause(): Generator<void> {
      bytes = 0;
      yield;
    }
    try {
      while (verification.cursor !== afterAllKeys) {
        bytes += this.#limits.blockBytes;
        for (const key of this.#verifyBlock(verification)) {
          bytes += this.get(key)?.value.byteLength ?? 0;
          if (bytes >= this.#limits.verifiedBytes) yield* pause();
        }
        if (bytes >= this.#limits.verifiedBytes) yield* pause();
      }
      if (verification.sum !== this.#sum) throw this.#damaged("a block is out of date");
      // A checkpoint that is under way may have removed the attachments already, and writes all of this anew.
      if (this.#checkpoint !== undefined) return;
      this.#guarded(() => readRoot(this.#rows));
      for (const pointer of this.#attachments) this.#readValue(this.#rows, pointer);
    } finally {
      this.#verifications.delete(verification);
    }
  }

  /** Waits for a checkpoint that is under way, and closes the store. Later changes are lost. */
  close(): Promise<void> {
    this.#failure ??= new MosaikError("STORAGE_FAILED", `${this.#rows.place} is closed`, {
      detail: "closed",
    });
    this.#closing ??= Promise.allSettled([this.#checkpoint]).then(() => this.#rows.close());
    return this.#closing;
  }

  *#ascending(start: Key, end: Key, prefix: Key): Generator<readonly [Key, Entry]> {
    const modifications = this.#modifications;
    for (let from = start; from < end; ) {
      const block = this.#find(from, true);
      let at = block.seek(from);
      const endAt = end < block.end ? block.seek(end) : block.recordsEnd;
      for (from = block.end; at < endAt; at = block.next(at)) {
        const key = block.key(at, prefix.length);
        yield [key, this.#entry(block, at)];
        invariant(modifications === this.#modifications, "the engine is not changed during a scan");
        // The caller may have read so much else that the block was evicted.
        if (!block.isReleased) continue;
        from = keyAfter(prefix + key);
        break;
      }
    }
  }

  *#descending(start: Key, end: Key, prefix: Key): Generator<readonly [Key, Entry]> {
    const modifications = this.#modifications;
    for (let to = end; to > start; ) {
      const block = this.#find(to, false);
      const startAt = start > block.start ? block.seek(start) : block.first;
      const offsets = block.offsets(to === block.end ? undefined : block.seek(to));
      to = block.start;
      for (const at of offsets.reverse()) {
        if (at < startAt) return;
        const key = block.key(at, prefix.length);
        yield [key, this.#entry(block, at)];
        invariant(modifications === this.#modifications, "the engine is not changed during a scan");
        if (!block.isReleased) continue;
        to = prefix + key;
        break;
      }
    }
  }

  *#entriesOf(
    view: RowReader,
    unsaved: ReadonlyMap<Key, EntryBlock>,
    values: ReadonlyMap<number, Uint8Array>,
    buffers: BlockBuffers,
  ): Generator<readonly [Key, Entry]> {
    for (let from = ""; from !== afterAllKeys; ) {
      const block = unsaved.get(from) ?? this.#readBlock(view, from, true, buffers);
      if (block.start !== from) throw this.#damaged("two blocks overlap");
      for (const at of block.offsets()) {
        const pointer = block.pointer(at);
        const value = pointer && (values.get(pointer.id) ?? this.#readValue(view, pointer));
        yield [block.key(at), entryOf(block, at, value ?? block.value(at))];
      }
      from = block.end;
      block.release();
    }
  }

  #entry(block: EntryBlock, at: number): Entry {
    const pointer = block.pointer(at);
    if (pointer === undefined) return entryOf(block, at, this.#freeLater(copyOf(block.value(at))));
    const unsaved = this.#newValues.byId.get(pointer.id) ?? this.#savingValues.byId.get(pointer.id);
    if (unsaved !== undefined && unsaved.length <= overwrittenBytesMax)
      return entryOf(block, at, this.#freeLater(copyOf(unsaved)));
    // A commit loads only the large values in advance, and must not fail after it has begun to tell the watchers.
    if (pointer.bytes <= largeValueBytes)
      return entryOf(block, at, this.#freeLater(this.#readValue(this.#rows, pointer)));
    const generation = this.#generation;
    const header = { version: block.version(at), expiresAt: block.expiresAt(at) };
    return new RowEntry(header, pointer.bytes, block.leadingNumber(at), () => {
      invariant(generation === this.#generation, "a value is loaded in the turn that has found it");
      return this.#freeLater(unsaved ? copyOf(unsaved) : this.#readValue(this.#rows, pointer));
    });
  }

  #freeLater(value: Uint8Array): Uint8Array {
    if (ownsBytes(value)) this.#lent?.push(value);
    return value;
  }

  /** The entry of a record that is about to be replaced or removed. */
  #replaced(block: EntryBlock, at: number, key: Key): Entry {
    const entry = this.#entry(block, at);
    const pointer = block.pointer(at);
    if (pointer !== undefined && entry instanceof RowEntry)
      entry.undo = { key, pointer, unsaved: this.#newValues.byId.get(pointer.id) };
    return entry;
  }

  /**
   * Returns the block that covers a key. If `orEqual` is false, returns the block that covers the
   * keys just below it.
   */
  #find(bound: Key, orEqual: boolean): EntryBlock {
    this.#check();
    const recent = this.#recent;
    if (recent !== undefined && !recent.isReleased && covers(recent, bound, orEqual)) return recent;
    let block = this.#cached(bound, orEqual);
    if (block === undefined) {
      block = this.#readBlock(this.#rows, bound, orEqual, this.#buffers);
      this.#visitor?.release();
      this.#visitor = block;
      if (++this.#misses % missesPerAdmission === 0) this.#admit(block);
    } else block.wasUsed = true;
    this.#recent = block;
    return block;
  }

  #cached(bound: Key, orEqual: boolean): EntryBlock | undefined {
    if (this.#visitor !== undefined && covers(this.#visitor, bound, orEqual)) return this.#visitor;
    const block = this.#blocks.below(bound, orEqual);
    return block !== undefined && covers(block, bound, orEqual) ? block : undefined;
  }

  /** Adds the block that was last read from disk to the cache. */
  #admit(block: EntryBlock): void {
    this.#visitor = undefined;
    this.#evict();
    if (!this.#blocks.add(block.start, block)) throw this.#damaged("two blocks overlap");
    this.#clean.add(block);
  }

  /** Drops clean blocks while the cache is full. A block that was used again is passed over once. */
  #evict(): void {
    const { cacheBytes, blockBytes } = this.#limits;
    while (this.#blocks.size * blockBytes > cacheBytes && this.#clean.size > cleanBlocksMin) {
      const block = this.#evictionHand.next().value;
      if (block === undefined) this.#evictionHand = this.#clean.values();
      else if (block.wasUsed) block.wasUsed = false;
      else this.#forget(block);
    }
  }

  #add(block: EntryBlock): void {
    this.#blocks.set(block.start, block);
    this.#changed.add(block);
  }

  #forget(block: EntryBlock): void {
    this.#blocks.delete(block.start);
    this.#clean.delete(block);
    this.#changed.delete(block);
    block.release();
  }

  /** Must be called before a block is changed. */
  #change(block: EntryBlock): void {
    this.#modifications++;
    if (this.#saving?.unsealed.has(block)) this.#seal(block, this.#saving);
    if (block.checksum === undefined) return;
    if (block === this.#visitor) this.#admit(block);
    this.#count(block, -block.checksum);
    block.checksum = undefined;
    this.#clean.delete(block);
    this.#changed.add(block);
  }

  /**
   * Adds to the sum of the checksums, and to the sum of each verification that has already passed
   * the block.
   */
  #count({ start }: EntryBlock, difference: number): void {
    this.#sum = (this.#sum + difference) >>> 0;
    for (const verification of this.#verifications) {
      if (start < verification.cursor) verification.sum = (verification.sum + difference) >>> 0;
    }
  }

  /**
   * Splits a block that is too large, in the middle or at the given offset. Keys that arrive in ascending order are
   * split where they arrive, which leaves full blocks behind them.
   */
  #splitIfFull(block: EntryBlock, near = block.first + block.recordBytes / 2): void {
    if (block.rowBytes <= this.#limits.blockBytes) return;
    const offsets = block.offsets();
    const index = Math.max(
      1,
      offsets.findLastIndex((offset) => offset <= near),
    );
    const [before, at] = [offsets[index - 1], offsets[index]];
    if (before === undefined || at === undefined) return; // a single record with a long key
    const right = block.split(before, at, this.#nextId++);
    right.afterLastInsert = block.afterLastInsert - at + right.first;
    this.#add(right);
    this.#splitIfFull(block);
    this.#splitIfFull(right);
  }

  #mergeIfSmall(left: EntryBlock, right: EntryBlock): void {
    const isEitherEmpty = left.recordBytes === 0 || right.recordBytes === 0;
    // The merged block keeps some room, or the next insert would split it again.
    const fits = (left.rowBytes + right.rowBytes) * 4 <= this.#limits.blockBytes * 3;
    if (!isEitherEmpty && !fits) return;
    this.#change(left);
    this.#change(right);
    left.absorb(right);
    this.#forget(right);
    if (right.id < this.#firstNewId) this.#removedRows.add(right.id);
  }

  /**
   * Returns what the block must hold for a value. A large value takes over the row of the value
   * that it replaces.
   */
  #replaceValue(former: Pointer | undefined, value: Uint8Array): Uint8Array | Pointer {
    const bytes = value.length;
    if (bytes * 4 <= this.#limits.blockBytes) {
      this.#removeValue(former);
      return value;
    }
    const id = former?.id ?? this.#nextId++;
    this.#newValues.set(id, value);
    return { id, checksum: this.#checksum(value), bytes };
  }

  /** Brings back a large value that the present write has replaced or removed. Its row is still as it was. */
  #putBack(
    present: Pointer | undefined,
    { pointer, unsaved }: NonNullable<RowEntry["undo"]>,
  ): Pointer {
    this.#removeValue(present);
    this.#removedRows.delete(pointer.id);
    if (unsaved !== undefined) this.#newValues.putBack(pointer.id, unsaved);
    return pointer;
  }

  #removeValue(pointer: Pointer | undefined): void {
    if (pointer === undefined) return;
    this.#newValues.delete(pointer.id);
    if (pointer.id >= this.#firstNewId) return;
    this.#removedRows.add(pointer.id);
    // This takes no memory, but the database moves as many bytes to close the gap, and does so in one transaction.
    this.#removedValueBytes += Math.ceil(pointer.bytes / 8);
  }

  async #takeCheckpoint(
    attachments: Iterable<Uint8Array>,
    write: RowStore["commit"],
  ): Promise<void> {
    this.#check();
    invariant(this.#checkpoint === undefined, "the engine takes one checkpoint at a time");
    this.#checkpoint = this.#save(attachments, write);
    try {
      await this.#checkpoint;
    } finally {
      this.#checkpoint = undefined;
    }
  }

  async #save(attachments: Iterable<Uint8Array>, write: RowStore["commit"]): Promise<void> {
    const saving: Saving = { unsealed: this.#changed, rows: new Map(), sum: this.#sum };
    this.#saving = saving;
    const removed = [...this.#removedRows, ...this.#attachments.map(({ id }) => id)];
    this.#savingValues = this.#newValues;
    this.#newValues = new UnsavedValues(this.#unusedSlabs);
    this.#removedValueBytes = 0;
    this.#removedRows.clear();
    this.#generation++;
    this.#changed = new Set();
    this.#firstNewId = this.#nextId;
    try {
      await write(this.#rowChanges(removed, saving, attachments));
    } catch (error) {
      throw this.#fail(error);
    }
    this.#generation++;
    this.#savingValues.release();
    this.#saving = undefined;
    for (const [block, row] of saving.rows) {
      block.unseal(row);
      if (block.checksum !== undefined) this.#clean.add(block);
    }
    // An iterator that stands still keeps every hash table alive that its set has had since, and
    // the hand stands still for as long as the cache has room.
    this.#evictionHand = this.#clean.values();
    this.#evict();
  }

  /** Returns the row of a block in the checkpoint. */
  #seal(block: EntryBlock, saving: Saving): Uint8Array {
    const row = block.seal(this.#limits.blockBytes, this.#checksum);
    const checksum = block.checksum ?? 0;
    saving.unsealed.delete(block);
    saving.rows.set(block, row);
    saving.sum = (saving.sum + checksum) >>> 0;
    this.#count(block, checksum);
    return row;
  }

  *#rowChanges(
    removed: readonly number[],
    saving: Saving,
    attached: Iterable<Uint8Array>,
  ): Generator<RowChange> {
    // Removals go first, so that the new rows can use their space.
    for (const id of removed) yield { id };
    // In the order of their ids, rows that share a page of the database follow each other.
    const blocks = [...saving.unsealed, ...saving.rows.keys()].sort((a, b) => a.id - b.id);
    for (const block of blocks) {
      const bytes = saving.rows.get(block) ?? this.#seal(block, saving);
      yield { id: block.id, start: block.start, bytes };
    }
    for (const [id, bytes] of this.#savingValues.byId) yield { id, bytes };
    const attachments: Pointer[] = [];
    for (const bytes of attached) {
      const id = this.#nextId++;
      attachments.push({ id, checksum: this.#checksum(bytes), bytes: bytes.byteLength });
      yield { id, bytes };
    }
    this.#attachments = attachments;
    const root: Root = { format, nextId: this.#nextId, sum: saving.sum, attachments };
    yield { id: rootId, bytes: sealRoot(root, this.#rows) };
  }

  /** Checks the block at the cursor, moves the cursor past it, and returns the keys of its large values. */
  #verifyBlock(verification: Verification): Key[] {
    const { cursor } = verification;
    const cached = this.#cached(cursor, true);
    const isOnDisk = cached === undefined || cached === this.#visitor || this.#clean.has(cached);
    const block = isOnDisk ? this.#readBlock(this.#rows, cursor, true, this.#buffers) : cached;
    // A block that starts earlier has absorbed the block at the cursor since the last slice, and
    // `#count` has covered it.
    if (block.start === cursor) verification.sum = (verification.sum + (block.checksum ?? 0)) >>> 0;
    verification.cursor = block.end;
    const large = block.offsets().filter((at) => block.pointer(at) !== undefined);
    const keys = large.map((at) => block.key(at));
    if (isOnDisk) block.release();
    return keys;
  }

  #readBlock(reader: RowReader, bound: Key, orEqual: boolean, buffers: BlockBuffers): EntryBlock {
    const row = this.#guarded(() => reader.below(bound, orEqual));
    const block = row && EntryBlock.parse(row, buffers, this.#checksum);
    if (block !== undefined && covers(block, bound, orEqual)) return block;
    const isChanged = row !== undefined && block === undefined;
    throw this.#damaged(isChanged ? "a block does not match its checksum" : "a block is missing");
  }

  #readValue(reader: RowReader, { id, checksum }: Pointer): Uint8Array {
    const value = this.#guarded(() => reader.read(id));
    if (value === undefined) throw this.#damaged("a value is missing");
    if (this.#checksum(value) === checksum) return value;
    throw this.#damaged("a value does not match its checksum");
  }

  #guarded<Result>(read: () => Result): Result {
    this.#check();
    try {
      return read();
    } catch (error) {
      throw this.#fail(error);
    }
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  #damaged(what: string): MosaikError {
    return this.#fail(damaged(this.#rows.place, what));
  }

  #fail(cause: unknown): MosaikError {
    if (this.#failure !== undefined) return this.#failure;
    const message = `${this.#rows.place} has failed: ${String(cause)}`;
    this.#failure = isMosaikError(cause, "STORAGE_FAILED")
      ? cause
      : new MosaikError("STORAGE_FAILED", message, { detail: "io", cause });
    this.#failed(this.#failure);
    return this.#failure;
  }
}

function covers({ start, end }: EntryBlock, bound: Key, orEqual: boolean): boolean {
  return orEqual ? start <= bound && bound < end : start < bound && bound <= end;
}

function entryOf(block: EntryBlock, at: number, value: Uint8Array): Entry {
  return { value, version: block.version(at), expiresAt: block.expiresAt(at) };
}

/** Copies a value out of memory that will be overwritten. `slice()` would allocate a buffer for each value. */
function copyOf(value: Uint8Array): Uint8Array {
  const copy = allocateToFill(value.length);
  copy.set(value);
  return copy;
}

/** Keeps unused buffers of the usual size, at most as many as the cache holds. */
function reusedBuffers({ blockBytes, cacheBytes }: DiskLimits): BlockBuffers {
  const unused: Uint8Array[] = [];
  return {
    take: (bytes) =>
      bytes > blockBytes ? new Uint8Array(bytes) : (unused.pop() ?? new Uint8Array(blockBytes)),
    give: (buffer) => {
      const hasRoom = unused.length * blockBytes < cacheBytes;
      if (hasRoom && buffer.byteLength === blockBytes) unused.push(buffer);
    },
  };
}

function sealRoot(root: Root, rows: RowStore): Uint8Array {
  const body = encodeData(root);
  const row = new Uint8Array(4 + body.byteLength);
  new DataView(row.buffer).setUint32(0, rows.checksum(body));
  row.set(body, 4);
  return row;
}

/** The root of the last checkpoint; `undefined` if the store is empty. */
function readRoot(rows: RowStore): Root | undefined {
  const row = rows.read(rootId);
  if (row === undefined) {
    if (rows.below(afterAllKeys, false) === undefined) return undefined;
    throw damaged(rows.place, "its root is missing");
  }
  const body = row.subarray(4);
  const view = new DataView(row.buffer, row.byteOffset, row.byteLength);
  if (body.byteLength === 0 || view.getUint32(0) !== rows.checksum(body)) {
    throw damaged(rows.place, "its root does not match its checksum");
  }
  const root = decodeData<Root>(body);
  if (root.format <= format) return root;
  throw new MosaikError(
    "INCOMPATIBLE",
    `${rows.place} has format ${root.format}, but this release of mosaik reads format ${format}; upgrade mosaik`,
  );
}
