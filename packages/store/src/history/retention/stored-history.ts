import {
  type Clock,
  ClockSteps,
  concatBytes,
  invariant,
  type Logger,
  MosaikError,
  OncePerTurn,
  type PeerId,
  type Timer,
} from "@mosaik/primitives";
import {
  blockOpenMs,
  commitBytes,
  producerRunsMax,
  readAttemptsMax,
  syncDelayMs,
  unwrittenBytesMax,
} from "../config.ts";
import type { VersionedFrames } from "../frames.ts";
import type { Offset, Position } from "../position.ts";
import type { BlockLog, PlacedRecord, RecordHeader, StoredRecord } from "./block-storage.ts";
import {
  type Block,
  type HistoryLimits,
  RetainedBlocks,
  type RetainedRun,
} from "./retained-blocks.ts";

const beforeAllRuns = "0".repeat(16);

/** Settings of a {@link StoredHistory}. */
export interface StoredHistoryInit {
  readonly limits: HistoryLimits;
  /** Storage for the items; `undefined` to keep them in memory only. */
  readonly log: BlockLog | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns how far the source of the items has come. Nothing before that will be added. */
  readonly reached?: () => Position;
  /** Called when the content or the number of damaged blocks changed. */
  readonly onChange: () => void;
  /** Called when more items have become durable. */
  readonly onSynced: () => void;
  /** Called when the storage failed. The history accepts no more items then. */
  readonly onFailure: (error: unknown) => void;
  /** Called when a storage that has failed cannot be read either. */
  readonly onUnreadable?: () => void;
}

/**
 * The history of a stream: stores new items, reads them back, and deletes those that were dropped.
 *
 * It uses group commit: while one write is being synced, the items of all producers collect for the next. A write takes
 * the new items of each block as one record, whether the block is complete or not.
 */
export class StoredHistory {
  readonly blocks: RetainedBlocks;
  readonly #init: StoredHistoryInit;
  /** The blocks with items that no write has taken yet. Those of one run are in order. */
  readonly #unwritten = new Set<Block>();
  /** Bytes that wait for a write or are being written. */
  #unwrittenBytes = 0;
  /** The places of dropped records that the storage still has. */
  #dropped: unknown[] = [];
  #isCommitDue = false;
  #isDropDue = false;
  #writing: Promise<void> | undefined;
  /** Called when the commit that takes the items so far has ended. */
  #afterCommit: (() => void)[] = [];
  readonly #nextCommit: OncePerTurn;
  #syncTimer: Timer | undefined;
  #waiting: (() => void)[] = [];
  readonly #failedReads = new WeakMap<Block, number>();
  readonly #steps: ClockSteps;
  /** The producers that the history has subscribed to and has not received an item from since. */
  readonly #expected = new Set<PeerId>();
  #damaged = 0;
  #hasWarnedOfSize = false;
  #failure: { readonly error: unknown } | undefined;
  #closed = false;

  constructor(init: StoredHistoryInit) {
    this.#init = init;
    this.#steps = new ClockSteps(init.clock);
    this.#nextCommit = new OncePerTurn(init.clock, () => this.#commitNow());
    this.blocks = new RetainedBlocks(init.limits, {
      appended: (block, bytes) => this.#appended(block, bytes),
      tooLarge: (producer, sequence, bytes) => {
        if (this.#hasWarnedOfSize) return;
        this.#hasWarnedOfSize = true;
        const text =
          "an item is larger than the whole history, so it and others like it are not retained and readers get a gap: increase `bytes` of history.retain()";
        init.logger.warn(text, { producer, sequence, bytes });
      },
      dropped: ({ places }) => {
        for (const place of places) this.#dropped.push(place);
      },
    });
    if (init.log !== undefined) this.#restore(init.log);
    this.#tick();
  }

  /** Number of blocks that were unreadable or not as they were written. */
  get damaged(): number {
    return this.#damaged;
  }

  /** Adds items. `atMs`: when any history first retained them. */
  append(producer: PeerId, at: Offset, batch: VersionedFrames, atMs: number): void {
    if (this.#failure !== undefined || this.#closed) return;
    this.#correctTimes();
    this.blocks.append(producer, at, batch, atMs);
    this.#expected.delete(producer);
    this.#init.onChange();
  }

  /** Notes that items of a producer may be on their way, see {@link runs}. */
  expect(producer: PeerId): void {
    this.#expected.add(producer);
  }

  /** Syncs the new items at the end of this turn of the event loop, without waiting for more. */
  syncSoon(): void {
    if (this.#unwritten.size > 0) this.#nextCommit.schedule();
  }

  /** Calls back as soon as the storage has caught up: immediately, if it is not behind. */
  whenWritten(call: () => void): void {
    if (this.#isBehind) this.#waiting.push(call);
    else call();
  }

  /**
   * Returns the retained items of each run. Given `sinceMs`, it also says where the items from that
   * time on start. A run that ends at 0 only means that this history is subscribed to its producer,
   * and will add nothing from earlier runs.
   */
  runs(sinceMs?: number): RetainedRun[] {
    this.#expire();
    const runs = this.blocks.runs(sinceMs);
    const { ends } = this.blocks;
    const reached = this.#init.reached?.();
    for (const producer of new Set([...this.#expected, ...ends.keys()])) {
      const stored = ends.get(producer)?.incarnation;
      const incarnation = reached?.get(producer)?.incarnation ?? beforeAllRuns;
      if (stored !== undefined) this.#expected.delete(producer);
      if (incarnation > (stored ?? "") && runs.length < producerRunsMax) {
        runs.push({ producer, incarnation, first: 0, end: 0 });
      }
    }
    return runs;
  }

  /**
   * The items of a block so far; `undefined` if the block is damaged, and no longer part of the history. Rejects if the
   * storage cannot read it at the moment.
   */
  read(block: Block): Uint8Array | Promise<Uint8Array | undefined> {
    return block.frames ?? this.#load(block);
  }

  /**
   * Waits until the items so far are durable, and those that were dropped are deleted.
   *
   * @throws `STORAGE_FAILED`.
   */
  async flush(): Promise<void> {
    if (this.#init.log === undefined) return;
    if (this.#failure === undefined) {
      await new Promise<void>((resolve) => {
        this.#afterCommit.push(resolve);
        this.#isDropDue = true;
        this.#commitNow();
      });
    }
    if (this.#failure === undefined) return;
    const message =
      "the storage of the history failed, so its last items may not be stored; see error.cause";
    throw new MosaikError("STORAGE_FAILED", message, { cause: this.#failure.error });
  }

  /** Stores what is left and closes the storage. A failure is reported through `onFailure`. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.flush().catch((error: unknown) => this.#fail(error));
    await this.#init.log?.close().catch((error: unknown) => this.#fail(error));
  }

  get #isBehind(): boolean {
    return this.#unwrittenBytes > unwrittenBytesMax;
  }

  #restore(log: BlockLog): void {
    const { records, dropped, damaged, tornBytes } = log.takeFound();
    const { logger, clock } = this.#init;
    this.#damaged = damaged;
    if (damaged > 0) {
      logger.error("a part of the stored history is damaged; readers get gaps", { damaged });
    }
    if (tornBytes > 0) {
      logger.warn("the last write of the history was interrupted and is discarded", { tornBytes });
    }
    for (const run of dropped) this.blocks.restoreDropped(run);
    for (const { header, place } of records) {
      if (!this.blocks.restore(header, place)) this.#dropped.push(place);
    }
    this.blocks.expire(clock.now());
  }

  /** Completes blocks that have been open for long enough, and deletes dropped ones from the storage. */
  #tick(): void {
    const { clock } = this.#init;
    clock.after(blockOpenMs, () => {
      if (this.#closed) return;
      this.#expire();
      this.blocks.seal(clock.now());
      if (this.#dropped.length > 0) {
        this.#isDropDue = true;
        this.#commitNow();
      }
      this.#tick();
    });
  }

  #expire(): void {
    const { items } = this.blocks;
    this.#correctTimes();
    this.blocks.expire(this.#init.clock.now());
    if (items !== this.blocks.items) this.#init.onChange();
  }

  /** Without this, all items would seem too old after a slow clock is set forward. */
  #correctTimes(): void {
    const stepMs = this.#steps.take();
    if (stepMs !== 0) this.blocks.shift(stepMs);
  }

  #appended(block: Block, bytes: number): void {
    if (this.#init.log === undefined) return;
    this.#unwritten.add(block);
    this.#unwrittenBytes += bytes;
    if (this.#unwrittenBytes >= commitBytes) this.syncSoon();
    else this.#syncTimer ??= this.#init.clock.after(syncDelayMs, () => this.#commitNow());
  }

  /** Starts a commit, or else asks for one as soon as the running one has ended. */
  #commitNow(): void {
    const { log } = this.#init;
    this.#syncTimer?.cancel();
    this.#syncTimer = undefined;
    if (log === undefined || this.#failure !== undefined) return;
    this.#isCommitDue = true;
    this.#writing ??= this.#write(log);
  }

  async #write(log: BlockLog): Promise<void> {
    while (this.#isCommitDue && this.#failure === undefined) {
      const [calls, isDropDue] = [this.#afterCommit, this.#isDropDue];
      this.#afterCommit = [];
      this.#isCommitDue = false;
      this.#isDropDue = false;
      try {
        await this.#commit(log);
        if (isDropDue && this.#dropped.length > 0) {
          await log.drop(this.#dropped.splice(0), this.blocks.droppedRuns);
        }
      } catch (error) {
        this.#fail(error);
      }
      for (const call of calls) call();
    }
    this.#writing = undefined;
  }

  async #commit(log: BlockLog): Promise<void> {
    if (this.#unwritten.size === 0) return;
    const taken = [...this.#unwritten].map((block) => ({ block, record: block.unstored() }));
    this.#unwritten.clear();
    const places = await log.append(taken.map(({ record }) => record));
    invariant(places.length === taken.length, "a log returns a place for each record");
    for (const [index, { block, record }] of taken.entries()) {
      this.#unwrittenBytes -= record.header.bytes;
      this.blocks.markStored(block, record.header, places[index]);
      if (block.isDropped) this.#dropped.push(places[index]);
    }
    if (!this.#isBehind) this.#resumeWaiting();
    this.#init.onSynced();
    this.#init.onChange();
  }

  async #load(block: Block): Promise<Uint8Array | undefined> {
    const { logger } = this.#init;
    const records = await this.#readRecords(block);
    if (records !== undefined && areRecordsOf(block, records)) {
      const frames = records.map((record) => record.frames);
      return frames.length === 1 ? frames[0] : concatBytes(...frames);
    }
    const intact = await this.#intactRecords(block);
    if (block.isDropped) return undefined;
    logger.error("a block of history is damaged; readers get a gap instead", {
      producer: block.producer,
      from: block.sequence,
      items: block.items,
      intactItems: intact.reduce((sum, { header }) => sum + header.items, 0),
    });
    this.#damaged++;
    this.blocks.remove(block, intact);
    this.#init.onChange();
    return undefined;
  }

  /** The records of a damaged block that can still be read. */
  async #intactRecords(block: Block): Promise<PlacedRecord[]> {
    const intact: PlacedRecord[] = [];
    let next = block.sequence;
    for (const place of [...block.places]) {
      const records = await this.#init.log?.read([place]).catch(() => undefined); // it counts as damaged
      const header = records?.[0]?.header;
      if (header === undefined || !isPartOf(block, header) || header.sequence < next) continue;
      intact.push({ header, place });
      next = header.sequence + header.items;
    }
    return intact;
  }

  /** A failed read says nothing about the block, so it counts as damaged only if several fail in a row. */
  async #readRecords(block: Block): Promise<StoredRecord[] | undefined> {
    try {
      const records = await this.#init.log?.read(block.places);
      this.#failedReads.delete(block);
      return records;
    } catch (error) {
      if (this.#failure !== undefined) {
        // The block may be intact once the disk is repaired, so readers must not be told that it is lost.
        this.#init.onUnreadable?.();
        throw error;
      }
      const failed = (this.#failedReads.get(block) ?? 0) + 1;
      this.#failedReads.set(block, failed);
      if (failed < readAttemptsMax) throw error;
      this.#init.logger.error("cannot read a block of history", { attempts: failed, error });
      return undefined;
    }
  }

  #fail(error: unknown): void {
    if (this.#failure !== undefined) return;
    this.#failure = { error };
    this.#unwritten.clear();
    this.#unwrittenBytes = 0;
    this.#resumeWaiting();
    this.#init.onFailure(error);
    for (const call of this.#afterCommit.splice(0)) call();
  }

  #resumeWaiting(): void {
    for (const call of this.#waiting.splice(0)) call();
  }
}

/** True if records contain exactly the items of a block. Whatever a storage returns, no other items are served. */
function areRecordsOf(block: Block, records: readonly StoredRecord[]): boolean {
  let next = block.sequence;
  for (const { header } of records) {
    if (!isPartOf(block, header) || header.sequence !== next) return false;
    next += header.items;
  }
  return next === block.end;
}

function isPartOf(block: Block, header: RecordHeader): boolean {
  return (
    header.producer === block.producer &&
    header.incarnation === block.incarnation &&
    header.version === block.version &&
    header.sequence + header.items <= block.end
  );
}
