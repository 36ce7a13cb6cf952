import type { Connection as LibConnection, Stream } from "@libp2p/interface";
import type { Clock, Logger, PeerId, Timer } from "@mosaik/primitives";
import type { Uint8ArrayList } from "uint8arraylist";
import {
  type Channel,
  type ChannelListener,
  type Connection,
  type ConnectionPath,
  type ProtocolTraits,
  pathOf,
} from "../../transport.ts";
import { withoutPeer } from "../addressing/addresses.ts";
import { channelEndTimeoutMs, connectionCloseTimeoutMs } from "../options.ts";
import { WriteQueue } from "./coalesce.ts";
import { openFailure } from "./dial.ts";

/** Options of a {@link Libp2pConnection}. */
export interface Libp2pConnectionInit {
  readonly connection: LibConnection;
  readonly peer: PeerId;
  readonly clock: Clock;
  readonly log: Logger;
  readonly channelsMax: number;
  readonly isFromHere: boolean;
  /** True if this node has a reservation at the relay at the other end. */
  readonly hasReservation: () => boolean;
  /** True for a relayed connection that WebRTC may replace later. */
  readonly isUpgradable: () => boolean;
  /** Called once, when the peer was admitted. */
  readonly onAdmitted: (connection: Libp2pConnection) => void;
}

/** The prefix of libp2p's relay protocols. */
const circuits = "/libp2p/circuit/relay/";

/** A connection over a libp2p connection. */
export class Libp2pConnection implements Connection {
  readonly peer: PeerId;
  readonly direction: "inbound" | "outbound";
  readonly address: string;
  readonly isFromHere: boolean;
  readonly #init: Libp2pConnectionInit;
  readonly #connection: LibConnection;
  readonly #channels = new Set<Libp2pChannel>();
  readonly #onClose: (() => void)[] = [];
  #over = false;
  #isAdmitted = false;
  #closing: Promise<void> | undefined;
  #emptied: (() => void) | undefined;

  constructor(init: Libp2pConnectionInit) {
    this.#init = init;
    this.#connection = init.connection;
    this.peer = init.peer;
    this.direction = init.connection.direction;
    this.isFromHere = init.isFromHere;
    this.address = withoutPeer(init.connection.remoteAddr.toString());
    this.#connection.addEventListener("close", () => this.#closed(), { once: true });
    if (this.#connection.status !== "open") this.#closed();
  }

  /** True while the connection is open and its peer is admitted. */
  get isAdmitted(): boolean {
    return this.#isAdmitted && !this.#over;
  }

  get path(): ConnectionPath {
    return pathOf(this.#connection.remoteAddr.toString());
  }

  get inUse(): boolean {
    const { hasReservation } = this.#init;
    return (
      hasReservation() ||
      this.#connection.streams.some(({ protocol }) => protocol.startsWith(circuits))
    );
  }

  get upgradable(): boolean {
    return this.path === "relay" || this.#init.isUpgradable();
  }

  admitted(): void {
    this.#isAdmitted = true;
    this.#init.onAdmitted(this);
  }

  retired(): void {
    this.#isAdmitted = false;
  }

  async open(
    protocol: string,
    options: ProtocolTraits & { readonly signal: AbortSignal },
  ): Promise<Channel> {
    options.signal.throwIfAborted();
    try {
      const stream = await this.#connection.newStream(protocol, {
        signal: options.signal,
        runOnLimitedConnection: options.runOnLimitedConnection ?? false,
        maxOutboundStreams: this.#init.channelsMax,
      });
      return this.adopt(stream);
    } catch (error) {
      options.signal.throwIfAborted();
      throw openFailure(error, protocol, !this.#over && this.#connection.status === "open");
    }
  }

  /** The channel of a stream of this connection. */
  adopt(stream: Stream): Channel {
    const channel = new Libp2pChannel({
      stream,
      clock: this.#init.clock,
      log: this.#init.log,
      onGone: (gone) => {
        this.#channels.delete(gone);
        if (this.#channels.size === 0) this.#emptied?.();
      },
    });
    if (stream.status === "open" || stream.status === "closing") this.#channels.add(channel);
    return channel;
  }

  onClose(closed: () => void): void {
    if (this.#over) closed();
    else this.#onClose.push(closed);
  }

  close(): Promise<void> {
    this.#closing ??= this.#closeInOrder();
    return this.#closing;
  }

  abort(): void {
    this.#connection.abort(new Error("aborted"));
    this.#closed();
  }

  /**
   * Ends all channels first. The other end confirms each channel when it has received everything.
   */
  async #closeInOrder(): Promise<void> {
    if (this.#over) return;
    const cut = this.#init.clock.after(connectionCloseTimeoutMs, () => this.abort());
    try {
      const emptied = new Promise<void>((resolve) => {
        this.#emptied = resolve;
        this.onClose(resolve);
      });
      for (const channel of [...this.#channels]) channel.end();
      if (this.#channels.size > 0) await emptied;
      if (!this.#over) await this.#connection.close();
    } catch {
      this.abort();
    } finally {
      cut.cancel();
      this.#closed();
    }
  }

  #closed(): void {
    if (this.#over) return;
    this.#over = true;
    for (const channel of [...this.#channels]) channel.abort();
    for (const closed of this.#onClose.splice(0)) {
      try {
        closed();
      } catch (error) {
        this.#init.log.error("a listener of a connection threw an error", {
          peer: this.peer,
          error,
        });
      }
    }
  }
}

/** A stream that can be read and written without an event and a list of buffers for each chunk. */
export interface DirectStream {
  /**
   * Sends bytes if that is possible immediately, and otherwise returns `false`. `sent` is called
   * when the bytes have been written and are no longer read.
   */
  sendDirectly(bytes: Uint8Array, sent?: () => void): boolean;
  /**
   * Sets a reader, which returns true if it no longer needs the bytes. It is not called while the
   * stream is paused. Bytes that arrived earlier are delivered as an event.
   */
  readDirectly(reader: (bytes: Uint8Array) => boolean): void;
}

function isDirect(stream: Stream): stream is Stream & DirectStream {
  return "readDirectly" in stream;
}

/** Options of a {@link Libp2pChannel}. */
interface Libp2pChannelInit {
  readonly stream: Stream;
  readonly clock: Clock;
  readonly log: Logger;
  /** Called once, when both ends of the stream are closed. */
  readonly onGone: (channel: Libp2pChannel) => void;
}

/**
 * A channel over a libp2p stream, which is paused until the channel has a listener. Bytes for which it
 * has no room wait here, as libp2p's own queue slows down as it grows.
 */
class Libp2pChannel implements Channel {
  readonly protocol: string;
  readonly #init: Libp2pChannelInit;
  readonly #stream: Stream;
  readonly #queue = new WriteQueue();
  #state: "open" | "ending" | "ended" = "open";
  #listener: ChannelListener | undefined;
  #told = false;
  #gone = false;
  #deadline: Timer | undefined;

  constructor(init: Libp2pChannelInit) {
    this.#init = init;
    this.#stream = init.stream;
    this.protocol = init.stream.protocol;
    this.#attach();
  }

  get full(): boolean {
    const waiting = this.#stream.writableNeedsDrain || this.#queue.byteLength > 0;
    return waiting && this.#state === "open";
  }

  write(bytes: Uint8Array, sent?: () => void): boolean {
    if (this.#state !== "open") return true;
    const stream = this.#stream;
    if (this.#queue.byteLength === 0 && isDirect(stream) && stream.sendDirectly(bytes, sent)) {
      return !this.full;
    }
    this.#queue.push(bytes);
    this.#flush();
    return !this.full;
  }

  listen(listener: ChannelListener): void {
    if (this.#listener !== undefined) throw new TypeError("this channel has a listener already");
    this.#listener = listener;
    queueMicrotask(() => this.#begin());
  }

  end(): void {
    if (this.#state !== "open") return;
    this.#state = "ending";
    this.#deadline = this.#init.clock.after(channelEndTimeoutMs, () => this.abort());
    this.#resume(); // the other end may need room to finish
    this.#stream.closeRead().catch(() => this.abort());
    this.#finishWriting();
    queueMicrotask(() => this.#tellEnded());
  }

  abort(): void {
    this.#state = "ended";
    this.#queue.clear();
    this.#stream.abort(new Error("aborted"));
    this.#goneNow();
    queueMicrotask(() => this.#tellEnded());
  }

  #attach(): void {
    const stream = this.#stream;
    if (stream.status !== "open" && stream.readBufferLength === 0) return this.abort();
    stream.addEventListener("message", (event) => this.#received(event.data));
    if (isDirect(stream)) stream.readDirectly((bytes) => this.#deliver(bytes));
    stream.addEventListener("drain", () => queueMicrotask(() => this.#drained()));
    stream.addEventListener("end", () => this.#endedByOther());
    stream.addEventListener("close", () => this.#closed());
    try {
      stream.pause();
    } catch {
      // the other end has closed: no bytes will arrive
    }
    if (stream.readableEnded) this.#endedByOther();
  }

  #begin(): void {
    if (this.#state === "open") this.#resume();
    else this.#tellEnded();
  }

  #resume(): void {
    try {
      this.#stream.resume();
    } catch {
      this.#endedByOther(); // the other end has closed: no bytes will arrive
    }
  }

  #received(data: Uint8Array | Uint8ArrayList): void {
    for (const bytes of data instanceof Uint8Array ? [data] : data) this.#deliver(bytes);
  }

  /** Returns true if the bytes are no longer needed. */
  #deliver(bytes: Uint8Array): boolean {
    if (this.#state !== "open") return true;
    return this.#tell((listener) => listener.received(bytes)) === "copied";
  }

  #drained(): void {
    this.#flush();
    if (this.#state === "ending") this.#finishWriting();
    else if (this.#state === "open" && !this.full) this.#tell((listener) => listener.drained());
  }

  #flush(): void {
    try {
      while (!this.#stream.writableNeedsDrain) {
        const piece = this.#queue.take();
        if (piece === undefined) return;
        this.#stream.send(piece);
      }
    } catch {
      this.#queue.clear(); // the stream has closed, and its event follows
    }
  }

  #finishWriting(): void {
    if (this.#queue.byteLength > 0) return;
    this.#stream.close().catch(() => this.abort());
  }

  /** Handles the end of the stream, after all bytes were delivered. */
  #endedByOther(): void {
    if (this.#state !== "open") return;
    this.#state = "ended";
    this.#queue.clear();
    this.#deadline = this.#init.clock.after(channelEndTimeoutMs, () => this.abort());
    this.#stream.close().catch(() => this.abort());
    this.#tellEnded();
  }

  #closed(): void {
    if (this.#stream.readBufferLength === 0) this.#endedByOther();
    this.#goneNow();
  }

  #goneNow(): void {
    this.#deadline?.cancel();
    if (this.#gone) return;
    this.#gone = true;
    this.#init.onGone(this);
  }

  #tellEnded(): void {
    if (this.#told || this.#listener === undefined) return;
    this.#tell((listener) => {
      this.#told = true;
      listener.ended();
    });
  }

  #tell(call: (listener: ChannelListener) => unknown): unknown {
    if (this.#listener === undefined || this.#told) return undefined;
    try {
      return call(this.#listener);
    } catch (error) {
      this.#init.log.error("the listener of a channel threw an error: the channel is aborted", {
        protocol: this.protocol,
        error,
      });
      this.abort();
      return undefined;
    }
  }
}
