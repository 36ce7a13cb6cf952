import { type Clock, MosaikError, type PeerId } from "@mosaik/primitives";
import { channelWindowBytes } from "../config.ts";
import type { Channel, ChannelListener, Connection } from "../transport.ts";
import {
  type ChannelFrame,
  channelsMax,
  closeTimeoutMs,
  dialTimeoutMs,
  type Links,
  type MemoryFrame,
  Pipe,
} from "./links.ts";

/** The transport of a {@link MemoryConnection}, as the connection uses it. */
export interface ConnectionOwner {
  readonly peer: PeerId;
  /** Returns the reason for refusing an inbound connection, or `undefined` to accept it. */
  refusal(expected: PeerId | undefined): string | undefined;
  connected(connection: MemoryConnection): void;
  serves(protocol: string): boolean;
  opened(connection: MemoryConnection, channel: MemoryChannel): void;
  ended(connection: MemoryConnection): void;
}

/** Options of a {@link MemoryConnection}. */
export interface ConnectionEnd {
  readonly links: Links;
  readonly owner: ConnectionOwner;
  readonly peer: PeerId;
  readonly direction: "inbound" | "outbound";
  readonly address: string;
}

/** One end of a connection of the memory transport. */
export class MemoryConnection implements Connection {
  readonly peer: PeerId;
  readonly direction: "inbound" | "outbound";
  readonly address: string;
  readonly #links: Links;
  readonly #owner: ConnectionOwner;
  readonly #channels: ChannelTable;
  readonly #out: Pipe;
  /**
   * A `new` connection has been requested but not accepted yet. A `closing` connection has sent
   * `close`.
   */
  #state: "new" | "open" | "closing" | "ended" = "new";
  #onClose: (() => void)[] = [];
  #told = false;
  #closing: Promise<void> | undefined;
  #answerDial: (refusal?: string) => void = () => {};
  #forgetDial: () => void = () => {};

  /** Creates both ends of a connection that is still to be requested. Returns the outbound end. */
  static pair(ends: Record<"outbound" | "inbound", ConnectionEnd>): MemoryConnection {
    const inbound: MemoryConnection = new MemoryConnection(ends.inbound, () => outbound);
    const outbound: MemoryConnection = new MemoryConnection(ends.outbound, () => inbound);
    return outbound;
  }

  /** @param other - The other end, once it is made. */
  private constructor(end: ConnectionEnd, other: () => MemoryConnection) {
    const { links, owner } = end;
    this.peer = end.peer;
    this.direction = end.direction;
    this.address = end.address;
    this.#links = links;
    this.#owner = owner;
    this.#out = new Pipe(links, owner.peer, end.peer, (frame) => other().#receive(frame));
    this.#channels = new ChannelTable(
      {
        clock: links.clock,
        send: (frame) => this.#send(frame),
        pieces: (bytes) => links.pieces(bytes),
        serves: (protocol) => this.#state === "open" && owner.serves(protocol),
        opened: (channel) => owner.opened(this, channel),
      },
      end.direction === "outbound" ? 1 : 2,
    );
  }

  /**
   * Requests the connection. Resolves with the reason if it is refused.
   *
   * @throws the reason of `signal` if it aborts.
   */
  connect(expected: PeerId | undefined, signal: AbortSignal): Promise<string | undefined> {
    return new Promise((resolve, reject) => {
      const timer = this.#links.clock.after(dialTimeoutMs, () => this.#giveUp(noAnswer));
      const onAbort = (): void => {
        reject(signal.reason);
        this.#giveUp("aborted");
      };
      signal.addEventListener("abort", onAbort, { once: true });
      this.#forgetDial = () => {
        timer.cancel();
        signal.removeEventListener("abort", onAbort);
      };
      this.#answerDial = resolve;
      this.#out.send({ kind: "connect", expected });
    });
  }

  open(protocol: string, options: { readonly signal: AbortSignal }): Promise<Channel> {
    if (this.#state !== "open") return Promise.reject(connectionEnded());
    return this.#channels.open(protocol, options.signal);
  }

  admitted(): void {
    // Peers are served in the same way before and after their admission.
  }

  onClose(closed: () => void): void {
    if (this.#told) closed();
    else this.#onClose.push(closed);
  }

  close(): Promise<void> {
    this.#closing ??= new Promise((resolve) => {
      const timer = this.#links.clock.after(closeTimeoutMs, () => this.abort());
      this.onClose(() => {
        timer.cancel();
        resolve();
      });
      if (this.#state === "new") this.abort();
      if (this.#state !== "open") return;
      this.#state = "closing";
      this.#out.send({ kind: "close" });
    });
    return this.#closing;
  }

  abort(): void {
    if (this.#state === "ended") return;
    this.#cut();
    this.#end();
  }

  /** Simulates that the process of this end is gone: no callback is called here; the other end notices. */
  vanish(): void {
    if (this.#state === "ended") return;
    this.#cut();
    this.#state = "ended";
    this.#told = true;
    this.#onClose = [];
    this.#forgetDial();
    this.#channels.vanish();
  }

  #receive(frame: MemoryFrame): void {
    if (this.#state === "ended") return;
    switch (frame.kind) {
      case "connect":
        return this.#receiveConnect(frame.expected);
      case "accept":
        this.#state = "open";
        return this.#settleDial();
      case "refuse":
        return this.#end(frame.reason);
      case "close":
        this.#out.send({ kind: "closed" });
        return this.#end();
      case "closed":
      case "reset":
        return this.#end();
      default:
        return this.#channels.receive(frame);
    }
  }

  #receiveConnect(expected: PeerId | undefined): void {
    const reason = this.#owner.refusal(expected);
    if (reason !== undefined) {
      this.#state = "ended";
      this.#out.send({ kind: "refuse", reason });
      return;
    }
    this.#state = "open";
    this.#out.send({ kind: "accept" });
    this.#owner.connected(this);
  }

  #send(frame: ChannelFrame): void {
    if (this.#state === "ended") return;
    const lost =
      frame.kind === "data" && this.#links.happens(this.#links.conditions.connectionLoss);
    if (lost) this.abort();
    else this.#out.send(frame);
  }

  #giveUp(reason: string): void {
    if (this.#state !== "new") return;
    this.#cut();
    this.#end(reason);
  }

  /** Drops bytes in flight, and tells the other end if it knows of the connection. */
  #cut(): void {
    const unheard = this.#state === "new" && !this.#out.delivered;
    this.#out.clear();
    if (!unheard) this.#out.send({ kind: "reset" });
  }

  #end(reason = "the connection was lost"): void {
    this.#state = "ended";
    this.#settleDial(reason);
    this.#owner.ended(this);
    this.#channels.end();
    this.#links.clock.soon(() => this.#tell());
  }

  #settleDial(refusal?: string): void {
    this.#forgetDial();
    this.#answerDial(refusal);
  }

  #tell(): void {
    if (this.#told) return;
    this.#told = true;
    const told = this.#onClose;
    this.#onClose = [];
    for (const closed of told) closed();
  }
}

/** The connection of a {@link ChannelTable}, as the table uses it. */
interface ChannelHost extends Omit<ChannelCarrier, "release"> {
  /** True for protocols that are served. */
  serves(protocol: string): boolean;
  /** The other end opened a channel. */
  opened(channel: MemoryChannel): void;
}

/** The channels of one end of a connection. */
class ChannelTable {
  readonly #host: ChannelHost;
  readonly #carrier: ChannelCarrier;
  readonly #channels = new Map<number, MemoryChannel>();
  readonly #opening = new Map<number, (refusal?: MosaikError) => void>();
  #nextId: number;

  /** @param firstId - 1 at one end and 2 at the other, so that their channel ids differ. */
  constructor(host: ChannelHost, firstId: 1 | 2) {
    this.#host = host;
    this.#nextId = firstId;
    this.#carrier = {
      clock: host.clock,
      send: (frame) => host.send(frame),
      pieces: (bytes) => host.pieces(bytes),
      release: (id) => void this.#channels.delete(id),
    };
  }

  /** See {@link Connection.open}. */
  open(protocol: string, signal: AbortSignal): Promise<Channel> {
    if (signal.aborted) return Promise.reject(signal.reason);
    if (this.#channels.size >= channelsMax) return Promise.reject(noCapacity());
    const id = this.#nextId;
    this.#nextId += 2;
    const channel = this.#add(id, protocol);
    return new Promise((resolve, reject) => {
      const onAbort = (): void => {
        this.#opening.delete(id);
        channel.abort();
        reject(signal.reason);
      };
      signal.addEventListener("abort", onAbort, { once: true });
      this.#opening.set(id, (refusal) => {
        signal.removeEventListener("abort", onAbort);
        if (refusal === undefined) resolve(channel);
        else reject(refusal);
      });
      this.#host.send({ kind: "open", channel: id, protocol });
    });
  }

  /** Handles a frame of the other end. Frames of ended channels are ignored. */
  receive(frame: ChannelFrame): void {
    const channel = this.#channels.get(frame.channel);
    switch (frame.kind) {
      case "open":
        return this.#receiveOpen(frame.channel, frame.protocol);
      case "opened":
        return this.#answer(frame.channel);
      case "refuse-open": {
        this.#channels.delete(frame.channel);
        const refusal = frame.code === "OVERLOADED" ? noCapacity() : unsupported(channel);
        return this.#answer(frame.channel, refusal);
      }
      case "data":
        return channel?.receive(frame.bytes);
      case "credit":
        return channel?.receiveCredit(frame.count);
      case "end":
        return channel?.receiveEnd();
      case "abort":
        return channel?.cut();
      default:
        frame satisfies never;
    }
  }

  /** Ends all channels with the connection. */
  end(): void {
    for (const id of [...this.#opening.keys()]) this.#answer(id, connectionEnded());
    for (const channel of [...this.#channels.values()]) channel.cut();
  }

  /** Simulates that the process of this end is gone. */
  vanish(): void {
    for (const channel of this.#channels.values()) channel.vanish();
    this.#channels.clear();
    this.#opening.clear();
  }

  #add(id: number, protocol: string): MemoryChannel {
    const channel = new MemoryChannel(this.#carrier, id, protocol);
    this.#channels.set(id, channel);
    return channel;
  }

  #receiveOpen(id: number, protocol: string): void {
    const refuse = (code: "UNSUPPORTED" | "OVERLOADED"): void =>
      this.#host.send({ kind: "refuse-open", channel: id, code });
    if (!this.#host.serves(protocol)) return refuse("UNSUPPORTED");
    if (this.#channels.size >= channelsMax) return refuse("OVERLOADED");
    this.#host.send({ kind: "opened", channel: id });
    this.#host.opened(this.#add(id, protocol));
  }

  #answer(id: number, refusal?: MosaikError): void {
    const answer = this.#opening.get(id);
    this.#opening.delete(id);
    answer?.(refusal);
  }
}

/** Creates the error of a channel on a connection that has ended. */
function connectionEnded(): MosaikError {
  return new MosaikError("UNAVAILABLE", "the connection is closed", {
    detail: "connection-lost",
    data: { reason: "the connection is closed" },
  });
}

function noCapacity(): MosaikError {
  const message = `the connection has reached its limit of ${channelsMax} channels: close one first`;
  return new MosaikError("OVERLOADED", message, { detail: "no-capacity" });
}

function unsupported(channel: Channel | undefined): MosaikError {
  const protocol = channel?.protocol;
  const message = `the peer does not serve ${protocol}`;
  return new MosaikError("UNSUPPORTED", message, { detail: "protocol", data: { protocol } });
}

/** The connection of a {@link MemoryChannel}, as the channel uses it. */
export interface ChannelCarrier {
  readonly clock: Clock;
  /** Sends a frame to the other end. */
  send(frame: ChannelFrame): void;
  /** Splits received bytes at random, if the conditions say so. */
  pieces(bytes: Uint8Array): readonly Uint8Array[];
  /** Removes a channel that has ended. */
  release(id: number): void;
}

/**
 * The state of one end. `ending` means that this end has sent `end`. `ended` means that the channel
 * is over, but earlier bytes are still delivered. `aborted` means that this end has aborted it.
 */
type State = "open" | "ending" | "ended" | "aborted";

/** One end of a channel of the memory transport. */
export class MemoryChannel implements Channel {
  readonly protocol: string;
  readonly #id: number;
  readonly #carrier: ChannelCarrier;
  #state: State = "open";
  #listener: ChannelListener | undefined;
  /** True once the listener has received the earlier bytes. */
  #flowing = false;
  #waiting: Uint8Array[] = [];
  #drainWaiting = false;
  #endTold = false;
  #untakenBytes = 0;
  #takenBytes = 0;
  #full = false;

  constructor(carrier: ChannelCarrier, id: number, protocol: string) {
    this.#carrier = carrier;
    this.#id = id;
    this.protocol = protocol;
  }

  get full(): boolean {
    return this.#full && this.#state === "open";
  }

  write(bytes: Uint8Array): boolean {
    if (this.#state === "open" && bytes.byteLength > 0) {
      this.#untakenBytes += bytes.byteLength;
      this.#full ||= this.#untakenBytes >= channelWindowBytes;
      this.#carrier.send({ kind: "data", channel: this.#id, bytes });
    }
    return !this.full;
  }

  listen(listener: ChannelListener): void {
    if (this.#listener !== undefined) throw new TypeError("this channel has a listener already");
    this.#listener = listener;
    const nothingWaits = this.#waiting.length === 0 && !this.#drainWaiting && !this.#isOver;
    if (nothingWaits) this.#flowing = true;
    else this.#carrier.clock.soon(() => this.#catchUp(listener));
  }

  end(): void {
    if (this.#state !== "open") return;
    this.#state = "ending";
    this.#carrier.send({ kind: "end", channel: this.#id });
  }

  abort(): void {
    if (this.#isOver) return;
    this.#waiting = [];
    this.#finish("aborted");
    this.#carrier.send({ kind: "abort", channel: this.#id });
  }

  /** Bytes arrived. */
  receive(bytes: Uint8Array): void {
    if (this.#isOver) return;
    if (this.#flowing && this.#listener !== undefined) this.#handOver(bytes, this.#listener);
    else this.#waiting.push(bytes);
  }

  /** The other end has consumed bytes. */
  receiveCredit(count: number): void {
    this.#untakenBytes -= count;
    if (!this.#full || this.#untakenBytes >= channelWindowBytes) return;
    this.#full = false;
    if (this.#state !== "open") return;
    if (this.#flowing) this.#listener?.drained();
    else this.#drainWaiting = true;
  }

  /** The other end has sent everything. */
  receiveEnd(): void {
    if (this.#state === "open") this.#carrier.send({ kind: "end", channel: this.#id });
    this.cut();
  }

  /** Ends the channel because the other end has ended or aborted it, or the connection is lost. */
  cut(): void {
    if (!this.#isOver) this.#finish("ended");
  }

  /** Simulates that the process of this end is gone: no callback is called any more. */
  vanish(): void {
    this.#state = "aborted";
    this.#endTold = true;
    this.#waiting = [];
  }

  get #isOver(): boolean {
    return this.#state === "ended" || this.#state === "aborted";
  }

  #finish(state: State): void {
    this.#state = state;
    this.#carrier.release(this.#id);
    this.#carrier.clock.soon(() => {
      if (this.#flowing) this.#tellEnd();
    });
  }

  /** Delivers the bytes that arrived before there was a listener. */
  #catchUp(listener: ChannelListener): void {
    this.#flowing = true;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const bytes of waiting) this.#handOver(bytes, listener);
    if (this.#drainWaiting && this.#state === "open") listener.drained();
    if (this.#isOver) this.#tellEnd();
  }

  #handOver(bytes: Uint8Array, listener: ChannelListener): void {
    this.#takenBytes += bytes.byteLength;
    if (this.#takenBytes >= channelWindowBytes / 2 && !this.#isOver) {
      this.#carrier.send({ kind: "credit", channel: this.#id, count: this.#takenBytes });
      this.#takenBytes = 0;
    }
    for (const piece of this.#carrier.pieces(bytes)) {
      if (this.#state !== "aborted") listener.received(piece);
    }
  }

  #tellEnd(): void {
    if (this.#endTold) return;
    this.#endTold = true;
    this.#listener?.ended();
  }
}

/** The reason of a dial that has timed out. */
export const noAnswer = "no answer in time";
