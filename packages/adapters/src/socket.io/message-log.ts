import {
  backoffMs,
  cborCodec,
  condition,
  defineEventLog,
  type EventLog,
  type EventLogDefinition,
  encodeHex,
  isMosaikError,
  MosaikError,
  outside,
  type PeerId,
  sleep,
  WatchSource,
  waitAtMost,
} from "mosaik/internal/adapters";
import * as v from "valibot";
import type { StoreNode } from "../stores/open.ts";
import { answerPartBytes, keptBytesMax, logRetryBackoff, unreadBytesMax } from "./config.ts";
import { decodeServerMessage, type ServerMessage } from "./wire.ts";

/** An event of the log. A frame is stored in parts, because it can be larger than an event. */
const Part = v.object({
  peer: v.string(),
  /** A random id of the server, and the number that this server has given to the frame. */
  server: v.string(),
  number: v.number(),
  index: v.number(),
  count: v.number(),
  /** A `mark` is only a place in the log. A `hole` stands for messages that are not in the log. */
  kind: v.picklist(["frame", "mark", "hole"]),
  bytes: v.custom<Uint8Array>((value) => value instanceof Uint8Array),
});
type Part = v.InferOutput<typeof Part>;

/** Names a message of the log. Its server knows the name before the log has given the message an offset. */
export interface MessageName {
  readonly server: string;
  readonly number: number;
}

/** The text of a name. A client keeps it as the "offset" of its last event. */
export function idOf({ server, number }: MessageName): string {
  return `${server}.${number}`;
}

/** A message that is kept in memory. */
export interface KeptMessage extends MessageName, Pick<Part, "kind" | "bytes"> {
  decoded?: ServerMessage;
}

/** Decodes a frame once, however many sessions look at it. */
export function contentOf(message: KeptMessage): ServerMessage | undefined {
  if (message.kind !== "frame") return undefined;
  const { buffer, byteOffset, length } = message.bytes;
  message.decoded ??= decodeServerMessage(Buffer.from(buffer, byteOffset, length));
  return message.decoded;
}

/** The memory that a message takes, roughly. */
function sizeOf(bytes: Uint8Array): number {
  return 256 + bytes.length;
}

interface MessageLogInit {
  readonly node: StoreNode;
  readonly name: string;
  readonly space: string;
  readonly keptMs: number;
  /** Nothing is appended before it resolves. */
  readonly started: Promise<unknown>;
  readonly closed: AbortSignal;
  /** Is called with each new frame of another server. */
  onFrame(frame: Uint8Array, peer: PeerId): void;
  report(error: unknown): void;
}

/**
 * Carries the messages between servers in place of the topic, if connection state recovery is on.
 *
 * Every server follows the whole log, so one offset says which messages of the others it has acted on. It also keeps the
 * recent messages in memory, so that it can replay them to a client and go on with live messages in the same turn.
 */
export class MessageLog {
  readonly server: string;
  /** How often this server has noticed that messages are missing. */
  holes = 0;
  readonly #init: MessageLogInit;
  readonly #definition: EventLogDefinition<Part>;
  #log: EventLog<Part> | undefined;
  #nextNumber = 0;
  /** The parts that are still to be appended, and the loop that appends them. */
  #queue: Part[] = [];
  #appending: Promise<void> | undefined;
  /** The messages of this server that it has not read from the log yet, by their numbers. */
  readonly #unread = new Map<number, KeptMessage>();
  #firstUnread = 0;
  #unreadBytes = 0;
  /** The messages that it has read, by their offsets. None is missing from the offset `#completeFrom` on. */
  readonly #kept = new Map<number, KeptMessage & { atMs: number }>();
  readonly #keptById = new Map<string, KeptMessage>();
  #keptBytes = 0;
  #completeFrom = 0;
  /** The number of the message that is expected from each server, and the parts of it that have been read. */
  readonly #expected = new Map<string, { number: number; parts: Uint8Array[] }>();
  readonly #nextOffset = new WatchSource<number | undefined>(undefined);

  constructor(init: MessageLogInit) {
    const { clock, random, lifecycle } = init.node.data.client.context;
    this.#init = init;
    this.server = encodeHex(random.bytes(6));
    const { name, space } = init;
    const retain = { forMs: init.keptMs, bytes: keptBytesMax };
    this.#definition = defineEventLog(name, { schema: Part, codec: cborCodec, retain, space });
    // A worker that only emits may close its node without closing its server.
    const work = lifecycle.addWork((withinMs) => waitAtMost(clock, withinMs, this.stored()));
    void this.#follow().finally(() => work[Symbol.dispose]());
  }

  /** The offset of the next message to be read. It is `undefined` until this server has read what came before its start. */
  get nextOffset(): number | undefined {
    return this.#nextOffset.value;
  }

  /**
   * Changes when a backup of the log's space is restored. It also changes when the log moves, because the epoch of its
   * new space says nothing about a restore of the former.
   */
  get epoch(): string {
    const { client } = this.#init.node.data;
    return `${client.spaceOf(this.#definition)}/${client.at(this.#definition).epoch.value}`;
  }

  /** The name that the next message will get. */
  get nextName(): MessageName {
    return { server: this.server, number: this.#nextNumber };
  }

  /** Queues a message. It is appended in order and once, even if that has to wait for the end of an outage. */
  append(kind: Part["kind"], bytes: Uint8Array = new Uint8Array()): void {
    const name = this.nextName;
    this.#nextNumber++;
    if (kind === "hole" && this.#queue.at(-1)?.kind === "hole") return;
    if (kind !== "hole" && this.#unreadBytes + sizeOf(bytes) > unreadBytesMax) {
      const message = `a Socket.IO message was dropped, because more than ${unreadBytesMax} bytes would be waiting for the data nodes`;
      this.#init.report(new MosaikError("OVERLOADED", message));
      this.append("hole");
      return;
    }
    this.#unread.set(name.number, { ...name, kind, bytes });
    this.#unreadBytes += sizeOf(bytes);
    const { peer } = this.#init.node.data.client.context;
    const count = Math.max(1, Math.ceil(bytes.length / answerPartBytes));
    for (let index = 0; index < count; index++) {
      const part = bytes.subarray(index * answerPartBytes, (index + 1) * answerPartBytes);
      this.#queue.push({ ...name, peer, index, count, kind, bytes: part });
    }
    // The loop also appends the messages of other callers, so it is no part of a transaction whose callback emits.
    this.#appending ??= outside(() => this.#appendQueue());
  }

  /** Resolves when no message is waiting to be appended. It never rejects. */
  async stored(): Promise<void> {
    await this.#appending;
  }

  /** Resolves when this server has read a message, or has passed the place where it should have been. */
  async untilRead({ server, number }: MessageName, signal: AbortSignal): Promise<void> {
    const isRead = (nextOffset: number | undefined): boolean =>
      nextOffset !== undefined && (this.#expected.get(server)?.number ?? 0) > number;
    await condition(this.#nextOffset, isRead, { signal });
  }

  /** A recent message. */
  find(id: string): KeptMessage | undefined {
    const [server, number] = id.split(".");
    const unread = server === this.server ? this.#unread.get(Number(number)) : undefined;
    return unread ?? this.#keptById.get(id);
  }

  /** The messages from an offset on that this server has acted on, or `undefined` if some may be missing. */
  since(offset: number): KeptMessage[] | undefined {
    if (this.nextOffset === undefined || offset < this.#completeFrom) return undefined;
    const messages: KeptMessage[] = [];
    for (let at = offset; at < this.nextOffset; at++) {
      const message = this.#kept.get(at);
      if (message !== undefined) messages.push(message);
    }
    for (const message of this.#unread.values()) {
      if (message.kind === "hole") return undefined;
      messages.push(message);
    }
    return messages;
  }

  /** Only one batch is on its way at a time, so that a batch which is repeated cannot come after a later batch. */
  async #appendQueue(): Promise<void> {
    await this.#init.started;
    while (this.#queue.length > 0) {
      const events = this.#queue.splice(0).map((value) => ({ value }));
      await this.#retry(async () => {
        this.#log ??= await this.#init.node.open(this.#definition);
        await this.#log.appendMany(events);
      });
    }
    this.#appending = undefined;
  }

  async #follow(): Promise<void> {
    const { node, closed: signal } = this.#init;
    const { client } = node.data;
    const { clock } = client.context;
    const createdMs = clock.monotonic();
    let hasBegun = false;
    await this.#retry(async () => {
      const log = await node.open(this.#definition, { signal });
      const { firstOffset, nextOffset } = await log["~offsets"]({ signal });
      // Older messages are only kept. Clients may have connected since, while the data nodes were out of reach.
      const liveFromMs = client.at(this.#definition).time().now - (clock.monotonic() - createdMs);
      // After a failure, reading the past again could deliver a message twice, or fail again.
      const start = { offset: hasBegun ? nextOffset : firstOffset };
      if (hasBegun) this.append("hole");
      hasBegun = true;
      this.#completeFrom = start.offset;
      if (start.offset === nextOffset) this.#nextOffset.set(nextOffset);
      const onGap = ({ to }: { readonly to: number }): void => {
        if (to <= nextOffset) return this.#forget(to);
        const message = "this Socket.IO server has fallen behind the others, and has missed events";
        throw new MosaikError("EVENTS_MISSED", message);
      };
      try {
        for await (const { value, offset, at } of log.read({ start, signal, onGap })) {
          const atMs = at.getTime();
          const frame = this.#take(value, offset, atMs);
          if (offset + 1 >= nextOffset) this.#nextOffset.set(offset + 1);
          const isLive = offset >= nextOffset || atMs >= liveFromMs;
          if (frame !== undefined && isLive && value.server !== this.server)
            this.#init.onFrame(frame, value.peer as PeerId); // `append` has written it
        }
      } finally {
        this.#nextOffset.set(undefined);
        this.#forget(0);
      }
    });
  }

  /** Takes the next event of the log. If it completes a frame, that frame is returned. */
  #take(part: Part, offset: number, atMs: number): Uint8Array | undefined {
    const { server, number, index, count, kind } = part;
    let expected = this.#expected.get(server);
    if (expected === undefined || expected.number < number) {
      expected = { number, parts: [] };
      this.#expected.set(server, expected);
    }
    // A batch whose outcome was unknown may be in the log twice.
    if (number < expected.number || index < expected.parts.length) return undefined;
    if (index > expected.parts.length) {
      // The retention has removed the first parts of this frame.
      this.#forget(offset + 1);
      return undefined;
    }
    if (expected.parts.push(part.bytes) < count) return undefined;
    const bytes = Buffer.concat(expected.parts);
    this.#expected.set(server, { number: number + 1, parts: [] });
    if (server === this.server) this.#markRead(number);
    if (kind === "hole") {
      this.#forget(offset + 1);
      return undefined;
    }
    const message = { server, number, kind, bytes, atMs };
    this.#kept.set(offset, message);
    this.#keptById.set(idOf(message), message);
    this.#keptBytes += sizeOf(bytes);
    this.#trim(offset, atMs - this.#init.keptMs);
    return kind === "frame" ? bytes : undefined;
  }

  #markRead(number: number): void {
    for (; this.#firstUnread <= number; this.#firstUnread++) {
      const message = this.#unread.get(this.#firstUnread);
      this.#unread.delete(this.#firstUnread);
      if (message !== undefined) this.#unreadBytes -= sizeOf(message.bytes);
    }
  }

  #trim(lastOffset: number, beforeMs: number): void {
    for (; this.#completeFrom <= lastOffset; this.#completeFrom++) {
      const message = this.#kept.get(this.#completeFrom);
      if (message === undefined) continue;
      if (message.atMs >= beforeMs && this.#keptBytes <= keptBytesMax) return;
      this.#kept.delete(this.#completeFrom);
      this.#keptById.delete(idOf(message));
      this.#keptBytes -= sizeOf(message.bytes);
      const expected = this.#expected.get(message.server);
      if (expected?.number === message.number + 1 && expected.parts.length === 0)
        this.#expected.delete(message.server);
    }
  }

  /** Messages before this offset are missing, so no session from before can be restored. */
  #forget(offset: number): void {
    this.holes++;
    this.#kept.clear();
    this.#keptById.clear();
    this.#keptBytes = 0;
    this.#completeFrom = offset;
  }

  /** Repeats some work until it succeeds, or until the server or its node has closed. */
  async #retry(work: () => Promise<void>): Promise<void> {
    const { node, closed, report } = this.#init;
    const { clock, random } = node.data.client.context;
    for (let failures = 1; ; failures++) {
      try {
        return await work();
      } catch (error) {
        if (error === closed.reason || isMosaikError(error, "CLOSED")) return;
        report(error);
        if (closed.aborted) return;
      }
      await sleep(clock, backoffMs(logRetryBackoff, failures, random), closed).catch(() => {});
    }
  }
}
