import {
  isMosaikError,
  type Logger,
  MosaikError,
  type PeerId,
  type Span,
  type SpanDescription,
  type Timer,
} from "@mosaik/primitives";
import {
  type AsyncVariable,
  createAsyncVariable,
  detached,
  inSpan,
  interrupt,
  isPromise,
  messagingSpan,
  microtasks,
  OncePerTurn,
  waitAtMost,
  workerCircuit,
} from "@mosaik/primitives/internal";
import type { ServiceContext } from "@mosaik/transport";
import { FailureWatch, itemCost } from "@mosaik/transport/internal";
import { abortedHandlerMs, prefetchWaitMs, workWarningIntervalMs } from "../../config.ts";
import type { MemberListener } from "../../consumer/incoming-stream.ts";
import type { RawSource } from "../../consumer/raw-source.ts";
import { decodeItem, type StreamDefinition } from "../../define-stream.ts";
import { itemOfTraced, traceOfTraced } from "../../item-trace.ts";
import type { ReturnedParcel } from "../../wire.ts";
import { type Assignment, type GroupSource, Settlements } from "./assignments.ts";
import type { ItemHandler, ItemRun, StreamWorkOptions, WorkSettings } from "./work-options.ts";

/**
 * Items with the same key that a member handles in order. They are the assignment's items from `at`
 * up to but not including `end`.
 */
interface Parcel {
  readonly settlements: Settlements;
  readonly assignment: Assignment;
  readonly origin: Pick<ItemRun, "producer" | "incarnation">;
  readonly arrivedAtMs: number;
  readonly end: number;
  at: number;
  /** How often handlers have thrown on the item `at`. */
  failures: number;
  /** The attempt that is running. */
  run: HandlerRun | undefined;
}

/** The outcome of an attempt. */
type HandlerOutcome = "done" | ReturnedParcel["reason"];

/** The attempt whose handler has led to the running code. It is created late, because in Node 22 it slows down every promise. */
let callers: AsyncVariable<HandlerRun> | undefined;

function callAs(run: HandlerRun, handle: () => unknown): unknown {
  callers ??= createAsyncVariable();
  return callers.run(run, handle);
}

/**
 * Runs the handler of a group member on the items that producers assign to it. To keep each key
 * in order, it only has to work through each parcel in order: see `work-queue.ts`.
 *
 * Invariant: an item is acknowledged only after the handler has returned for it.
 */
export class HandlerPool<Item> implements MemberListener {
  readonly counts = { completed: 0, failed: 0 };
  readonly #context: ServiceContext;
  readonly #log: Logger;
  readonly #definition: StreamDefinition<Item, never>;
  readonly #handler: ItemHandler<Item>;
  readonly #options: StreamWorkOptions;
  readonly #settings: WorkSettings;
  readonly #span: SpanDescription;
  readonly #failures: FailureWatch;
  readonly #sources = new Map<RawSource, Settlements>();
  readonly #running = new Set<Parcel>();
  /** The parcels from {@link #head} on have not been started. */
  #waiting: Parcel[] = [];
  #head = 0;
  /** Handlers do not run inside the callback of a link, which they could close or write to. */
  readonly #nextStart = new OncePerTurn(microtasks, () => this.#start());
  #prefetchTimer: Timer | undefined;
  #isBusy = false;
  /** When each warning was last logged, in milliseconds of the monotonic clock. */
  readonly #warnedAtMs = new Map<string, number>();
  /** Set while the member is leaving: called when no handler runs any more. */
  #onIdle: (() => void) | undefined;
  #hasLeft = false;

  constructor(init: {
    readonly context: ServiceContext;
    readonly definition: StreamDefinition<Item, never>;
    readonly handler: ItemHandler<Item>;
    readonly options: StreamWorkOptions;
    readonly settings: WorkSettings;
  }) {
    this.#context = init.context;
    this.#log = init.context.log.child(init.definition.name);
    this.#definition = init.definition;
    this.#handler = init.handler;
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
    return caller !== undefined && [...this.#running].some(({ run }) => run === caller);
  }

  /**
   * Gives back the items that have not been started, and waits up to `withinMs` for the running
   * handlers.
   */
  async leave(withinMs: number): Promise<void> {
    const idle = Promise.withResolvers<void>();
    this.#onIdle = idle.resolve;
    this.#giveBackWaiting();
    if (this.#running.size > 0) {
      await waitAtMost(this.#context.clock, withinMs, idle.promise);
    }
    if (this.#running.size > 0) {
      const text =
        "a worker closed while handlers were still running, so they are aborted and their items go to other members: end handlers sooner, or increase timeoutMs of node.close() or worker.close()";
      this.#warn(text, { handlers: this.#running.size });
    }
    this.#hasLeft = true;
    const running = [...this.#running];
    for (const { run } of running) run?.overdue?.cancel(); // the warning above has reported them
    for (const settlements of [...this.#sources.values()]) {
      if (!running.some((parcel) => parcel.settlements === settlements)) settlements.stop();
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
    const origin = { producer: source.peer, incarnation: source.incarnation };
    const arrivedAtMs = this.#context.clock.monotonic();
    for (let [index, at] = [0, 0]; at < items.length; index++) {
      const end = at + (lengths?.[index] ?? 1);
      const failures = counts?.[index] ?? 0;
      const run = undefined;
      this.#waiting.push({ settlements, assignment, origin, arrivedAtMs, at, end, failures, run });
      at = end;
    }
    this.#nextStart.schedule();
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
    this.#waiting = this.#takeWaiting().filter((parcel) => parcel.settlements !== settlements);
    for (const parcel of [...this.#running]) {
      if (parcel.settlements === settlements && parcel.run !== undefined) this.#abort(parcel.run);
    }
  }

  onClose(): void {
    this.#failures[Symbol.dispose]();
  }

  /** Aborts a handler, and reports it if it outlasts the time for which its key is sure to be held. */
  #abort(run: HandlerRun): void {
    if (this.#definition.partitionBy !== undefined && !this.#hasLeft) {
      run.overdue = this.#context.clock.after(abortedHandlerMs, () => {
        const text = `a handler is still running ${abortedHandlerMs / 1_000} seconds after it was aborted, so it may overlap with later items of its key and overwrite their results: end the handler when run.signal aborts`;
        this.#warn(text, { producer: run.producer, sequence: run.sequence });
      });
    }
    run.abort("the subscription has ended, so the item goes to another member of the group");
  }

  /** Starts waiting parcels while handlers are free. */
  #start(): void {
    if (this.#onIdle !== undefined) {
      this.#giveBackWaiting();
      if (this.#running.size === 0) this.#onIdle();
      return;
    }
    while (this.#running.size < this.#settings.concurrency) {
      this.#setBusy(false);
      const parcel = this.#waiting[this.#head];
      if (parcel === undefined) break;
      this.#head++;
      this.#running.add(parcel);
      this.#work(parcel);
      if (this.#onIdle !== undefined) return this.#start(); // the handler has called close()
    }
    if (this.#head * 2 >= this.#waiting.length) this.#waiting = this.#takeWaiting();
    this.#watchWaiting();
  }

  /** Handles the items of a parcel until it ends, or until a handler returns a promise. */
  #work(parcel: Parcel): void {
    while (parcel.at < parcel.end && !parcel.settlements.isOver) {
      if (this.#onIdle !== undefined) {
        this.#giveBack(parcel, "not-begun");
        break;
      }
      const outcome = this.#attempt(parcel);
      if (outcome instanceof Promise) {
        void outcome.then((settled) => {
          this.#settle(parcel, settled);
          this.#work(parcel);
          this.#start();
        });
        return;
      }
      this.#settle(parcel, outcome);
    }
    this.#running.delete(parcel);
  }

  /** Calls the handler with the next item of a parcel. Never throws or rejects. */
  #attempt(parcel: Parcel): HandlerOutcome | Promise<HandlerOutcome> {
    const { assignment, settlements, origin, at } = parcel;
    const sequence = assignment.sequences[at] ?? 0;
    const bytes = assignment.items[at] ?? new Uint8Array();
    const { traces, version } = settlements.source;
    let item: Item;
    try {
      item = decodeItem(this.#definition, traces ? itemOfTraced(bytes) : bytes, version);
    } catch (error) {
      const text =
        "this member cannot read an item, and leaves it to the others: use the same definition on all nodes";
      this.#warn(text, { producer: origin.producer, sequence, error });
      return "unreadable";
    }
    const run = new HandlerRun(origin, sequence, parcel.failures + 1);
    parcel.run = run;
    const handler = this.#handler;
    const span = this.#startSpan(run, traces ? bytes : undefined);
    const handle = () => callAs(run, () => handler(item, run));
    try {
      const result = detached(span === undefined ? handle : () => inSpan(span, handle));
      if (!isPromise(result)) return "done";
      return Promise.resolve(result).then(done, (error: unknown) => this.#fail(error, run));
    } catch (error) {
      return this.#fail(error, run);
    }
  }

  /** Starts the span of an attempt. `traced` is the item with its trace context, if its source sends those. */
  #startSpan(run: HandlerRun, traced: Uint8Array | undefined): Span | undefined {
    const span = this.#context.tracer?.resume(this.#span, traced && traceOfTraced(traced));
    span?.set("mosaik.item.sequence", run.sequence);
    span?.set("mosaik.item.attempt", run.attempt);
    return span;
  }

  /** Reports that a handler has thrown, unless its item has already gone to another member. */
  #fail(error: unknown, run: HandlerRun): HandlerOutcome {
    const { producer, sequence, attempt, isAborted } = run;
    if (isAborted) return "failed";
    // Otherwise each attempt could leave a send behind, which would go on beside the next attempt.
    run.abort("the handler has thrown, so its item will be tried again");
    // The shutdown has ended the handler, which says nothing about its item or its member.
    if (this.#onIdle !== undefined && isMosaikError(error, "CLOSED")) return "not-begun";
    this.counts.failed++;
    if (attempt === 1) this.#failures.fail(error);
    else this.#failures.failAgain(error);
    const text =
      "a handler threw an error, so its item will be tried again, and later items of the same key wait for it: to skip an item, catch the error in the handler";
    this.#warn(text, { producer, sequence, attempt, error });
    return "failed";
  }

  #settle(parcel: Parcel, outcome: HandlerOutcome): void {
    const { assignment, settlements, at } = parcel;
    parcel.run?.overdue?.cancel();
    parcel.run = undefined;
    if (settlements.isOver) return;
    if (outcome !== "done") return this.#giveBack(parcel, outcome);
    this.counts.completed++;
    this.#failures.succeed();
    parcel.at++;
    parcel.failures = 0;
    settlements.finish(assignment.firstId + at, itemCost(assignment.items[at]?.byteLength ?? 0));
  }

  #giveBack(parcel: Parcel, reason: ReturnedParcel["reason"]): void {
    const { assignment, settlements, at, end } = parcel;
    const rest = assignment.items.slice(at, end);
    const cost = rest.reduce((sum, item) => sum + itemCost(item.byteLength), 0);
    parcel.at = end;
    settlements.giveBack({ id: assignment.firstId + at, reason }, cost);
  }

  /** Gives back the waiting parcels once the oldest has waited too long: another member may be idle. */
  #watchWaiting(): void {
    const oldest = this.#waiting[this.#head];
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
    for (const parcel of this.#takeWaiting()) this.#giveBack(parcel, "not-begun");
  }

  #takeWaiting(): Parcel[] {
    const parcels = this.#waiting.slice(this.#head);
    this.#waiting = [];
    this.#head = 0;
    return parcels;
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

const done = (): HandlerOutcome => "done";

class HandlerRun implements ItemRun {
  readonly producer: PeerId;
  readonly incarnation: string;
  readonly sequence: number;
  readonly attempt: number;
  /** Reports an aborted handler that does not return in time. */
  overdue: Timer | undefined;
  /** Created on demand, because it costs more than everything else that is done for an item. */
  #controller: AbortController | undefined;

  constructor(origin: Parcel["origin"], sequence: number, attempt: number) {
    this.producer = origin.producer;
    this.incarnation = origin.incarnation;
    this.sequence = sequence;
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
