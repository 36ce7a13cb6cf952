import { isMosaikError, type Span, type SpanDescription, type Timer } from "@mosaik/primitives";
import {
  AmbientScope,
  detached,
  inSpan,
  invariant,
  isPermanent,
  isPromise,
  messagingSpan,
  microtasks,
  OncePerTurn,
  type OwnedWork,
  requestedPostponement,
  waitAtMost,
} from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { abortedHandlerMs, handlerTurnMs, postponedMsMin, progressIntervalMs } from "../config.ts";
import type { Assignment } from "../consumer/assignments.ts";
import type { MemberListener } from "../consumer/incoming-stream.ts";
import type { GroupSource, RawSource } from "../consumer/raw-source.ts";
import type { StreamDefinition } from "../define-stream.ts";
import type { HandlerLoad } from "./credit-ledger.ts";
import { FailedBatch } from "./failed-batch.ts";
import { FlowControl } from "./flow-control.ts";
import { HandlerBatch } from "./handler-batch.ts";
import {
  deadLetterCall,
  type HandlerRun,
  type PrepareCall,
  type PreparedCall,
} from "./handler-run.ts";
import { Parcel } from "./parcel.ts";
import { ParcelQueue } from "./parcel-queue.ts";
import type { StreamWorkOptions, WorkSettings } from "./work-options.ts";
import { WorkerReporter } from "./worker-reporter.ts";

/** What a call has thrown, which may be any value. */
interface Thrown {
  readonly error: unknown;
}

/** The attempt whose handler has led to the running code. A closing worker also waits for its `node.outside()`. */
const callers = /* @__PURE__ */ new AmbientScope<HandlerRun>({ survivesOutside: true });

/**
 * Runs the handler of a group member on the items that producers assign to it. To keep each key
 * in order, it only has to work through each parcel in order: see `work-queue.ts`.
 * Each call of the handler gets a batch, which for `work()` has a single item.
 *
 * Invariants:
 * 1. An item is acknowledged only after the handler or `onDeadLetter` has returned for it.
 * 2. A parcel is either in the queue or in one running batch.
 * 3. A producer only learns of the failures of items that were alone in their batch.
 *
 * A method that may call the application takes the time of the monotonic clock, and returns the time afterwards.
 * That saves reading the clock several times for each item.
 */
export class HandlerPool<Item> implements MemberListener {
  readonly #context: ServiceContext;
  readonly #definition: StreamDefinition<Item, never>;
  readonly #prepareCall: PrepareCall<Item>;
  readonly #options: StreamWorkOptions<Item>;
  readonly #settings: WorkSettings;
  /** Set if a leadership owns the worker. */
  readonly owned: OwnedWork | undefined;
  readonly #span: SpanDescription;
  readonly #reporter: WorkerReporter;
  /** The runs that occupy a handler. */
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
  /** When the producers that wait for their turn may next be told of progress, in milliseconds of the monotonic clock. */
  #nextReportMs = Number.NEGATIVE_INFINITY;
  /** Set while the member is leaving: called when no handler runs any more. */
  #onIdle: (() => void) | undefined;

  constructor(init: {
    readonly context: ServiceContext;
    readonly definition: StreamDefinition<Item, never>;
    readonly prepareCall: PrepareCall<Item>;
    readonly options: StreamWorkOptions<Item>;
    readonly settings: WorkSettings;
    readonly owned: OwnedWork | undefined;
  }) {
    this.owned = init.owned;
    this.#context = init.context;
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
    this.#reporter = new WorkerReporter(init.context, init.definition.name, init.settings.group);
  }

  get counts(): WorkerReporter["counts"] {
    return this.#reporter.counts;
  }

  /** Whether the running code is a part of a handler that {@link leave} would wait for. */
  get isCalledByHandler(): boolean {
    const caller = callers.current;
    return caller !== undefined && this.#running.has(caller);
  }

  /**
   * Gives back the items that no handler is working on, and waits up to `withinMs` for the running
   * handlers.
   */
  async leave(withinMs: number): Promise<void> {
    const idle = Promise.withResolvers<void>();
    this.#onIdle = idle.resolve;
    this.owned?.closing();
    this.#flow.close();
    this.#giveBackAll();
    for (const run of this.#running.keys()) run.endWait();
    const { clock } = this.#context;
    if (this.#running.size > 0)
      await (this.owned?.drain(clock, withinMs, idle.promise) ??
        waitAtMost(clock, withinMs, idle.promise));
    if (this.#running.size > 0) this.#reporter.overtaken(this.#running.size);
    const running = [...this.#running.values()];
    for (const producer of this.#flow.producers)
      if (!running.some((batch) => batch.parcelOf(producer))) producer.stop();
    this.#flow.flush();
    for (const run of [...this.#running.keys()]) run.overtake();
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
      report().catch((error: unknown) => this.#reporter.onGapFailed(error));
    } else if (count !== undefined) this.#reporter.missed(producer, count);
  }

  onUnsubscribed(source: RawSource): void {
    const producer = this.#flow.remove(source);
    if (producer === undefined) return;
    // Other members will get these items, and then later items with the same keys, so none of them
    // may start here.
    this.#queue.removeWhere(({ account }) => account === producer);
    for (const [run, batch] of [...this.#running]) {
      const parcel = batch.parcelOf(producer);
      if (parcel !== undefined) run.loseProducer(() => this.#watchAborted(parcel));
    }
  }

  onClose(): void {
    this.owned?.closed();
    this.#flow.close();
    this.#reporter[Symbol.dispose]();
  }

  /** Reports an aborted handler if it outlasts the time for which its key is sure to be held. */
  #watchAborted(parcel: Parcel): Timer | undefined {
    if (this.#definition.partitionBy === undefined) return undefined;
    return this.#context.clock.after(abortedHandlerMs, () => this.#reporter.ignoresAbort(parcel));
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
      this.#reporter.unreadable(parcel, error);
      parcel.giveBack("unreadable");
    }
  }

  /** Gives a batch to the handler. */
  #attempt(batch: HandlerBatch<Item>, now: number): number {
    if (batch.size === 0) return now; // its items were all unreadable, or of lost producers
    batch.startedAtMs = now;
    return this.#call(this.#prepareCall(batch), batch, now);
  }

  /** Calls the handler or `onDeadLetter`, and concludes the run when that call has ended. */
  #call({ run, call }: PreparedCall, batch: HandlerBatch<Item>, now: number): number {
    this.#running.set(run, batch);
    this.#runningItems += batch.size;
    const span = this.#startSpan(batch);
    const owned = this.owned;
    const handle = () =>
      callers.run(run, owned === undefined ? call : () => owned.runHandler(call));
    let isPending = false;
    let thrown: Thrown | undefined;
    try {
      const result = detached(span === undefined ? handle : () => inSpan(span, handle));
      if (isPromise(result)) this.#await(result, run, batch);
      isPending = isPromise(result);
    } catch (error) {
      thrown = { error };
    }
    const returnedAtMs = this.#context.clock.monotonic();
    this.#flow.times.recordBlocking(returnedAtMs - now);
    return isPending ? returnedAtMs : this.#conclude(run, batch, thrown, returnedAtMs);
  }

  /** Concludes a run when its call or its wait has ended, and gives its handler the next batch. */
  #await(pending: PromiseLike<unknown>, run: HandlerRun, batch: HandlerBatch<Item>): void {
    const { clock } = this.#context;
    void Promise.resolve(pending).then(
      () => this.#start(this.#conclude(run, batch, undefined, clock.monotonic())),
      (error: unknown) => this.#start(this.#conclude(run, batch, { error }, clock.monotonic())),
    );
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

  /** Decides what happens to the items of a run whose call or wait has ended. */
  #conclude(
    run: HandlerRun,
    batch: HandlerBatch<Item>,
    thrown: Thrown | undefined,
    now: number,
  ): number {
    if (thrown !== undefined) run.abortLeftovers();
    const { state } = run;
    invariant(state !== "ended", "a run is concluded once");
    switch (state) {
      case "running":
        if (thrown !== undefined) return this.#handleError(run, batch, thrown.error, now);
        this.#release(run, batch);
        this.#finish(batch, now);
        return now;
      case "postponed":
      case "lost-producer":
        this.#release(run, batch);
        return this.#repeat(batch, now);
      case "overtaken":
        this.#release(run, batch); // its producers take the items back as the subscriptions end
        return now;
    }
  }

  #handleError(run: HandlerRun, batch: HandlerBatch<Item>, error: unknown, now: number): number {
    const { clock } = this.#context;
    const isLeaving = this.#onIdle !== undefined;
    const postponement = requestedPostponement(error, clock.now());
    if (postponement !== undefined && !isLeaving) {
      this.#await(run.postpone(clock, Math.max(postponement.delayMs, postponedMsMin)), run, batch);
      return now;
    }
    this.#release(run, batch);
    // The shutdown has ended the handler, which says nothing about its items or its member.
    if (isLeaving && (postponement !== undefined || isMosaikError(error, "CLOSED")))
      return this.#repeat(batch, now);
    const { onDeadLetter } = this.#options;
    const maySetAside = batch.size === 1 && batch.permanentError === undefined;
    if (maySetAside && onDeadLetter !== undefined && isPermanent(error)) {
      batch.permanentError = error;
      return this.#call(deadLetterCall(onDeadLetter, batch, error), batch, now);
    }
    this.#flow.times.recordFailure(now - batch.startedAtMs);
    this.#reporter.failed(batch, error);
    this.#retry(batch);
    return now;
  }

  /** Frees the handler of a run. */
  #release(run: HandlerRun, batch: HandlerBatch<Item>): void {
    run.end();
    this.#running.delete(run);
    this.#runningItems -= batch.size;
  }

  /** Acknowledges the items of a batch, and queues what is left of their parcels. */
  #finish(batch: HandlerBatch<Item>, now: number): void {
    const { size, retries, permanentError, startedAtMs } = batch;
    if (permanentError === undefined) {
      this.#flow.times.recordSuccess(now - startedAtMs);
      this.#reporter.completed(size);
      retries?.recordSuccess(size);
    } else {
      this.#flow.times.recordFailure(now - startedAtMs);
      this.#reporter.setAside(batch, permanentError);
      retries?.recordDeadLetter();
      batch.firstParcel.account.countDeadLetter();
    }
    for (const { parcel, count } of batch.parts) {
      parcel.finish(count);
      if (parcel.length === 0) continue;
      // The rest of a parcel counts as fresh, so it would fill a batch together with other producers' items.
      const wouldMix =
        parcel.staysApart && parcel.cohort === "fresh" && this.#settings.batchSize > 1;
      if (wouldMix || this.#flow.holdsUpOthers(parcel, now)) parcel.giveBack("not-begun");
      else this.#queue.putBack(parcel);
    }
    if (now >= this.#nextReportMs) this.#reportProgress(now);
  }

  /**
   * Tells the producers that wait for their turn that this member finishes items, so that they do not take it for
   * stalled. A producer whose item is running is left out, because that handler may hang.
   */
  #reportProgress(now: number): void {
    this.#nextReportMs = now + progressIntervalMs;
    const waiting = this.#flow.competitors;
    if (waiting.size === 0) return;
    for (const { parts } of this.#running.values())
      for (const { parcel } of parts) waiting.delete(parcel.account);
    for (const { source } of waiting) source.reportProgress();
  }

  /** Gives an item that has failed alone back to its producer, and queues the items of a larger batch again. */
  #retry({ size, parts, firstParcel, retries }: HandlerBatch<Item>): void {
    retries?.recordFailure(size);
    if (size === 1) return firstParcel.giveBack("failed");
    const failedBatch = retries ?? new FailedBatch<Parcel>(size);
    for (const { parcel, count } of parts) {
      if (retries === undefined) parcel.failWith(count, failedBatch);
      this.#queue.putBack(parcel);
    }
  }

  /**
   * Gives the handler the same items again, except those of lost producers, unless the member is leaving. With
   * new items, the batches of healthy producers could be aborted for ever by a few that keep crashing.
   */
  #repeat({ size, parts, retries, startedAtMs }: HandlerBatch<Item>, now: number): number {
    this.#flow.times.recordFailure(now - startedAtMs);
    const rest = new HandlerBatch(this.#definition, size, retries);
    for (const { parcel, count } of parts) {
      if (this.#onIdle !== undefined) parcel.giveBack("not-begun");
      else if (!parcel.account.isOver) this.#add(rest, parcel, count);
    }
    return this.#attempt(rest, now);
  }

  #giveBackAll(): void {
    for (const parcel of this.#queue.removeWhere(() => true)) parcel.giveBack("not-begun");
  }
}
