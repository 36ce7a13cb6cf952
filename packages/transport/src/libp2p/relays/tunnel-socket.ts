import {
  AbstractMultiaddrConnection,
  type AbstractMultiaddrConnectionInit,
  type SendResult,
} from "@libp2p/utils";
import type { Uint8ArrayList } from "uint8arraylist";
import {
  type TunnelLink,
  type TunnelListener,
  type TunnelMessage,
  tunnelLimits,
} from "../../connections/tunnels.ts";
import type { CloseReason } from "../../protocol.ts";
import { writeBufferBytesMax } from "../options.ts";

const { chunkBytesMax, windowBytes } = tunnelLimits;

/** An end of a tunnel, which libp2p encrypts and multiplexes as it does a socket. */
export class TunnelSocket extends AbstractMultiaddrConnection implements TunnelListener {
  /** Why the link has ended, once it has. */
  endedBy: CloseReason | undefined;
  readonly #link: TunnelLink;
  /** How many bytes this end may still send. */
  #credit: number;
  /** The bytes that have arrived and were not confirmed yet. */
  #unconfirmed = 0;

  constructor(link: TunnelLink, init: Pick<AbstractMultiaddrConnectionInit, "remoteAddr" | "log">) {
    const { direction } = link;
    super({
      ...init,
      direction,
      maxMessageSize: chunkBytesMax,
      maxWriteBufferLength: writeBufferBytesMax,
    });
    this.#link = link;
    // The dialler waits for the target, so that the carrier has nothing to keep while it connects.
    this.#credit = direction === "inbound" ? windowBytes : 0;
    if (direction === "inbound") link.send({ kind: "credit", count: windowBytes });
  }

  message(message: TunnelMessage): void {
    if (message.kind === "data") {
      this.#unconfirmed += message.bytes.byteLength;
      this.onData(new Uint8Array(message.bytes)); // libp2p keeps them longer than the link's buffer lasts
      this.#confirm();
    } else if (message.kind === "credit") {
      this.#credit += message.count;
      if (this.writableNeedsDrain) this.onMuxerDrain();
    } else this.#link.close("protocol-violation");
  }

  closed(reason: CloseReason): void {
    this.endedBy = reason;
    if (this.status === "open") this.abort(new Error(`the tunnel has ended: ${reason.name}`));
    else this.onTransportClosed();
  }

  override sendData(data: Uint8ArrayList): SendResult {
    const sentBytes = Math.min(data.byteLength, this.#credit);
    this.#credit -= sentBytes;
    if (sentBytes > 0) this.#link.send({ kind: "data", bytes: data.subarray(0, sentBytes) });
    return { sentBytes, canSendMore: this.#credit > 0 };
  }

  override async sendClose(): Promise<void> {
    this.#link.close();
  }

  override sendReset(): void {
    this.#link.close();
  }

  override sendPause(): void {
    // Nothing is confirmed during a pause, so the other end runs out of credit.
  }

  override sendResume(): void {
    this.#confirm();
  }

  #confirm(): void {
    if (this.readStatus === "paused" || this.#unconfirmed < chunkBytesMax) return;
    this.#link.send({ kind: "credit", count: this.#unconfirmed });
    this.#unconfirmed = 0;
  }
}
