import { allocateToFill, passBytes } from "@mosaik/primitives/internal";

/**
 * Frames on a byte channel: a 4-byte big-endian header and a payload. The two highest bits of the
 * header say what the payload is, the other thirty how long it is.
 *
 * Invariants:
 * 1. A length above the limit of its kind is refused before memory is allocated for it.
 * 2. Data frames of one chunk are delivered together, without a copy; only a frame that is split
 *    between two chunks, or that is to have a buffer of its own, is copied, once.
 * 3. The delivered frames are exactly those that were sent, in order, however the bytes were split.
 * 4. No delivered frame refers to a chunk for which the reader returned `copied`.
 */
export const frameHeaderBytes = 4;

/**
 * The kinds of frames. A `data` frame has bytes in the protocol's own format, a `message` frame has
 * CBOR, a `close` frame has a reason, and a `moved` frame names the channel on which the sender
 * continues.
 */
export const frameKinds = { data: 0, message: 1, close: 2, moved: 3 } as const;

/** The number of a kind of frame. */
export type FrameKind = (typeof frameKinds)[keyof typeof frameKinds];

const lengthMask = 0x3fff_ffff;

/** Writes the header of a frame. */
export function writeFrameHeader(
  into: Uint8Array,
  offset: number,
  kind: FrameKind,
  length: number,
): void {
  into[offset] = (kind << 6) | (length >>> 24);
  into[offset + 1] = length >>> 16;
  into[offset + 2] = length >>> 8;
  into[offset + 3] = length;
}

/** The kind of the frame at an offset, see {@link frameKinds}. */
export function frameKind(frames: Uint8Array, offset: number): number {
  return readHeader(frames, offset) >>> 30;
}

/** The length of the payload of the frame at an offset. */
export function frameLength(frames: Uint8Array, offset: number): number {
  return readHeader(frames, offset) & lengthMask;
}

/** Creates a frame with a payload. A small frame shares its `ArrayBuffer` with others, and a large one owns it. */
export function frame(kind: FrameKind, payload: Uint8Array): Uint8Array {
  const bytes = allocateToFill(frameHeaderBytes + payload.byteLength);
  writeFrameHeader(bytes, 0, kind, payload.byteLength);
  bytes.set(payload, frameHeaderBytes);
  return bytes;
}

/** The callbacks of a {@link FrameReader}. */
export interface FrameSink {
  /** `count` complete data frames, one after the other. */
  data(frames: Uint8Array, count: number): void;
  /** The payload of a message frame. */
  message(payload: Uint8Array): void;
  /** The payload of a close frame. */
  close(payload: Uint8Array): void;
  /** The payload of a `moved` frame. */
  moved(payload: Uint8Array): void;
}

/** The maximum payload of each kind of frame, in bytes. */
export type FrameLimits = Readonly<Record<keyof typeof frameKinds, number>>;

/** A reader that splits a stream of chunks into frames. */
export class FrameReader {
  readonly #limits: readonly [number, number, number, number];
  readonly #allocate: (bytes: number) => Uint8Array;
  readonly #isCopied: (bytes: number) => boolean;
  #partial: Uint8Array | undefined;
  #partialBytes = 0;

  /**
   * `allocate` may return bytes of any content: all of them are written before a frame is delivered. If they own their
   * buffer, so does what the sink gets. A frame with a payload for which `isCopied` is true gets such bytes even if it
   * has arrived in one chunk.
   */
  constructor(
    limits: FrameLimits,
    allocate: (bytes: number) => Uint8Array = (bytes) => new Uint8Array(bytes),
    isCopied: (bytes: number) => boolean = () => false,
  ) {
    this.#allocate = allocate;
    this.#isCopied = isCopied;
    this.#limits = [limits.data, limits.message, limits.close, limits.moved];
  }

  /**
   * Reads a chunk, and passes its complete frames to `sink`.
   *
   * @returns `too-long` from the first frame that exceeds its limit onwards. The frames before it
   * were delivered. `copied` if all bytes of the chunk belong to frames that span several chunks,
   * so the chunk is no longer needed. Otherwise `kept`.
   */
  push(chunk: Uint8Array, sink: FrameSink): "copied" | "kept" | "too-long" {
    let offset = 0;
    if (this.#partial !== undefined) {
      const taken = this.#continue(chunk, sink);
      if (taken < 0) return "too-long";
      offset = taken;
    }
    const copiedBytes = offset;
    let runStart = offset;
    let runCount = 0;
    while (chunk.byteLength - offset >= frameHeaderBytes) {
      const header = readHeader(chunk, offset);
      const length = header & lengthMask;
      const kind = header >>> 30;
      const allowed = length <= (this.#limits[kind] ?? -1);
      const end = offset + frameHeaderBytes + length;
      const isCopied = this.#isCopied(length);
      if (allowed && !isCopied && kind === frameKinds.data && end <= chunk.byteLength) {
        runCount++;
        offset = end;
        continue;
      }
      if (runCount > 0) sink.data(chunk.subarray(runStart, offset), runCount);
      runCount = 0;
      if (!allowed) return "too-long";
      if (end > chunk.byteLength) {
        runStart = offset;
        break;
      }
      if (isCopied) {
        this.#begin(chunk.subarray(offset, end), 0);
        this.#continue(chunk.subarray(end, end), sink);
      } else deliver(kind, chunk.subarray(offset + frameHeaderBytes, end), sink);
      offset = end;
      runStart = end;
    }
    if (runCount > 0) sink.data(chunk.subarray(runStart, offset), runCount);
    if (offset < chunk.byteLength) this.#begin(chunk, offset);
    return offset === copiedBytes ? "copied" : "kept";
  }

  /** Keeps the beginning of an incomplete frame. */
  #begin(chunk: Uint8Array, offset: number): void {
    const available = chunk.byteLength - offset;
    const size =
      available >= frameHeaderBytes
        ? frameHeaderBytes + frameLength(chunk, offset)
        : frameHeaderBytes;
    this.#partial = this.#allocate(size);
    this.#partial.set(chunk.subarray(offset));
    this.#partialBytes = available;
  }

  /**
   * Continues the incomplete frame. Returns the number of bytes taken from the chunk, or -1 if the
   * frame is too long.
   */
  #continue(chunk: Uint8Array, sink: FrameSink): number {
    let taken = 0;
    for (;;) {
      const partial = this.#partial;
      if (partial === undefined) return taken;
      const wanted = Math.min(partial.byteLength - this.#partialBytes, chunk.byteLength - taken);
      partial.set(chunk.subarray(taken, taken + wanted), this.#partialBytes);
      taken += wanted;
      this.#partialBytes += wanted;
      if (this.#partialBytes < partial.byteLength) return taken;
      const header = readHeader(partial, 0);
      const length = header & lengthMask;
      const kind = header >>> 30;
      if (length > (this.#limits[kind] ?? -1)) return -1;
      if (partial.byteLength < frameHeaderBytes + length) {
        const whole = this.#allocate(frameHeaderBytes + length);
        whole.set(partial);
        this.#partial = whole;
        continue;
      }
      this.#partial = undefined;
      if (kind === frameKinds.data) sink.data(partial, 1);
      else {
        const payload = partial.subarray(frameHeaderBytes);
        passBytes(partial, payload);
        deliver(kind, payload, sink);
      }
      return taken;
    }
  }
}

function deliver(kind: number, payload: Uint8Array, sink: FrameSink): void {
  if (kind === frameKinds.message) sink.message(payload);
  else if (kind === frameKinds.close) sink.close(payload);
  else sink.moved(payload);
}

function readHeader(bytes: Uint8Array, offset: number): number {
  return (
    (((bytes[offset] ?? 0) << 24) |
      ((bytes[offset + 1] ?? 0) << 16) |
      ((bytes[offset + 2] ?? 0) << 8) |
      (bytes[offset + 3] ?? 0)) >>>
    0
  );
}
