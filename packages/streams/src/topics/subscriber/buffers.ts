import type { Clock } from "@mosaik/primitives";
import { OncePerTurn } from "@mosaik/primitives/internal";
import { type EncodedMessage, memoryOfMessage } from "../publisher/overflow.ts";

/** The messages that wait for the reader of one subscription. */
export interface Buffered {
  readonly bytes: number;
  /** Drops the oldest messages until at most `bytes` are left. */
  shrinkTo(bytes: number): void;
  /** Drops the oldest messages until the rest fits into this buffer's own limit. */
  trim(): void;
  /** Called at the end of each turn in which messages were added or dropped. */
  endTurn(): void;
}

/**
 * Bounds the buffers of all subscriptions of a node, each by itself and all together. The largest buffers lose their
 * messages first. The limits apply at the end of a turn, because no reader can run while a burst is being published.
 */
export class Buffers {
  /** The bytes in all buffers. */
  bytes = 0;
  /** The bytes that had to wait in this turn. A message counts once, however many buffers share it. */
  bytesInTurn = 0;
  #newest: EncodedMessage | undefined;
  readonly #bytesMax: number;
  readonly #turnEnd: OncePerTurn;
  readonly #nonEmpty = new Set<Buffered>();
  #touched: Buffered[] = [];

  constructor(clock: Pick<Clock, "soon">, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#turnEnd = new OncePerTurn(clock, () => this.#endTurn());
  }

  /** Adds a message to `bytesInTurn`. */
  countInTurn(message: EncodedMessage): void {
    if (message !== this.#newest) this.bytesInTurn += memoryOfMessage(message);
    this.#newest = message;
  }

  /** Has `endTurn()` of a buffer called when this turn is over. */
  touch(buffer: Buffered): void {
    this.#touched.push(buffer);
    this.#turnEnd.schedule();
  }

  /** Notes that a buffer is empty. */
  forget(buffer: Buffered): void {
    this.#nonEmpty.delete(buffer);
  }

  /** Most messages are read in the turn in which they arrive, so only what is left at its end counts. */
  #endTurn(): void {
    const touched = this.#touched;
    this.#touched = [];
    this.bytesInTurn = 0;
    this.#newest = undefined;
    for (const buffer of touched) {
      buffer.trim();
      if (buffer.bytes > 0) this.#nonEmpty.add(buffer);
    }
    if (this.bytes > this.#bytesMax) this.#shrink();
    for (const buffer of touched) buffer.endTurn();
  }

  /** Frees a quarter of the limit at once, so that the buffers are not sorted in every turn. */
  #shrink(): void {
    const smallestFirst = [...this.#nonEmpty].sort((one, other) => one.bytes - other.bytes);
    let left = this.#bytesMax * 0.75;
    for (const [at, buffer] of smallestFirst.entries()) {
      buffer.shrinkTo(left / (smallestFirst.length - at));
      left -= buffer.bytes;
    }
  }
}
