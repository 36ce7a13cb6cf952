import { type ChangeStream, isMosaikError } from "@mosaik/primitives";
import {
  checkOptions,
  checkType,
  inBatches,
  inSpan,
  waitOptions,
} from "@mosaik/primitives/internal";
import type { Recorder } from "@mosaik/streams";
import type { Recording } from "@mosaik/streams/internal";
import { configure } from "../../client/bounds.ts";
import type { KeyspaceClient, WaitOptions } from "../../client/client.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import { withSpanContext } from "../../items/span-context.ts";
import type { JobWorker } from "../../jobs/worker/worker-api.ts";
import { ConsumerGroup, groupOf } from "../consumer-groups/consumer-group.ts";
import { startEventWorker } from "../consumer-groups/event-worker.ts";
import type { EventHandler, WorkEventsOptions } from "../consumer-groups/group-api.ts";
import { readGroupStatus } from "../consumer-groups/group-status.ts";
import { StreamRecorder } from "../recorder/recorder.ts";
import type {
  EventLogSettings,
  EventLogStatus,
  EventOptions,
  LoggedEvent,
  ReadEventsOptions,
} from "./event-api.ts";
import { type EventFormat, eventOptions, oneAppend } from "./event-format.ts";
import { EventReader, type ReadListener } from "./event-reader.ts";
import { bytesOfEvent } from "./operations/blocks.ts";
import {
  type AppendResult,
  appendEvents,
  getLog,
  getMissingItems,
  type NewEvent,
} from "./operations/log-operations.ts";

const appendOptions = { ...eventOptions, ...waitOptions };
const eventWithValue = { value: true, ...eventOptions };

/**
 * An event log, as returned by `node.open`. The handle holds no data and needs no closing.
 *
 * Its calls can fail like those of a map: with `UNAVAILABLE` or `NO_QUORUM` if nothing has changed,
 * with `UNKNOWN_OUTCOME` if a write may have been applied, and with `NOT_ALLOWED` without a grant.
 */
export class EventLog<Value, Input = Value> {
  readonly name: string;
  readonly #client: KeyspaceClient;
  readonly #log: CollectionRef;
  readonly #format: EventFormat<Value>;

  /** @internal Use `node.open` instead. */
  constructor(client: KeyspaceClient, log: CollectionRef, format: EventFormat<Value>) {
    this.name = log.name;
    this.#client = client;
    this.#log = log;
    this.#format = format;
  }

  /**
   * Appends an event, and resolves once a majority of the data nodes has stored it. The appends of
   * one node get their offsets in the order of the calls, even if they are not awaited.
   *
   * @returns Its `offset`, and `isNew`, which is false if its `id` was taken, so that nothing was appended.
   * @throws `INVALID_VALUE` if the event does not match the schema, `TOO_LARGE` if it exceeds
   * 500 KiB, and `QUOTA_EXCEEDED` if the key space is full.
   * @throws `UNKNOWN_OUTCOME` if it may or may not have been appended. With an `id`, it is safe to
   * append it again.
   * @example
   * ```ts
   * const logins = await node.open(defineEventLog("logins", { schema: z.string() }));
   * const { offset } = await logins.append("ann", { id: "request-17", key: "ann" });
   * ```
   */
  async append(event: Input, options?: EventOptions & WaitOptions): Promise<AppendResult> {
    checkOptions("append()", options, appendOptions);
    const encoded = this.#format.newEvent(event, options);
    const span = this.#client.context.tracer?.start(this.#format.appendSpan);
    const sent = withSpanContext(encoded, span);
    return await inSpan(span, () => this.#appendOne(sent, options?.signal));
  }

  /**
   * Appends events in order, and resolves with the outcome of each. Duplicates are left out one by
   * one. Nothing is sent unless all events are valid.
   *
   * Up to 256 events with up to 256 KiB in all share an atomic write. If a longer list fails, a beginning
   * of it may have been appended, so give the events ids if you want to repeat the call. Several writes
   * are under way at once, and an abort does not stop them.
   *
   * @throws The errors of {@link append}.
   * @example
   * ```ts
   * const logins = await node.open(defineEventLog("logins", { schema: z.string() }));
   * await logins.appendMany([{ value: "ann", id: "request-17" }, { value: "bob" }]);
   * ```
   */
  async appendMany(
    events: Iterable<EventOptions & { readonly value: Input }>,
    options?: WaitOptions,
  ): Promise<AppendResult[]> {
    checkOptions("appendMany()", options, waitOptions);
    const encoded = [...events].map((event) => {
      const isEntry = typeof event === "object" && event !== null && "value" in event;
      checkType("an event of appendMany()", "wrapped as { value: event }", event, isEntry);
      checkOptions("an event of appendMany()", event, eventWithValue);
      return this.#format.newEvent(event.value, event);
    });
    const span = this.#client.context.tracer?.start(this.#format.appendSpan);
    span?.set("messaging.batch.message_count", encoded.length);
    const sent = encoded.map((event) => withSpanContext(event, span));
    const calls = [...inBatches(sent, oneAppend)].map((batch) =>
      call(this.#log, appendEvents, batch),
    );
    const outcomes: AppendResult[] = [];
    await inSpan(span, () =>
      this.#client.runSeries(calls, (outputs) => outcomes.push(...outputs), options),
    );
    return outcomes;
  }

  /**
   * Yields the events from a position on, each once and in order: first those of the past, and then
   * new events as they are appended. A slow loop holds up nobody. The iteration outlasts outages of
   * the data nodes, unless `follow` is false. It ends when the signal aborts or the node closes.
   *
   * A loop that has fallen behind fetches up to 4 MiB in each round trip. On a slow link, it asks for one page of 256
   * KiB at a time, because other answers wait behind it. If a link suddenly turns slow, more may still be on its way,
   * so a node that holds a lease fetches less, and with a lease of a few seconds it may fetch one page at a time. The
   * loops of a node that wait for the same event share one request, and each gets its own copy of the value.
   *
   * @throws `EVENTS_MISSED` if the retention has removed the next events and there is no `onGap`,
   * `UNREADABLE_VALUE` for an event that does not match the schema, `NOT_FOUND` for a start beyond
   * the end, and `DATA_LOST` if the events that were read have since been dropped or rolled back.
   * @example
   * ```ts
   * const logins = await node.open(defineEventLog("logins", { schema: z.string() }));
   * for await (const { offset, value } of logins.read({ start: "first", follow: false })) {
   *   console.log(offset, value);
   * }
   * ```
   */
  read(options?: ReadEventsOptions): ChangeStream<LoggedEvent<Value>> {
    return new EventReader(this.#client, this.#log, this.#format, options).events;
  }

  /**
   * Starts a worker of a durable consumer group, and creates the group if it is new. Each event goes
   * to one worker of each group, at least once, and events with the same key are handled in order.
   * An event whose acknowledgement was stored is never handled again.
   *
   * The worker is that of a job queue, and the ids in its events are offsets. So a handler can
   * throw `PermanentError` or `RetryLaterError`, an event that this release cannot read waits for
   * a worker that can, and an event that has crashed five workers becomes a dead letter.
   *
   * A lost worker does not use up `attempts`. Events that keep losing workers run on separate nodes, so that none is
   * blamed for the crashes of another. An event that no worker can read loses no attempt, and becomes a dead letter
   * after seven days.
   *
   * A worker fetches ahead what its handlers finish in two round trips, up to 512 events, and fewer on a slow link.
   * If its handlers become slow, it gives those events back, usually within a second. A worker that closes finishes
   * its running handlers and gives the other events back, so nothing is repeated.
   *
   * @throws `TypeError` or `RangeError` for a bad name or option.
   * @example
   * ```ts
   * const logins = await node.open(defineEventLog("logins", { schema: z.string() }));
   * logins.work("audit", (user, run) => console.log(run.offset, user), { concurrency: 8 });
   * ```
   */
  work(
    group: string,
    handler: EventHandler<Value>,
    options?: WorkEventsOptions,
  ): JobWorker<Value | undefined> {
    const names = { log: this.name, group, queue: groupOf(this.#log, group) };
    return startEventWorker(this.#client, names, this.#format, handler, options);
  }

  /**
   * Returns the handle with which you inspect, repair, move or delete a consumer group.
   *
   * @example
   * ```ts
   * const logins = await node.open(defineEventLog("logins", { schema: z.string() }));
   * console.log((await logins.consumerGroup("audit").status())?.lag);
   * ```
   */
  consumerGroup(name: string): ConsumerGroup<Value> {
    return new ConsumerGroup(this.#client, this.#log, name, this.#format);
  }

  /**
   * Reads the extent of the log, what its recordings lack, and how far each of its consumer groups has come.
   *
   * @example
   * ```ts
   * const logins = await node.open(defineEventLog("logins", { schema: z.string() }));
   * for (const { name, lag } of (await logins.status()).groups) console.log(name, lag);
   * ```
   */
  async status(options?: WaitOptions): Promise<EventLogStatus> {
    checkOptions("status()", options, waitOptions);
    const [{ head, groups: names }, missingItems] = await Promise.all([
      this.#client.run(call(this.#log, getLog, null), options),
      this.#client.run(call(this.#log, getMissingItems, null), options).catch((error: unknown) => {
        if (isMosaikError(error, "UNSUPPORTED")) return 0; // Level 1 counts none.
        throw error;
      }),
    ]);
    const groups = await Promise.all(
      names.map(
        async (name) => (await readGroupStatus(this.#client, this.#log, name, options)) ?? [],
      ),
    );
    const { first, next, bytes } = head;
    return { firstOffset: first, nextOffset: next, bytes, missingItems, groups: groups.flat() };
  }

  /**
   * Changes the retention or the duplicate window for all nodes. **A lower retention deletes the
   * events beyond it at once**, even if a consumer group has not come to them yet. A new duplicate
   * window applies to the events that are appended from now on.
   *
   * Omitted settings stay as they are, and `Infinity` removes a bound. No definition overrides
   * what was set here. The node needs the grant `manage:log:NAME`.
   *
   * @throws `TypeError` or `RangeError` for a bad setting, and `NOT_FOUND` if it has been dropped.
   * @example
   * ```ts
   * const logins = await node.open(defineEventLog("logins", { schema: z.string() }));
   * await logins.configure({ retain: { forMs: 7 * 86_400_000 } });
   * ```
   */
  configure(settings: EventLogSettings, options?: WaitOptions): Promise<void> {
    return configure(this.#client, this.#log, settings, options);
  }

  /** @internal For gateways and tools. It reads no consumer group, and so costs much less than `status()`. */
  async "~offsets"(
    options: WaitOptions,
  ): Promise<Pick<EventLogStatus, "firstOffset" | "nextOffset">> {
    const { head } = await this.#client.run(call(this.#log, getLog, null), options);
    return { firstOffset: head.first, nextOffset: head.next };
  }

  /** @internal For `node.streams.record`. */
  "~record"(recording: Recording<Input>): Recorder {
    return new StreamRecorder(this.#client, this.#log, this.#format, recording);
  }

  /** @internal For `node.views.fold`. */
  "~read"(
    options: ReadEventsOptions,
    listener: ReadListener,
  ): AsyncIterableIterator<LoggedEvent<Value>> {
    return new EventReader(this.#client, this.#log, this.#format, options, listener).events;
  }

  #appendOne(event: NewEvent, signal: AbortSignal | undefined): Promise<AppendResult> {
    // An append with an abort signal gets its own write, because aborting a shared write would also abort the other
    // events.
    if (signal === undefined)
      return this.#client.runGathered(this.#log, appendEvents, event, bytesOfEvent(event));
    return this.#client.runAlone(this.#log, appendEvents, event, { signal });
  }
}
