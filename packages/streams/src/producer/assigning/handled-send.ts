import { onAbort } from "@mosaik/primitives/internal";
import type { SendInput } from "../send-errors.ts";

/**
 * A call of `send()` or `sendMany()` that waits until the required groups have handled its items.
 *
 * Invariant: once the call has rejected, no required group assigns any of its items again. The caller
 * will send them again, perhaps from another node, and a copy that stayed here could be handled after
 * later items of its key.
 */
export class HandledSend {
  readonly input: SendInput;
  /** Its encoded items that have been queued, if the producer's state lacks them until the call resolves. */
  readonly itemsBeyondState: Uint8Array[] = [];
  readonly #result = Promise.withResolvers<void>();
  /** The copies of its items that groups have queued and not handled, each with the function that withdraws it. */
  readonly #queued = new Map<object, () => void>();
  /** The number of copies that are not handled, including those of items that still wait for room. */
  #unhandled: number;
  readonly #aborting: Disposable;
  readonly #onSettled: (send: HandledSend) => void;
  #isRejected = false;

  /** `copies` counts each item once for each required group. `signal` must not have aborted yet. */
  constructor(
    input: SendInput,
    copies: number,
    signal: AbortSignal,
    onSettled: (send: HandledSend) => void,
  ) {
    this.input = input;
    this.#unhandled = copies;
    this.#onSettled = onSettled;
    this.#aborting = onAbort(signal, (reason) => this.reject(reason));
  }

  get promise(): Promise<void> {
    return this.#result.promise;
  }

  get isRejected(): boolean {
    return this.#isRejected;
  }

  /** Records that a group has queued its copy of an item. */
  expect(copy: object, withdraw: () => void): void {
    this.#queued.set(copy, withdraw);
  }

  /** Records that a group has handled its copy of an item. */
  confirm(copy: object): void {
    if (!this.#queued.delete(copy)) return; // it was withdrawn
    this.#unhandled--;
    if (this.#unhandled > 0) return;
    this.#end();
    this.#result.resolve();
  }

  reject(error: unknown): void {
    this.withdraw();
    this.#result.reject(error);
  }

  /** Takes the items back, and leaves the call pending. */
  withdraw(): void {
    this.#isRejected = true;
    for (const withdraw of this.#queued.values()) withdraw();
    this.#queued.clear();
    this.#end();
  }

  #end(): void {
    this.#aborting[Symbol.dispose]();
    this.#onSettled(this);
  }
}
