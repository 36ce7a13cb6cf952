import type { Clock } from "@mosaik/primitives";
import { BufferPool, concatBytes, OncePerTurn } from "@mosaik/primitives/internal";
import { busyCalls, frameMemoryBytes, frameWriteBytesMax, largeFrameSizes } from "./config.ts";
import { type CallFrame, encodeCallFrame } from "./frames.ts";

/** The part of a link that a {@link FrameWriter} uses. */
interface WritableLink {
  readonly full: boolean;
  sendData(frames: Uint8Array, sent?: () => void): boolean;
}

/** Memory for large frames, shared by all links. */
const largeFrames = new BufferPool(largeFrameSizes);

/**
 * Writes the frames of a link. Frames are queued in order while the link has no room. On a busy
 * link they also wait for the end of the turn of the event loop and are sent together, because a
 * write costs more than a call.
 */
export class FrameWriter {
  readonly #link: WritableLink;
  #waiting: (Uint8Array | (() => void) | undefined)[] = [];
  #waitingBytes = 0;
  /**
   * The memory for the next small frames. They are laid out back to back, so that they can be sent
   * without a copy.
   */
  #memory = new Uint8Array(0);
  #memoryUsed = 0;
  /** For each large frame that has not been passed to the link, the function that returns its memory. */
  readonly #releases = new Map<Uint8Array, () => void>();
  #written = 0;
  readonly #nextDrain: OncePerTurn;

  constructor(link: WritableLink, clock: Pick<Clock, "soon">) {
    this.#link = link;
    this.#nextDrain = new OncePerTurn(clock, () => this.drain());
  }

  /** The number of queued bytes. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /**
   * Writes or queues a frame, and returns its number. `calls` is the number of pending calls on the
   * link.
   */
  push(content: CallFrame, calls: number): number {
    const frame = encodeCallFrame(content, this.#allocate);
    if (calls < busyCalls && this.#waiting.length === 0 && !this.#link.full) {
      this.#send(frame);
      return ++this.#written;
    }
    this.#waitingBytes += frame.byteLength;
    const number = this.#written + this.#waiting.push(frame);
    if (!this.#link.full) this.#nextDrain.schedule();
    return number;
  }

  /** Calls `send` when the frames that wait now have been written, and before any later frame is. */
  afterWaiting(send: () => void): void {
    if (this.#waiting.length === 0) send();
    else this.#waiting.push(send);
  }

  /** True if a frame was passed to the link, so that it may arrive. */
  isWritten(number: number): boolean {
    return number <= this.#written;
  }

  /** Removes a queued frame. Returns false if it was already written, and so may arrive. */
  retract(number: number): boolean {
    if (this.isWritten(number)) return false;
    const index = number - this.#written - 1;
    const frame = this.#waiting[index];
    if (typeof frame !== "object") return true;
    this.#waitingBytes -= frame.byteLength;
    this.#takeRelease(frame)?.();
    this.#waiting[index] = undefined;
    return true;
  }

  /**
   * Writes as many queued frames as the link has room for. Small frames are joined, and large
   * frames are written as they are.
   */
  drain(): void {
    let count = 0;
    while (count < this.#waiting.length && !this.#link.full) {
      const next = this.#waiting[count];
      if (typeof next !== "object") {
        next?.();
        count++;
        continue;
      }
      const joined: Uint8Array[] = [];
      let bytes = 0;
      for (; count < this.#waiting.length; count++) {
        const frame = this.#waiting[count];
        if (frame === undefined) continue;
        if (typeof frame === "function") break;
        if (bytes > 0 && bytes + frame.byteLength > frameWriteBytesMax) break;
        joined.push(frame);
        bytes += frame.byteLength;
      }
      this.#waitingBytes -= bytes;
      this.#send(joined.length === 1 ? next : join(joined, bytes));
    }
    this.#waiting.splice(0, count);
    this.#written += count;
  }

  #send(frames: Uint8Array): void {
    this.#link.sendData(frames, this.#takeRelease(frames));
  }

  #takeRelease(frame: Uint8Array): (() => void) | undefined {
    if (frame.byteLength <= frameWriteBytesMax) return undefined;
    const release = this.#releases.get(frame);
    this.#releases.delete(frame);
    return release;
  }

  readonly #allocate = (bytes: number): Uint8Array => {
    // Such a frame is never joined with others, so the link tells us when it has been written.
    if (bytes > frameWriteBytesMax) {
      const buffer = largeFrames.take(bytes);
      const frame = buffer.bytes.subarray(0, bytes);
      this.#releases.set(frame, buffer.release);
      return frame;
    }
    if (bytes > frameMemoryBytes / 8) return new Uint8Array(bytes);
    if (this.#memoryUsed + bytes > this.#memory.byteLength) {
      this.#memory = new Uint8Array(frameMemoryBytes);
      this.#memoryUsed = 0;
    }
    const from = this.#memoryUsed;
    this.#memoryUsed += bytes;
    return this.#memory.subarray(from, this.#memoryUsed);
  };
}

/** Joins frames whose total size is `bytes`. Frames that are adjacent in memory are not copied. */
function join(frames: readonly Uint8Array[], bytes: number): Uint8Array {
  const [first, last] = [frames[0], frames.at(-1)];
  if (first === undefined || last === undefined || first.buffer !== last.buffer) {
    return concatBytes(...frames);
  }
  const end = last.byteOffset + last.byteLength;
  if (end - first.byteOffset !== bytes) return concatBytes(...frames);
  return new Uint8Array(first.buffer, first.byteOffset, bytes);
}
