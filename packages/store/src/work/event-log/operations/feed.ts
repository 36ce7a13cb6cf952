/**
 * A consumer group is a job queue that a log feeds. So its events have the leases, attempts, keys, declines and dead
 * letters of jobs, and its members are ordinary workers.
 *
 * 1. The group takes an event only when a worker has a free slot. Its backlog is a cursor, and costs nothing.
 * 2. Each event before the cursor waits in the cursor of its key, is a loan, is a job, or has been handled. A gap is a job too.
 * 3. A loan is a run that has no record yet. Most events complete in their first run, and then never need one. Before
 *    anything else happens to a loan, it is recalled: it becomes the running job that it has stood for.
 * 4. When a key is free, the first events of its cursor are lent to one worker as a batch. That worker starts each of them
 *    only if the one before it has completed. So if one of them does not complete, those behind it return to the cursor.
 * 5. The jobs of a key come before its loans, and those before the events in its cursor. So a loan is recalled together
 *    with the earlier loans of its batch. Jobs start one at a time, which is how a batch is repeated after a crash.
 * 6. A job has a copy of its event. The log still has the event of each loan and each cursor.
 * 7. The group lends an event only if there would be room to copy all that it holds. Its jobs can then always start.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { hashText, invariant } from "@mosaik/primitives/internal";
import { reserveRetryMs } from "../../../config.ts";
import { encodeKey } from "../../../engine/encoding/key-format.ts";
import type { CollectionRef, ReadContext, WriteContext } from "../../../engine/operation.ts";
import {
  counterKey,
  type Key,
  type Range,
  type ReadonlyTable,
  readCounter,
  type Table,
  take,
} from "../../../engine/table.ts";
import type {
  EventFacts,
  FeedRecord,
  Loan,
  Start,
} from "../../jobs/queue/operations/feed-record.ts";
import { ranks } from "../../jobs/queue/operations/job-index.ts";
import { type JobRecord, readJobRecord } from "../../jobs/queue/operations/job-record.ts";
import { defaultQueueRules, queueLimits } from "../../jobs/queue/operations/limits.ts";
import { type JobAssignment, postNotice } from "../../jobs/queue/operations/mailbox.ts";
import { newRecord } from "../../jobs/queue/operations/new-record.ts";
import type { QueueHead } from "../../jobs/queue/operations/queue-head.ts";
import { noValue, queueKeys, valueKey } from "../../jobs/queue/operations/queue-keys.ts";
import { QueueWrite } from "../../jobs/queue/operations/queue-write.ts";
import { jobsInTurn } from "../../jobs/queue/operations/workers.ts";
import { parseGroupName } from "../group-names.ts";
import {
  isAtCursorLimit,
  type KeyCursor,
  KeyCursors,
  readFirstWaiting,
  sizeOf,
  startOf,
} from "./key-cursors.ts";
import { logLimits } from "./limits.ts";
import { type FoundEvent, LogEvents } from "./log-events.ts";
import { type LogHead, logKeys, offsetOf, readLogHead, storeLogHead } from "./log-layout.ts";

/** What tells how full the key space is. */
type Room = Pick<WriteContext, "hasRoom" | "hasGroupReserve">;

/** The values of the notes of events that a move has given back. Only a `job` is copied whatever that costs. */
export const givenBackNotes: Readonly<Record<"job" | "waiting", Uint8Array>> = {
  job: noValue,
  waiting: Uint8Array.of(1),
};

/** The id of the job of an event. */
export function jobIdOf(offset: number): Key {
  return encodeKey(String(offset));
}

/** Without room, a group still takes one event at a time, unless that could pile up pending events or dead letters. */
function needsRoom(head: QueueHead, heldBytes = head.feed?.heldBytes ?? 0): boolean {
  return heldBytes + head.counts.failed > 0;
}

/** Whether a group could copy this many bytes. All groups of a log may fail at the same events, so they share the reserve. */
function fits(room: Room, bytes: number, { groups }: LogHead): boolean {
  return room.hasRoom(bytes) || room.hasGroupReserve(bytes * groups);
}

/** The room that a group needs to take an event from its log. New cursors must leave room for lending the events of the old. */
function bytesToTake({ heldBytes, cursors }: FeedRecord): number {
  return heldBytes + cursors.keys * logLimits.overheadBytes;
}

/** Whether a queue is a consumer group that has an event to take or to lend, but no room for it. */
export function waitsForRoom(
  head: QueueHead,
  room: Room,
  context: Pick<ReadContext, "table">,
): boolean {
  const { feed } = head;
  if (feed === null || !needsRoom(head)) return false;
  const log = readLogHead(context.table(feed.log));
  if (feed.cursors.turns > 0) return !fits(room, feed.heldBytes, log);
  return feed.cursor < log.next && !fits(room, bytesToTake(feed), log);
}

/** Whether a queue is a consumer group that would take or lend another event if a worker had a slot and room. */
export function hasEventsToTake({ feed }: QueueHead, context: Pick<ReadContext, "table">): boolean {
  if (feed === null || feed.heldBytes >= logLimits.heldBytes) return false;
  if (feed.cursors.turns > 0) return true;
  return !isAtCursorLimit(feed.cursors) && feed.cursor < readLogHead(context.table(feed.log)).next;
}

/** Whether a queue is a consumer group that leaves events in its log because too many others wait, and not for lack of slots. */
export function isHeldAtLimit({ feed }: QueueHead, context: Pick<ReadContext, "table">): boolean {
  if (feed === null || feed.cursor >= readLogHead(context.table(feed.log)).next) return false;
  if (feed.heldBytes >= logLimits.heldBytes) return true;
  return isAtCursorLimit(feed.cursors) && feed.cursors.turns === 0;
}

/** Whether a cursor waits for the key of a running event. */
export function holdsUpCursor(table: ReadonlyTable, { feed }: QueueHead, id: Key): boolean {
  const key = readJobRecord(table, id)?.key ?? null;
  if (key !== null) return table.get(queueKeys.cursor + key) !== undefined;
  return feed?.loans.some((loan) => loan.isAwaited && jobIdOf(loan.offset) === id) === true;
}

/** The range of a group's notes of the events before an offset that a move has given back to the log. */
export function givenBackBefore(end: number): Range {
  return { start: queueKeys.givenBack, end: queueKeys.givenBack + counterKey(end) };
}

/** Changes a group without dealing out events. */
export function amendGroup(
  group: Table,
  context: WriteContext,
  amend: (queue: QueueWrite) => void,
): void {
  const queue = new QueueWrite(group, context, { notices: [], linksLeft: 0 });
  amend(queue);
  queue.store();
}

/**
 * Makes a queue whose name is that of a consumer group follow its log, unless it does already.
 *
 * @throws `REJECTED` if the log has too many groups, and the errors of {@link offsetOf}.
 */
export function attachGroup(queue: QueueWrite, { name, codec }: CollectionRef, start: Start): void {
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
    loans: [],
    cursors: { events: 0, keys: 0, rests: 0, turns: 0 },
    logTurn: 0,
    sweep: null,
  };
  queue.head.rules = defaultQueueRules;
}

/** The changes of one write to the cursors and the loans of a consumer group. */
export class GroupFeed {
  readonly cursors: KeyCursors;
  readonly #queue: QueueWrite;
  readonly #record: FeedRecord;
  readonly #log: ReadonlyTable;
  readonly #events: LogEvents;
  #logHead: LogHead | undefined;
  /** The hashes of the keys that are lent. It may also have some that no longer are. */
  #keyHashes: Set<number> | undefined;
  /** Whether the group has notes of events that a move has given back. A write looks only once. */
  #hasNotes: boolean | undefined;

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

  /** Whether the retention has removed events that the group has not come to. */
  get isOvertaken(): boolean {
    return this.#record.cursor < this.#head.first;
  }

  /** Whether the log has the event at the cursor, and the limits of the cursors let the group take it. */
  get hasNext(): boolean {
    const { cursor, cursors } = this.#record;
    return cursor < this.#head.next && !this.isOvertaken && !isAtCursorLimit(cursors);
  }

  /** Whether the group has room to take another event from its log, which a worker is to pay for. */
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
   * Copies the events before an offset that the group has lent, has passed or has given back, because the retention is
   * about to remove them and to free `freedBytes`. Returns false if this write could not finish that.
   */
  copyBefore(end: number, freedBytes: number): boolean {
    this.recall(({ offset }) => offset < end);
    return this.#saveWaiting(end, freedBytes) && this.#takeBack(end, freedBytes);
  }

  /** Gives the next event to a worker. If its key is taken, it waits in a cursor instead, and the result is `undefined`. */
  takeNext(worker: number): JobAssignment | undefined {
    const offset = this.#record.cursor++;
    this.#dropPassedNotes();
    const found = this.#events.at(offset);
    const { key } = found.event;
    if (key !== undefined) {
      const cursor = this.cursors.find(key);
      if ((cursor !== undefined && sizeOf(cursor) > 0) || this.#awaitKey(key))
        return void this.cursors.push(key, offset);
    }
    const assignment = this.#lend(found, worker, 0);
    this.#limitLoans(found.event.value.length);
    return assignment;
  }

  /**
   * Uses the turn of a cursor to lend a batch of its events to a worker. The batch is empty if the key is taken, or if the
   * scan has found nothing yet. The result is `undefined`, and the cursor keeps its turn, if the group has no room.
   */
  takeBatch(cursor: KeyCursor, worker: number): JobAssignment[] | undefined {
    const { heldBytes } = this.#record;
    if (!this.#admits(worker, heldBytes, heldBytes)) return undefined;
    this.cursors.endTurn(cursor);
    if (this.#awaitKey(cursor.key)) return [];
    cursor.gap = null;
    const events = this.#shiftBatch(cursor, worker);
    // The tokens of a batch are consecutive, so nothing else may draw one until it is complete.
    const batch = events.length > 1 ? this.#queue.context.nextToken() + 1 : 0;
    const assignments = events.map((found) => this.#lend(found, worker, batch));
    this.#limitLoans(Math.max(0, ...events.map(({ event }) => event.value.length)));
    if (sizeOf(cursor) > 0 && !this.#awaitKey(cursor.key)) this.cursors.giveTurn(cursor.key);
    return assignments;
  }

  /** Ends the loan of a run that has completed, and returns false if that run has no loan. */
  complete(worker: number, token: number): boolean {
    const { loans } = this.#record;
    const at = loans.findIndex((loan) => loan.token === token && loan.worker === worker);
    if (at < 0) return false;
    for (const loan of loans.splice(at, 1)) {
      this.#count(loan, -1);
      if (loan.isAwaited) this.cursors.giveTurn(this.#keyOf(loan));
    }
    this.#queue.head.totals.completed++;
    this.#queue.head.failing = null;
    return true;
  }

  /** Recalls the loan of a run that has not completed, if it has one. The later events of its batch wait again. */
  interrupt(worker: number, token: number): void {
    const { loans } = this.#record;
    const ended = loans.find((loan) => loan.token === token && loan.worker === worker);
    if (ended === undefined) return;
    const later = this.#endLoans(
      (loan) => ended.batch !== 0 && loan.batch === ended.batch && loan.token > token,
    );
    // They keep their slots until the worker has given them back, because they may still be on their way to it.
    for (const loan of later) postNotice(this.#queue.table, loan, "revoked");
    if (later.length > 0)
      this.cursors.unshift(
        this.#keyOf(ended),
        later.map(({ offset }) => offset),
      );
    this.recall((loan) => loan === ended);
  }

  /** Turns the loans that pass a test into running jobs, together with the earlier loans of their batches. */
  recall(isRecalled: (loan: Loan) => boolean): void {
    const chosen = new Set(this.#record.loans.filter(isRecalled));
    if (chosen.size === 0) return;
    const lastTokens = new Map([...chosen].map(({ batch, token }) => [batch, token]));
    const recalled = this.#endLoans((loan) =>
      loan.batch === 0 ? chosen.has(loan) : loan.token <= (lastTokens.get(loan.batch) ?? 0),
    );
    // In this order, each block is read once.
    for (const loan of recalled.sort((a, b) => a.offset - b.offset))
      this.#addJob(inBatch(this.#events.at(loan.offset), loan.batch), loan);
  }

  /** Recalls the loans that stand for the jobs with these ids. */
  recallJobs(ids: readonly Key[]): void {
    const wanted = new Set(ids);
    this.recall(({ offset }) => wanted.has(jobIdOf(offset)));
  }

  /** Lets the queue see that a loan holds a key. If another key has the same hash, its loans are recalled needlessly. */
  recallKey(key: Key): void {
    const keyHash = hashOf(key);
    this.recall((loan) => loan.keyHash === keyHash);
  }

  /**
   * Takes the events with these ids out of their cursors, and gives them jobs without their values. The caller has to end
   * those jobs at once, or they would overtake the earlier events of their keys.
   */
  giveUpWaiting(ids: readonly Key[]): void {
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

  /** Stores the cursors. The empty ones go only now, which may let the group take events from its log again. */
  store(): void {
    const wasAtLimit = isAtCursorLimit(this.#record.cursors);
    this.cursors.store();
    if (wasAtLimit && this.hasNext) this.#queue.wakeBy(this.#queue.context.now);
  }

  /** Whether the group may hold more, if all that it has to find room for counts `bytes`. If only room is lacking, the timer is set. */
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

  /** Returns whether a key is taken. If so, its cursor is sure to get a turn when that may have changed. */
  #awaitKey(key: Key): boolean {
    const { keys } = this.#queue;
    const { loans } = this.#record;
    const keyHash = hashOf(key);
    this.#keyHashes ??= new Set(loans.map((loan) => loan.keyHash));
    const last = this.#keyHashes.has(keyHash)
      ? loans.findLast((loan) => loan.keyHash === keyHash)
      : undefined;
    if (last === undefined) return keys.isInUse(key);
    if (this.#keyOf(last) === key) {
      last.isAwaited = true;
      return true;
    }
    // Another key has the same hash. Jobs tell keys apart.
    this.recallKey(key);
    return keys.isInUse(key);
  }

  /** Removes as many events from a cursor as the limits of a batch, the slots of a worker and the room allow. */
  #shiftBatch(cursor: KeyCursor, worker: number): FoundEvent[] {
    const { context, workers } = this.#queue;
    const taker = workers.get(worker);
    const limit = Math.min(jobsInTurn(taker), taker.keyBatchSize ?? 1);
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

  /** Adds a loan. {@link #limitLoans} has to follow. */
  #lend(found: FoundEvent, worker: number, batch: number): JobAssignment {
    const queue = this.#queue;
    const { offset, event, facts } = inBatch(found, batch);
    const token = queue.context.nextToken();
    const keyHash = event.key === undefined ? 0 : hashOf(event.key);
    const loan = { offset, token, worker, keyHash, bytes: facts.bytes, batch, isAwaited: false };
    this.#record.loans.push(loan);
    this.#keyHashes?.add(keyHash);
    this.#count(loan, 1);
    // Such a large event becomes a job in this write, from which the worker reads it.
    const isMailed = event.value.length <= queueLimits.mailedValueBytes;
    const assignment: JobAssignment = {
      id: jobIdOf(offset),
      token,
      attempt: 1,
      failures: 0,
      postponements: 0,
      settings: { event: facts },
      leaseMs: 0,
      waitedMs: queue.context.now - facts.atMs,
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

  /** One write may have to recall all loans, so they must be few and small. `newBytes` is the largest new value. */
  #limitLoans(newBytes: number): void {
    if (newBytes > logLimits.loanBytes)
      this.recall(({ bytes }) => bytes > logLimits.loanBytes + logLimits.overheadBytes);
    const { loans } = this.#record;
    if (loans.length <= logLimits.loans) return;
    const oldest = new Set(loans.slice(0, -logLimits.loans));
    this.recall((loan) => oldest.has(loan));
  }

  /** Removes the loans that pass a test, and returns them. */
  #endLoans(isEnded: (loan: Loan) => boolean): Loan[] {
    const ended = this.#record.loans.filter(isEnded);
    this.#record.loans = this.#record.loans.filter((loan) => !isEnded(loan));
    for (const loan of ended) this.#count(loan, -1);
    return ended;
  }

  #keyOf({ offset }: Loan): Key {
    const { key } = this.#events.at(offset).event;
    invariant(key !== undefined, "a loan that is awaited or in a batch has a key");
    return key;
  }

  /** Turns the events before an offset that wait in cursors into jobs or gaps. Returns false if this write could not finish that. */
  #saveWaiting(end: number, freedBytes: number): boolean {
    const keys = this.cursors.listBefore(end, queueLimits.batchJobs);
    // The jobs may be able to start, and the cursors may have been at their limit.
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
        // Copies run one at a time. If each that ends made room for another, a busy key would never get back to batches.
        const isCatchingUp = cursor.gap?.isApproached && this.#openGap(cursor) !== undefined;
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
    // The copies leave as much room as they take, or one failing key could fill the key space and stop every writer.
    return this.#queue.context.hasRoom(savedBytes + event.value.length - freedBytes);
  }

  /** The job of the gap that ends just before the events of a cursor, unless a worker may have heard of it. */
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
    cursor.gap = { from: offset, isApproached: false };
    const gap = { atMs: facts.atMs, bytes: logLimits.overheadBytes, key, gapEnd: offset + 1 };
    this.#addJob(saved({ offset, event: { key, value: noValue }, facts: gap }), undefined);
  }

  /** Copies the events before an offset that a move has given back. The events between them become gaps. */
  #takeBack(end: number, freedBytes: number): boolean {
    const { table, context } = this.#queue;
    const notes = take(table, givenBackBefore(end), queueLimits.batchJobs);
    for (const [at, [key, note]] of notes.entries()) {
      if (at > 0 && context.isBudgetLow()) return false;
      if (!this.#passKeptJobs() && this.isOvertaken) return false;
      const offset = readCounter(key, queueKeys.givenBack.length);
      const wasJob = note.value.length === givenBackNotes.job.length;
      table.delete(key);
      if (offset < this.#record.cursor) continue;
      const found = this.#events.at(offset);
      if (!wasJob && !this.#maySave(found, freedBytes)) continue;
      if (offset > this.#record.cursor) this.#addGap(offset, found.facts.atMs);
      this.#copyNext(wasJob ? found : saved(found));
    }
    return notes.length < queueLimits.batchJobs;
  }

  /**
   * After a move to an offset that the log no longer has, the group may still have jobs at the cursor. It has not missed
   * their events. Returns whether the cursor is at the start of a gap now.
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

  /** The retention may never come to these notes. Two go with each event, so that those which were skipped go too. */
  #dropPassedNotes(): void {
    const { table } = this.#queue;
    this.#hasNotes ??= take(table, givenBackBefore(this.#head.next), 1).length > 0;
    if (!this.#hasNotes) return;
    for (const [key] of take(table, givenBackBefore(this.#record.cursor), 2)) table.delete(key);
  }

  #addGap(gapEnd: number, atMs: number): void {
    const { cursor } = this.#record;
    this.#record.missed += gapEnd - cursor;
    this.#record.cursor = gapEnd;
    this.#record.closedBefore = gapEnd;
    const gap = { atMs, bytes: logLimits.overheadBytes, gapEnd };
    this.#addJob({ offset: cursor, event: { value: noValue }, facts: gap }, undefined);
  }

  /** Takes the event at the cursor as a waiting job. The retention has left no loan and no waiting event before it. */
  #copyNext(found: FoundEvent): void {
    this.#record.closedBefore = ++this.#record.cursor;
    this.#addJob(found, undefined);
  }

  #count({ bytes }: Loan, sign: 1 | -1): void {
    this.#queue.head.counts.running += sign;
    this.#record.heldBytes += sign * bytes;
  }

  #addJob({ offset, event, facts }: FoundEvent, run: Loan | undefined): void {
    const queue = this.#queue;
    const { now, version } = queue.context;
    const { key, trace, value } = event;
    // The events of a key must start in the order of their offsets, and tokens have risen with those.
    const order = run?.token ?? queue.context.nextToken();
    const waiting = newRecord(
      { key, trace, value, settings: { event: facts } },
      { state: "waiting", atMs: now, order, addedIn: version, addedAtMs: facts.atMs, dueByMs: 0 },
    );
    const job: JobRecord =
      run === undefined
        ? waiting
        : {
            ...waiting,
            state: "running",
            attempt: 1,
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
function hashOf(key: Key): number {
  return hashText(key) >>> 0 || 1;
}
