import type { Clock } from "@mosaik/primitives";
import { microtasks, OncePerTurn } from "@mosaik/primitives/internal";
import { pieceBytesMax } from "../options.ts";

/** The length of the header of a frame: version, type, flags (16 bits), stream and length (32 bits each). */
const headerBytes = 12;

/** The window of a new stream, as the specification demands. */
export const initialWindowBytes: number = 256 * 1024;

/** The types of frames. */
export const frameTypes = { data: 0, windowUpdate: 1, ping: 2, goAway: 3 } as const;

/** The number of a type of frame. */
type FrameType = (typeof frameTypes)[keyof typeof frameTypes];

/** The flags of frames: a stream opens, is accepted, is finished by its sender, or is reset. */
export const flags = { syn: 1, ack: 2, fin: 4, rst: 8 } as const;

/** A frame to be written. */
export interface OutgoingFrame {
  readonly type: FrameType;
  readonly flags?: number;
  /** The number of the stream, or 0 for the session. */
  readonly stream: number;
  /** For a data frame, the length of its data. For other types, the value of the frame. */
  readonly length?: number;
  /** `length` bytes, which must not change before the call of `sent`. */
  readonly data?: Uint8Array | undefined;
  readonly sent?: (() => void) | undefined;
}

/** The callbacks of a {@link YamuxReader}. */
export interface YamuxSink {
  /**
   * Called with the header of a frame of version 0, of any type. For a data frame, the data
   * follows.
   */
  header(type: number, flags: number, stream: number, length: number): void;
  /**
   * Called with the next part of the current data frame. Returns true if the part is no longer
   * needed.
   */
  data(part: Uint8Array, isLast: boolean): boolean;
  /** A frame of an unknown version. Nothing after it is read. */
  unknownVersion(version: number): void;
}

/**
 * Splits a stream of chunks into frames. Headers are read in place, and data is passed on as it
 * arrives, so a frame is never buffered, whatever its length.
 */
export class YamuxReader {
  readonly #sink: YamuxSink;
  readonly #split = new Uint8Array(headerBytes);
  #splitBytes = 0;
  #dataLeft = 0;
  #isOver = false;

  constructor(sink: YamuxSink) {
    this.#sink = sink;
  }

  /** Ignores everything from now on. */
  stop(): void {
    this.#isOver = true;
  }

  /**
   * Reads a chunk. Returns true if the chunk is no longer needed. Otherwise its bytes must not
   * change afterwards.
   */
  push(chunk: Uint8Array): boolean {
    const end = chunk.byteLength;
    let at = 0;
    let isRead = true;
    while (at < end && !this.#isOver) {
      if (this.#dataLeft > 0) {
        const from = at;
        at = Math.min(end, from + this.#dataLeft);
        this.#dataLeft -= at - from;
        const part = at - from === end ? chunk : chunk.subarray(from, at);
        if (!this.#sink.data(part, this.#dataLeft === 0)) isRead = false;
      } else if (this.#splitBytes > 0 || end - at < headerBytes) at = this.#joinHeader(chunk, at);
      else {
        this.#header(chunk, at);
        at += headerBytes;
      }
    }
    return isRead;
  }

  /** Completes a header that is split between chunks. */
  #joinHeader(chunk: Uint8Array, at: number): number {
    const end = Math.min(chunk.byteLength, at + headerBytes - this.#splitBytes);
    this.#split.set(chunk.subarray(at, end), this.#splitBytes);
    this.#splitBytes += end - at;
    if (this.#splitBytes === headerBytes) {
      this.#splitBytes = 0;
      this.#header(this.#split, 0);
    }
    return end;
  }

  #header(bytes: Uint8Array, at: number): void {
    const start = readUint32(bytes, at);
    if (start >>> 24 !== 0) {
      this.stop();
      return this.#sink.unknownVersion(start >>> 24);
    }
    const type = start >>> 16;
    const length = readUint32(bytes, at + 8);
    if (type === frameTypes.data) this.#dataLeft = length;
    this.#sink.header(type, start & 0xffff, readUint32(bytes, at + 4), length);
  }
}

/** A socket, as far as frames are written to it. */
export interface FrameSocket {
  readonly destroyed: boolean;
  readonly writable: boolean;
  readonly writableLength: number;
  write(bytes: Uint8Array, done?: (error?: Error | null) => void): boolean;
  cork(): void;
  uncork(): void;
}

/**
 * Data of at most this many bytes is copied next to its header. Longer data is written without a
 * copy.
 */
const joinedDataBytesMax = 8 * 1024;

/**
 * Frames are joined in buffers of this size. A buffer is filled over several turns, and is reused
 * once all of it has been sent.
 */
const bufferBytes = 16 * 1024;

/**
 * A writer of frames to a socket. All frames of one turn of the event loop reach the socket in one call,
 * at the end of the turn.
 */
export class YamuxWriter {
  readonly #socket: FrameSocket;
  #buffer = new Uint8Array(0);
  #from = 0;
  #to = 0;
  readonly #nextFlush = new OncePerTurn(microtasks, () => this.flush());
  #isCorked = false;

  constructor(socket: FrameSocket) {
    this.#socket = socket;
  }

  /** Writes a frame. */
  frame({ type, flags = 0, stream, length = 0, data, sent }: OutgoingFrame): void {
    if (this.#socket.destroyed || !this.#socket.writable) return;
    const isJoined = data !== undefined && length <= joinedDataBytesMax;
    this.#reserve(isJoined ? headerBytes + length : headerBytes);
    writeUint32(this.#buffer, this.#to, (type << 16) | flags);
    writeUint32(this.#buffer, this.#to + 4, stream);
    writeUint32(this.#buffer, this.#to + 8, length);
    this.#to += headerBytes;
    if (isJoined) {
      this.#buffer.set(data, this.#to);
      this.#to += length;
      sent?.();
    } else if (data !== undefined) {
      this.#cut();
      if (sent === undefined) this.#socket.write(data);
      else this.#socket.write(data, (error) => error ?? sent());
    }
    this.#nextFlush.schedule();
  }

  /** Passes everything to the socket now. */
  flush(): void {
    if (this.#to > this.#from && !this.#socket.destroyed) {
      this.#socket.write(this.#buffer.subarray(this.#from, this.#to));
    }
    this.#from = this.#to;
    if (!this.#isCorked) return;
    this.#isCorked = false;
    this.#socket.uncork();
  }

  #reserve(bytes: number): void {
    if (this.#to + bytes <= this.#buffer.byteLength) return;
    if (this.#to > this.#from) this.#cut();
    const isUsed = this.#socket.writableLength > 0; // by what the socket has not passed on
    if (isUsed || this.#buffer.byteLength === 0) this.#buffer = new Uint8Array(bufferBytes);
    this.#from = 0;
    this.#to = 0;
  }

  /** Passes the joined frames to the socket, which waits for more. */
  #cut(): void {
    if (!this.#isCorked) {
      this.#isCorked = true;
      this.#socket.cork();
    }
    this.#socket.write(this.#buffer.subarray(this.#from, this.#to));
    this.#from = this.#to;
  }
}

/**
 * The bounds for the bytes that wait in a socket, and the time that writing them may take, in
 * milliseconds. With too few bytes, the process at the other end is woken up for little data each
 * time. With too many, pings and small messages are late.
 */
const backlogBytes = { min: 256 * 1024, max: 1024 * 1024 } as const;
const backlogMs = 50;

/**
 * The limit for the bytes that wait in a socket. It adapts to the socket's most recent write speed.
 */
export class BacklogLimit {
  readonly #clock: Pick<Clock, "monotonic">;
  #bytes: number = backlogBytes.min;
  #reachedMs: number | undefined;

  constructor(clock: Pick<Clock, "monotonic">) {
    this.#clock = clock;
  }

  /** True if so many bytes reach the limit. */
  isReachedBy(bytes: number): boolean {
    if (bytes < this.#bytes) return false;
    this.#reachedMs ??= this.#clock.monotonic();
    return true;
  }

  /** Notes that the socket has written everything. */
  drained(): void {
    if (this.#reachedMs === undefined) return;
    const factor = Math.min(2, backlogMs / (this.#clock.monotonic() - this.#reachedMs));
    this.#bytes = Math.min(Math.max(this.#bytes * factor, backlogBytes.min), backlogBytes.max);
    this.#reachedMs = undefined;
  }
}

/** The longest frame that is sent. Longer frames would keep other streams waiting. */
export const dataBytesMax: number = pieceBytesMax;

function readUint32(bytes: Uint8Array, at: number): number {
  return (
    (((bytes[at] ?? 0) << 24) |
      ((bytes[at + 1] ?? 0) << 16) |
      ((bytes[at + 2] ?? 0) << 8) |
      (bytes[at + 3] ?? 0)) >>>
    0
  );
}

function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}
