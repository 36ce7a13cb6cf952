import { setImmediate as nextTurn } from "node:timers/promises";

/** A receiver confirms its messages whenever it has got this many more. */
export const confirmEvery = 256;

/**
 * Backpressure for senders that have none. Redis and NATS disconnect a subscriber that falls too far behind, and
 * Socket.IO buffers without a limit, so the receivers confirm what they have got.
 */
export class Window {
  readonly #size: number;
  readonly #perTurn: number;
  #sent = 0;
  #unconfirmed = 0;
  #wake: () => void = () => {};

  /**
   * @param size - How many messages may be unconfirmed.
   * @param perTurn - How many are sent in one turn of the event loop, which is when the clients write them.
   */
  constructor(size: number, perTurn: number) {
    this.#size = size;
    this.#perTurn = perTurn;
  }

  /** Counts a message that was sent. Returns a promise if the next one must wait. */
  sent(): Promise<void> | undefined {
    this.#unconfirmed++;
    return ++this.#sent % this.#perTurn === 0 ? this.#room() : undefined;
  }

  /** Counts the confirmation of {@link confirmEvery} messages. */
  confirmed(): void {
    this.#unconfirmed -= confirmEvery;
    this.#wake();
  }

  async #room(): Promise<void> {
    await nextTurn();
    while (this.#unconfirmed >= this.#size) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}
