import { type Clock, MosaikError } from "@mosaik/primitives";
import { BufferPool, waitAtMost } from "@mosaik/primitives/internal";
import { diagnosticsLimits } from "../config.ts";
import { itemCost, ReceiveCredit, SendCredit } from "../credit.ts";
import { frameHeaderBytes, frameKinds, frameLength, writeFrameHeader } from "../framing.ts";
import { freeRead } from "../read-buffers.ts";
import { type DiagnosticsLink, transferIdBytes } from "./wire.ts";

const { transferWindowBytes, transferPartBytesMax, transferBufferBytes } = diagnosticsLimits;
const headerBytes = frameHeaderBytes + transferIdBytes;

/**
 * One end of the bytes of a transfer. They travel in parts, one in each data frame, and a writer is never more than a
 * window ahead of its reader. Await each call before the next.
 */
export class TransferStream {
  readonly #link: DiagnosticsLink;
  readonly #id: number;
  readonly #clock: Clock;
  readonly #idleMs: number;
  readonly #sending = new SendCredit(transferWindowBytes);
  readonly #receiving = new ReceiveCredit(transferWindowBytes, transferPartBytesMax);
  readonly #buffers = new BufferPool([
    { bytes: transferBufferBytes, freeMax: transferWindowBytes / transferBufferBytes },
  ]);
  #unread: Uint8Array[] = [];
  /** The frame whose part the reader is using. */
  #lent: Uint8Array | undefined;
  #hasEnded = false;
  #failure: { readonly error: unknown } | undefined;
  #wake: () => void = () => {};

  /** @param idleMs - How long a call waits for the other end before it throws `TIMEOUT`. */
  constructor(link: DiagnosticsLink, id: number, clock: Clock, idleMs = Number.POSITIVE_INFINITY) {
    this.#link = link;
    this.#id = id;
    this.#clock = clock;
    this.#idleMs = idleMs;
  }

  /** Sends these bytes as one part, once the window has room. The caller may then change them. */
  async write(...pieces: readonly Uint8Array[]): Promise<void> {
    const length = pieces.reduce((sum, piece) => sum + piece.byteLength, 0);
    await this.#until(() => this.#sending.allows(itemCost(length)));
    this.#sending.spend(itemCost(length));
    const { bytes, release } = this.#buffers.take(headerBytes + length);
    writeFrameHeader(bytes, 0, frameKinds.data, transferIdBytes + length);
    new DataView(bytes.buffer).setUint32(frameHeaderBytes, this.#id);
    let at = headerBytes;
    for (const piece of pieces) {
      bytes.set(piece, at);
      at += piece.byteLength;
    }
    this.#link.sendData(bytes.subarray(0, at), release);
  }

  /** Waits until the reader has dealt with every part, and has asked for the next. */
  flush(): Promise<void> {
    return this.#until(() => this.#sending.outstanding === 0);
  }

  /** Returns the next part, which is **valid only until the next call**, or `undefined` after the last. */
  async read(): Promise<Uint8Array | undefined> {
    if (this.#lent !== undefined) {
      const cost = costOf(this.#lent);
      this.#receiving.release(cost);
      this.#link.send({ kind: "credit", id: this.#id, cost });
      freeRead(this.#lent); // V8 may start a full garbage collection for every 8 MB of frames
      this.#lent = undefined;
    }
    await this.#until(() => this.#unread.length > 0 || this.#hasEnded);
    this.#lent = this.#unread.shift();
    return this.#lent?.subarray(headerBytes);
  }

  /** Drops the unread parts, and makes the waiting call and all later calls throw. */
  abort(error: unknown): void {
    this.#failure ??= { error };
    this.#unread = [];
    this.#wake();
  }

  /** Notes that the other end neither writes nor reads any more. */
  ended(): void {
    this.#hasEnded = true;
    this.#wake();
  }

  /** Takes a data frame of the other end. */
  received(frame: Uint8Array): void {
    if (this.#failure !== undefined) return;
    if (!this.#receiving.receive(costOf(frame)))
      return this.#link.close("protocol-violation", "data without credit");
    this.#unread.push(frame);
    this.#wake();
  }

  /** Takes credit that the other end has returned. */
  credited(cost: number): void {
    if (this.#sending.restore(cost)) this.#wake();
    else this.#link.close("protocol-violation", "too much credit");
  }

  async #until(isReady: () => boolean): Promise<void> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure.error;
      if (isReady()) return;
      if (this.#hasEnded) throw new MosaikError("UNAVAILABLE", "the transfer has ended early");
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      if (await waitAtMost(this.#clock, this.#idleMs, woken)) continue;
      const message = `the transfer made no progress for ${this.#idleMs / 1_000} s: start it again`;
      this.abort(new MosaikError("TIMEOUT", message));
    }
  }
}

/** Passes data frames to their streams. Frames of a transfer that has ended may still arrive, and are dropped. */
export function routeFrames(
  link: DiagnosticsLink,
  frames: Uint8Array,
  streamOf: (id: number) => TransferStream | undefined,
): void {
  const view = new DataView(frames.buffer, frames.byteOffset, frames.byteLength);
  for (let at = 0; at < frames.byteLength; ) {
    const end = at + frameHeaderBytes + frameLength(frames, at);
    if (end - at < headerBytes) return link.close("protocol-violation", "data without an id");
    // It must not be a `Buffer`, whose `slice()` makes no copy.
    const frame = new Uint8Array(frames.buffer, frames.byteOffset + at, end - at);
    streamOf(view.getUint32(at + frameHeaderBytes))?.received(frame);
    at = end;
  }
}

function costOf(frame: Uint8Array): number {
  return itemCost(frame.byteLength - headerBytes);
}
