import { MosaikError, type PeerId, type Timer } from "@mosaik/primitives";
import { interrupt } from "@mosaik/primitives/internal";
import type { HandlerBatch } from "./handler-batch.ts";
import type { BatchHandler, BatchRun, ItemHandler, ItemOrigin, ItemRun } from "./work-options.ts";

/** Prepares the call of a handler. Only the form of its arguments differs between `work()` and `workBatches()`. */
export type PrepareCall<Item> = (batch: HandlerBatch<Item>) => {
  readonly run: HandlerRun;
  readonly call: () => unknown;
};

/** Adapts the handler of `work()`. The cast holds because each of its batches has exactly one item. */
export function itemCalls<Item>(handler: ItemHandler<Item>): PrepareCall<Item> {
  return (batch) => {
    const run = new RunOfItem(batch);
    return { run, call: () => handler(batch.items[0] as Item, run) };
  };
}

/** Adapts the handler of `workBatches()`. */
export function batchCalls<Item>(handler: BatchHandler<Item>): PrepareCall<Item> {
  return (batch) => {
    const run = new RunOfBatch(batch);
    return { run, call: () => handler(batch.items, run) };
  };
}

/** One call of a handler. It does not keep its batch, because whatever the handler starts keeps the run in memory. */
export abstract class HandlerRun {
  readonly attempt: number;
  /** Reports an aborted handler that does not return in time. */
  overdue: Timer | undefined;
  /** Created on demand, because it costs more than everything else that is done for an item. */
  #controller: AbortController | undefined;

  constructor({ attempt }: HandlerBatch<unknown>) {
    this.attempt = attempt;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    return this.#controller.signal;
  }

  get isAborted(): boolean {
    return this.#controller?.signal.aborted === true;
  }

  abort(message: string): void {
    this.#controller ??= new AbortController();
    interrupt(this.#controller, new MosaikError("CLOSED", message));
  }
}

class RunOfItem extends HandlerRun implements ItemRun {
  readonly producer: PeerId;
  readonly incarnation: string;
  readonly sequence: number;

  constructor(batch: HandlerBatch<unknown>) {
    super(batch);
    const { firstParcel } = batch;
    this.producer = firstParcel.account.source.peer;
    this.incarnation = firstParcel.account.source.incarnation;
    this.sequence = firstParcel.sequenceAt(0);
  }
}

class RunOfBatch extends HandlerRun implements BatchRun {
  readonly origins: readonly ItemOrigin[];

  constructor(batch: HandlerBatch<unknown>) {
    super(batch);
    this.origins = batch.origins();
  }
}
