import type { Clock, Logger, PeerId } from "@mosaik/primitives";
import { isPermanent, workerCircuit } from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { FailureWatch } from "@mosaik/transport/internal";
import { abortedHandlerMs, workWarningIntervalMs } from "../config.ts";
import type { HandlerBatch } from "./handler-batch.ts";
import type { Parcel } from "./parcel.ts";

/** Tells a worker's operator how its handler fares: in its totals, in its log and in the status of its node. */
export class WorkerReporter implements Disposable {
  readonly counts = { completed: 0, failed: 0, deadLetters: 0 };
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #group: string;
  readonly #failures: FailureWatch;
  /** When each warning was last logged, in milliseconds of the monotonic clock. */
  readonly #warnedAtMs = new Map<string, number>();

  constructor({ clock, log, diagnostics }: ServiceContext, stream: string, group: string) {
    this.#clock = clock;
    this.#log = log.child(stream);
    this.#group = group;
    this.#failures = new FailureWatch({
      clock,
      problems: diagnostics.problems(this.#log),
      facts: { subject: `the consumer group ${group} of ${stream}` },
      threshold: workerCircuit.failures,
    });
  }

  completed(items: number): void {
    this.counts.completed += items;
    this.#failures.succeed();
  }

  /** `onDeadLetter` has returned. A broken worker may set every item aside, so that counts against its handler. */
  setAside({ firstParcel }: HandlerBatch<unknown>, error: Error): void {
    this.counts.deadLetters++;
    this.#failures.fail(error);
    const text =
      "a handler threw a PermanentError, so its item was passed to onDeadLetter and will not be tried again";
    this.#warn(text, { ...factsOf(firstParcel), error });
  }

  /** The handler or `onDeadLetter` has thrown, and the items will be tried again. */
  failed(batch: HandlerBatch<unknown>, error: unknown): void {
    this.counts.failed++;
    if (batch.size > 1) {
      const text =
        "a handler threw an error on a batch, so its items will be tried in smaller batches";
      return this.#warn(text, { items: batch.size, error });
    }
    const { attempt, firstParcel } = batch;
    if (attempt === 1) this.#failures.fail(error);
    else this.#failures.failAgain(error);
    this.#warn(retryWarning(batch, error), { ...factsOf(firstParcel), attempt, error });
  }

  unreadable(parcel: Parcel, error: unknown): void {
    const text =
      "this member cannot read an item, and leaves it to the others: use the same definition on all nodes";
    this.#warn(text, { ...factsOf(parcel), error });
  }

  ignoresAbort(parcel: Parcel): void {
    const text = `a handler is still running ${abortedHandlerMs / 1_000} seconds after it was aborted, so it may overlap with later items of its key and overwrite their results: end the handler when run.signal aborts`;
    this.#warn(text, factsOf(parcel));
  }

  overtaken(handlers: number): void {
    const text =
      "a worker closed while handlers were still running, so they are aborted and their items go to other members: end handlers sooner, or increase timeoutMs of node.close() or worker.close()";
    this.#warn(text, { handlers });
  }

  missed(producer: PeerId, count: number): void {
    const text =
      "data loss: a consumer group will not get some items, because their producer no longer has them";
    this.#warn(text, { producer, count });
  }

  onGapFailed(error: unknown): void {
    this.#log.error("`onGap` threw an error", { error });
  }

  [Symbol.dispose](): void {
    this.#failures[Symbol.dispose]();
  }

  /**
   * Logs a warning unless the same warning was logged recently. An outage of a database would
   * otherwise log it for every item.
   */
  #warn(text: string, facts: Record<string, unknown>): void {
    const now = this.#clock.monotonic();
    if (now < (this.#warnedAtMs.get(text) ?? -Infinity) + workWarningIntervalMs) return;
    this.#warnedAtMs.set(text, now);
    this.#log.warn(text, { group: this.#group, ...facts });
  }
}

function retryWarning({ permanentError }: HandlerBatch<unknown>, error: unknown): string {
  const retried = "its item will be tried again, and later items of the same key wait for it";
  if (permanentError !== undefined) return `onDeadLetter threw an error, so ${retried}`;
  if (isPermanent(error))
    return `a handler threw a PermanentError, but a stream has nowhere to keep a dead letter, so ${retried}: pass the option onDeadLetter to set such items aside`;
  return `a handler threw an error, so ${retried}: to set a bad item aside, throw a PermanentError and pass the option onDeadLetter`;
}

/** Names the next item of a parcel in a warning. */
function factsOf(parcel: Parcel): Record<string, unknown> {
  return { producer: parcel.account.source.peer, sequence: parcel.sequenceAt(0) };
}
