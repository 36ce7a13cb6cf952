import { AmbientScope, abortable, onAbort, TokenBucket } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { refusalLogRate } from "../../config.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import { isOfApplication } from "../requests.ts";
import { awaitAsCallback } from "./callback-frame.ts";
import { NestedCheck, StackSearches, WriteCheck } from "./write-checks.ts";

// A write through a handle of `node.open`, or in a nested transaction, is no part of the transaction whose callback makes
// it, so the callback may not wait for one. The asynchronous context only says which writes to check, because shared
// queues and batches run the writes of other requests in it too.

/** One run of a callback. Timers and sockets inherit it and may live long, so it loses its owner when the run ends. */
interface CallbackScope {
  owner: StrayWrites | undefined;
  searches?: StackSearches;
}

type Named = Pick<CollectionRef, "name">;

const scopes = /* @__PURE__ */ new AmbientScope<CallbackScope>();

/** Refuses the writes of a client for which the callback of one of its transactions waits, and warns of the others. */
export class StrayWrites {
  readonly #context: Pick<ServiceContext, "clock" | "log">;
  readonly #logBudget: TokenBucket;
  #refusals = 0;
  #hasWarned = false;

  constructor(context: Pick<ServiceContext, "clock" | "log">) {
    this.#context = context;
    this.#logBudget = new TokenBucket({ ...refusalLogRate, nowMs: context.clock.monotonic() });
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
      void awaitAsCallback(() => scopes.run(scope, callback), endWith(resolve), endWith(reject));
    });
  }

  /** True if a write to this collection would now be made in the context of a callback. */
  suspects(collection: Named): boolean {
    // Locks and the like have no handle in a transaction.
    return scopes.current?.owner === this && isOfApplication(collection);
  }

  /**
   * Call it when the application begins a plain write. It returns a check if the write may have to be refused. The
   * write then takes its place among the others as usual, but must not take effect while the check is pending.
   */
  begin(collection: Named, signal: AbortSignal | undefined): WriteCheck | undefined {
    const searches = this.suspects(collection) ? this.#searches() : undefined;
    if (searches === undefined) return undefined;
    return new WriteCheck(searches, signal, (isAwaited) =>
      this.#judge(collection, "through a handle from node.open()", isAwaited),
    );
  }

  /**
   * Checks a plain write that has to read first, and must wait for the result. By the time of its write, the refusal of
   * another write may have ended the callback's wait.
   *
   * @throws `TypeError` if the callback of a transaction waits for it.
   */
  checkAhead(collection: Named): Promise<void> | undefined {
    const check = this.begin(collection, undefined);
    return check?.decide(abortable(check.ended, check.signal));
  }

  /** Call it when the application begins a transaction. It returns a check if that happens in the context of a callback. */
  beginTransaction(): NestedCheck | undefined {
    const searches = this.#searches();
    if (searches === undefined) return undefined;
    return new NestedCheck(searches, (collection, isAwaited) =>
      this.#judge(collection, "by a nested transaction", isAwaited),
    );
  }

  /** The searches of the callback in whose context the caller runs, if there is one. */
  #searches(): StackSearches | undefined {
    const scope = scopes.current;
    if (scope?.owner !== this) return undefined;
    scope.searches ??= new StackSearches(this.#context.clock);
    return scope.searches;
  }

  /** Returns the error with which a write is refused, or `undefined` if it is to be made. */
  #judge({ name }: Named, how: string, isAwaited: boolean): TypeError | undefined {
    if (isAwaited) return this.#refuse(name, how);
    this.#warn(name, how);
    return undefined;
  }

  #refuse(collection: string, how: string): TypeError {
    const { clock, log } = this.#context;
    const error = new TypeError(
      `the callback of a transaction waits for a write to "${collection}" ${how}. That write would be repeated if the ` +
        "callback ran again, and would stay if the transaction failed, so it was not made. Use the handle from the " +
        "callback's own tx.open(), or wrap the call in node.outside(() => …) if you intend that, as for a cache",
    );
    const refusals = ++this.#refusals;
    // The application may catch the error, and would then never learn that its write is missing.
    if (this.#logBudget.take(clock.monotonic()))
      log.error("a write in the callback of a transaction was refused", {
        collection,
        refusals,
        error,
      });
    return error;
  }

  #warn(collection: string, how: string): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#context.log.warn(
      `"${collection}" was written ${how} inside the callback of a transaction. That write is not part of the ` +
        "transaction: it is repeated if the callback runs again, and it stays if the transaction fails. Use tx.open(), " +
        "or node.outside(() => …) if you intend that. This node does not warn of further such writes",
      { collection },
    );
  }
}
