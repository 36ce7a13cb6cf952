import { MosaikError } from "@mosaik/primitives";
import { formatBytes } from "@mosaik/primitives/internal";
import { bufferedOverheadBytes } from "../config.ts";

/** An encoded message. */
export interface EncodedMessage {
  readonly subject: string;
  readonly bytes: Uint8Array;
}

/** A message in the {@link Overflow}. */
export interface WaitingMessage extends EncodedMessage {
  /** The number of lists in which it waits. */
  holders: number;
}

/**
 * The messages of one publisher that wait for its first subscribers, or for room in the queue of a link. Each is copied
 * and counted once, however many links it waits for.
 */
export class Overflow {
  readonly #total: { bytes: number };
  #bytes = 0;

  /** `total` counts the bytes of all overflows of the node. */
  constructor(total: { bytes: number }) {
    this.#total = total;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Copies a message. Its holders must release it. */
  add(subject: string, bytes: Uint8Array): WaitingMessage {
    const message = { subject, bytes: new Uint8Array(bytes), holders: 0 };
    this.#count(memoryOfMessage(message));
    return message;
  }

  release(message: WaitingMessage): void {
    if (--message.holders === 0) this.#count(-memoryOfMessage(message));
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#total.bytes += bytes;
  }
}

/** The memory that a message takes while it waits as an object, in bytes. */
export function memoryOfMessage({ subject, bytes }: EncodedMessage): number {
  return subject.length + bytes.byteLength + bufferedOverheadBytes;
}

/** The error of a message for which there is no room to wait. */
export function burstTooLarge(topic: string, burstBytes: number): MosaikError {
  const message = `the message was not published to the topic "${topic}", because ${formatBytes(burstBytes)} of earlier messages still wait for their subscribers: await each publish, publish in smaller bursts, or raise tuning.topics.burstBytes`;
  return new MosaikError("OVERLOADED", message);
}
