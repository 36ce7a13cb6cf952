import { AbstractStream, type AbstractStreamInit, type SendResult } from "@libp2p/utils";
import type { Uint8ArrayList } from "uint8arraylist";
import { channelWindowBytes } from "../../config.ts";
import type { DirectStream } from "../connecting/connection.ts";
import {
  dataBytesMax,
  flags,
  frameTypes,
  initialWindowBytes,
  type OutgoingFrame,
} from "./frames.ts";

/** The muxer, as its streams see it. */
export interface StreamOwner {
  /** True while the socket has enough to write. Then the stream is told when there is room again. */
  isFullFor(stream: YamuxStream): boolean;
  write(frame: OutgoingFrame): void;
}

/** Options of a {@link YamuxStream}. */
export interface YamuxStreamInit extends Omit<AbstractStreamInit, "id" | "maxMessageSize"> {
  readonly owner: StreamOwner;
  readonly number: number;
  readonly direction: "inbound" | "outbound";
}

/**
 * A yamux stream, which extends libp2p's stream class. Data that has to wait is buffered by that
 * class. All other data bypasses it, and goes straight from the socket to the reader and from the
 * writer to the socket.
 */
export class YamuxStream extends AbstractStream implements DirectStream {
  /** Its number on the wire. */
  readonly number: number;
  readonly #owner: StreamOwner;
  /** The flag of the first frame that is sent: the stream opens, or is accepted. */
  #firstFlag: number;
  #sendWindow = initialWindowBytes;
  #window = initialWindowBytes;
  /** Bytes that the other end may still send. */
  #receiveLeft = initialWindowBytes;
  /** The bytes that were read but not yet reported to the other end. */
  #read = 0;
  #isPaused = false;
  #reader: ((bytes: Uint8Array) => boolean) | undefined;

  constructor({ owner, number, ...init }: YamuxStreamInit) {
    super({ ...init, id: `${number}`, maxMessageSize: dataBytesMax });
    this.#owner = owner;
    this.number = number;
    this.#firstFlag = init.direction === "outbound" ? flags.syn : flags.ack;
  }

  /** Tells the other end that the stream opens, unless an earlier frame has done so. */
  open(): void {
    if (this.#firstFlag !== 0) this.#write({ type: frameTypes.windowUpdate });
  }

  readDirectly(reader: (bytes: Uint8Array) => boolean): void {
    this.#reader = reader;
  }

  /** Called when a data frame begins. Returns `false` if the frame exceeds the window. */
  expect(length: number): boolean {
    this.#receiveLeft -= length;
    return this.#receiveLeft >= 0;
  }

  /**
   * Called when a part of a data frame has arrived. Returns true if the part is no longer needed.
   */
  received(part: Uint8Array): boolean {
    this.#read += part.byteLength;
    const isDirect = this.readStatus === "readable" && this.readBuffer.byteLength === 0;
    let isRead = false;
    if (isDirect && this.#reader !== undefined) isRead = this.#reader(part);
    else this.onData(part);
    if (this.#read * 2 >= this.#window) this.#renewWindow();
    return isRead;
  }

  /** The other end allows more bytes. */
  widened(bytes: number): void {
    this.#sendWindow += bytes;
    this.onMuxerDrain();
  }

  /** The flags of a frame of the other end, after its data. */
  flagged(received: number): void {
    if ((received & flags.fin) !== 0) this.onRemoteCloseWrite();
    if ((received & flags.rst) !== 0 && this.status !== "reset") this.onRemoteReset();
  }

  override onMuxerDrain(): void {
    if (!this.writableNeedsDrain || this.#sendWindow <= 0) return;
    if (!this.#owner.isFullFor(this)) super.onMuxerDrain();
  }

  override send(data: Uint8Array | Uint8ArrayList): boolean {
    const isSent = data instanceof Uint8Array && this.sendDirectly(data);
    return isSent ? !this.writableNeedsDrain : super.send(data);
  }

  sendDirectly(data: Uint8Array, sent?: () => void): boolean {
    const isPossible =
      data.byteLength <= Math.min(this.#sendWindow, dataBytesMax) &&
      this.writeStatus === "writable" &&
      !this.writableNeedsDrain &&
      !this.sendingData &&
      this.writeBuffer.byteLength === 0;
    if (!isPossible) return false;
    this.#sendWindow -= data.byteLength;
    this.#write({ type: frameTypes.data, length: data.byteLength, data, sent });
    this.writableNeedsDrain = this.#owner.isFullFor(this);
    return true;
  }

  override sendData(data: Uint8ArrayList): SendResult {
    const isFull = this.#owner.isFullFor(this);
    const sentBytes = isFull ? 0 : Math.min(data.byteLength, this.#sendWindow);
    if (sentBytes > 0) {
      this.#sendWindow -= sentBytes;
      this.#write({
        type: frameTypes.data,
        length: sentBytes,
        data: data.subarray(0, sentBytes),
      });
    }
    return {
      sentBytes,
      canSendMore: sentBytes === data.byteLength && !this.#owner.isFullFor(this),
    };
  }

  override sendReset(): void {
    const isUnknown = this.#firstFlag === flags.syn;
    this.#firstFlag = 0;
    if (!isUnknown) this.#write({ type: frameTypes.windowUpdate, flags: flags.rst });
  }

  override async sendCloseWrite(): Promise<void> {
    this.#write({ type: frameTypes.windowUpdate, flags: flags.fin });
  }

  override async sendCloseRead(): Promise<void> {
    // Yamux has no frame for this.
  }

  override sendPause(): void {
    this.#isPaused = true;
  }

  override sendResume(): void {
    this.#isPaused = false;
    if (this.#reader !== undefined) {
      this.#read += channelWindowBytes - this.#window;
      this.#window = channelWindowBytes;
    }
    if (this.#read * 2 >= this.#window) this.#renewWindow();
  }

  #renewWindow(): void {
    if (this.#isPaused || this.remoteWriteStatus === "closed") return;
    const bytes = this.#read;
    this.#read = 0;
    this.#receiveLeft += bytes;
    this.#write({ type: frameTypes.windowUpdate, length: bytes });
  }

  #write({ type, flags = 0, length = 0, data, sent }: Omit<OutgoingFrame, "stream">): void {
    const first = this.#firstFlag;
    this.#firstFlag = 0;
    this.#owner.write({ type, flags: flags | first, stream: this.number, length, data, sent });
  }
}
