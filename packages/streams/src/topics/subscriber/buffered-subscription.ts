import type { PeerId } from "@mosaik/primitives";
import { bufferBytesDefault } from "../config.ts";
import type { TopicFormat } from "../define-topic.ts";
import { memoryOfMessage } from "../publisher/overflow.ts";
import type { Buffered, Buffers } from "./buffers.ts";
import type { Incoming, TopicGap } from "./incoming.ts";
import type { Subscriber } from "./subscriber.ts";
import { BaseSubscription, type TopicMessage, type TopicSubscribeOptions } from "./subscription.ts";

/** A message in a buffer, which is a linked list. */
interface BufferedMessage {
  readonly message: Incoming;
  /** How many messages were missed just before this one. */
  readonly missed: number;
  next: BufferedMessage | undefined;
}

type NextMessage<Value> = IteratorResult<TopicMessage<Value>, undefined>;
type MessageCallback<Value> = (result: NextMessage<Value>) => void;

/** A subscription whose messages wait, still encoded, until `for await` takes them. */
export class BufferedSubscription<Value> extends BaseSubscription<Value> implements Buffered {
  readonly #buffers: Buffers;
  readonly #bytesMax: number;
  #bytes = 0;
  #oldest: BufferedMessage | undefined;
  #newest: BufferedMessage | undefined;
  /** The oldest waiting message that arrived in this turn. */
  #firstOfTurn: BufferedMessage | undefined;
  #isTouched = false;
  /** The messages that were missed before the oldest waiting message, and after the newest. */
  #missedAtFront = 0;
  #missedAtBack = 0;
  /** How many messages of each publisher were dropped in this turn. They are reported together at its end. */
  #dropped: Map<PeerId, number> | undefined;
  /** The first call of `next()` that waits for a message. There is hardly ever another, so it needs no array. */
  #reader: MessageCallback<Value> | undefined;
  #laterReaders: MessageCallback<Value>[] | undefined;

  constructor(
    subscriber: Subscriber,
    format: TopicFormat<Value>,
    pattern: string,
    options: TopicSubscribeOptions<Value>,
    buffers: Buffers,
  ) {
    super(subscriber, format, pattern, options);
    this.#buffers = buffers;
    this.#bytesMax = options.bufferBytes ?? bufferBytesDefault;
  }

  get bytes(): number {
    return this.#bytes;
  }

  receive(message: Incoming): void {
    if (!this.wants(message)) return;
    const waiting: BufferedMessage = { message, missed: this.#missedAtBack, next: undefined };
    this.#missedAtBack = 0;
    if (this.#newest === undefined) this.#oldest = waiting;
    else this.#newest.next = waiting;
    this.#newest = waiting;
    this.#firstOfTurn ??= waiting;
    this.#add(memoryOfMessage(message));
    if (this.#reader === undefined) {
      this.#buffers.countInTurn(message);
      return this.#touch();
    }
    const value = this.#take();
    if (value !== undefined) this.#answer({ done: false, value });
  }

  miss(loss: TopicGap): void {
    if (this.isClosed) return;
    this.#missedAtBack += this.count(loss.count);
    this.report(loss);
  }

  shrinkTo(bytes: number): void {
    while (this.#bytes > bytes) {
      const publisher = this.#shift()?.publisher;
      if (publisher === undefined) return;
      this.#missedAtFront += this.count(1);
      this.#dropped ??= new Map();
      this.#dropped.set(publisher, (this.#dropped.get(publisher) ?? 0) + 1);
      this.#touch();
    }
  }

  trim(): void {
    if (this.#newest === undefined) return;
    // A message that is larger than the whole buffer is kept too, alone.
    this.shrinkTo(Math.max(this.#bytesMax, memoryOfMessage(this.#newest.message)));
  }

  endTurn(): void {
    const dropped = this.#dropped ?? [];
    for (let each = this.#firstOfTurn; each !== undefined; each = each.next) each.message.compact();
    this.#firstOfTurn = undefined;
    this.#dropped = undefined;
    this.#isTouched = false;
    for (const [publisher, count] of dropped) {
      this.report({ count, reason: "buffer-full", publisher });
    }
  }

  override end(): void {
    super.end();
    while (this.#reader !== undefined) this.#answer({ done: true, value: undefined });
  }

  override async close(): Promise<void> {
    this.end();
    while (this.#oldest !== undefined) this.#shift();
  }

  /** The subscription is its own iterator, which saves memory when very many are read. */
  [Symbol.asyncIterator](): AsyncIterator<TopicMessage<Value>, undefined> {
    return this;
  }

  async return(): Promise<NextMessage<Value>> {
    await this.close();
    return { done: true, value: undefined };
  }

  next(): Promise<NextMessage<Value>> {
    const value = this.#take();
    if (value !== undefined) return Promise.resolve({ done: false, value });
    if (this.isClosed) return Promise.resolve({ done: true, value: undefined });
    return new Promise((resolve) => {
      if (this.#reader === undefined) this.#reader = resolve;
      else if (this.#laterReaders === undefined) this.#laterReaders = [resolve];
      else this.#laterReaders.push(resolve);
    });
  }

  #answer(result: NextMessage<Value>): void {
    this.#reader?.(result);
    this.#reader = this.#laterReaders?.shift();
  }

  /** Removes and decodes the oldest message that is readable. */
  #take(): TopicMessage<Value> | undefined {
    for (let incoming = this.#shift(); incoming !== undefined; incoming = this.#shift()) {
      const message = this.read(incoming, this.#missedAtFront);
      this.#missedAtFront = message === undefined ? this.#missedAtFront + 1 : 0;
      if (message !== undefined) return message;
    }
    return undefined;
  }

  #shift(): Incoming | undefined {
    const waiting = this.#oldest;
    if (waiting === undefined) return undefined;
    this.#oldest = waiting.next;
    if (waiting === this.#firstOfTurn) this.#firstOfTurn = waiting.next;
    if (waiting === this.#newest) {
      this.#newest = undefined;
      this.#buffers.forget(this);
    }
    this.#missedAtFront += waiting.missed;
    this.#add(-memoryOfMessage(waiting.message));
    return waiting.message;
  }

  #add(bytes: number): void {
    this.#bytes += bytes;
    this.#buffers.bytes += bytes;
  }

  #touch(): void {
    if (!this.#isTouched) this.#buffers.touch(this);
    this.#isTouched = true;
  }
}
