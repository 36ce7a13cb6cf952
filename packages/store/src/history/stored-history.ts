import { type Clock, ClockSteps, type Logger, type PeerId } from "@mosaik/primitives";
import { blockOpenMs, unwrittenBytesMax } from "../config.ts";
import type { VersionedFrames } from "../frames.ts";
import type { Offset } from "../position.ts";
import type { BlockHeader, BlockLog } from "./block-storage.ts";
import { Block, type HistoryLimits, RetainedBlocks, type RetainedRun } from "./retained-blocks.ts";

/** Settings of a {@link StoredHistory}. */
export interface StoredHistoryInit {
  readonly limits: HistoryLimits;
  /** Storage for blocks; `undefined` to keep them in memory only. */
  readonly log: BlockLog | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when the content or the number of damaged blocks changed. */
  readonly onChange: () => void;
  /** Called when the storage failed. The history accepts no more items then. */
  readonly onFailure: (error: unknown) => void;
}

/** The history of a stream: writes blocks to the storage when they are complete, and reads them back. */
export class StoredHistory {
  readonly blocks: RetainedBlocks;
  readonly #init: StoredHistoryInit;
  /** Complete blocks in the order in which they are written. */
  #unwritten: Block[] = [];
  #unwrittenBytes = 0;
  #writing: Promise<void> | undefined;
  #waiting: (() => void)[] = [];
  #droppedBefore = 0;
  #isDropDue = false;
  readonly #steps: ClockSteps;
  #damaged: number;
  #failed = false;
  #closed = false;

  constructor(init: StoredHistoryInit) {
    this.#init = init;
    this.#damaged = init.log?.damaged ?? 0;
    this.#steps = new ClockSteps(init.clock);
    this.blocks = new RetainedBlocks(init.limits, {
      sealed: (block) => this.#sealed(block),
      dropped: (block) => this.#dropped(block),
    });
    for (const { items, bytes, toMs, ...header } of init.log?.found ?? []) {
      this.blocks.restore(new Block({ ...header, stored: { items, bytes, toMs } }));
    }
    this.#tick();
  }

  /** Number of blocks that were unreadable or not as they were written. */
  get damaged(): number {
    return this.#damaged;
  }

  /** Adds items. `atMs`: when any history first retained them. */
  append(producer: PeerId, at: Offset, batch: VersionedFrames, atMs: number): void {
    if (this.#failed || this.#closed) return;
    this.#correctTimes();
    this.blocks.append(producer, at, batch, atMs);
    this.#init.onChange();
  }

  /** Calls back as soon as the storage has caught up: immediately, if it is not behind. */
  whenWritten(call: () => void): void {
    if (this.#isBehind) this.#waiting.push(call);
    else call();
  }

  /** The retained items of each run. With a time, also where items of that age or newer start. */
  runs(sinceMs?: number): RetainedRun[] {
    this.#correctTimes();
    this.blocks.expire(this.#init.clock.now());
    return this.blocks.runs(sinceMs);
  }

  /** The items of a block so far; `undefined` if the storage cannot read them. */
  read(block: Block): Uint8Array | Promise<Uint8Array | undefined> {
    return block.frames ?? this.#load(block);
  }

  /** Completes the open blocks and waits until everything is durable. */
  async flush(): Promise<void> {
    this.blocks.seal(this.#init.clock.now(), "all");
    while (this.#writing !== undefined) await this.#writing;
    if (!this.#failed) await this.#init.log?.sync();
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.flush().catch((error: unknown) => this.#fail(error));
    await this.#init.log?.close().catch((error: unknown) => this.#fail(error));
  }

  get #isBehind(): boolean {
    return this.#unwrittenBytes > unwrittenBytesMax;
  }

  /** Completes blocks that have been open for long enough, and drops expired ones. */
  #tick(): void {
    const { clock } = this.#init;
    clock.after(blockOpenMs, () => {
      if (this.#closed) return;
      const { items } = this.blocks;
      this.#correctTimes();
      this.blocks.seal(clock.now());
      this.blocks.expire(clock.now());
      if (items !== this.blocks.items) this.#init.onChange();
      const { log } = this.#init;
      if (log !== undefined && this.#isDropDue && !this.#failed) this.#writing ??= this.#write(log);
      this.#tick();
    });
  }

  /** Without this, all items would seem too old after a clock that was behind is set. */
  #correctTimes(): void {
    const stepMs = this.#steps.take();
    if (stepMs !== 0) this.blocks.shift(stepMs);
  }

  #sealed(block: Block): void {
    if (this.#init.log === undefined || this.#failed) return;
    this.#unwritten.push(block);
    this.#unwrittenBytes += block.bytes;
    this.#writing ??= this.#write(this.#init.log);
  }

  async #write(log: BlockLog): Promise<void> {
    try {
      while (this.#unwritten.length > 0) {
        const batch = this.#unwritten;
        this.#unwritten = [];
        let bytes = 0;
        for (const block of batch) {
          bytes += block.bytes;
          await log.append(headerOf(block), block.frames ?? new Uint8Array());
        }
        await log.sync();
        for (const block of batch) block.release();
        this.#unwrittenBytes -= bytes;
        if (!this.#isBehind) this.#resumeWaiting();
      }
      if (this.#isDropDue) {
        this.#isDropDue = false;
        await log.dropBefore(this.#droppedBefore);
      }
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#writing = undefined;
    }
  }

  #dropped(block: Block): void {
    if (block.number < this.#droppedBefore) return;
    this.#droppedBefore = block.number + 1;
    this.#isDropDue = true;
  }

  async #load(block: Block): Promise<Uint8Array | undefined> {
    const { log, logger } = this.#init;
    const frames = await log?.read(block.number).catch((error: unknown) => {
      logger.error("cannot read a block of history", { number: block.number, error });
      return undefined;
    });
    if (frames !== undefined) return frames;
    logger.error("a block of history is damaged; readers get a gap instead", {
      producer: block.producer,
      from: block.sequence,
      items: block.items,
    });
    this.#damaged++;
    this.blocks.remove(block);
    this.#init.onChange();
    return undefined;
  }

  #fail(error: unknown): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#unwritten = [];
    this.#unwrittenBytes = 0;
    this.#resumeWaiting();
    this.#init.onFailure(error);
  }

  #resumeWaiting(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const call of waiting) call();
  }
}

function headerOf(block: Block): BlockHeader {
  const { number, producer, incarnation, sequence, items, bytes, fromMs, toMs, version } = block;
  return { number, producer, incarnation, sequence, items, bytes, fromMs, toMs, version };
}
