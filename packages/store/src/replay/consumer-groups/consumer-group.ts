import {
  checkInteger,
  checkOptions,
  checkType,
  inBatches,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { collectionNameMax } from "../../config.ts";
import { type CollectionRef, call, type Operation } from "../../engine/operation.ts";
import { checkNoSeparator } from "../../engine/spaces/names.ts";
import type { Key } from "../../engine/table.ts";
import { itemLimits } from "../../items/limits.ts";
import { encodeName } from "../../items/names.ts";
import { hideStack } from "../../jobs/error-stack.ts";
import { oneWrite } from "../../jobs/queue/batches.ts";
import { decodeJobId } from "../../jobs/queue/job-format.ts";
import { type ListingPlace, readJobPage } from "../../jobs/queue/operations/reads/listing.ts";
import type { StoredJob } from "../../jobs/queue/operations/reads/reading.ts";
import {
  type JobSelection,
  removeJobs,
  retryJobs,
} from "../../jobs/queue/operations/transitions/managing.ts";
import type { ConsumerGroupStatus, EventStart } from "../event-log/event-api.ts";
import { decodeName, type EventFormat, readStart } from "../event-log/event-format.ts";
import { groupRef } from "../event-log/group-names.ts";
import { logLimits } from "../event-log/operations/limits.ts";
import { discardEventsOfKey } from "./discard-key.ts";
import { gapOf } from "./gaps.ts";
import type { DeadLetter, SeekResult } from "./group-api.ts";
import { readGroupStatus } from "./group-status.ts";
import { missingBeforeIn } from "./operations/event-settings.ts";
import { jobIdOf } from "./operations/feed.ts";
import { deleteGroup, getProgress, moveGroup } from "./operations/group-operations.ts";

/** Returns the queue of a group. @throws `TypeError` or `RangeError` if a text cannot be the name of a group. */
export function groupOf(log: CollectionRef, name: string): CollectionRef {
  const isText = typeof name === "string" && name.isWellFormed();
  checkType("the name of a consumer group", "a string", name, isText);
  const lengthMax = collectionNameMax - log.name.length - 1;
  checkInteger("the length of a consumer group's name", name.length, 1, lengthMax);
  checkNoSeparator("a consumer group", name);
  return groupRef(log, name);
}

/**
 * A durable consumer group, as returned by {@link EventLog.consumerGroup}.
 *
 * @example
 * ```ts
 * const logins = await node.open(defineEventLog("logins", { schema: z.string() }));
 * const audit = logins.consumerGroup("audit");
 * for await (const { offset, error } of audit.deadLetters()) {
 *   if (error.includes("ECONNREFUSED")) await audit.retry([offset]);
 * }
 * ```
 */
export class ConsumerGroup<Value> {
  readonly name: string;
  readonly #client: KeyspaceClient;
  readonly #log: CollectionRef;
  readonly #queue: CollectionRef;
  readonly #format: EventFormat<Value>;

  /** @internal Use {@link EventLog.consumerGroup} instead. */
  constructor(
    client: KeyspaceClient,
    log: CollectionRef,
    name: string,
    format: EventFormat<Value>,
  ) {
    this.name = name;
    this.#client = client;
    this.#log = log;
    this.#queue = groupOf(log, name);
    this.#format = format;
  }

  /** Reads how far the group has come. The result is `undefined` if there is no such group. */
  async status(options?: WaitOptions): Promise<ConsumerGroupStatus | undefined> {
    checkOptions("status()", options, waitOptions);
    return await readGroupStatus(this.#client, this.#log, this.name, options);
  }

  /** Yields the dead letters that the group has, in the order in which they have failed. */
  async *deadLetters(options?: WaitOptions): AsyncIterableIterator<DeadLetter<Value>> {
    checkOptions("deadLetters()", options, waitOptions);
    // Stop after the dead letters that exist now. A loop that retries each one would otherwise never end if they fail
    // again.
    const progress = await this.#client.run(call(this.#queue, getProgress, null), options);
    let left = progress?.deadLetters ?? 0;
    const source = { kind: "state", state: "failed" } as const;
    const reading = { signal: options?.signal, pageReader: {} };
    for (let start: ListingPlace | undefined; left > 0; ) {
      const page = call(this.#queue, readJobPage, { sources: [source], start, limit: left });
      const { items, next } = await this.#client.run(page, reading);
      for (const job of items) yield this.#deadLetter(job);
      if (next === undefined) return;
      left -= items.length;
      start = next;
    }
  }

  /**
   * Gives dead letters all their attempts again, and resolves with their number. Other offsets are
   * ignored. Later events with the same key may have been handled meanwhile.
   *
   * @throws `REJECTED` in the moment after a {@link seek} of a group with many unfinished events.
   */
  async retry(offsets: Iterable<number>, options?: WaitOptions): Promise<number> {
    const counts = await this.#change("retry()", retryJobs, offsets, options);
    return counts.reduce((sum, count) => sum + count, 0);
  }

  /**
   * Gives up dead letters, pending events or running events for good. The signal of a running
   * handler aborts with `JOB_CANCELLED`. The events stay in the log.
   *
   * @returns The offsets of the events that were given up. Other offsets are ignored.
   */
  async discard(offsets: Iterable<number>, options?: WaitOptions): Promise<number[]> {
    const removed = await this.#change(
      "discard()",
      removeJobs,
      offsets,
      options,
      logLimits.discardedEvents,
    );
    return removed.flat().map(({ id }) => Number(decodeJobId(id)));
  }

  /**
   * Gives up all events with a key that the log has now: dead letters, pending and running events, and those that the
   * group has not come to. No waiting event of the key starts meanwhile, and other keys go on. The signal of a running
   * handler aborts with `JOB_CANCELLED`. Later events with the key are handled as usual.
   *
   * The events stay in the log, so after a {@link seek} the group handles those from its new position on. If the
   * retention overtakes the group, its gap includes the discarded events that it had not come to.
   *
   * A long backlog takes several writes. If the call fails between them, only the earliest events are gone, and the key
   * goes on after 30 seconds. Call it again to discard the rest.
   *
   * @returns The offsets of the events that were given up, in rising order.
   * @throws `UNSUPPORTED` while the space is below level 3. Nothing is discarded then.
   * @example
   * ```ts
   * const logins = await node.open(defineEventLog("logins", { schema: z.string() }));
   * const offsets = await logins.consumerGroup("audit").discardKey("ann");
   * console.warn(`${offsets.length} logins will not be audited`);
   * ```
   */
  async discardKey(key: string, options?: WaitOptions): Promise<number[]> {
    checkOptions("discardKey()", options, waitOptions);
    const encoded = encodeName("the key of discardKey()", key, itemLimits.keyLength);
    const selection = { key: encoded, sparesDeadLetters: false };
    const removed = await discardEventsOfKey(this.#client, this.#queue, selection, options);
    return removed.map(({ offset }) => offset);
  }

  /**
   * Moves the group to another position, from which it handles every event, even those that it has
   * handled before. Its workers keep running. Dead letters before the position stay, and those from
   * the position on are handled again. A handler whose event starts over or is skipped is aborted
   * with `JOB_CANCELLED`, and keeps its key until it returns, for up to `leaseMs`.
   *
   * - **Moving back** loses nothing: pending and running events before the position go on. Later
   *   ones, and later dead letters, are handled again even if the retention removes them meanwhile.
   * - **Skipping forward**, which is a move to `"latest"` or beyond the group's `nextOffset`, discards
   *   all unfinished events before the position. The result says how many.
   *
   * If a group moves back to events that the log no longer has, its gap can include some that it is still finishing
   * from its own copies.
   *
   * @throws `NOT_FOUND` if there is no such group or offset.
   * @example
   * ```ts
   * const logins = await node.open(defineEventLog("logins", { schema: z.string() }));
   *
   * async function skipBacklog() {
   *   const { discarded } = await logins.consumerGroup("audit").seek("latest");
   *   console.warn(`${discarded} logins will not be audited`);
   * }
   * ```
   */
  async seek(start: EventStart, options?: WaitOptions): Promise<SeekResult> {
    checkOptions("seek()", options, waitOptions);
    return await this.#client.run(call(this.#queue, moveGroup, readStart(start)), options);
  }

  /**
   * Deletes the group with its position, its unfinished events and its dead letters.
   *
   * The log cannot be dropped either while one of its groups has workers.
   *
   * @returns Its last status, whose `lag` and `deadLetters` say what was discarded, or `undefined`
   * if there was no such group.
   * @throws `REJECTED` while the group has workers, because they would create it again.
   */
  async delete(options?: WaitOptions): Promise<ConsumerGroupStatus | undefined> {
    checkOptions("delete()", options, waitOptions);
    return await this.#client.run(call(this.#queue, deleteGroup, null), options);
  }

  async #change<Output>(
    owner: string,
    operation: Operation<JobSelection, Output>,
    offsets: Iterable<number>,
    options: WaitOptions | undefined,
    itemsMax: number = logLimits.batchEvents,
  ): Promise<Output[]> {
    checkOptions(owner, options, waitOptions);
    checkType(`the offsets of ${owner}`, "a list", offsets, typeof offsets === "object");
    const ids = [...offsets].map((offset) => {
      checkInteger("an offset", offset, 0);
      return jobIdOf(offset);
    });
    const batches = inBatches(ids, { ...oneWrite((id: Key) => id.length), itemsMax });
    const outputs: Output[] = [];
    await this.#client.runSeries(
      [...batches].map((batch) => call(this.#queue, operation, { ids: batch })),
      (output) => void outputs.push(output),
      options,
    );
    return outputs;
  }

  #deadLetter({ id: jobId, record, value: bytes }: StoredJob): DeadLetter<Value> {
    const offset = Number(decodeJobId(jobId));
    const { atMs = 0, id, key, gapEnd } = record.settings?.event ?? {};
    let value: Value | undefined;
    try {
      if (gapEnd === undefined) value = this.#format.values.decode(bytes, offset);
    } catch {
      // One event that this release cannot read must not hide the others.
    }
    return hideStack({
      offset,
      at: new Date(atMs),
      id: decodeName(id),
      key: decodeName(key),
      missingBefore: missingBeforeIn(record.settings),
      value,
      gap: gapOf(offset, { key, gapEnd }),
      attempts: record.attempt,
      error: record.error,
    });
  }
}
