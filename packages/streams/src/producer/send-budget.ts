import type { Space } from "../items/outgoing-queue.ts";

/**
 * Budget of items and bytes that a producer may still accept. It is limited per turn of the event loop
 * and by the space in the send queues.
 *
 * Invariants:
 * 1. A turn exceeds its limits by at most the item that reaches them.
 * 2. Between two calls of {@link SendBudget.limitTo} the space is exceeded by at most one item.
 */
export class SendBudget {
  /** True if the last turn had one item. */
  isSparse = true;
  readonly #turn: Space;
  #turnItems: number;
  #turnBytes: number;
  #items = 0;
  #bytes = 0;

  /** @param turn - The limits for one turn of the event loop. */
  constructor(turn: Space) {
    this.#turn = turn;
    this.#turnItems = turn.itemsLeft;
    this.#turnBytes = turn.bytesLeft;
    this.limitTo(turn);
  }

  get isLeft(): boolean {
    return this.#items > 0 && this.#bytes > 0;
  }

  /** Uses the budget for one item. Returns {@link isLeft}. */
  spend(bytes: number): boolean {
    this.#turnItems--;
    this.#turnBytes -= bytes;
    this.#items--;
    this.#bytes -= bytes;
    return this.isLeft;
  }

  /** Starts a new turn. Call {@link limitTo} afterwards. */
  startTurn(): void {
    this.isSparse = this.#turn.itemsLeft - this.#turnItems === 1;
    this.#turnItems = this.#turn.itemsLeft;
    this.#turnBytes = this.#turn.bytesLeft;
  }

  /** Limits the rest of the turn's budget to the space in the send queues. */
  limitTo(space: Space): void {
    this.#items = Math.min(this.#turnItems, space.itemsLeft);
    this.#bytes = Math.min(this.#turnBytes, space.bytesLeft);
  }
}
