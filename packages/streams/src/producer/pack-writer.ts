import type { BufferPool, SharedBuffer } from "@mosaik/primitives/internal";
import { frameHeaderBytes, frameKinds, writeFrameHeader } from "@mosaik/transport/internal";
import { lightTurnBytes, smallPackBytes } from "../config.ts";
import type { EncodedPack } from "../items/outgoing-queue.ts";

const noBytes = new Uint8Array(0);

/** Size below which a loop copies bytes faster than `set`. */
const smallBytes = 24;

/**
 * Buffer in which a producer frames its items, once for all consumers.
 *
 * Invariants:
 * 1. The packs, in order, contain the frames of all items, in order.
 * 2. The bytes of a pack are not written again while its buffer has a holder.
 */
export class PackWriter {
  readonly #pool: BufferPool;
  #shared: SharedBuffer | undefined;
  #buffer: Uint8Array = noBytes;
  #start = 0;
  #end = 0;
  #items = 0;
  /** Bytes of this turn of the event loop, and of the one before. */
  #turnBytes = 0;
  #lastTurnBytes = 0;

  constructor(pool: BufferPool) {
    this.#pool = pool;
  }

  /** True if the current pack must be taken before an item of that size is added. */
  isFullFor(bytes: number): boolean {
    return this.#items > 0 && this.#end + frameHeaderBytes + bytes > this.#buffer.byteLength;
  }

  /** Adds a copy of an item to the current pack, which must not be {@link isFullFor} it. */
  append(item: Uint8Array): void {
    const length = item.byteLength;
    this.#makeRoom(frameHeaderBytes + length);
    let at = this.#end;
    const buffer = this.#buffer;
    writeFrameHeader(buffer, at, frameKinds.data, length);
    at += frameHeaderBytes;
    if (length < smallBytes) {
      for (let index = 0; index < length; index++) buffer[at + index] = item[index] ?? 0;
    } else buffer.set(item, at);
    this.#end = at + length;
    this.#items++;
    this.#turnBytes += frameHeaderBytes + length;
  }

  /**
   * Lets items of that total size share a pack, as far as the largest buffer allows. The current pack must not be
   * {@link isFullFor} them.
   */
  reserve(bytes: number): void {
    this.#makeRoom(Math.min(bytes, this.#pool.largestBytes));
  }

  #makeRoom(bytes: number): void {
    if (this.#end + bytes <= this.#buffer.byteLength) return;
    this.#shared?.release();
    const isLight = Math.max(this.#turnBytes, this.#lastTurnBytes) < lightTurnBytes;
    // A busy producer asks for the largest size, so that many items share one pack.
    const bytesMin = isLight ? 0 : this.#pool.largestBytes;
    this.#shared = this.#pool.take(Math.max(bytesMin, bytes));
    this.#buffer = this.#shared.bytes;
    this.#start = 0;
    this.#end = 0;
  }

  /**
   * Ends a turn of the event loop, after its last pack was taken. A small buffer is kept for the
   * next turn while its packs are still queued, because a quiet producer would otherwise need a
   * buffer for each item. Large buffers are not kept.
   */
  endTurn(): void {
    this.#lastTurnBytes = this.#turnBytes;
    this.#turnBytes = 0;
    if (this.#buffer.byteLength <= smallPackBytes && this.#shared?.isShared) return;
    this.#shared?.release();
    this.#shared = undefined;
    this.#buffer = noBytes;
    this.#start = 0;
    this.#end = 0;
  }

  /**
   * Takes the current pack and starts the next. `undefined` if it is empty. The caller holds its
   * buffer, and releases it.
   */
  takePack(): EncodedPack | undefined {
    if (this.#items === 0 || this.#shared === undefined) return undefined;
    this.#shared.hold();
    const frames = this.#buffer.subarray(this.#start, this.#end);
    const pack = { frames, items: this.#items, buffer: this.#shared };
    this.#start = this.#end;
    this.#items = 0;
    return pack;
  }
}
