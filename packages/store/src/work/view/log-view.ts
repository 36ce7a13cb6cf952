import { type Condition, isMosaikError, MosaikError } from "@mosaik/primitives";
import {
  checkInteger,
  checkOptions,
  copyValue,
  sleep,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { call } from "../../engine/operation.ts";
import type { LoggedEvent } from "../event-log/event-api.ts";
import { getLog } from "../event-log/operations/log-operations.ts";
import { workerBackoff } from "../jobs/config.ts";
import { thrownMessage } from "../jobs/failure.ts";
import { pageAfter, ViewCheckpoints, type ViewProgress } from "./checkpoints.ts";
import { checkpointIntervalMs } from "./config.ts";
import type { LogViewDefinition } from "./define-view.ts";
import { type Entries, newEntries, reduceEvent } from "./entries.ts";
import { View, type ViewConditions } from "./view.ts";

/** The conditions of a view of an event log. */
export interface LogViewConditions extends ViewConditions {
  /** Met once the view has folded the event with this offset, such as an offset that `append` has returned. */
  reaches(offset: number, options?: WaitOptions): Condition;
}

const beginning: ViewProgress = { nextOffset: 0, version: 0, missed: 0 };

/**
 * A view of an event log. Its entries are the result of the events before {@link nextOffset}, so they
 * are the same on every node at the same offset, unless the view is `partial`.
 *
 * It never skips an event that the log has. It stops with the `error` `UNREADABLE_VALUE` at an event
 * that does not match the schema, and with `HANDLER_FAILED` at an event on which its functions throw.
 */
export class LogView<Value> extends View<Value> {
  readonly #client: KeyspaceClient;
  readonly #definition: LogViewDefinition<unknown, Value>;
  readonly #checkpoints: ViewCheckpoints<Value>;
  #progress = beginning;
  /** How often the view has begun again, because its log was dropped or rolled back. */
  #resets = 0;
  /** The entries that are being written to a checkpoint. */
  #saving: Entries<Value> | undefined;
  #hasWarned = false;

  /** Use `node.views.fold` instead. */
  constructor(
    client: KeyspaceClient,
    definition: LogViewDefinition<unknown, Value>,
    onClose: () => void,
  ) {
    super(client.context, onClose);
    this.#client = client;
    this.#definition = definition;
    this.#checkpoints = new ViewCheckpoints(client, definition, definition.from, this.ended);
    // Both loops end by throwing when the view ends.
    Promise.all([this.#keepFolding(), this.#keepSaving()]).catch((error: unknown) => {
      if (this.ended.aborted) return;
      const internal = () => new MosaikError("INTERNAL", thrownMessage(error), { cause: error });
      this.stop(definition.name, isMosaikError(error) ? error : internal());
    });
  }

  /** The offset of the next event that the view folds. */
  get nextOffset(): number {
    return this.#progress.nextOffset;
  }

  /** The number of events that the retention had removed when the view needed them, and that no checkpoint covered. */
  override get missed(): number {
    return this.#progress.missed;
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
      ready: (options) => this.until(() => this.isReady, options),
      reaches: (offset, options) => {
        checkInteger("the offset of when.reaches()", offset, 0);
        return this.until(() => this.nextOffset > offset, options);
      },
    };
  }

  /**
   * Resolves once the view has folded every event that was appended before this call, by any node
   * and also within transactions. It costs one read on the data nodes.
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
    // Without a page, the view is about to begin again. It is then ready at an end that it reads after this call.
    const end = page?.next ?? Number.POSITIVE_INFINITY;
    await this.until(
      () => (this.#resets > resets ? this.isReady : this.nextOffset >= end),
      options,
    );
  }

  async #keepFolding(): Promise<void> {
    const { clock, log } = this.#client.context;
    for (;;) {
      this.ended.throwIfAborted();
      try {
        await this.#fold();
      } catch (error) {
        if (isMosaikError(error, "EVENTS_MISSED")) continue;
        if (isMosaikError(error, "DATA_LOST") && this.nextOffset > 0) {
          const view = this.#definition.name;
          log.warn("the events of a view were dropped or rolled back, so it begins again", {
            view,
          });
          this.#resets++;
          this.#progress = beginning;
          this.replace(newEntries());
          this.setReady(false);
        } else if (isMosaikError(error) && (error.retryable || error.code === "DATA_LOST")) {
          await sleep(clock, workerBackoff.longestMs, this.ended);
        } else throw error;
      }
    }
  }

  /** Follows the log, from the checkpoint if that helps. It throws if the retention overtakes it. */
  async #fold(): Promise<void> {
    const { from, name } = this.#definition;
    const signal = this.ended;
    await this.#client.locate(from, { signal });
    // The log is read first, so a checkpoint that covers its removed events is found if there is one.
    const { output, point } = await this.#client.read(call(from, getLog, null), { signal });
    const { first, next } = output.head;
    await this.#loadCheckpoint();
    const gap = first - this.nextOffset;
    if (gap > 0) {
      const message = `the view "${name}" lacks ${gap} events, which the retention of "${from.name}" has removed`;
      this.#client.context.log.warn(message, { view: name, from: this.nextOffset, to: first });
      this.#progress = { nextOffset: first, version: point.version, missed: this.missed + gap };
    }
    const { nextOffset, version } = this.#progress;
    const start = nextOffset === 0 ? { offset: 0 } : { after: { offset: nextOffset - 1, version } };
    this.setReady(this.isReady || nextOffset >= next);
    for await (const event of from.createHandle(this.#client).read({ start, signal })) {
      this.#foldEvent(event);
      this.setReady(this.isReady || this.nextOffset >= next);
    }
  }

  #foldEvent({ value, version, ...info }: LoggedEvent<unknown>): void {
    try {
      const entry = reduceEvent(this.#definition, (key) => this.#valueToReduce(key), value, info);
      if (entry !== undefined) this.put(entry.key, entry.value);
    } catch (cause) {
      const { offset } = info;
      const message = `its functions threw on the event with the offset ${offset}: ${thrownMessage(cause)}`;
      throw new MosaikError("HANDLER_FAILED", message, { cause, data: { offset } });
    }
    this.#progress = { nextOffset: info.offset + 1, version, missed: this.missed };
  }

  /** A `reduce` that changes its argument must not put later events into the checkpoint that is being written. */
  #valueToReduce(key: string): Value | undefined {
    const value = this.get(key);
    return this.#saving?.get(key) === value ? (copyValue(value) as Value) : value; // a copy has the same type
  }

  async #loadCheckpoint(): Promise<void> {
    const checkpoint = await this.#checkpoints.load(this.#progress).catch((error: unknown) => {
      if (this.ended.aborted || isTransient(error)) throw error;
      return this.#warn("load", error);
    });
    if (checkpoint === undefined) return;
    this.#progress = checkpoint.progress;
    this.replace(checkpoint.entries);
  }

  async #keepSaving(): Promise<void> {
    for (let saved = beginning; ; ) {
      await this.until(() => this.isReady && this.nextOffset > 0 && this.#progress !== saved, {
        signal: this.ended,
      });
      const progress = this.#progress;
      this.#saving = this.snapshot();
      try {
        if (await this.#checkpoints.save({ progress, entries: this.#saving })) saved = progress;
      } catch (error) {
        if (!this.ended.aborted && !isTransient(error)) this.#warn("save", error);
      }
      this.#saving = undefined;
      await sleep(this.#client.context.clock, checkpointIntervalMs, this.ended);
    }
  }

  #warn(action: "load" | "save", error: unknown): undefined {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const { name } = this.#checkpoints.collection;
    const message = `a view cannot ${action} its checkpoint "${name}"; it goes on folding its log`;
    this.#client.context.log.warn(message, { view: this.#definition.name, error });
  }
}

/** Whether an error concerns the data nodes, and says nothing about the checkpoint. */
function isTransient(error: unknown): boolean {
  if (!isMosaikError(error)) return false;
  return error.retryable || error.code === "UNKNOWN_OUTCOME" || error.code === "DATA_LOST";
}
