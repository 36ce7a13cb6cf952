/** One size of buffer in a {@link BufferPool}. */
export interface BufferSize {
  /** The length of each buffer. */
  readonly bytes: number;
  /** How many free buffers of this size the pool keeps. Further ones are garbage collected. */
  readonly freeMax: number;
}

/** The free buffers of one size. */
interface FreeList {
  readonly bytes: number;
  readonly free: Uint8Array[];
  readonly recycle: (buffer: Uint8Array) => void;
}

/**
 * A pool of reusable buffers, for bytes that are written to a socket or a disk and then dropped.
 * Allocating them anew is expensive: V8 may start a full garbage collection for every 8 MB of buffers.
 *
 * The pool starts empty, and never keeps more than `bytes * freeMax` bytes for each size.
 *
 * @example
 * ```ts
 * import { BufferPool } from "@mosaik/primitives/internal";
 *
 * const pool = new BufferPool([{ bytes: 4_096, freeMax: 16 }]);
 * const frame = pool.take(1_000);
 * frame.bytes.set([1, 2, 3]);
 * frame.release(); // once the socket has written it
 * console.log(pool.take(2_000).bytes === frame.bytes); // true
 * ```
 */
export class BufferPool {
  /** The length of the largest buffer that is reused. */
  readonly largestBytes: number;
  /** Sorted by size, smallest first. */
  readonly #lists: readonly FreeList[];

  constructor(sizes: readonly BufferSize[]) {
    this.#lists = sizes.map(freeList).sort((one, other) => one.bytes - other.bytes);
    this.largestBytes = this.#lists.at(-1)?.bytes ?? 0;
  }

  /**
   * Returns a buffer of the smallest size that has room for `bytes`. **It may contain old data**, so
   * send only the part that you have written. A request above the largest size gets a new buffer of
   * exactly that length, which is not reused.
   */
  take(bytes: number): SharedBuffer {
    for (const list of this.#lists) {
      if (bytes > list.bytes) continue;
      return new SharedBuffer(list.free.pop() ?? new Uint8Array(list.bytes), list.recycle);
    }
    return new SharedBuffer(new Uint8Array(bytes));
  }
}

function freeList({ bytes, freeMax }: BufferSize): FreeList {
  const free: Uint8Array[] = [];
  const recycle = (buffer: Uint8Array): void => {
    if (free.length < freeMax) free.push(buffer);
  };
  return { bytes, free, recycle };
}

/**
 * A reference-counted buffer. Its holders are its creator, send queues, and links that have not
 * written it yet. It returns to its {@link BufferPool} when the last holder releases it. If a holder
 * never does, the buffer is garbage collected instead.
 */
export class SharedBuffer {
  readonly bytes: Uint8Array;
  readonly #onFree: ((bytes: Uint8Array) => void) | undefined;
  #holders = 1;

  /** The creator is the first holder. `onFree` receives the bytes after the last release. */
  constructor(bytes: Uint8Array, onFree?: (bytes: Uint8Array) => void) {
    this.bytes = bytes;
    this.#onFree = onFree;
  }

  /** True if there are several holders. */
  get isShared(): boolean {
    return this.#holders > 1;
  }

  /** Adds a holder. */
  hold(): void {
    this.#holders++;
  }

  /** Removes a holder. Each holder calls this once, and must not read the bytes afterwards. */
  readonly release = (): void => {
    if (--this.#holders === 0) this.#onFree?.(this.bytes);
  };
}
