import { type Clock, MosaikError, type PeerId, type Timer } from "@mosaik/primitives";
import { interrupt, invariant } from "@mosaik/primitives/internal";
import type { HandlerBatch } from "./handler-batch.ts";
import type {
  BatchHandler,
  BatchRun,
  DeadLetterHandler,
  ItemHandler,
  ItemOrigin,
  ItemRun,
} from "./work-options.ts";

/** A call of the application that has not begun yet. */
export interface PreparedCall {
  readonly run: HandlerRun;
  readonly call: () => unknown;
}

/** Prepares the call of a handler. Only the form of its arguments differs between `work()` and `workBatches()`. */
export type PrepareCall<Item> = (batch: HandlerBatch<Item>) => PreparedCall;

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

/** Prepares the call of `onDeadLetter` for a batch of one item, which the handler may have changed. */
export function deadLetterCall<Item>(
  onDeadLetter: DeadLetterHandler<Item>,
  batch: HandlerBatch<Item>,
  error: Error,
): PreparedCall {
  const run = new RunOfItem(batch);
  return { run, call: () => onDeadLetter(batch.readFirstAgain(), error, run) };
}

/** The phases of a run. When its call or its wait ends, the phase decides what happens to its items. */
type Phase =
  /** The outcome of the call counts. */
  | { readonly state: "running" }
  /** The call has thrown a `RetryLaterError`, and the handler waits before it gets the same items again. */
  | { readonly state: "postponed"; readonly timer: Timer; readonly endWait: () => void }
  /** Other members get the items of one of its producers. `overdue` reports a call that does not end in time. */
  | { readonly state: "lost-producer"; readonly overdue: Timer | undefined }
  /** Its worker has closed without waiting for it any longer, and other members get all of its items. */
  | { readonly state: "overtaken" }
  | { readonly state: "ended" };

const running: Phase = { state: "running" };
const ended: Phase = { state: "ended" };

/**
 * One call of a handler. It does not keep its batch, because whatever the handler starts keeps the run in memory.
 *
 * Its signal only tells the application to stop, and decides nothing: a call that returns after an abort is
 * acknowledged unless its phase has changed too.
 */
export abstract class HandlerRun {
  readonly attempt: number;
  #phase = running;
  /** Created on demand, because it costs more than everything else that is done for an item. */
  #controller: AbortController | undefined;

  constructor({ attempt }: HandlerBatch<unknown>) {
    this.attempt = attempt;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    return this.#controller.signal;
  }

  get state(): Phase["state"] {
    return this.#phase.state;
  }

  /** Ends what a call that has thrown has left running, which would otherwise go on beside the next attempt. */
  abortLeftovers(): void {
    this.#abort("the handler has thrown, which ends the calls that it has left running");
  }

  /** Resolves after `ms`, or as soon as the run leaves this phase or {@link endWait} is called. */
  postpone(clock: Clock, ms: number): Promise<void> {
    invariant(this.#phase.state === "running", "only a call whose outcome counts is postponed");
    return new Promise((endWait) => {
      this.#phase = { state: "postponed", timer: clock.after(ms, endWait), endWait };
    });
  }

  /** Ends the wait of a postponed run now. It does nothing in any other phase. */
  endWait(): void {
    if (this.#phase.state !== "postponed") return;
    this.#phase.timer.cancel();
    this.#phase.endWait();
  }

  /** Records the loss of one of its producers. `watch` may start a timer that runs until the call has ended. */
  loseProducer(watch: () => Timer | undefined): void {
    if (this.#phase.state !== "running") return this.endWait();
    this.#phase = { state: "lost-producer", overdue: watch() };
    this.#abort("the subscription has ended, so the item goes to another member of the group");
  }

  overtake(): void {
    this.#enter({ state: "overtaken" });
    this.#abort("the worker has closed, so the item goes to another member of the group");
  }

  end(): void {
    this.#enter(ended);
  }

  #enter(next: Phase): void {
    if (this.#phase.state === "lost-producer") this.#phase.overdue?.cancel();
    this.endWait();
    this.#phase = next;
  }

  #abort(message: string): void {
    this.#controller ??= new AbortController();
    if (!this.#controller.signal.aborted)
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
