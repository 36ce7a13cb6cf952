import { AmbientScope, onAbort } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { limitIn } from "../../engine/bounds.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import { isOfApplication, type WaitOptions } from "../requests.ts";
import { awaitAsCallback, isAwaitedByCallback } from "./callback-frame.ts";

// A write through a handle of `node.open` is no part of the transaction whose callback makes it, so the callback may not
// wait for one. The asynchronous context only says which writes to check, because shared queues and batches run the
// writes of other requests in it too.

/** One run of a callback. Timers and sockets inherit it and may live long, so it loses its reference when the run ends. */
interface CallbackScope {
  owner: StrayWrites | undefined;
}

const scopes = /* @__PURE__ */ new AmbientScope<CallbackScope>();

/** Options of a plain write. */
export interface PlainWriteOptions extends WaitOptions {
  /**
   * If true, the callback of a transaction may wait for this write. It is for the writes that fill a cache, which would
   * otherwise fail only when the cache is cold.
   */
  readonly mayFillCache?: boolean | undefined;
}

/** Refuses the plain writes of a client for which the callback of one of its transactions waits, and warns of the others. */
export class StrayWrites {
  readonly #context: Pick<ServiceContext, "clock" | "log">;
  #hasWarned = false;

  constructor(context: Pick<ServiceContext, "clock" | "log">) {
    this.#context = context;
  }

  /**
   * Calls the callback of a transaction, and watches for writes until its result has settled. The promise settles with
   * that result, or earlier with the reason of the signal.
   */
  watch<Value>(callback: () => Value | PromiseLike<Value>, signal: AbortSignal): Promise<Value> {
    const scope: CallbackScope = { owner: this };
    // A further `then` or `await` would delay the moment from which a failed call counts as one that the callback could
    // not handle. A second listener on the result would hide that the callback is waiting.
    return new Promise((resolve, reject) => {
      const listening = onAbort(signal, reject);
      const endWith =
        <Outcome>(settle: (outcome: Outcome) => void) =>
        (outcome: Outcome): void => {
          scope.owner = undefined;
          listening[Symbol.dispose]();
          settle(outcome);
        };
      try {
        const running = Promise.resolve(scopes.run(scope, callback));
        void awaitAsCallback(running.then(endWith(resolve), endWith(reject)));
      } catch (error) {
        endWith(reject)(error);
      }
    });
  }

  /** True if a write to this collection would now be made in the context of a callback. */
  suspects(collection: CollectionRef): boolean {
    // Locks and the like have no handle in a transaction.
    return scopes.current?.owner === this && isOfApplication(collection);
  }

  /**
   * Call it when the application begins a plain write. It returns a check if the write may have to be refused. The
   * write then takes its place among the others as usual, but must not take effect while the check is pending.
   */
  begin(collection: CollectionRef, options: PlainWriteOptions | undefined): WriteCheck | undefined {
    if (!this.suspects(collection)) return undefined;
    const allowed = (): void => this.#warn(collection);
    const isCache = collection.kind === "map" && limitIn(collection.bounds)?.evicts === true;
    if (!isCache && !options?.mayFillCache)
      return new WriteCheck(this.#context, collection, options?.signal, allowed);
    allowed();
    return undefined;
  }

  #warn({ name }: CollectionRef): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#context.log.warn(
      `"${name}" was written through a handle from node.open() inside the callback of a transaction. That write ` +
        "is not part of the transaction: it is repeated if the callback runs again, and it stays if the transaction fails. " +
        "Use tx.open(), unless you intend that. This node does not warn of further such writes",
      { collection: name },
    );
  }
}

/** Finds out whether the callback of a transaction waits for one write. That takes until the end of the turn. */
export class WriteCheck {
  readonly #context: Pick<ServiceContext, "clock">;
  readonly #collection: CollectionRef;
  readonly #callerSignal: AbortSignal | undefined;
  readonly #allowed: () => void;
  readonly #controller = new AbortController();
  readonly #ended = Promise.withResolvers<void>();
  #isPending = true;

  constructor(
    context: Pick<ServiceContext, "clock">,
    collection: CollectionRef,
    callerSignal: AbortSignal | undefined,
    allowed: () => void,
  ) {
    this.#context = context;
    this.#collection = collection;
    this.#callerSignal = callerSignal;
    this.#allowed = allowed;
  }

  /** The write uses this signal instead of its caller's. It also aborts if the write is refused. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get isPending(): boolean {
    return this.#isPending;
  }

  /** Resolves when the write has been allowed or refused. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /**
   * Carries out the check, and returns the result of the write, which must fail once {@link signal} aborts. The promise
   * must reach the application in a way that {@link isAwaitedByCallback} can follow.
   *
   * @throws `TypeError` if the callback of a transaction waits for that promise.
   */
  async decide<Result>(writing: Promise<Result>): Promise<Result> {
    using _following = onAbort(this.#callerSignal, (reason) => this.#controller.abort(reason));
    // The callers attach themselves to the promise over several microtasks. A write that fails has nothing to wait for,
    // and the clock of a closed node may have stopped.
    const hasFailed = await new Promise<boolean>((resolve) => {
      this.#context.clock.soon(() => resolve(false));
      writing.catch(() => resolve(true));
    });
    if (!hasFailed) {
      if (isAwaitedByCallback()) this.#controller.abort(refusalOf(this.#collection));
      else this.#allowed();
    }
    this.#isPending = false;
    this.#ended.resolve();
    return await writing;
  }
}

function refusalOf({ name }: CollectionRef): TypeError {
  return new TypeError(
    `the callback of a transaction waits for a write to "${name}" through a handle from node.open(). That write would be ` +
      "repeated if the callback ran again, and would stay if the transaction failed, so it was not made. Use the handle " +
      "from tx.open(), or wrap the write in node.outside(() => …) if you intend that, as for a sequence that may have gaps",
  );
}
