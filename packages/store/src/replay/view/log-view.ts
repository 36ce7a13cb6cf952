import {
  type Condition,
  type Gauge,
  isMosaikError,
  type MeterScope,
  MosaikError,
} from "@mosaik/primitives";
import { checkInteger, checkOptions, sleep, waitOptions } from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { thrownMessage } from "../../client/thrown-message.ts";
import { workerBackoff } from "../../config.ts";
import { getBounds } from "../../engine/bound-operations.ts";
import { call } from "../../engine/operation.ts";
import type { LoggedEvent } from "../event-log/event-api.ts";
import { getLog } from "../event-log/operations/log-operations.ts";
import type { SizedPage } from "../event-log/sized-page.ts";
import { retentionCheckMs } from "./config.ts";
import { type LogViewDefinition, needsWholeLog, retentionRefusal } from "./define-view.ts";
import type { ReportedView } from "./diagnostics.ts";
import { Entries } from "./entries.ts";
import { CheckpointLoader, type StartingPoint } from "./loader.ts";
import { viewMetrics } from "./metrics.ts";
import { isOutage } from "./problems.ts";
import { eventsLacked, noProgress, pageAfter, type ViewProgress } from "./progress.ts";
import { eventInfoOf } from "./sample-check.ts";
import { Sampler, sampleCodecOf } from "./samples.ts";
import { CheckpointSaver } from "./saver.ts";
import { View, type ViewConditions } from "./view.ts";

/** The conditions of a view of an event log. */
export interface LogViewConditions extends ViewConditions {
  /** Met once the view is ready and has folded the event with this offset, such as an offset that `append` has returned. */
  reaches(offset: number, options?: WaitOptions): Condition;
}

/** The stages of a view's life. It passes through them until it stops or is closed, which can happen in any of them. */
type LogViewStage =
  /** It looks for what to continue from: its own entries, a checkpoint, or one that has to be converted first. */
  | { readonly state: "loading" }
  /** It folds each event. It is ready once it has reached `end`, where the log ended when it was loading. */
  | { readonly state: "following"; readonly end: number }
  /** Its log was dropped or rolled back, so it forgets its entries. */
  | { readonly state: "resetting" }
  /** The data nodes do not answer. It keeps its entries, and tries again after a pause. */
  | { readonly state: "interrupted" };

/** The parts that only a view with a version has. */
interface Checkpointing<Value> {
  readonly loader: CheckpointLoader<Value>;
  readonly saver: CheckpointSaver<Value>;
  readonly sampler: Sampler<Value>;
}

/** How many items the recordings in a log lacked at a version of the key space. */
interface MissingItems {
  readonly count: number;
  readonly version: number;
}

const noneMissing: MissingItems = { count: 0, version: 0 };

/**
 * A view of an event log. Its entries are the result of the events before {@link nextOffset}, so they
 * are the same on every node at the same offset, unless it has `acceptPartial` and has lost events to
 * the retention. If the log is a recording that lacks items, the view is {@link partial}, and goes on.
 *
 * It never skips an event that the log has. Instead it stops, with one of these codes in its `error`:
 *
 * - `UNREADABLE_VALUE`: an event does not match the schema.
 * - `HANDLER_FAILED`: its functions have thrown on an event, or `migrate` on an entry.
 * - `EVENTS_MISSED`: the retention has removed events that it needs, and it has no `acceptPartial`.
 * - `INVALID_CONFIG`: its log has a retention, and it has neither a `version` nor `acceptPartial`. Or its
 *   results have changed without a new `version` after events have expired, or its keys differ from those of `previous`.
 */
export class LogView<Value> extends View<Value> {
  readonly #client: KeyspaceClient;
  readonly #definition: LogViewDefinition<unknown, Value>;
  readonly #checkpointing: Checkpointing<Value> | undefined;
  readonly #meter: MeterScope;
  readonly #lagGauge: Gauge;
  #progress = noProgress;
  /** The offset of the next event of the log, as far as the view knows. */
  #logEnd = 0;
  /** It belongs to the log and can rise without an event, so it is no part of the progress that checkpoints store. */
  #missingItems = noneMissing;
  /** How often the view has begun again, because its log was dropped or rolled back. */
  #resets = 0;
  #lastSave: Promise<void> | undefined;
  /** Set while the entries rest on a fallback of the schema. A release that can read the event must not inherit them. */
  #fallback: MosaikError | undefined;

  /** @internal Use `node.views.fold` instead. */
  constructor(
    client: KeyspaceClient,
    definition: LogViewDefinition<unknown, Value>,
    onClose: () => void,
  ) {
    super(client.context, definition, onClose);
    this.#client = client;
    this.#definition = definition;
    const { name, version } = definition;
    this.#meter = client.context.meter.scope();
    const label = version === undefined ? name : `${name}.v${version}`;
    this.#lagGauge = this.#meter.gauge(viewMetrics.lag, label);
    this.#checkpointing = version === undefined ? undefined : this.#createCheckpointing(version);
    const beside = needsWholeLog(definition)
      ? this.#watchRetention()
      : this.#checkpointing?.saver.run(this.ended);
    // Both throw when the view ends.
    Promise.all([this.#live(), beside]).catch((error: unknown) => {
      const internal = () => new MosaikError("INTERNAL", thrownMessage(error), { cause: error });
      this.stop(isMosaikError(error) ? error : internal());
    });
  }

  #createCheckpointing(version: number): Checkpointing<Value> {
    const definition = { ...this.#definition, version };
    const saver: CheckpointSaver<Value> = new CheckpointSaver(this.#client, definition, {
      progress: () => this.#progress,
      fallback: () => this.#fallback,
      rejectedId: () => loader.rejectedId,
      snapshot: () => ({
        progress: this.#progress,
        entries: this.snapshot(),
        samples: sampler.samples,
      }),
      until: (test) => this.until(test, { signal: this.ended }),
    });
    const loader = new CheckpointLoader(this.#client, definition, saver, this.ended);
    const { clock } = this.#client.context;
    const sampler = new Sampler(clock, saver.checkpoints.format, sampleCodecOf(definition.from));
    return { loader, saver, sampler };
  }

  /** The offset of the next event that the view folds. */
  get nextOffset(): number {
    return this.#progress.nextOffset;
  }

  /**
   * The number of items of recorded streams that the log lacks, which is its `missingItems`. With `acceptPartial`, it also
   * counts the events that the retention had removed when the view needed them, and that no checkpoint covered.
   */
  override get missed(): number {
    return this.#missingItems.count + this.#progress.missed;
  }

  /** True if anything is {@link missed}. Items that the log lacks keep it true until that log is dropped or restored. */
  override get partial(): boolean {
    return this.missed > 0;
  }

  /**
   * Conditions that you can await.
   *
   * @example
   * ```ts
   * const { offset } = await sales.append({ city: "Paris", amount: 12 });
   * await revenue.when.reaches(offset);
   * console.log(revenue.get("Paris")); // 12
   * ```
   */
  override get when(): LogViewConditions {
    return {
      ready: (options) => this.until(() => true, options),
      reaches: (offset, options) => {
        checkInteger("the offset of when.reaches()", offset, 0);
        return this.until(() => this.nextOffset > offset, options);
      },
    };
  }

  /**
   * Resolves once the view has folded every event that was appended before this call, by any node
   * and also within transactions. {@link missed} is then as recent. It costs one read on the data nodes.
   *
   * @throws `UNAVAILABLE` or `NO_QUORUM` if the data nodes do not answer, and the errors of {@link when}.
   * @example
   * ```ts
   * await revenue.catchUp();
   * console.log(revenue.get("Bonn")); // 30
   * ```
   */
  async catchUp(options?: WaitOptions): Promise<void> {
    checkOptions("catchUp()", options, waitOptions);
    const resets = this.#resets;
    const page = await pageAfter(this.#client, this.#definition.from, this.#progress, options);
    if (page !== undefined) this.#notePage(page);
    // Without a page, the view is about to begin again. It is then ready at an end that it reads after this call.
    const end = page?.output.next ?? Number.POSITIVE_INFINITY;
    await this.until(() => this.#resets > resets || this.nextOffset >= end, options);
  }

  /**
   * Stops updating the view, and ends its watchers. It is safe to call more than once.
   *
   * If the view has a `version` and no `acceptPartial`, and its log has a retention, it first saves its checkpoint.
   * It gives that up if no data node is connected, or if the data nodes are silent for two seconds.
   */
  override async close(): Promise<void> {
    this.#checkpointing?.loader[Symbol.dispose]();
    this.#meter[Symbol.dispose]();
    await Promise.all([super.close(), this.saveLast()]);
  }

  /** @internal Saves the last checkpoint if the view needs one, and saves no more afterwards. It never rejects. */
  saveLast(): Promise<void> {
    this.#lastSave ??= this.#checkpointing?.saver.close() ?? Promise.resolve();
    return this.#lastSave;
  }

  /** @internal What the diagnostics say about a view of a log in particular. */
  report(): Pick<ReportedView, "nextOffset" | "lag" | "checkpoint"> {
    const checkpoint = this.#checkpointing?.saver.checkpoints.report();
    return { nextOffset: this.nextOffset, lag: this.#lag, ...(checkpoint && { checkpoint }) };
  }

  /** @internal */
  protected override stop(reason: MosaikError, logged?: MosaikError): void {
    if (this.ended.aborted) return;
    super.stop(reason, logged);
    this.#checkpointing?.saver.stop();
    this.#checkpointing?.loader[Symbol.dispose]();
  }

  get #lag(): number {
    return Math.max(0, this.#logEnd - this.nextOffset);
  }

  async #live(): Promise<void> {
    for (let stage: LogViewStage = { state: "loading" }; ; ) {
      this.ended.throwIfAborted();
      stage = await this.#pass(stage).catch((error: unknown) => this.#stageAfter(error));
    }
  }

  /** Does the work of a stage, and returns the next stage. */
  async #pass(stage: LogViewStage): Promise<LogViewStage> {
    switch (stage.state) {
      case "loading":
        return { state: "following", end: await this.#load() };
      case "following":
        await this.#follow(stage.end);
        break;
      case "resetting":
        this.#reset();
        break;
      case "interrupted":
        await sleep(this.#client.context.clock, workerBackoff.longestMs, this.ended);
        break;
    }
    return { state: "loading" };
  }

  /** The stage that deals with an error. @throws the error if none does, which stops the view. */
  #stageAfter(error: unknown): LogViewStage {
    if (isMosaikError(error, "EVENTS_MISSED")) return { state: "loading" };
    if (isMosaikError(error, "DATA_LOST")) {
      // The versions of a new key space may be lower, so the old total would outrank its pages.
      this.#missingItems = noneMissing;
      if (this.nextOffset > 0) return { state: "resetting" };
      // A view without events has nothing to forget, but it cannot see the log of the new key space either.
      this.setReady(false);
    }
    if (isOutage(error)) return { state: "interrupted" };
    throw error;
  }

  #reset(): void {
    const message = "the events of a view were dropped or rolled back, so it begins again";
    this.#client.context.log.warn(message, { view: this.#definition.name });
    this.#resets++;
    this.#continueFrom({
      progress: noProgress,
      entries: new Entries(this.#definition),
      samples: [],
    });
    this.#checkpointing?.loader.forget();
    this.setReady(false);
  }

  /** Moves the view to where it continues, which is a checkpoint if that helps. Returns the end of the log. */
  async #load(): Promise<number> {
    const { from, name, acceptPartial } = this.#definition;
    const signal = this.ended;
    await this.#client.locate(from, { signal });
    // The log is read first, so a checkpoint that covers its removed events is found if there is one.
    const { output, point } = await this.#client.read(call(from, getLog, null), { signal });
    const { first, next } = output.head;
    this.#noteLogEnd(next);
    // A view that is under way has the events that the retention removes, so it goes on for as long as it is right.
    const isBeginning = this.nextOffset === 0 && needsWholeLog(this.#definition);
    const refusal = isBeginning ? await this.#readRefusal() : undefined;
    if (refusal !== undefined) throw new MosaikError("INVALID_CONFIG", refusal);
    const hasBeenReady = this.isReady || this.#resets > 0;
    const start = await this.#checkpointing?.loader.load({
      progress: this.#progress,
      hasBeenReady,
    });
    signal.throwIfAborted();
    if (start?.kind === "refused") this.#fail(start.error, start.logged);
    if (start?.kind === "incomplete") this.#fail(this.#eventsMissed(start.progress, start.first));
    const progress = start?.kind === "checkpoint" ? start.progress : this.#progress;
    const missed = eventsLacked(progress, first);
    if (missed > 0 && !acceptPartial) this.#fail(this.#eventsMissed(progress, first));
    if (start?.kind === "checkpoint") this.#continueFrom(start);
    if (first > this.nextOffset) {
      const message = `the view "${name}" lacks ${first - this.nextOffset} events, which the retention of "${from.name}" has removed`;
      this.#client.context.log.warn(message, { view: name, from: this.nextOffset, to: first });
      this.#progress = { nextOffset: first, version: point.version, missed };
    }
    return next;
  }

  #continueFrom(start: Omit<Extract<StartingPoint<Value>, { kind: "checkpoint" }>, "kind">): void {
    this.#progress = start.progress;
    this.#fallback = undefined;
    this.#checkpointing?.sampler.replace(start.samples);
    this.replace(start.entries);
  }

  #eventsMissed(progress: ViewProgress, first: number): MosaikError {
    const collection = this.#definition.from.name;
    const message =
      `it lacks ${eventsLacked(progress, first)} events, which the retention of "${collection}" has removed and no checkpoint covers; ` +
      "give it acceptPartial: true if an answer without them will do";
    const data = { collection, from: progress.missed > 0 ? 0 : progress.nextOffset, to: first };
    return new MosaikError("EVENTS_MISSED", message, { data });
  }

  /** Stops the view at once, so that nobody reads or saves its entries while the error is on its way. */
  #fail(error: MosaikError, logged?: MosaikError): never {
    this.stop(error, logged);
    throw error;
  }

  /** Folds the events as they come. It throws if the retention overtakes it. */
  async #follow(end: number): Promise<void> {
    const { nextOffset, version } = this.#progress;
    const start = nextOffset === 0 ? { offset: 0 } : { after: { offset: nextOffset - 1, version } };
    const sampler = this.#checkpointing?.sampler;
    sampler?.aimAt(end);
    const updateReady = (): void => this.setReady(this.isReady || this.nextOffset >= end);
    // Even a view that has no event to fold is not ready before its first page, which says what the log lacks.
    const onPage = (page: SizedPage): void => {
      this.#notePage(page);
      sampler?.notePage();
      updateReady();
    };
    const onFallback = this.#checkpointing && this.#noteFallback.bind(this);
    const log = this.#definition.from.createHandle(this.#client);
    for await (const event of log["~read"]({ start, signal: this.ended }, { onPage, onFallback })) {
      this.#foldEvent(event, sampler);
      updateReady();
      if (event.offset + 1 >= this.#logEnd) this.#lagGauge.set(0);
    }
  }

  #notePage({ output, point: { version } }: SizedPage): void {
    // A page of `catchUp` can overtake an older page of the reader. The higher count would not do, because a restore lowers it.
    if (version >= this.#missingItems.version)
      this.#missingItems = { count: output.missingItems, version };
    this.#noteLogEnd(Math.max(this.#logEnd, output.next));
  }

  #noteLogEnd(next: number): void {
    this.#logEnd = next;
    this.#lagGauge.set(this.#lag);
  }

  #noteFallback(offset: number, fields: readonly string[]): void {
    const message =
      `the schema reads ${fields[0] || "the value"} of the event with the offset ${offset} as something else, which must not be stored ` +
      "in place of its data; deploy a schema that can read the event, or list a field that it converts on purpose in " +
      "the option convertedFields of the log";
    this.#fallback ??= new MosaikError("UNREADABLE_VALUE", message, { data: { offset, fields } });
  }

  #foldEvent(event: LoggedEvent<unknown>, sampler: Sampler<Value> | undefined): void {
    const { offset, version } = event;
    const observer = sampler?.observe(offset);
    try {
      this.fold(event.value, () => eventInfoOf(event), observer);
    } catch (cause) {
      const message = `its functions threw on the event with the offset ${offset}: ${thrownMessage(cause)}`;
      // The entries may hold half the event.
      this.#fail(new MosaikError("HANDLER_FAILED", message, { cause, data: { offset } }));
    }
    if (observer !== undefined) sampler?.keep(offset, event.value);
    this.#progress = { nextOffset: offset + 1, version, missed: this.#progress.missed };
  }

  /** Judges the view by the retention that the log really has, which its definition need not state. */
  async #readRefusal(): Promise<string | undefined> {
    const reading = call(this.#definition.from, getBounds, null);
    const stored = await this.#client.run(reading, { signal: this.ended });
    return retentionRefusal(this.#definition, stored?.bounds);
  }

  /** Warns if the log is given a retention while the view runs, so that the next restart is not the first to tell. */
  async #watchRetention(): Promise<void> {
    const { clock, log } = this.#client.context;
    const { name } = this.#definition;
    for (;;) {
      await sleep(clock, retentionCheckMs, this.ended);
      const refusal = await this.#readRefusal().catch(() => undefined); // the loop that folds deals with errors
      if (refusal === undefined) continue;
      const message = `the view "${name}" is still right, but will be refused when it is next folded: ${refusal}`;
      return log.warn(message, { view: name });
    }
  }
}
