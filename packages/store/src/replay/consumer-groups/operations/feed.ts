/**
 * A consumer group is a job queue that takes its jobs from a log. Its events therefore have the leases, attempts, keys
 * and dead letters of jobs, and its members are ordinary workers.
 *
 * 1. The group takes an event from the log only when a worker has a free slot. Its backlog stays in the log, and the
 *    group stores only its cursor, which is the offset of the next event.
 * 2. Each event before that offset has been handled, is in flight, is a job, or waits in the cursor of its key (see
 *    key-cursors.ts). A gap is a job too. The group passes over the events that were removed ahead of it (see
 *    removed-keys.ts).
 * 3. An in-flight event is in its first run, and has no job record. Most events complete in that run, and never need a
 *    record. Before anything else happens to such an event, it is materialized: it is stored as a running job.
 * 4. When a key is free, the first events of its cursor are dispatched to one worker as a batch. The worker starts each
 *    event only after the previous event has completed. If an event does not complete, the later events return to the
 *    cursor.
 * 5. For each key, jobs run first, then in-flight events, and then the events in its cursor. An event is therefore
 *    materialized together with the earlier events of its batch. After a crash, these jobs are repeated one at a time.
 * 6. A job has its own copy of its event. The log must keep all events that are in flight or in the cursor of a key.
 * 7. The group dispatches an event only if the key space has room to materialize all events that the group holds, so
 *    that their jobs can always start.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { hashText, invariant } from "@mosaik/primitives/internal";
import { reserveRetryMs } from "../../../config.ts";
import { encodeKey } from "../../../engine/encoding/key-format.ts";
import type { EngineRef, ReadContext, WriteContext } from "../../../engine/operation.ts";
import {
  counterKey,
  type Key,
  noValue,
  type Range,
  type ReadonlyTable,
  readCounter,
  type Table,
  take,
} from "../../../engine/table.ts";
import type { Start } from "../../../items/log-start.ts";
import { queueLimits } from "../../../jobs/queue/operations/limits.ts";
import type {
  EventFacts,
  FeedRecord,
  InFlightEvent,
} from "../../../jobs/queue/operations/records/feed-record.ts";
import { ranks } from "../../../jobs/queue/operations/records/job-index.ts";
import {
  type JobRecord,
  readJobRecord,
} from "../../../jobs/queue/operations/records/job-record.ts";
import { type JobAssignment, postNotice } from "../../../jobs/queue/operations/records/mailbox.ts";
import { newRecord } from "../../../jobs/queue/operations/records/new-record.ts";
import type { QueueHead } from "../../../jobs/queue/operations/records/queue-head.ts";
import { queueKeys, valueKey } from "../../../jobs/queue/operations/records/queue-keys.ts";
import { QueueWrite } from "../../../jobs/queue/operations/transitions/queue-write.ts";
import { parseGroupName } from "../../event-log/group-names.ts";
import { logLimits } from "../../event-log/operations/limits.ts";
import {
  type LogHead,
  logKeys,
  offsetOf,
  readLogHead,
  storeLogHead,
} from "../../event-log/operations/log-layout.ts";
import { settingsOfEvent } from "./event-settings.ts";
import {
  type KeyCursor,
  KeyCursors,
  pagedLevel,
  reachedCursorLimit,
  readFirstWaiting,
  sizeOf,
  startOf,
} from "./key-cursors.ts";
import { type FoundEvent, LogEvents } from "./log-events.ts";
import { RemovedKeys } from "./removed-keys.ts";

/** The methods of a write that check whether the key space has room for more bytes. */
type QuotaCheck = Pick<WriteContext, "hasRoom" | "hasGroupReserve">;

/**
 * The values of rewind markers (see group-seek.ts), which say what an event was before the seek. An event that was a
 * `job` is always copied before the retention removes it. A `waiting` event is copied only if there is room.
 */
export const rewindMarkers: Readonly<Record<"job" | "waiting", Uint8Array>> = {
  job: noValue,
  waiting: Uint8Array.of(1),
};

/** The id of the job of an event. */
export function jobIdOf(offset: number): Key {
  return encodeKey(String(offset));
}

/**
 * Whether a group must check the quota before it takes an event. A group that holds no events and no dead letters need
 * not, so it still handles one event at a time in a full key space.
 */
function needsRoom(head: QueueHead, heldBytes = head.feed?.heldBytes ?? 0): boolean {
  return heldBytes + head.counts.failed > 0;
}

/** Whether a group could copy this many bytes. All groups of a log may fail at the same events, so they share the reserve. */
function fits(room: QuotaCheck, bytes: number, { groups }: LogHead): boolean {
  return room.hasRoom(bytes) || room.hasGroupReserve(bytes * groups);
}

/**
 * The free bytes that a group needs to take an event from its log. Cursors count too, so that new cursors cannot use up
 * the room that is needed to dispatch the events which already wait.
 */
function bytesToTake({ heldBytes, cursors }: FeedRecord): number {
  return heldBytes + cursors.keys * logLimits.overheadBytes;
}

/** Whether a queue is a consumer group that has an event to dispatch, but no room for it in the key space. */
export function waitsForRoom(
  head: QueueHead,
  room: QuotaCheck,
  context: Pick<ReadContext, "table">,
): boolean {
  const { feed } = head;
  if (feed === null || !needsRoom(head)) return false;
  const log = readLogHead(context.table(feed.log));
  if (feed.cursors.ready > 0) return !fits(room, feed.heldBytes, log);
  return feed.cursor < log.next && !fits(room, bytesToTake(feed), log);
}

/** Whether a queue is a consumer group that would dispatch another event, given a free slot and enough room. */
export function hasEventsToTake(
  { feed }: QueueHead,
  context: Pick<ReadContext, "level" | "table">,
): boolean {
  if (feed === null || feed.heldBytes >= logLimits.heldBytes) return false;
  if (feed.cursors.ready > 0) return true;
  if (reachedCursorLimit(feed.cursors, context) !== undefined) return false;
  return feed.cursor < readLogHead(context.table(feed.log)).next;
}

/** The limit for which a queue that is a consumer group leaves events in its log, if it is not for lack of slots. */
export function reachedLimit(
  { feed }: QueueHead,
  context: Pick<ReadContext, "level" | "table">,
): "heldBytes" | "cursors" | "cursorOverflows" | undefined {
  if (feed === null) return undefined;
  const hasUnread = feed.cursor < readLogHead(context.table(feed.log)).next;
  const hasReady = feed.cursors.ready > 0;
  if (feed.heldBytes >= logLimits.heldBytes) return hasUnread || hasReady ? "heldBytes" : undefined;
  return hasUnread && !hasReady ? reachedCursorLimit(feed.cursors, context) : undefined;
}

/** Whether a cursor waits for the key of a running event. */
export function holdsUpCursor(table: ReadonlyTable, { feed }: QueueHead, id: Key): boolean {
  const key = readJobRecord(table, id)?.key ?? null;
  if (key !== null) return table.get(queueKeys.cursor + key) !== undefined;
  return feed?.inFlight.some((run) => run.isAwaited && jobIdOf(run.offset) === id) === true;
}

/** The key range of a group's rewind markers for the offsets below `end`. */
export function rewindMarkersBefore(end: number): Range {
  return { start: queueKeys.rewindMarker, end: queueKeys.rewindMarker + counterKey(end) };
}

/** Changes a group without dispatching events to its workers. */
export function updateGroup(
  group: Table,
  context: WriteContext,
  update: (queue: QueueWrite) => void,
): void {
  const queue = new QueueWrite(group, context, { notices: [], linksLeft: 0 });
  update(queue);
  queue.store();
}

/**
 * Makes a queue whose name is that of a consumer group follow its log, unless it does already.
 *
 * @throws `REJECTED` if the log has too many groups, and the errors of {@link offsetOf}.
 */
export function attachGroup(queue: QueueWrite, { name, codec }: EngineRef, start: Start): void {
  const names = parseGroupName(name);
  if (names === undefined || queue.head.feed !== null) return;
  // The ids of its jobs could be mistaken for offsets.
  if (Object.values(queue.head.counts).some((count) => count > 0))
    throw new MosaikError("ALREADY_EXISTS", "an ordinary queue has this name; drop it first");
  const log = { name: names.log, kind: "event-log", codec };
  const table = queue.context.table(log);
  const head = readLogHead(table);
  const key = logKeys.group + encodeKey(names.group);
  if (table.get(key) === undefined && ++head.groups > logLimits.groups) {
    const message = `an event log can have ${logLimits.groups} consumer groups; delete a group that is no longer used`;
    throw new MosaikError("REJECTED", message, { data: { reason: "full" } });
  }
  table.put(key, noValue);
  storeLogHead(table, head);
  const cursor = offsetOf(table, head, start);
  queue.head.feed = {
    log,
    cursor,
    missed: 0,
    heldBytes: 0,
    savedBytes: 0,
    waitingGaps: 0,
    closedBefore: 0,
    inFlight: [],
    cursors: { events: 0, keys: 0, overflows: 0, ready: 0 },
    logOrder: 0,
    seek: null,
  };
}

/** The changes of one write to the cursors and the in-flight events of a consumer group. */
export class GroupFeed {
  readonly cursors: KeyCursors;
  readonly #queue: QueueWrite;
  readonly #record: FeedRecord;
  readonly #log: ReadonlyTable;
  readonly #events: LogEvents;
  #logHead: LogHead | undefined;
  #removedKeys: RemovedKeys | undefined;
  /** The key hashes of the in-flight events. Hashes are never removed, so a match has to be confirmed. */
  #keyHashes: Set<number> | undefined;
  /** The events that this write has dispatched, and whose starts must be confirmed. Only a job record can note that. */
  #unconfirmed: Set<InFlightEvent> | undefined;
  /** Whether the group has rewind markers. It is looked up once for each write. */
  #hasRewindMarkers: boolean | undefined;

  constructor(queue: QueueWrite, record: FeedRecord) {
    this.#queue = queue;
    this.#record = record;
    this.#log = queue.context.table(record.log);
    this.#events = new LogEvents(this.#log);
    this.cursors = new KeyCursors(queue.table, queue.context, record.cursors, this.#events);
  }

  get #head(): LogHead {
    this.#logHead ??= readLogHead(this.#log);
    return this.#logHead;
  }

  /** It is read only by a write that needs it. */
  get removedKeys(): RemovedKeys {
    this.#removedKeys ??= new RemovedKeys(this.#queue.table, this.#queue.context);
    return this.#removedKeys;
  }

  /** Whether the retention has removed events that the group has not come to. */
  get isOvertaken(): boolean {
    return this.#record.cursor < this.#head.first;
  }

  /** Whether the log has the event at the cursor, and the limits of the cursors let the group take it. */
  get hasNext(): boolean {
    return this.#record.cursor < this.#head.next && !this.isOvertaken && !this.#isAtCursorLimit;
  }

  get #isAtCursorLimit(): boolean {
    return reachedCursorLimit(this.#record.cursors, this.#queue.context) !== undefined;
  }

  /** Whether the group has room for another event from its log, which would count against this worker's quota. */
  admitsMore(worker: number): boolean {
    return this.#admits(worker, this.#record.heldBytes, bytesToTake(this.#record));
  }

  /** Whether the quota in a worker's ticket keeps it from taking another event. */
  isOutOfQuota(worker: number): boolean {
    const { context, head, workers } = this.#queue;
    const { payer } = workers.get(worker);
    return payer !== undefined && needsRoom(head) && context.isOverdrawn(payer);
  }

  /** Moves the cursor past the removed events, and leaves a job that tells a worker about them. */
  skipGap(): void {
    if (!this.#passKeptJobs()) return;
    this.#addGap(this.#head.first, this.#head.trimmedAtMs);
    // By the time the gap is handled there may be another, so a slow group would otherwise handle nothing but gaps.
    if (this.hasNext) this.#copyNext(this.#events.at(this.#record.cursor));
  }

  /**
   * Copies the events below the offset `end` that are in flight, wait for their keys or have a rewind marker. The
   * retention is about to remove them, which will free `freedBytes`. Returns false if a later write has to continue.
   */
  copyBefore(end: number, freedBytes: number): boolean {
    this.materializeJobs(({ offset }) => offset < end);
    return this.#saveWaiting(end, freedBytes) && this.#copyRewound(end, freedBytes);
  }

  /** Gives the next event to a worker. The result is `undefined` if it was removed, or waits in a cursor because its key is taken. */
  takeNext(worker: number): JobAssignment | undefined {
    const offset = this.#record.cursor++;
    this.#dropPassedMarkers();
    const found = this.#events.at(offset);
    const { key } = found.event;
    if (key !== undefined) {
      if (this.removedKeys.pass(key, offset)) return undefined;
      const cursor = this.cursors.find(key);
      if ((cursor !== undefined && sizeOf(cursor) > 0) || this.#awaitKey(key))
        return void this.cursors.push(key, offset);
    }
    const assignment = this.#dispatch(found, worker, 0);
    this.#limitInFlight(found.event.value.length);
    return assignment;
  }

  /**
   * Dispatches a batch of a cursor's events to a worker, and clears its ready mark. The batch is empty if the key is
   * in use, or if the scan has found no event yet. If the group has no room, the result is `undefined` and the cursor
   * stays ready.
   */
  takeBatch(cursor: KeyCursor, worker: number): JobAssignment[] | undefined {
    const { heldBytes } = this.#record;
    if (!this.#admits(worker, heldBytes, heldBytes)) return undefined;
    this.cursors.clearReady(cursor);
    if (this.#awaitKey(cursor.key)) return [];
    cursor.gap = null;
    const events = this.#shiftBatch(cursor, worker);
    // The tokens of a batch must be consecutive, so nothing else may call `nextToken()` until all events are
    // dispatched.
    const batch = events.length > 1 ? this.#queue.context.nextToken() + 1 : 0;
    const assignments = events.map((found) => this.#dispatch(found, worker, batch));
    this.#limitInFlight(Math.max(0, ...events.map(({ event }) => event.value.length)));
    if (sizeOf(cursor) > 0 && !this.#awaitKey(cursor.key)) this.cursors.markReady(cursor.key);
    return assignments;
  }

  /** Completes the in-flight event of a run. Returns false if the run has no such event. */
  complete(worker: number, token: number): boolean {
    const { inFlight } = this.#record;
    const at = inFlight.findIndex((run) => run.token === token && run.worker === worker);
    if (at < 0) return false;
    for (const run of inFlight.splice(at, 1)) {
      this.#count(run, -1);
      if (run.isAwaited) this.cursors.markReady(this.#keyOf(run));
    }
    this.#queue.head.totals.completed++;
    this.#queue.head.failing = null;
    return true;
  }

  /**
   * Materializes the in-flight event of a run that has not completed. The later events of its batch return to their
   * cursor.
   */
  interrupt(worker: number, token: number): void {
    const { inFlight } = this.#record;
    const ended = inFlight.find((run) => run.token === token && run.worker === worker);
    if (ended === undefined) return;
    const later = this.#removeInFlight(
      (run) => ended.batch !== 0 && run.batch === ended.batch && run.token > token,
    );
    // They keep their slots until the worker has given them back, because they may still be on their way to it.
    for (const run of later) postNotice(this.#queue.table, run, "revoked");
    if (later.length > 0)
      this.cursors.unshift(
        this.#keyOf(ended),
        later.map(({ offset }) => offset),
      );
    this.materializeJobs((run) => run === ended);
  }

  /** Stores the selected in-flight events as running jobs, together with the earlier events of their batches. */
  materializeJobs(isSelected: (run: InFlightEvent) => boolean): void {
    const chosen = new Set(this.#record.inFlight.filter(isSelected));
    if (chosen.size === 0) return;
    const lastTokens = new Map([...chosen].map(({ batch, token }) => [batch, token]));
    const removed = this.#removeInFlight((run) =>
      run.batch === 0 ? chosen.has(run) : run.token <= (lastTokens.get(run.batch) ?? 0),
    );
    // In this order, each block is read once.
    for (const run of removed.sort((a, b) => a.offset - b.offset))
      this.#addJob(inBatch(this.#events.at(run.offset), run.batch), run);
  }

  /** Materializes the in-flight events that have these job ids. */
  materializeByIds(ids: readonly Key[]): void {
    const wanted = new Set(ids);
    this.materializeJobs(({ offset }) => wanted.has(jobIdOf(offset)));
  }

  /**
   * Materializes the in-flight events of a key, so that the queue sees that the key is in use. A hash collision also
   * materializes the events of another key, which is harmless.
   */
  materializeByKey(key: Key): void {
    const keyHash = hashOf(key);
    this.materializeJobs((run) => run.keyHash === keyHash);
  }

  /**
   * Takes the events with these ids out of their cursors, and gives them jobs without their values. The caller has to end
   * those jobs at once, or they would overtake the earlier events of their keys.
   */
  discardWaiting(ids: readonly Key[]): void {
    if (this.#record.cursors.events === 0) return;
    const first = Math.max(this.#head.first, readFirstWaiting(this.#queue.table));
    for (const id of ids) {
      const offset = offsetInId(id);
      if (offset === undefined || offset < first || offset >= this.#head.next) continue;
      if (this.#queue.job(id) !== undefined) continue;
      const { event, facts } = this.#events.at(offset);
      if (event.key !== undefined && this.cursors.remove(event.key, offset))
        this.#addJob({ offset, event: { value: noValue }, facts }, undefined);
    }
  }

  /**
   * Stores the cursors and deletes the empty ones. If that brings the group below its limit of cursors, the timer
   * resumes dispatching. The timer also converts the overflow ranges that a lower level has left.
   */
  store(): void {
    const wasAtLimit = this.#isAtCursorLimit;
    const { context } = this.#queue;
    this.cursors.store();
    this.#removedKeys?.store(this.#record.cursor);
    if (wasAtLimit && this.hasNext) this.#queue.wakeBy(context.now);
    if (this.#record.cursors.overflows > 0 && context.level >= pagedLevel)
      this.#queue.wakeBy(context.now + logLimits.conversionPauseMs);
  }

  /**
   * Whether a group that holds `heldBytes` may take another event, for which the key space must have `bytes` free. If a
   * quota prevents that, the timer is set to try again.
   */
  #admits(worker: number, heldBytes: number, bytes: number): boolean {
    const { context, head, workers } = this.#queue;
    if (heldBytes >= logLimits.heldBytes) return false;
    const { payer } = workers.get(worker);
    if (context.peer === "") context.payer = payer;
    if (!needsRoom(head, heldBytes)) return true;
    if (fits(context, bytes, this.#head) && !(payer && context.isOverdrawn(payer))) return true;
    this.#queue.wakeBy(context.now + reserveRetryMs);
    return false;
  }

  /** Returns whether a key is in use. If it is, its cursor will become ready when the key is released. */
  #awaitKey(key: Key): boolean {
    const { keys } = this.#queue;
    const { inFlight } = this.#record;
    const keyHash = hashOf(key);
    this.#keyHashes ??= new Set(inFlight.map((run) => run.keyHash));
    const last = this.#keyHashes.has(keyHash)
      ? inFlight.findLast((run) => run.keyHash === keyHash)
      : undefined;
    if (last === undefined) return keys.isInUse(key);
    if (this.#keyOf(last) === key) {
      last.isAwaited = true;
      return true;
    }
    // The hash belongs to another key. Job records have the full key, so materialize the events and ask the queue.
    this.materializeByKey(key);
    return keys.isInUse(key);
  }

  /** Removes as many events from a cursor as the limits of a batch, the slots of a worker and the room allow. */
  #shiftBatch(cursor: KeyCursor, worker: number): FoundEvent[] {
    const { context, workers } = this.#queue;
    const limit = Math.min(workers.quantumOf(worker), workers.get(worker).keyBatchSize ?? 1);
    const events: FoundEvent[] = [];
    let { heldBytes } = this.#record;
    for (let valueBytes = 0; events.length < limit && valueBytes < logLimits.keyBatchBytes; ) {
      if (
        events.length > 0 &&
        (context.isBudgetLow() || !this.#admits(worker, heldBytes, heldBytes))
      )
        break;
      const offset = this.cursors.peek(cursor);
      if (offset === undefined) break;
      this.cursors.shift(cursor);
      const found = this.#events.at(offset);
      events.push(found);
      heldBytes += found.facts.bytes;
      valueBytes += found.event.value.length;
    }
    return events;
  }

  /** Assigns an event to a worker as an in-flight event. The caller must call {@link #limitInFlight} afterwards. */
  #dispatch(found: FoundEvent, worker: number, batch: number): JobAssignment {
    const queue = this.#queue;
    const { offset, event, facts } = inBatch(found, batch);
    const token = queue.context.nextToken();
    const keyHash = event.key === undefined ? 0 : hashOf(event.key);
    const run = { offset, token, worker, keyHash, bytes: facts.bytes, batch, isAwaited: false };
    this.#record.inFlight.push(run);
    this.#keyHashes?.add(keyHash);
    this.#count(run, 1);
    const interrupted = queue.workers.failsIfInterrupted(worker) ? "fail" : undefined;
    if (interrupted === "fail") this.#unconfirmed = (this.#unconfirmed ?? new Set()).add(run);
    // An event that is too large for the mailbox is materialized in this write, and the worker reads the value from its
    // job.
    const isMailed = event.value.length <= queueLimits.mailedValueBytes;
    const assignment: JobAssignment = {
      id: jobIdOf(offset),
      token,
      attempt: 1,
      failures: 0,
      postponements: 0,
      settings: { ...settingsOfEvent(facts, event.missingBefore), interrupted },
      leaseMs: 0,
      waitedMs: queue.context.now - facts.atMs,
      addedAtMs: facts.atMs,
      isRateLimited: false,
      stepLog: token,
      hasRecords: false,
      loggedLines: 0,
      continues: 0,
      value: isMailed ? event.value : noValue,
      omittedBytes: isMailed ? undefined : event.value.length,
      trace: event.trace ?? null,
    };
    queue.workers.takeSlot(worker, assignment, ranks.firstPriority);
    return assignment;
  }

  /**
   * Materializes the in-flight events that are too large or too many, because a single write must be able to
   * materialize all that remain. `newBytes` is the size of the largest value that was just dispatched.
   */
  #limitInFlight(newBytes: number): void {
    const unconfirmed = this.#unconfirmed;
    if (unconfirmed !== undefined) this.materializeJobs((run) => unconfirmed.has(run));
    if (newBytes > logLimits.inFlightValueBytes)
      this.materializeJobs(
        ({ bytes }) => bytes > logLimits.inFlightValueBytes + logLimits.overheadBytes,
      );
    const { inFlight } = this.#record;
    if (inFlight.length <= logLimits.inFlight) return;
    const oldest = new Set(inFlight.slice(0, -logLimits.inFlight));
    this.materializeJobs((run) => oldest.has(run));
  }

  /** Removes the matching in-flight events, and returns them. */
  #removeInFlight(isEnded: (run: InFlightEvent) => boolean): InFlightEvent[] {
    const ended = this.#record.inFlight.filter(isEnded);
    this.#record.inFlight = this.#record.inFlight.filter((run) => !isEnded(run));
    for (const run of ended) this.#count(run, -1);
    return ended;
  }

  #keyOf({ offset }: InFlightEvent): Key {
    const { key } = this.#events.at(offset).event;
    invariant(key !== undefined, "an in-flight event that is awaited or in a batch has a key");
    return key;
  }

  /** Turns the events before an offset that wait in cursors into jobs or gaps. Returns false if this write could not finish that. */
  #saveWaiting(end: number, freedBytes: number): boolean {
    const keys = this.cursors.listBefore(end, queueLimits.batchJobs);
    // Dispatch again soon: the new jobs may be able to start, and the group may fall below its limit of cursors.
    if (keys.length > 0) this.#queue.wakeBy(this.#queue.context.now);
    let copiesLeft: number = queueLimits.batchJobs;
    for (const key of keys) {
      const cursor = this.cursors.get(key);
      while (startOf(cursor) < end) {
        const offset = this.cursors.peek(cursor);
        if (startOf(cursor) >= end) break;
        if (offset === undefined || copiesLeft === 0 || !this.cursors.mayStep()) return false;
        this.cursors.shift(cursor);
        const found = this.#events.at(offset);
        // A key that is working through its copied events gets no further copies. Copies run one at a time, so a busy
        // key would never return to batches if each finished copy were replaced by another.
        const isCatchingUp = cursor.gap?.isCatchingUp && this.#openGap(cursor) !== undefined;
        if (!isCatchingUp && this.#maySave(found, freedBytes)) {
          this.#addJob(saved(found), undefined);
          cursor.gap = null;
          copiesLeft--;
        } else this.#miss(cursor, found);
      }
    }
    return keys.length < queueLimits.batchJobs;
  }

  #maySave({ event }: FoundEvent, freedBytes: number): boolean {
    const { savedBytes } = this.#record;
    if (savedBytes >= logLimits.savedBytes) return false;
    // Leave at least as much room free as the copies use. Otherwise one failing key could fill the key space and stop
    // every writer.
    return this.#queue.context.hasRoom(savedBytes + event.value.length - freedBytes);
  }

  /**
   * Returns the job of the gap just before a cursor's events, if the gap can still be extended because no worker has
   * seen it.
   */
  #openGap({ gap }: KeyCursor): readonly [id: Key, job: JobRecord, facts: EventFacts] | undefined {
    if (gap === null || gap.from < this.#record.closedBefore) return undefined;
    const id = jobIdOf(gap.from);
    const job = this.#queue.job(id);
    const facts = job?.settings?.event;
    const isOpen = job?.state === "waiting" && job.attempt === 0 && facts?.gapEnd !== undefined;
    return isOpen ? [id, job, facts] : undefined;
  }

  /** Adds an event to the open gap of its key, or begins a new gap. */
  #miss(cursor: KeyCursor, { offset, facts }: FoundEvent): void {
    this.#record.missed++;
    const open = this.#openGap(cursor);
    if (open !== undefined) {
      const [id, job, gap] = open;
      return this.#queue.change(id, {
        ...job,
        settings: { event: { ...gap, gapEnd: offset + 1 } },
      });
    }
    const { key } = cursor;
    cursor.gap = { from: offset, isCatchingUp: false };
    const gap = { atMs: facts.atMs, bytes: logLimits.overheadBytes, key, gapEnd: offset + 1 };
    this.#addJob(saved({ offset, event: { key, value: noValue }, facts: gap }), undefined);
  }

  /**
   * Copies the events below the offset `end` that have a rewind marker. The unmarked events between them become gaps.
   */
  #copyRewound(end: number, freedBytes: number): boolean {
    const { table, context } = this.#queue;
    const markers = take(table, rewindMarkersBefore(end), queueLimits.batchJobs);
    for (const [at, [key, marker]] of markers.entries()) {
      if (at > 0 && context.isBudgetLow()) return false;
      if (!this.#passKeptJobs() && this.isOvertaken) return false;
      const offset = readCounter(key, queueKeys.rewindMarker.length);
      const wasJob = marker.value.length === rewindMarkers.job.length;
      table.delete(key);
      if (offset < this.#record.cursor) continue;
      const found = this.#events.at(offset);
      if (!wasJob && !this.#maySave(found, freedBytes)) continue;
      if (offset > this.#record.cursor) this.#addGap(offset, found.facts.atMs);
      this.#copyNext(wasJob ? found : saved(found));
    }
    return markers.length < queueLimits.batchJobs;
  }

  /**
   * Advances the cursor past removed events that the group still has as jobs, and so has not missed. Such jobs exist
   * after a seek to an offset that the log no longer has. Returns whether the cursor is now at the start of a gap.
   */
  #passKeptJobs(): boolean {
    const queue = this.#queue;
    for (let left = queueLimits.batchJobs; left > 0; left--) {
      if (!this.isOvertaken) return false;
      const kept = queue.job(jobIdOf(this.#record.cursor));
      if (kept === undefined) return true;
      // The gap of a key says nothing about the other events in its range.
      const gapEnd = kept.key === null ? kept.settings?.event?.gapEnd : undefined;
      this.#record.cursor = gapEnd ?? this.#record.cursor + 1;
    }
    queue.wakeBy(queue.context.now);
    return false;
  }

  /**
   * Deletes rewind markers that the cursor has passed, since the retention may never reach them. Deleting two for each
   * event also clears the markers that a seek has skipped.
   */
  #dropPassedMarkers(): void {
    const { table } = this.#queue;
    this.#hasRewindMarkers ??= take(table, rewindMarkersBefore(this.#head.next), 1).length > 0;
    if (!this.#hasRewindMarkers) return;
    for (const [key] of take(table, rewindMarkersBefore(this.#record.cursor), 2)) table.delete(key);
  }

  #addGap(gapEnd: number, atMs: number): void {
    const { cursor } = this.#record;
    this.#record.missed += gapEnd - cursor;
    this.#record.cursor = gapEnd;
    this.#record.closedBefore = gapEnd;
    this.removedKeys.forgetCount();
    const gap = { atMs, bytes: logLimits.overheadBytes, gapEnd };
    this.#addJob({ offset: cursor, event: { value: noValue }, facts: gap }, undefined);
  }

  /**
   * Stores the event at the cursor as a waiting job. It overtakes nothing, because no earlier event is still in flight
   * or in a cursor.
   */
  #copyNext(found: FoundEvent): void {
    this.#record.closedBefore = ++this.#record.cursor;
    const { key } = found.event;
    if (key === undefined || !this.removedKeys.pass(key, found.offset))
      this.#addJob(found, undefined);
  }

  #count({ bytes }: InFlightEvent, sign: 1 | -1): void {
    this.#queue.head.counts.running += sign;
    this.#record.heldBytes += sign * bytes;
  }

  #addJob({ offset, event, facts }: FoundEvent, run: InFlightEvent | undefined): void {
    const queue = this.#queue;
    const { now, version } = queue.context;
    const { key, trace, value } = event;
    // The events of a key must start in the order of their offsets. Their tokens were issued in that order.
    const order = run?.token ?? queue.context.nextToken();
    const waiting = newRecord(
      { key, trace, value, settings: settingsOfEvent(facts, event.missingBefore) },
      { state: "waiting", atMs: now, order, addedIn: version, addedAtMs: facts.atMs, dueByMs: 0 },
    );
    const job: JobRecord =
      run === undefined
        ? waiting
        : {
            ...waiting,
            state: "running",
            attempt: 1,
            isResuming: this.#unconfirmed?.has(run) ?? false,
            worker: run.worker,
            token: run.token,
            holdsKey: key !== undefined,
          };
    queue.move(jobIdOf(offset), undefined, job);
    if (job.value === null) queue.table.put(valueKey(job), value);
  }
}

function inBatch(found: FoundEvent, batch: number): FoundEvent {
  return batch === 0 ? found : { ...found, facts: { ...found.facts, batch } };
}

function saved(found: FoundEvent): FoundEvent {
  return { ...found, facts: { ...found.facts, isSaved: true } };
}

/** The offset for which an id stands, or `undefined` if a client has sent something else. */
function offsetInId(id: Key): number | undefined {
  const offset = Number(/\d+/.exec(id)?.[0]);
  return Number.isSafeInteger(offset) && jobIdOf(offset) === id ? offset : undefined;
}

/** The hash of a key. It is never 0, which stands for an event without a key. */
export function hashOf(key: Key): number {
  return hashText(key) >>> 0 || 1;
}
