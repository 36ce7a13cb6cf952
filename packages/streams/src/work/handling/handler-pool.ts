import {
  isMosaikError,
  type Logger,
  type Span,
  type SpanDescription,
  type Timer,
} from "@mosaik/primitives";
import {
  type AsyncVariable,
  createAsyncVariable,
  detached,
  inSpan,
  isPromise,
  messagingSpan,
  microtasks,
  OncePerTurn,
  waitAtMost,
  workerCircuit,
} from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { FailureWatch } from "@mosaik/transport/internal";
import { abortedHandlerMs, prefetchWaitMs, workWarningIntervalMs } from "../../config.ts";
import type { MemberListener } from "../../consumer/incoming-stream.ts";
import type { RawSource } from "../../consumer/raw-source.ts";
import type { StreamDefinition } from "../../define-stream.ts";
import { type Assignment, type GroupSource, Settlements } from "./assignments.ts";
import { HandlerBatch } from "./handler-batch.ts";
import type { HandlerRun, PrepareCall } from "./handler-run.ts";
import { Parcel } from "./parcel.ts";
import { ParcelQueue } from "./parcel-queue.ts";
import type { StreamWorkOptions, WorkSettings } from "./work-options.ts";

/** The outcome of an attempt for its items. They are `suspect` if it is not known which of them has failed. */
type HandlerOutcome = "done" | "suspect" | "failed" | "not-begun";

/** The attempt whose handler has led to the running code. It is created late, because in Node 22 it slows down every promise. */
let callers: AsyncVariable<HandlerRun> | undefined;

function callAs(run: HandlerRun, handle: () => unknown): unknown {
  callers ??= createAsyncVariable();
  return callers.run(run, handle);
}

/**
 * Runs the handler of a group member on the items that producers assign to it. To keep each key
 * in order, it only has to work through each parcel in order: see `work-queue.ts`.
 * Each call of the handler gets a batch, which for `work()` has a single item.
 *
 * Invariants:
 * 1. An item is acknowledged only after the handler has returned for it.
 * 2. A parcel is either in one of the two queues or in one running batch.
 * 3. A producer only learns of the failures of items that were alone in their batch.
 */
export class HandlerPool<Item> implements MemberListener {
  readonly counts = { completed: 0, failed: 0 };
  readonly #context: ServiceContext;
  readonly #log: Logger;
  readonly #definition: StreamDefinition<Item, never>;
  readonly #prepareCall: PrepareCall<Item>;
  readonly #options: StreamWorkOptions;
  readonly #settings: WorkSettings;
  readonly #span: SpanDescription;
  readonly #failures: FailureWatch;
  readonly #sources = new Map<RawSource, Settlements>();
  readonly #running = new Map<HandlerRun, HandlerBatch<Item>>();
  /** The parcels that have not been in a batch yet. */
  readonly #waiting = new ParcelQueue();
  /**
   * The parcels that have been in a batch, and have items left. They go first, and are not given back
   * for having waited: the items of a batch that fails slowly would form the same batch again.
   */
  readonly #begun = new ParcelQueue();
  /** Handlers do not run inside the callback of a link, which they could close or write to. */
  readonly #nextStart = new OncePerTurn(microtasks, () => this.#start());
  #prefetchTimer: Timer | undefined;
  #isBusy = false;
  /** Since when a free handler has had no item to begin, in milliseconds of the monotonic clock. */
  #idleSinceMs: number | undefined;
  /** When each warning was last logged, in milliseconds of the monotonic clock. */
  readonly #warnedAtMs = new Map<string, number>();
  /** Set while the member is leaving: called when no handler runs any more. */
  #onIdle: (() => void) | undefined;
  #hasLeft = false;

  constructor(init: {
    readonly context: ServiceContext;
    readonly definition: StreamDefinition<Item, never>;
    readonly prepareCall: PrepareCall<Item>;
    readonly options: StreamWorkOptions;
    readonly settings: WorkSettings;
  }) {
    this.#context = init.context;
    this.#log = init.context.log.child(init.definition.name);
    this.#definition = init.definition;
    this.#prepareCall = init.prepareCall;
    this.#options = init.options;
    this.#settings = init.settings;
    this.#span = messagingSpan("process", {
      destination: init.definition.name,
      group: init.settings.group,
    });
    this.#failures = new FailureWatch({
      clock: init.context.clock,
      problems: init.context.diagnostics.problems(this.#log),
      facts: { subject: `the consumer group ${init.settings.group} of ${init.definition.name}` },
      threshold: workerCircuit.failures,
    });
  }

  /** Whether the running code is a part of a handler that {@link leave} would wait for. */
  get isCalledByHandler(): boolean {
    const caller = callers?.getStore();
    return caller !== undefined && this.#running.has(caller);
  }

  /**
   * Gives back the items that no handler is working on, and waits up to `withinMs` for the running
   * handlers.
   */
  async leave(withinMs: number): Promise<void> {
    const idle = Promise.withResolvers<void>();
    this.#onIdle = idle.resolve;
    this.#giveBackAll();
    if (this.#running.size > 0) {
      await waitAtMost(this.#context.clock, withinMs, idle.promise);
    }
    if (this.#running.size > 0) {
      const text =
        "a worker closed while handlers were still running, so they are aborted and their items go to other members: end handlers sooner, or increase timeoutMs of node.close() or worker.close()";
      this.#warn(text, { handlers: this.#running.size });
    }
    this.#hasLeft = true;
    const running = [...this.#running.values()];
    for (const run of this.#running.keys()) run.overdue?.cancel(); // the warning above has reported them
    for (const settlements of [...this.#sources.values()]) {
      if (!running.some((batch) => batch.settlements === settlements)) settlements.stop();
      settlements.flush();
    }
  }

  onSubscribed(source: RawSource): void {
    // A member's subscriptions are always group sources.
    const settlements = new Settlements(source as GroupSource, this.#context.clock);
    this.#sources.set(source, settlements);
    settlements.setBusy(this.#isBusy);
  }

  onAssignment(source: RawSource, assignment: Assignment): void {
    const settlements = this.#sources.get(source);
    if (settlements === undefined) return;
    const { items, lengths, failures: counts } = assignment;
    const arrivedAtMs = this.#context.clock.monotonic();
    settlements.noteIdle(arrivedAtMs - (this.#idleSinceMs ?? arrivedAtMs));
    for (let [index, at] = [0, 0]; at < items.length; index++) {
      const end = at + (lengths?.[index] ?? 1);
      const failures = counts?.[index] ?? 0;
      this.#waiting.push(new Parcel({ settlements, assignment, arrivedAtMs, at, end, failures }));
      at = end;
    }
    this.#nextStart.schedule();
  }

  onRecall(source: RawSource): void {
    const settlements = this.#sources.get(source);
    if (settlements === undefined) return;
    const take = () => this.#begun.take(settlements, "suspect");
    for (let parcel = take(); parcel !== undefined; parcel = take()) parcel.giveBack("not-begun");
  }

  onGap({ peer: producer }: RawSource, count: number | undefined): void {
    const { onGap } = this.#options;
    if (onGap !== undefined) {
      const report = async () => detached(() => onGap({ producer, count }));
      report().catch((error: unknown) => this.#log.error("`onGap` threw an error", { error }));
    } else if (count !== undefined) {
      const text =
        "data loss: a consumer group will not get some items, because their producer no longer has them";
      this.#warn(text, { producer, count });
    }
  }

  onUnsubscribed(source: RawSource): void {
    const settlements = this.#sources.get(source);
    if (settlements === undefined) return;
    this.#sources.delete(source);
    // Other members will get these items, and then later items with the same keys, so none of them
    // may start here.
    settlements.isOver = true;
    this.#waiting.drop(settlements);
    this.#begun.drop(settlements);
    for (const [run, batch] of [...this.#running]) {
      if (batch.settlements === settlements) this.#abort(run, batch);
    }
  }

  onClose(): void {
    this.#failures[Symbol.dispose]();
  }

  /** Aborts a handler, and reports it if it outlasts the time for which its key is sure to be held. */
  #abort(run: HandlerRun, batch: HandlerBatch<Item>): void {
    if (this.#definition.partitionBy !== undefined && !this.#hasLeft) {
      run.overdue = this.#context.clock.after(abortedHandlerMs, () => {
        const text = `a handler is still running ${abortedHandlerMs / 1_000} seconds after it was aborted, so it may overlap with later items of its key and overwrite their results: end the handler when run.signal aborts`;
        this.#warn(text, { producer: run.producer, sequence: batch.firstSequence });
      });
    }
    run.abort("the subscription has ended, so the item goes to another member of the group");
  }

  /** Starts batches while handlers are free. */
  #start(): void {
    // A handler may call close(), so that is checked before each batch.
    while (this.#onIdle === undefined && this.#running.size < this.#settings.concurrency) {
      if (this.#begun.oldest === undefined) this.#setBusy(false);
      const first = this.#begun.oldest ?? this.#waiting.oldest;
      if (first === undefined) break;
      this.#idleSinceMs = undefined;
      const batch = this.#takeBatch(first);
      // Its items may all be unreadable, and reporting that may have ended the subscription.
      if (batch.size > 0 && !batch.settlements.isOver) this.#attempt(batch);
    }
    if (this.#running.size < this.#settings.concurrency)
      this.#idleSinceMs ??= this.#context.clock.monotonic();
    if (this.#onIdle === undefined) return this.#watchWaiting();
    this.#giveBackAll();
    if (this.#running.size === 0) this.#onIdle();
  }

  /** Fills a batch from a queued parcel, and from the others that may share a batch with it. */
  #takeBatch({ settlements, state }: Parcel): HandlerBatch<Item> {
    const sizeMax = state === "suspect" ? 1 : this.#settings.batchSize;
    const batch = new HandlerBatch(this.#definition, settlements, sizeMax);
    while (!batch.isFull) {
      const parcel = this.#begun.take(settlements, state) ?? this.#waiting.take(settlements, state);
      if (parcel === undefined) break;
      try {
        batch.add(parcel);
      } catch (error) {
        const text =
          "this member cannot read an item, and leaves it to the others: use the same definition on all nodes";
        const sequence = parcel.sequenceAt(0);
        this.#warn(text, { producer: settlements.source.peer, sequence, error });
        parcel.giveBack("unreadable");
      }
    }
    return batch;
  }

  /** Calls the handler, and settles the batch when it has ended. */
  #attempt(batch: HandlerBatch<Item>): void {
    const { run, call } = this.#prepareCall(batch);
    this.#running.set(run, batch);
    const span = this.#startSpan(batch);
    const handle = () => callAs(run, call);
    let outcome: HandlerOutcome = "done";
    try {
      const result = detached(span === undefined ? handle : () => inSpan(span, handle));
      if (isPromise(result)) {
        return void Promise.resolve(result).then(
          () => this.#resume(run, batch, "done"),
          (error: unknown) => this.#resume(run, batch, this.#fail(error, run, batch)),
        );
      }
    } catch (error) {
      outcome = this.#fail(error, run, batch);
    }
    this.#settle(run, batch, outcome);
  }

  /** Settles a batch whose promise has ended, and gives its handler the next batch. */
  #resume(run: HandlerRun, batch: HandlerBatch<Item>, outcome: HandlerOutcome): void {
    this.#settle(run, batch, outcome);
    this.#start();
  }

  /** Starts the span of an attempt. It continues the first trace among the items, and links to the others. */
  #startSpan(batch: HandlerBatch<Item>): Span | undefined {
    const { tracer } = this.#context;
    if (tracer === undefined) return undefined;
    const [parent, ...others] = batch.traceContexts();
    const span = tracer.resume(this.#span, parent, others);
    if (batch.size > 1) span.set("messaging.batch.message_count", batch.size);
    else span.set("mosaik.item.sequence", batch.firstSequence);
    span.set("mosaik.item.attempt", batch.attempt);
    return span;
  }

  /** Reports that a handler has thrown, unless its items have already gone to another member. */
  #fail(error: unknown, run: HandlerRun, batch: HandlerBatch<Item>): HandlerOutcome {
    const { producer, attempt, isAborted } = run;
    if (isAborted) return "failed";
    // Otherwise each attempt could leave a send behind, which would go on beside the next attempt.
    run.abort("the handler has thrown, so its work will be tried again");
    // The shutdown has ended the handler, which says nothing about its items or its member.
    if (this.#onIdle !== undefined && isMosaikError(error, "CLOSED")) return "not-begun";
    this.counts.failed++;
    if (batch.size > 1) {
      const text =
        "a handler threw an error on a batch, so its items will be tried alone: to skip a bad item, catch its kind of error only when the item is alone, or the whole batch is dropped";
      this.#warn(text, { producer, items: batch.size, error });
      return "suspect";
    }
    if (attempt === 1) this.#failures.fail(error);
    else this.#failures.failAgain(error);
    const text =
      "a handler threw an error, so its item will be tried again, and later items of the same key wait for it: to skip a bad item, catch only the kind of error that it causes, and in a batch only when the item is alone";
    this.#warn(text, { producer, sequence: batch.firstSequence, attempt, error });
    return "failed";
  }

  /** Applies the outcome of an attempt to each of its parcels, and queues what is left of them. */
  #settle(run: HandlerRun, batch: HandlerBatch<Item>, outcome: HandlerOutcome): void {
    const { settlements, parts } = batch;
    run.overdue?.cancel();
    this.#running.delete(run);
    if (settlements.isOver) return;
    if (outcome === "done") {
      this.counts.completed += batch.size;
      this.#failures.succeed();
    }
    for (const { parcel, count } of parts) {
      if (outcome === "done") parcel.finish(count);
      else if (outcome === "suspect") parcel.suspect(count);
      else parcel.giveBack(outcome);
      if (settlements.isOver) return; // a full report is sent at once, which may end the subscription
      if (parcel.length > 0) this.#begun.push(parcel);
    }
  }

  /** Gives back the waiting parcels once the oldest has waited too long: another member may be idle. */
  #watchWaiting(): void {
    const oldest = this.#waiting.oldest;
    if (oldest === undefined || this.#prefetchTimer !== undefined) return;
    const { clock } = this.#context;
    const leftMs = oldest.arrivedAtMs + prefetchWaitMs - clock.monotonic();
    if (leftMs <= 0) return this.#giveBackWaiting();
    this.#prefetchTimer = clock.after(Math.ceil(leftMs), () => {
      this.#prefetchTimer = undefined;
      this.#start();
    });
  }

  #giveBackWaiting(): void {
    this.#prefetchTimer?.cancel();
    this.#prefetchTimer = undefined;
    this.#setBusy(true);
    this.#waiting.giveBack();
  }

  #giveBackAll(): void {
    this.#giveBackWaiting();
    this.#begun.giveBack();
  }

  #setBusy(isBusy: boolean): void {
    if (isBusy === this.#isBusy) return;
    this.#isBusy = isBusy;
    for (const settlements of this.#sources.values()) settlements.setBusy(isBusy);
  }

  /**
   * Logs a warning unless the same warning was logged recently. An outage of a database would
   * otherwise log it for every item.
   */
  #warn(text: string, facts: Record<string, unknown>): void {
    const now = this.#context.clock.monotonic();
    if (now < (this.#warnedAtMs.get(text) ?? -Infinity) + workWarningIntervalMs) return;
    this.#warnedAtMs.set(text, now);
    this.#log.warn(text, { group: this.#settings.group, ...facts });
  }
}
