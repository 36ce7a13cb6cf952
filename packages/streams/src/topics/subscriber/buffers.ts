import { type Clock, OncePerTurn } from "@mosaik/primitives";

/** The messages that wait for the reader of one subscription. */
export interface Buffered {
  readonly bytes: number;
  /** Drops the oldest messages until at most `bytes` are left. */
  shrinkTo(bytes: number): void;
  /** Called at the end of each turn in which messages were added or dropped. */
  endTurn(): void;
}

/** Bounds the buffers of all subscriptions of a node together. The largest buffers lose their messages first. */
export class Buffers {
  /** The bytes in all buffers. */
  bytes = 0;
  readonly #bytesMax: number;
  readonly #turnEnd: OncePerTurn;
  readonly #nonEmpty = new Set<Buffered>();
  #touched: Buffered[] = [];

  constructor(clock: Pick<Clock, "soon">, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#turnEnd = new OncePerTurn(clock, () => this.#endTurn());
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
    for (const buffer of touched) if (buffer.bytes > 0) this.#nonEmpty.add(buffer);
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
