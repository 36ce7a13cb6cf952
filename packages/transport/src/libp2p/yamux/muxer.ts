import type { TLSSocket } from "node:tls";
import {
  type MessageStream,
  MuxerClosedError,
  type StreamMuxerFactory,
  TooManyOutboundProtocolStreamsError,
} from "@libp2p/interface";
import { AbstractStreamMuxer } from "@libp2p/utils";
import { yamux } from "@libp2p/yamux";
import { countRead, systemClock } from "@mosaik/primitives/system";
import type { Uint8ArrayList } from "uint8arraylist";
import { freeRead } from "../../read-buffers.ts";
import { tlsSocketOf } from "../connecting/tls.ts";
import type { MuxerLimits } from "../node.ts";
import {
  BacklogLimit,
  flags,
  frameTypes,
  type OutgoingFrame,
  YamuxReader,
  YamuxWriter,
} from "./frames.ts";
import { YamuxStream } from "./stream.ts";

/**
 * Yamux 1.0 for Node.js. On a TLS socket, it uses our own implementation, which needs few copies,
 * frames and events. Other connections, and browsers, use `@libp2p/yamux`. Both speak the same
 * protocol.
 */
export function socketYamux(limits: MuxerLimits): () => StreamMuxerFactory {
  return () => {
    const plain = yamux(limits)();
    return {
      protocol: plain.protocol,
      createStreamMuxer: (connection) => {
        const socket = tlsSocketOf(connection);
        if (socket === undefined) return plain.createStreamMuxer(connection);
        return new YamuxMuxer(connection, socket, limits);
      },
    };
  };
}

/**
 * Answers to pings and to refused streams that may wait while the socket is full. A peer that provokes
 * more and does not read them would fill the memory.
 */
const answersMax = 1_024;

/** The reasons of a frame that ends the session. */
const goAwayReasons = { done: 0, violation: 1, internal: 2 } as const;

/** A session of yamux over a TLS socket. */
class YamuxMuxer extends AbstractStreamMuxer<YamuxStream> {
  readonly #limits: MuxerLimits;
  readonly #socket: TLSSocket;
  readonly #writer: YamuxWriter;
  readonly #reader: YamuxReader;
  readonly #backlog = new BacklogLimit(systemClock);
  readonly #byNumber = new Map<number, YamuxStream>();
  readonly #isClient: boolean;
  #nextNumber: number;
  /** Streams that have more to send than the socket took. */
  readonly #waiting = new Set<YamuxStream>();
  #counts = { inbound: 0, outbound: 0 };
  #answers = 0;
  #isLeaving = false;
  /** The stream of the data frame that is being read, and the flags of that frame. */
  #target: YamuxStream | undefined;
  #targetFlags = 0;

  constructor(connection: MessageStream, socket: TLSSocket, limits: MuxerLimits) {
    super(connection, { ...limits, protocol: "/yamux/1.0.0", name: "yamux" });
    this.#limits = limits;
    this.#socket = socket;
    this.#writer = new YamuxWriter(socket);
    this.#isClient = connection.direction === "outbound";
    this.#nextNumber = this.#isClient ? 1 : 2;
    this.#reader = new YamuxReader({
      header: (type, flag, stream, length) => this.#header(type, flag, stream, length),
      data: (part, isLast) => this.#data(part, isLast),
      unknownVersion: (version) => this.#violated(`unknown version ${version}: expected 0`),
    });
    socket.removeAllListeners("drain");
    socket.on("drain", () => this.#drained());
    readSocket(socket, (chunk) => {
      countRead(chunk.byteLength);
      // Bytes that arrived before this muxer existed must be read first.
      if (connection.readBufferLength === 0) return this.onData(chunk);
      connection.push(chunk);
      return false;
    });
  }

  isFullFor(stream: YamuxStream): boolean {
    const isFull = this.#isFull;
    if (isFull) this.#waiting.add(stream);
    return isFull;
  }

  get #isFull(): boolean {
    return this.#backlog.isReachedBy(this.#socket.writableLength);
  }

  /** Notifies only the streams that are waiting, because there may be a thousand streams. */
  #drained(): void {
    this.#backlog.drained();
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const stream of waiting) stream.onMuxerDrain();
  }

  write(frame: OutgoingFrame): void {
    this.#writer.frame(frame);
  }

  /** Reads bytes from the connection. Returns true if they are no longer needed. */
  override onData(data: Uint8Array | Uint8ArrayList): boolean {
    if (data instanceof Uint8Array) return this.#reader.push(data);
    for (const chunk of data) this.#reader.push(chunk);
    return false;
  }

  override onCreateStream(): YamuxStream {
    if (this.#isLeaving) throw new MuxerClosedError("the connection is closing");
    if (this.#counts.outbound >= this.#limits.maxOutboundStreams) {
      throw new TooManyOutboundProtocolStreamsError("the connection has too many streams");
    }
    const stream = this.#create(this.#nextNumber, "outbound");
    this.#nextNumber += 2;
    queueMicrotask(() => stream.open()); // unless it sends something before
    return stream;
  }

  override async close(options?: { readonly signal?: AbortSignal }): Promise<void> {
    if (this.status !== "open") return;
    await super.close(options);
    this.#leave(goAwayReasons.done);
  }

  override abort(error: Error): void {
    this.#end(error, goAwayReasons.internal);
  }

  #end(error: Error, reason: number): void {
    if (this.status !== "open") return;
    super.abort(error);
    this.#leave(reason);
  }

  #leave(reason: number): void {
    this.#isLeaving = true;
    this.write({ type: frameTypes.goAway, stream: 0, length: reason });
    this.#writer.flush(); // the socket may be closed in this turn
  }

  /** The peer violated the protocol: all streams are reset, and the connection ends. */
  #violated(what: string): void {
    const error = new Error(`the peer violated the yamux protocol: ${what}`);
    this.#reader.stop();
    this.#end(error, goAwayReasons.violation);
    this.maConn.abort(error);
  }

  #create(number: number, direction: "inbound" | "outbound"): YamuxStream {
    const stream = new YamuxStream({
      ...this.#limits.streamOptions,
      owner: this,
      number,
      direction,
      log: this.log.newScope(`${direction}:${number}`),
    });
    this.#byNumber.set(number, stream);
    this.#counts[direction]++;
    const closed = (): void => {
      this.#byNumber.delete(number);
      this.#waiting.delete(stream);
      this.#counts[direction]--;
      if (this.#target === stream) this.#target = undefined;
    };
    stream.addEventListener("close", closed, { once: true });
    return stream;
  }

  #header(type: number, flag: number, number: number, length: number): void {
    if (number === 0) return this.#sessionFrame(type, flag, length);
    if (type > frameTypes.windowUpdate) return this.#violated(`type ${type} for a stream`);
    if ((flag & flags.syn) !== 0 && !this.#opened(number)) return;
    const stream = this.#byNumber.get(number);
    if (type === frameTypes.windowUpdate) {
      if (length > 0) stream?.widened(length);
      return stream?.flagged(flag);
    }
    // Data for a stream that has just closed is skipped.
    this.#target = stream;
    this.#targetFlags = flag;
    if (stream?.expect(length) === false) return this.#violated("more data than the window allows");
    if (length === 0) stream?.flagged(flag);
  }

  #data(part: Uint8Array, isLast: boolean): boolean {
    const isRead = this.#target?.received(part) ?? true;
    if (isLast && this.#targetFlags !== 0) this.#target?.flagged(this.#targetFlags);
    return isRead;
  }

  #sessionFrame(type: number, flag: number, length: number): void {
    if (type === frameTypes.ping) {
      if ((flag & flags.syn) !== 0) {
        this.#answer({ type: frameTypes.ping, flags: flags.ack, stream: 0, length });
      }
    } else if (type === frameTypes.goAway) {
      this.#isLeaving = true;
      if (length === goAwayReasons.done) this.onTransportClosed();
      else this.abort(new Error(`the peer ended the session with reason ${length}`));
    } else this.#violated(`type ${type} without a stream`);
  }

  /** Handles a stream that the other end opens. Returns `false` if that ends the session. */
  #opened(number: number): boolean {
    if (this.#isClient === (number % 2 === 1)) {
      this.#violated(`stream ${number} has a number of this end`);
      return false;
    }
    if (this.#byNumber.has(number)) return true;
    const isAccepted = !this.#isLeaving && this.#counts.inbound < this.#limits.maxInboundStreams;
    if (isAccepted) this.onRemoteStream(this.#create(number, "inbound"));
    else this.#answer({ type: frameTypes.windowUpdate, flags: flags.rst, stream: number });
    return true;
  }

  #answer(frame: OutgoingFrame): void {
    this.#answers = this.#isFull ? this.#answers + 1 : 0;
    if (this.#answers > answersMax) return this.#violated("answers are not read");
    this.write(frame);
  }
}

/**
 * Reads a socket directly, instead of through its `data` listeners. Node.js handles pass what they
 * read to `push`. Intercepting it there bypasses the queue, the events and the ticks of a stream,
 * which cost a fifth of the work of a fast reader. Data that still arrives as an event is read too.
 * If `read` returns true, the chunk is no longer needed and its memory is freed.
 */
export function readSocket(socket: TLSSocket, read: (chunk: Uint8Array) => boolean): void {
  const push = socket.push.bind(socket);
  socket.removeAllListeners("data");
  socket.on("data", read);
  socket.push = (chunk: Uint8Array | null, encoding?: BufferEncoding): boolean => {
    const isFlowing = socket.readableFlowing === true && socket.readableLength === 0;
    if (chunk === null || !isFlowing) return push(chunk, encoding);
    if (read(chunk)) freeRead(chunk);
    return true;
  };
}
