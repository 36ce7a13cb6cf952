import { delayedBytesMax } from "./config.ts";

interface Delayed {
  readonly bytes: number;
  readonly send: () => void;
  isDue: boolean;
}

/** Keeps a server's messages in order if one of them has to wait. Usually none does, and they are sent at once. */
export class FrameOutbox {
  readonly #delayed: Delayed[] = [];
  readonly #onOverflow: () => void;
  #bytes = 0;

  constructor(onOverflow: () => void) {
    this.#onOverflow = onOverflow;
  }

  /** Calls `send` after the messages before it, and after `notBefore`, which must not reject. */
  add(bytes: number, send: () => void, notBefore?: Promise<unknown>): void {
    if (notBefore === undefined && this.#delayed.length === 0) return send();
    const message: Delayed = { bytes, send, isDue: notBefore === undefined };
    this.#delayed.push(message);
    this.#bytes += bytes;
    void notBefore?.then(() => {
      message.isDue = true;
      this.#sendDue();
    });
    // Sending early risks a race with a join, whereas dropping would lose a message for certain.
    if (this.#bytes > delayedBytesMax) {
      this.#onOverflow();
      this.flush();
    }
  }

  /** Sends everything now. */
  flush(): void {
    for (const message of this.#delayed) message.isDue = true;
    this.#sendDue();
  }

  #sendDue(): void {
    for (let first = this.#delayed[0]; first?.isDue; first = this.#delayed[0]) {
      this.#delayed.shift();
      this.#bytes -= first.bytes;
      first.send();
    }
  }
}
