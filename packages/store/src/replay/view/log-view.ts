import { type Condition, isMosaikError, MosaikError } from "@mosaik/primitives";
import { checkInteger, checkOptions, sleep, waitOptions } from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { thrownMessage } from "../../client/thrown-message.ts";
import { workerBackoff } from "../../config.ts";
import { getBounds } from "../../engine/bound-operations.ts";
import { call } from "../../engine/operation.ts";
import type { EventInfo, LoggedEvent } from "../event-log/event-api.ts";
import { getLog } from "../event-log/operations/log-operations.ts";
import type { SizedPage } from "../event-log/sized-page.ts";
import { type Checkpoint, pageAfter, ViewCheckpoints, type ViewProgress } from "./checkpoints.ts";
import { checkpointIntervalMs, retentionCheckMs } from "./config.ts";
import { type LogViewDefinition, needsWholeLog, retentionRefusal } from "./define-view.ts";
import { Entries } from "./entries.ts";
import { View, type ViewConditions } from "./view.ts";

/** The conditions of a view of an event log. */
export interface LogViewConditions extends ViewConditions {
  /** Met once the view is ready and has folded the event with this offset, such as an offset that `append` has returned. */
  reaches(offset: number, options?: WaitOptions): Condition;
}

const beginning: ViewProgress = { nextOffset: 0, version: 0, missed: 0 };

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
 * - `HANDLER_FAILED`: its functions have thrown on an event.
 * - `EVENTS_MISSED`: the retention has removed events that it needs, and it has no `acceptPartial`.
 * - `INVALID_CONFIG`: its log has a retention, and it has neither a `version` nor `acceptPartial`.
 */
export class LogView<Value> extends View<Value> {
  readonly #client: KeyspaceClient;
  readonly #definition: LogViewDefinition<unknown, Value>;
  /** `undefined` for a view without a version. */
  readonly #checkpoints: ViewCheckpoints<Value> | undefined;
  #progress = beginning;
  /** It belongs to the log and can rise without an event, so it is no part of the progress that checkpoints store. */
  #missingItems = noneMissing;
  /** How often the view has begun again, because its log was dropped or rolled back. */
  #resets = 0;
  #hasWarned = false;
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
    const { version } = definition;
    const checkpoints =
      version === undefined
        ? undefined
        : new ViewCheckpoints(client, definition, version, this.ended);
    this.#checkpoints = checkpoints;
    const loops = [this.#keepFolding()];
    if (checkpoints !== undefined) loops.push(this.#keepSaving(checkpoints));
    if (needsWholeLog(definition)) loops.push(this.#watchRetention());
    // The loops throw when the view ends.
    Promise.all(loops).catch((error: unknown) => {
      const internal = () => new MosaikError("INTERNAL", thrownMessage(error), { cause: error });
      this.stop(isMosaikError(error) ? error : internal());
    });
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
    if (page !== undefined) this.#noteMissingItems(page);
    // Without a page, the view is about to begin again. It is then ready at an end that it reads after this call.
    const end = page?.output.next ?? Number.POSITIVE_INFINITY;
    await this.until(() => this.#resets > resets || this.nextOffset >= end, options);
  }

  async #keepFolding(): Promise<void> {
    const { clock, log } = this.#client.context;
    for (;;) {
      this.ended.throwIfAborted();
      try {
        await this.#fold();
      } catch (error) {
        if (isMosaikError(error, "EVENTS_MISSED")) continue;
        // The versions of a new key space may be lower, so the old total would outrank its pages.
        if (isMosaikError(error, "DATA_LOST")) this.#missingItems = noneMissing;
        if (isMosaikError(error, "DATA_LOST") && this.nextOffset > 0) {
          const view = this.#definition.name;
          log.warn("the events of a view were dropped or rolled back, so it begins again", {
            view,
          });
          this.#resets++;
          this.#progress = beginning;
          this.#fallback = undefined;
          this.replace(new Entries(this.#definition));
          this.setReady(false);
        } else if (isMosaikError(error) && (error.retryable || error.code === "DATA_LOST")) {
          // A view without events has nothing to forget, but it cannot see the log of the new key space either.
          if (error.code === "DATA_LOST") this.setReady(false);
          await sleep(clock, workerBackoff.longestMs, this.ended);
        } else throw error;
      }
    }
  }

  /** Follows the log, from the checkpoint if that helps. It throws if the retention overtakes it. */
  async #fold(): Promise<void> {
    const { from, name, acceptPartial } = this.#definition;
    const signal = this.ended;
    await this.#client.locate(from, { signal });
    // The log is read first, so a checkpoint that covers its removed events is found if there is one.
    const { output, point } = await this.#client.read(call(from, getLog, null), { signal });
    const { first, next } = output.head;
    // A view that is under way has the events that the retention removes, so it goes on for as long as it is right.
    const isBeginning = this.nextOffset === 0 && needsWholeLog(this.#definition);
    const refusal = isBeginning ? await this.#readRefusal() : undefined;
    if (refusal !== undefined) throw new MosaikError("INVALID_CONFIG", refusal);
    const checkpoint = await this.#loadCheckpoint();
    const progress = checkpoint?.progress ?? this.#progress;
    const gap = Math.max(0, first - progress.nextOffset);
    const missed = progress.missed + gap;
    if (missed > 0 && !acceptPartial) {
      const message =
        `it lacks ${missed} events, which the retention of "${from.name}" has removed and no checkpoint covers; ` +
        "give it acceptPartial: true if an answer without them will do";
      const data = {
        collection: from.name,
        from: progress.missed > 0 ? 0 : progress.nextOffset,
        to: first,
      };
      return this.stop(new MosaikError("EVENTS_MISSED", message, { data }));
    }
    if (checkpoint !== undefined) {
      this.replace(checkpoint.entries);
      this.#fallback = undefined;
    }
    this.#progress = progress;
    if (gap > 0) {
      const message = `the view "${name}" lacks ${gap} events, which the retention of "${from.name}" has removed`;
      this.#client.context.log.warn(message, { view: name, from: this.nextOffset, to: first });
      this.#progress = { nextOffset: first, version: point.version, missed };
    }
    const { nextOffset, version } = this.#progress;
    const start = nextOffset === 0 ? { offset: 0 } : { after: { offset: nextOffset - 1, version } };
    const updateReady = (): void => this.setReady(this.isReady || this.nextOffset >= next);
    // Even a view that has no event to fold is not ready before its first page, which says what the log lacks.
    const onPage = (page: SizedPage): void => {
      this.#noteMissingItems(page);
      updateReady();
    };
    const onFallback = this.#checkpoints && this.#noteFallback.bind(this);
    const log = from.createHandle(this.#client);
    for await (const event of log["~read"]({ start, signal }, { onPage, onFallback })) {
      this.#foldEvent(event);
      updateReady();
    }
  }

  #noteMissingItems({ output, point: { version } }: SizedPage): void {
    // A page of `catchUp` can overtake an older page of the reader. The higher count would not do, because a restore lowers it.
    if (version >= this.#missingItems.version)
      this.#missingItems = { count: output.missingItems, version };
  }

  #noteFallback(offset: number, fields: readonly string[]): void {
    const message =
      `the schema reads ${fields[0] || "the value"} of the event with the offset ${offset} as something else, which must not be stored ` +
      "in place of its data; deploy a schema that can read the event, or list a field that it converts on purpose in " +
      "the option convertedFields of the log";
    this.#fallback ??= new MosaikError("UNREADABLE_VALUE", message, { data: { offset, fields } });
  }

  #foldEvent({ value, version, offset, at, id, key, missingBefore }: LoggedEvent<unknown>): void {
    try {
      this.fold(
        value,
        (): EventInfo => ({ offset, at: new Date(at.getTime()), id, key, missingBefore }),
      );
    } catch (cause) {
      const message = `its functions threw on the event with the offset ${offset}: ${thrownMessage(cause)}`;
      const error = new MosaikError("HANDLER_FAILED", message, { cause, data: { offset } });
      // The entries may hold half the event, so nobody may read or save them while the error is on its way.
      this.stop(error);
      throw error;
    }
    this.#progress = { nextOffset: offset + 1, version, missed: this.#progress.missed };
  }

  async #loadCheckpoint(): Promise<Checkpoint<Value> | undefined> {
    const checkpoints = this.#checkpoints;
    return checkpoints?.load(this.#progress).catch((error: unknown) => {
      if (this.ended.aborted || isTransient(error)) throw error;
      return this.#warn("load", checkpoints, error);
    });
  }

  async #keepSaving(checkpoints: ViewCheckpoints<Value>): Promise<void> {
    for (let saved = beginning; ; ) {
      await this.until(() => this.nextOffset > 0 && this.#progress !== saved, {
        signal: this.ended,
      });
      this.ended.throwIfAborted();
      const progress = this.#progress;
      try {
        if (this.#fallback !== undefined) this.#warn("save", checkpoints, this.#fallback);
        else if (await checkpoints.save(progress, this.snapshot())) saved = progress;
      } catch (error) {
        if (!this.ended.aborted && !isTransient(error)) this.#warn("save", checkpoints, error);
      }
      await sleep(this.#client.context.clock, checkpointIntervalMs, this.ended);
    }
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

  #warn(action: "load" | "save", checkpoints: ViewCheckpoints<Value>, error: unknown): undefined {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const { name } = checkpoints.collection;
    const message = `a view cannot ${action} its checkpoint "${name}"; it goes on folding its log`;
    this.#client.context.log.warn(message, { view: this.#definition.name, error });
  }
}

/** Whether an error concerns the data nodes, and says nothing about the checkpoint. */
function isTransient(error: unknown): boolean {
  if (!isMosaikError(error)) return false;
  return error.retryable || error.code === "UNKNOWN_OUTCOME" || error.code === "DATA_LOST";
}
