import { type AsyncVariable, createAsyncVariable } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { reservedPrefix } from "../../config.ts";
import type { CollectionRef } from "../../engine/operation.ts";

// A write through a handle of `node.open` is no part of the transaction whose callback makes it. That is usually a
// mistake, but it cannot be refused: a sequence may have gaps, and a shared batch may carry the writes of other requests.

/** One run of a callback. Timers and sockets inherit it and may live long, so it loses its reference when the run ends. */
interface CallbackScope {
  owner: StrayWrites | undefined;
}

/** It is created when it is first needed, because in Node 22 such a variable slows down every promise. */
let scopes: AsyncVariable<CallbackScope> | undefined;

/** Warns of the first plain write that a client makes inside the callback of one of its transactions. */
export class StrayWrites {
  readonly #context: Pick<ServiceContext, "log">;
  #hasWarned = false;

  constructor(context: Pick<ServiceContext, "log">) {
    this.#context = context;
  }

  /** Calls the callback of a transaction, and watches for writes until its result has settled. */
  watch<Value>(callback: () => Value | PromiseLike<Value>): Promise<Value> {
    scopes ??= createAsyncVariable();
    const scope: CallbackScope = { owner: this };
    const end = (): void => {
      scope.owner = undefined;
    };
    // An `await` would delay the moment from which a failed call counts as one that the callback could not handle.
    try {
      const running = Promise.resolve(scopes.run(scope, callback));
      running.then(end, end);
      return running;
    } catch (error) {
      end();
      throw error;
    }
  }

  /** Call it when the application begins a plain write. */
  note(collection: CollectionRef | undefined): void {
    if (this.#hasWarned || scopes?.getStore()?.owner !== this) return;
    // Locks and the like have no handle in a transaction.
    if (collection === undefined || collection.name.startsWith(reservedPrefix)) return;
    this.#hasWarned = true;
    this.#context.log.warn(
      `"${collection.name}" was written through a handle from node.open() inside the callback of a transaction. That write ` +
        "is not part of the transaction: it is repeated if the callback runs again, and it stays if the transaction fails. " +
        "Use tx.open(), unless you intend that. This node does not warn of further such writes",
      { collection: collection.name },
    );
  }
}
