import { type Clock, MosaikError } from "@mosaik/primitives";
import { CallFailures } from "../../client/transaction/call-failures.ts";
import type { Transaction } from "../../client/transaction/transaction.ts";

/**
 * The transactions of one call of a handler, or of the function of a step. That call is over only when they are, whether
 * or not it has awaited them. It fails if one of them has failed without its knowledge.
 */
export class RunWrites {
  readonly #clock: Clock;
  readonly #failures = new CallFailures();
  readonly #pending = new Set<Promise<void>>();
  #hasEnded = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a transaction is under way. */
  get isBusy(): boolean {
    return this.#pending.size > 0;
  }

  /** Whether {@link finish} has stopped waiting, so that a further transaction has to be refused. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Follows a transaction, and returns the promise to give to the handler. */
  add<Value>(write: Promise<Value>): Promise<Value> {
    return this.#failures.watch(this.#follow(write));
  }

  /** It is the only listener of the transaction, so that a callback of another transaction can be seen to wait for it. */
  async #follow<Value>(write: Promise<Value>): Promise<Value> {
    const ended = Promise.withResolvers<void>();
    this.#pending.add(ended.promise);
    void ended.promise.then(() => this.#pending.delete(ended.promise));
    try {
      return await write;
    } finally {
      ended.resolve();
    }
  }

  /** Notes that the handler has returned or thrown, so that it cannot handle any further failure. */
  handlerEnded(): void {
    this.#failures.callbackReturned();
  }

  /** Waits for the transactions, including those that their continuations begin at once. It never rejects. */
  async settled(): Promise<void> {
    while (this.isBusy) {
      await Promise.all(this.#pending);
      await new Promise<void>((resolve) => this.#clock.soon(resolve));
    }
  }

  /** Call it when the handler has returned or thrown. @throws the first error that the handler has not handled. */
  async finish(): Promise<void> {
    this.handlerEnded();
    while (this.isBusy) await this.settled();
    this.#hasEnded = true;
    this.#failures.throwIfUnhandled();
  }
}

/** The error of a transaction that begins when its run or its step is over. */
export function lateWrite(method: string, owner: "handler" | "step"): MosaikError {
  const message =
    `${method} was called after its ${owner} had ended, so nothing was written; ` +
    `await the code that calls it before the ${owner} returns`;
  return new MosaikError("LEASE_LOST", message);
}

/** Wraps the callback of a transaction, so that nothing is committed once the signal of its run has aborted. */
export function unlessAborted<Value>(
  signal: AbortSignal,
  callback: (tx: Transaction) => Value | PromiseLike<Value>,
): (tx: Transaction) => Promise<Value> {
  return async (tx) => {
    signal.throwIfAborted();
    const value = await callback(tx);
    // After a timeout the fence still passes, until the data nodes have heard of the failure.
    signal.throwIfAborted();
    return value;
  };
}
