import type { ConnectionEncrypter, MessageStream, SecuredConnection } from "@libp2p/interface";
import { concatBytes, microtasks, OncePerTurn } from "@mosaik/primitives/internal";
import type { Uint8ArrayList } from "uint8arraylist";
import { heldWindowBytesMax, heldWindowsMax, joinedBytesMax, pieceBytesMax } from "../options.ts";

/**
 * Wraps an encrypter factory so that frames that the muxer writes within one turn are encrypted and sent
 * together. Only the sizes of records change on the wire.
 */
export function coalesced<Components>(
  makeEncrypter: (components: Components) => ConnectionEncrypter,
): (components: Components) => ConnectionEncrypter {
  return (components) => {
    const encrypter = makeEncrypter(components);
    return {
      protocol: encrypter.protocol,
      secureInbound: async (stream, options) =>
        wrap(await encrypter.secureInbound(stream, options)),
      secureOutbound: async (stream, options) =>
        wrap(await encrypter.secureOutbound(stream, options)),
    };
  };
}

/**
 * Loads an encrypter when the first connection needs it. Its cryptography is JavaScript, and
 * loading it would take up much of a node's start time.
 */
export function loadedOnUse<Components>(
  protocol: string,
  load: () => Promise<(components: Components) => ConnectionEncrypter>,
): (components: Components) => ConnectionEncrypter {
  return (components) => {
    let loading: Promise<ConnectionEncrypter> | undefined;
    const encrypter = (): Promise<ConnectionEncrypter> => {
      loading ??= load().then((make) => coalesced(make)(components));
      return loading;
    };
    return {
      protocol,
      secureInbound: async (stream, options) => (await encrypter()).secureInbound(stream, options),
      secureOutbound: async (stream, options) =>
        (await encrypter()).secureOutbound(stream, options),
    };
  };
}

function wrap(secured: SecuredConnection): SecuredConnection {
  coalesceWrites(secured.connection);
  return secured;
}

/**
 * Replaces the `send` method of a stream with a method that collects bytes until the end of the
 * turn, or up to a limit. Window updates wait longer. If the stream has no room, bytes wait here
 * and not in the stream's own buffer.
 */
export function coalesceWrites(stream: MessageStream): void {
  const send = stream.send.bind(stream);
  const queue = new WriteQueue();
  const updates = new WindowUpdates();

  const flush = (): void => {
    for (const frame of updates.take()) queue.push(frame);
    try {
      while (!stream.writableNeedsDrain) {
        const piece = queue.take();
        if (piece === undefined) return;
        send(piece);
      }
    } catch {
      queue.clear(); // the stream has closed, and calls its listeners
    }
  };

  const nextFlush = new OncePerTurn(microtasks, flush);

  stream.send = (data: Uint8Array | Uint8ArrayList): boolean => {
    if (data instanceof Uint8Array) {
      if (updates.hold(data)) return !stream.writableNeedsDrain;
      queue.push(data);
    } else for (const buffer of data) queue.push(buffer);
    if (queue.byteLength >= joinedBytesMax) flush();
    else nextFlush.schedule();
    return !stream.writableNeedsDrain;
  };

  stream.addEventListener("drain", (event) => {
    flush();
    if (stream.writableNeedsDrain) event.stopImmediatePropagation();
  });
}

const headerBytes = 12;
const kindAndFlags = 0x00_01_00_00; // version 0, a window update, no flags

/**
 * Window updates that wait for other data. Yamux sends an update after every frame, which costs a
 * write, a record and a wake-up at the other end for just twelve bytes. Here the updates are summed
 * until other data is sent, or until they are large enough. The sender has a window of at least 256
 * KiB, and does not need them earlier.
 */
export class WindowUpdates {
  /** Bytes by stream. */
  #held = new Map<number, number>();

  /** Holds a frame back. Returns `false` if it is not a window update, or cannot wait. */
  hold(frame: Uint8Array): boolean {
    if (frame.byteLength !== headerBytes) return false;
    const view = new DataView(frame.buffer, frame.byteOffset, headerBytes);
    if (view.getUint32(0) !== kindAndFlags) return false;
    const stream = view.getUint32(4);
    const bytes = (this.#held.get(stream) ?? 0) + view.getUint32(8);
    if (bytes > heldWindowBytesMax || this.#held.size >= heldWindowsMax) return false;
    this.#held.set(stream, bytes);
    return true;
  }

  /** Returns the held updates as frames to send now. */
  take(): readonly Uint8Array[] {
    if (this.#held.size === 0) return none;
    const frames = [...this.#held].map(([stream, bytes]) => encode(stream, bytes));
    this.#held = new Map();
    return frames;
  }
}

const none: readonly Uint8Array[] = [];

function encode(stream: number, bytes: number): Uint8Array {
  const frame = new Uint8Array(headerBytes);
  const view = new DataView(frame.buffer);
  view.setUint32(0, kindAndFlags);
  view.setUint32(4, stream);
  view.setUint32(8, bytes);
  return frame;
}

/**
 * A queue of bytes to write, which hands them out in few pieces. Small buffers are joined, and
 * large buffers are not copied.
 */
export class WriteQueue {
  #buffers: Uint8Array[] = [];
  #next = 0;
  #byteLength = 0;

  /** The number of bytes that wait. */
  get byteLength(): number {
    return this.#byteLength;
  }

  /** Adds bytes. */
  push(bytes: Uint8Array): void {
    if (bytes.byteLength === 0) return;
    this.#buffers.push(bytes);
    this.#byteLength += bytes.byteLength;
  }

  /**
   * Removes and returns the next piece of at most `pieceBytesMax` bytes. Returns `undefined` if the
   * queue is empty.
   */
  take(): Uint8Array | undefined {
    const first = this.#buffers[this.#next];
    if (first === undefined) return undefined;
    const piece = first.byteLength > pieceBytesMax ? this.#split(first) : this.#join(first);
    this.#byteLength -= piece.byteLength;
    if (this.#next === this.#buffers.length) this.clear();
    return piece;
  }

  #split(first: Uint8Array): Uint8Array {
    this.#buffers[this.#next] = first.subarray(pieceBytesMax);
    return first.subarray(0, pieceBytesMax);
  }

  #join(first: Uint8Array): Uint8Array {
    const from = this.#next;
    let size = first.byteLength;
    let end = from + 1;
    for (let more = this.#buffers[end]; more !== undefined; more = this.#buffers[++end]) {
      if (size + more.byteLength > joinedBytesMax) break;
      size += more.byteLength;
    }
    this.#next = end;
    return end === from + 1 ? first : concatBytes(...this.#buffers.slice(from, end));
  }

  /** Removes everything. */
  clear(): void {
    this.#buffers = [];
    this.#next = 0;
    this.#byteLength = 0;
  }
}
