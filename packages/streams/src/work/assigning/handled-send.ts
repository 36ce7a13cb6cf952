import { onAbort } from "@mosaik/primitives/internal";

/**
 * A call of `send()` that waits until the required groups have handled its item.
 *
 * Invariant: once the call has rejected, no required group assigns the item again. The caller will
 * send it again, perhaps from another node, and a copy that stayed here could be handled after later
 * items of its key.
 */
export class HandledSend {
  /** The item as the application has passed it. */
  readonly item: unknown;
  readonly #result = Promise.withResolvers<void>();
  /** The groups that have the item and have not handled it, each with the function that withdraws it. */
  readonly #groups = new Map<object, () => void>();
  readonly #aborting: Disposable;
  readonly #onSettled: (send: HandledSend) => void;
  #isRejected = false;

  /** `signal` must not have aborted yet. */
  constructor(item: unknown, signal: AbortSignal, onSettled: (send: HandledSend) => void) {
    this.item = item;
    this.#onSettled = onSettled;
    this.#aborting = onAbort(signal, (reason) => this.reject(reason));
  }

  get promise(): Promise<void> {
    return this.#result.promise;
  }

  get isRejected(): boolean {
    return this.#isRejected;
  }

  /** Records that a group has queued the item. All groups do so before any of them assigns it. */
  expect(group: object, withdraw: () => void): void {
    this.#groups.set(group, withdraw);
  }

  /** Records that a group has handled the item. */
  confirm(group: object): void {
    if (!this.#groups.delete(group) || this.#groups.size > 0) return;
    this.#end();
    this.#result.resolve();
  }

  reject(error: unknown): void {
    this.#isRejected = true;
    for (const withdraw of this.#groups.values()) withdraw();
    this.#groups.clear();
    this.#end();
    this.#result.reject(error);
  }

  #end(): void {
    this.#aborting[Symbol.dispose]();
    this.#onSettled(this);
  }
}
