import type { Clock } from "@mosaik/primitives";
import { BufferPool, OncePerTurn, type SharedBuffer } from "@mosaik/primitives/internal";
import { frameHeaderBytes, itemCost, SendCredit } from "@mosaik/transport/internal";
import { batchSizes, bufferedOverheadBytes, windowBytes } from "../config.ts";
import { messageFrameBytesMax, writeMessageFrame } from "../frames.ts";
import { type LinkMessage, type TopicLink, TopicProtocol } from "../wire.ts";

/** The frames of consecutive messages. */
interface OutgoingBatch {
  readonly buffer: SharedBuffer;
  length: number;
  /** The credit that the frames need. */
  cost: number;
}

/** A protocol message that must keep its place among the batches. */
interface OrderedMessage {
  readonly message: LinkMessage;
  readonly bytes: number;
}

const pool = new BufferPool(batchSizes);

/**
 * What waits to be sent over one link, in order. Messages are copied into a batch, which is sent when it is full or at
 * the end of the turn, as far as the subscriber's credit allows. Its owner bounds it.
 */
export class LinkOutbox {
  readonly #link: TopicLink;
  readonly #total: { bytes: number };
  readonly #credit = new SendCredit(windowBytes);
  readonly #turnEnd: OncePerTurn;
  readonly #onFlush: () => void;
  readonly #waiting: (OutgoingBatch | OrderedMessage)[] = [];
  /** The last of `#waiting`, while it takes further messages. */
  #open: OutgoingBatch | undefined;
  #bytes = 0;
  #noticeBytes = 0;

  /** `total` counts the bytes of all outboxes of the node. `onFlush` is called after each `flush()`. */
  constructor(
    link: TopicLink,
    clock: Pick<Clock, "soon">,
    total: { bytes: number },
    onFlush: () => void,
  ) {
    this.#link = link;
    this.#total = total;
    this.#onFlush = onFlush;
    this.#turnEnd = new OncePerTurn(clock, () => this.flush());
  }

  /** The memory that the waiting batches and notices take, in bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The part of `bytes` that notices take. */
  get noticeBytes(): number {
    return this.#noticeBytes;
  }

  /** Copies a message into the queue. */
  write(subject: string, value: Uint8Array): void {
    const needed = messageFrameBytesMax(subject, value);
    let batch = this.#open;
    if (batch === undefined || batch.length + needed > batch.buffer.bytes.byteLength) {
      batch = this.#nextBatch(needed);
    }
    const payloadBytes = writeMessageFrame(batch.buffer.bytes, batch.length, subject, value);
    batch.length += frameHeaderBytes + payloadBytes;
    batch.cost += itemCost(payloadBytes);
  }

  /** Sends a protocol message after everything that waits. */
  notify(message: LinkMessage): void {
    const bytes = TopicProtocol.message.encode(message).byteLength + bufferedOverheadBytes;
    this.#noticeBytes += bytes;
    this.#open = undefined;
    this.#waiting.push({ message, bytes });
    this.#count(bytes);
    this.#turnEnd.schedule();
  }

  /** Takes credit that the subscriber has returned. False if it returned more than it was sent. */
  addCredit(cost: number): boolean {
    if (!this.#credit.restore(cost)) return false;
    this.flush();
    return true;
  }

  /** Sends as much as the credit and the link allow. */
  flush(): void {
    this.#send();
    if (!this.#link.closed) this.#onFlush();
  }

  /** Drops everything that waits. */
  clear(): void {
    this.#waiting.length = 0;
    this.#open = undefined;
    this.#count(-this.#bytes);
  }

  #nextBatch(needed: number): OutgoingBatch {
    const isBusy = this.#open !== undefined;
    const buffer = pool.take(isBusy ? Math.max(needed, pool.largestBytes) : needed);
    // The full batch leaves at once, so that the subscriber works while this turn goes on.
    if (isBusy) this.#send();
    this.#open = { buffer, length: 0, cost: 0 };
    this.#waiting.push(this.#open);
    this.#count(buffer.bytes.byteLength);
    this.#turnEnd.schedule();
    return this.#open;
  }

  #send(): void {
    const link = this.#link;
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (link.full || ("cost" in next && !this.#credit.allowsOne(next.cost))) break;
      this.#waiting.shift();
      if (next === this.#open) this.#open = undefined;
      if ("message" in next) {
        this.#noticeBytes -= next.bytes;
        this.#count(-next.bytes);
        link.send(next.message);
        continue;
      }
      const { bytes, release } = next.buffer;
      this.#count(-bytes.byteLength);
      this.#credit.spend(next.cost);
      link.sendData(bytes.subarray(0, next.length), release);
    }
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#total.bytes += bytes;
  }
}
