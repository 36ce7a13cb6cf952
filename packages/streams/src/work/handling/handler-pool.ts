import { isMosaikError, type Logger, type Span, type SpanDescription } from "@mosaik/primitives";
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
import { abortedHandlerMs, handlerTurnMs, workWarningIntervalMs } from "../../config.ts";
import type { MemberListener } from "../../consumer/incoming-stream.ts";
import type { RawSource } from "../../consumer/raw-source.ts";
import type { StreamDefinition } from "../../define-stream.ts";
import type { Assignment } from "./assignments.ts";
import type { HandlerLoad } from "./credit-ledger.ts";
import { FailedBatch } from "./failed-batch.ts";
import { FlowControl } from "./flow-control.ts";
import { HandlerBatch } from "./handler-batch.ts";
import type { HandlerRun, PrepareCall } from "./handler-run.ts";
import { Parcel } from "./parcel.ts";
import { ParcelQueue } from "./parcel-queue.ts";
import type { GroupSource, ProducerAccount } from "./producer-account.ts";
import type { StreamWorkOptions, WorkSettings } from "./work-options.ts";

/** The outcome of an attempt. It is `aborted` if it does not count, because one of the producers was lost. */
type HandlerOutcome = "done" | "failed" | "aborted" | "not-begun";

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
 * 2. A parcel is either in the queue or in one running batch.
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
  readonly #running = new Map<HandlerRun, HandlerBatch<Item>>();
  /** The number of items in the running batches. */
  #runningItems = 0;
  readonly #queue = new ParcelQueue();
  readonly #flow: FlowControl;
  /** Handlers do not run inside the callback of a link, which they could close or write to. */
  readonly #nextStart = new OncePerTurn(microtasks, () => this.#start());
  readonly #nextTurn: OncePerTurn;
  /** When the first batch of this turn of the event loop began, in milliseconds of the monotonic clock. */
  #turnSinceMs: number | undefined;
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
    const { clock } = init.context;
    const [queue, load] = [this.#queue, () => this.#load()];
    this.#flow = new FlowControl({ clock, settings: init.settings, queue, load });
    this.#nextTurn = new OncePerTurn(clock, () => this.#endTurn());
    this.#span = messagingSpan("process", {
      destination: init.definition.name,
      group: init.settings.group,
    });
    this.#failures = new FailureWatch({
      clock,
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
    this.#flow.close();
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
    for (const producer of this.#flow.producers)
      if (!running.some((batch) => batch.parcelOf(producer))) producer.stop();
    this.#flow.flush();
  }

  onSubscribed(source: RawSource): void {
    // A member's subscriptions are always group sources.
    this.#flow.add(source as GroupSource);
  }

  onAssignment(source: RawSource, assignment: Assignment): void {
    const { items, lengths } = assignment;
    const arrivedAtMs = this.#context.clock.monotonic();
    const account = this.#flow.receive(source, items.length, arrivedAtMs);
    if (account === undefined) return;
    for (let [index, at] = [0, 0]; at < items.length; index++) {
      const end = at + (lengths?.[index] ?? 1);
      const failures = assignment.failures?.[index] ?? 0;
      const losses = assignment.losses?.[index] ?? 0;
      this.#queue.add(new Parcel({ account, assignment, arrivedAtMs, at, end, failures, losses }));
      at = end;
    }
    this.#nextStart.schedule();
  }

  onDemand(source: RawSource, isWaiting: boolean): void {
    this.#flow.setWaiting(source, isWaiting);
  }

  onRecall(source: RawSource): void {
    const isRecalled = ({ account, failedBatch }: Parcel): boolean =>
      account.source === source && failedBatch !== undefined;
    for (const parcel of this.#queue.removeWhere(isRecalled)) parcel.giveBack("not-begun");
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
    const producer = this.#flow.remove(source);
    if (producer === undefined) return;
    // Other members will get these items, and then later items with the same keys, so none of them
    // may start here.
    this.#queue.removeWhere(({ account }) => account === producer);
    for (const [run, batch] of [...this.#running]) this.#abort(run, batch, producer);
  }

  onClose(): void {
    this.#flow.close();
    this.#failures[Symbol.dispose]();
  }

  /**
   * Aborts a handler if it has items of a lost producer, and reports it if it outlasts the time for which
   * their keys are sure to be held.
   */
  #abort(run: HandlerRun, batch: HandlerBatch<Item>, producer: ProducerAccount): void {
    const parcel = batch.parcelOf(producer);
    if (parcel === undefined || run.isAborted) return;
    if (this.#definition.partitionBy !== undefined && !this.#hasLeft) {
      run.overdue = this.#context.clock.after(abortedHandlerMs, () => {
        const text = `a handler is still running ${abortedHandlerMs / 1_000} seconds after it was aborted, so it may overlap with later items of its key and overwrite their results: end the handler when run.signal aborts`;
        this.#warn(text, factsOf(parcel));
      });
    }
    run.abort("the subscription has ended, so the item goes to another member of the group");
  }

  #load(): HandlerLoad {
    const { concurrency, batchSize } = this.#settings;
    const wantsItems = this.#onIdle === undefined && this.#queue.next === undefined;
    return {
      unfilled: this.#running.size * batchSize - this.#runningItems,
      idle: wantsItems ? (concurrency - this.#running.size) * batchSize : 0,
    };
  }

  /** Starts batches while handlers are free. */
  #start(startMs = this.#context.clock.monotonic()): void {
    this.#flow.reviewSoon();
    let now = startMs;
    // A handler may call close(), so that is checked before each batch.
    while (this.#onIdle === undefined && this.#running.size < this.#settings.concurrency) {
      const first = this.#queue.next;
      if (first === undefined || !this.#mayBegin(now)) break;
      now = this.#attempt(this.#takeBatch(first, now), now);
    }
    if (this.#onIdle === undefined) return;
    this.#giveBackAll();
    if (this.#running.size === 0) this.#onIdle();
  }

  /** False if handlers have kept this turn of the event loop busy for too long. */
  #mayBegin(now: number): boolean {
    this.#turnSinceMs ??= now;
    this.#nextTurn.schedule();
    return now - this.#turnSinceMs < handlerTurnMs;
  }

  #endTurn(): void {
    this.#turnSinceMs = undefined;
    if (this.#queue.next === undefined || this.#running.size === this.#settings.concurrency) return;
    // The reports of this turn have not left yet, and the next handler may block.
    this.#context.clock.soon(() => this.#start());
  }

  /** Fills a batch from a queued parcel, and from the others that may share a batch with it. */
  #takeBatch({ failedBatch, cohort }: Parcel, now: number): HandlerBatch<Item> {
    const sizeMax = failedBatch?.size ?? this.#settings.batchSize;
    const batch = new HandlerBatch(this.#definition, sizeMax, failedBatch);
    while (!batch.isFull) {
      const parcel = this.#queue.take(cohort);
      if (parcel === undefined) break;
      parcel.begin(now);
      this.#flow.useTurn(parcel.account);
      this.#add(batch, parcel, parcel.alikeLength);
    }
    return batch;
  }

  #add(batch: HandlerBatch<Item>, parcel: Parcel, count: number): void {
    try {
      batch.add(parcel, count);
    } catch (error) {
      const text =
        "this member cannot read an item, and leaves it to the others: use the same definition on all nodes";
      this.#warn(text, { ...factsOf(parcel), error });
      parcel.giveBack("unreadable");
    }
  }

  /** Calls the handler, and settles the batch when it has ended. Returns the time at which the call has returned. */
  #attempt(batch: HandlerBatch<Item>, now: number): number {
    if (batch.size === 0) return now; // its items were all unreadable, or of lost producers
    const { clock } = this.#context;
    const { run, call } = this.#prepareCall(batch);
    this.#running.set(run, batch);
    this.#runningItems += batch.size;
    batch.startedAtMs = now;
    const span = this.#startSpan(batch);
    const handle = () => callAs(run, call);
    let outcome: HandlerOutcome | undefined;
    try {
      const result = detached(span === undefined ? handle : () => inSpan(span, handle));
      if (isPromise(result)) {
        void Promise.resolve(result).then(
          () => this.#resume(run, batch, run.isAborted ? "aborted" : "done"),
          (error: unknown) => this.#resume(run, batch, this.#fail(error, run, batch)),
        );
      } else outcome = run.isAborted ? "aborted" : "done";
    } catch (error) {
      outcome = this.#fail(error, run, batch);
    }
    const returnedAtMs = clock.monotonic();
    this.#flow.times.recordBlocking(returnedAtMs - now);
    return outcome === undefined ? returnedAtMs : this.#settle(run, batch, outcome, returnedAtMs);
  }

  /** Settles a batch whose promise has ended, and gives its handler the next batch. */
  #resume(run: HandlerRun, batch: HandlerBatch<Item>, outcome: HandlerOutcome): void {
    this.#start(this.#settle(run, batch, outcome, this.#context.clock.monotonic()));
  }

  /** Starts the span of an attempt. It continues the first trace among the items, and links to the others. */
  #startSpan(batch: HandlerBatch<Item>): Span | undefined {
    const { tracer } = this.#context;
    if (tracer === undefined) return undefined;
    const [parent, ...others] = batch.traceContexts();
    const span = tracer.resume(this.#span, parent, others);
    if (batch.size > 1) span.set("messaging.batch.message_count", batch.size);
    else span.set("mosaik.item.sequence", batch.firstParcel.sequenceAt(0));
    span.set("mosaik.item.attempt", batch.attempt);
    return span;
  }

  /** Reports that a handler has thrown, unless its items have already gone to another member. */
  #fail(error: unknown, run: HandlerRun, batch: HandlerBatch<Item>): HandlerOutcome {
    const { attempt, isAborted } = run;
    if (isAborted) return "aborted";
    // Otherwise each attempt could leave a send behind, which would go on beside the next attempt.
    run.abort("the handler has thrown, so its work will be tried again");
    // The shutdown has ended the handler, which says nothing about its items or its member.
    if (this.#onIdle !== undefined && isMosaikError(error, "CLOSED")) return "not-begun";
    this.counts.failed++;
    if (batch.size > 1) {
      const text =
        "a handler threw an error on a batch, so its items will be tried in smaller batches: to skip a bad item, catch its kind of error only when the item is alone, or the whole batch is dropped";
      this.#warn(text, { items: batch.size, error });
      return "failed";
    }
    if (attempt === 1) this.#failures.fail(error);
    else this.#failures.failAgain(error);
    const text =
      "a handler threw an error, so its item will be tried again, and later items of the same key wait for it: to skip a bad item, catch only the kind of error that it causes, and in a batch only when the item is alone";
    this.#warn(text, { ...factsOf(batch.firstParcel), attempt, error });
    return "failed";
  }

  /** Applies the outcome of an attempt to its parcels. Returns the time afterwards, as `#attempt` does. */
  #settle(
    run: HandlerRun,
    batch: HandlerBatch<Item>,
    outcome: HandlerOutcome,
    now: number,
  ): number {
    run.overdue?.cancel();
    this.#running.delete(run);
    this.#runningItems -= batch.size;
    if (outcome === "done") this.#flow.times.recordSuccess(now - batch.startedAtMs);
    else this.#flow.times.recordFailure(now - batch.startedAtMs);
    switch (outcome) {
      case "done":
        this.#finish(batch, now);
        return now;
      case "failed":
        this.#retry(batch);
        return now;
      case "aborted":
        // With new items, the batches of healthy producers could be aborted for ever by a few that keep crashing.
        if (this.#onIdle === undefined) return this.#attempt(this.#restOf(batch), now);
        break;
      case "not-begun":
        break;
    }
    for (const { parcel } of batch.parts) parcel.giveBack("not-begun");
    return now;
  }

  #finish(batch: HandlerBatch<Item>, now: number): void {
    this.counts.completed += batch.size;
    this.#failures.succeed();
    batch.retries?.recordSuccess(batch.size);
    for (const { parcel, count } of batch.parts) {
      parcel.finish(count);
      if (parcel.length === 0) continue;
      if (this.#flow.holdsUpOthers(parcel, now)) parcel.giveBack("not-begun");
      else this.#queue.putBack(parcel);
    }
  }

  /** Gives an item that has failed alone back to its producer, and queues the items of a larger batch again. */
  #retry({ size, parts, firstParcel, retries }: HandlerBatch<Item>): void {
    if (size === 1) {
      retries?.recordFailure(size);
      return firstParcel.giveBack("failed");
    }
    const failedBatch = retries ?? new FailedBatch<Parcel>();
    failedBatch.recordFailure(size);
    for (const { parcel, count } of parts) {
      if (parcel.account.isOver) continue; // a listener of the run's signal may have closed the node
      if (retries === undefined) parcel.failWith(count, failedBatch);
      this.#queue.putBack(parcel);
    }
  }

  /** Returns a batch of the same items, without those of lost producers. */
  #restOf({ size, parts, retries }: HandlerBatch<Item>): HandlerBatch<Item> {
    const rest = new HandlerBatch(this.#definition, size, retries);
    for (const { parcel, count } of parts)
      if (!parcel.account.isOver) this.#add(rest, parcel, count);
    return rest;
  }

  #giveBackAll(): void {
    for (const parcel of this.#queue.removeWhere(() => true)) parcel.giveBack("not-begun");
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

/** Names the next item of a parcel in a warning. */
function factsOf(parcel: Parcel): Record<string, unknown> {
  return { producer: parcel.account.source.peer, sequence: parcel.sequenceAt(0) };
}
