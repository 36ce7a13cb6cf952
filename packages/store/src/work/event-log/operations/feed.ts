/**
 * A consumer group is a job queue that a log feeds. So its events have the leases, attempts, keys, declines and dead
 * letters of jobs, and its members are ordinary workers.
 *
 * 1. The group takes an event only when a worker has a free slot. Its backlog is a cursor, and costs nothing.
 * 2. Each event before the cursor is a loan, is a job, or has been handled. A gap is a job too.
 * 3. A loan is a run that has no record yet. Most events complete in their first run, and then never need one. Before
 *    anything else happens to a loan or to its key, it is recalled: it becomes the running job that it has stood for.
 * 4. A job has a copy of its event. The log still has the event of each loan.
 * 5. The group takes an event only if there would be room to copy all that it holds. Its jobs can then always start.
 *
 * @module
 */

import { MosaikError } from "@mosaik/primitives";
import { hashText, invariant, layout } from "@mosaik/primitives/internal";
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
import type { JobRecord } from "../../jobs/queue/operations/job-record.ts";
import { defaultQueueRules, queueLimits } from "../../jobs/queue/operations/limits.ts";
import type { JobAssignment } from "../../jobs/queue/operations/mailbox.ts";
import { newRecord } from "../../jobs/queue/operations/new-record.ts";
import type { QueueHead } from "../../jobs/queue/operations/queue-head.ts";
import { noValue, queueKeys, valueKey } from "../../jobs/queue/operations/queue-keys.ts";
import { QueueWrite } from "../../jobs/queue/operations/queue-write.ts";
import { parseGroupName } from "../group-names.ts";
import { logLimits } from "./limits.ts";
import {
  type Block,
  blockLayout,
  findBlock,
  type LogHead,
  logKeys,
  offsetOf,
  readLogHead,
  type StoredEvent,
  storeLogHead,
} from "./log-layout.ts";

/** The id of the job of an event. */
export function jobIdOf(offset: number): Key {
  return encodeKey(String(offset));
}

/** Returns the feed of a queue for one write, or `undefined` if the queue is not a consumer group. */
export function feedOf(queue: QueueWrite): GroupFeed | undefined {
  return queue.head.feed === null ? undefined : new GroupFeed(queue, queue.head.feed);
}

/** Without room, a group still takes one event at a time, unless that could pile up pending events or dead letters. */
export function needsRoom({ feed, counts }: QueueHead): boolean {
  return (feed?.heldBytes ?? 0) + counts.failed > 0;
}

/** Whether a queue is a consumer group that would take another event from its log if a worker had a slot and room. */
export function hasEventsToTake({ feed }: QueueHead, context: Pick<ReadContext, "table">): boolean {
  if (feed === null || feed.heldBytes >= logLimits.heldBytes) return false;
  return feed.cursor < readLogHead(context.table(feed.log)).next;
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
  queue.head.feed = { log, cursor, missed: 0, heldBytes: 0, loans: [], sweep: null };
  queue.head.rules = defaultQueueRules;
}

/** The changes of one write to the cursor and the loans of a consumer group. */
export class GroupFeed {
  readonly #queue: QueueWrite;
  readonly #record: FeedRecord;
  readonly #log: ReadonlyTable;
  #logHead: LogHead | undefined;
  /** The block that was read last. */
  #block: Block | undefined;
  /** The hashes of the keys that are lent. It may also have some that no longer are. */
  #keyHashes: Set<number> | undefined;
  /** Whether the group has notes of events that a move has given back. A write looks only once. */
  #hasNotes: boolean | undefined;

  constructor(queue: QueueWrite, record: FeedRecord) {
    this.#queue = queue;
    this.#record = record;
    this.#log = queue.context.table(record.log);
  }

  get #head(): LogHead {
    this.#logHead ??= readLogHead(this.#log);
    return this.#logHead;
  }

  /** Whether the retention has removed events that the group has not come to. */
  get isOvertaken(): boolean {
    return this.#record.cursor < this.#head.first;
  }

  /** Whether the log has the event at the cursor. */
  get hasNext(): boolean {
    return this.#record.cursor < this.#head.next && !this.isOvertaken;
  }

  /** Whether the group has room for another event, which a worker is to pay for. If only room is lacking, the timer is set. */
  admitsMore(worker: number): boolean {
    const { context, head, workers } = this.#queue;
    const { heldBytes } = this.#record;
    if (heldBytes >= logLimits.heldBytes) return false;
    if (context.peer === "") context.payer = workers.get(worker).payer;
    if (!needsRoom(head) || (context.hasRoom(heldBytes) && !this.isOutOfQuota(worker))) return true;
    this.#queue.wakeBy(context.now + reserveRetryMs);
    return false;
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
    if (this.hasNext) this.#copyNext();
  }

  /**
   * Copies the events before an offset that a move has given back, because the retention is about to remove them. The
   * events between them become gaps. Returns false if this write could not finish that.
   */
  takeBack(end: number): boolean {
    const { table, context } = this.#queue;
    const notes = take(table, givenBackBefore(end), queueLimits.batchJobs);
    for (const [at, [key]] of notes.entries()) {
      if (at > 0 && context.isBudgetLow()) return false;
      if (!this.#passKeptJobs() && this.isOvertaken) return false;
      const offset = readCounter(key, queueKeys.givenBack.length);
      if (offset > this.#record.cursor) this.#addGap(offset, this.#eventAt(offset).facts.atMs);
      if (offset === this.#record.cursor) this.#copyNext();
      table.delete(key);
    }
    return notes.length < queueLimits.batchJobs;
  }

  /** Gives the next event to a worker. If its key is taken, it waits as a job instead, and the result is `undefined`. */
  takeNext(worker: number): JobAssignment | undefined {
    const queue = this.#queue;
    const offset = this.#record.cursor++;
    this.#dropPassedNotes();
    const { event, facts } = this.#eventAt(offset);
    const { key, value } = event;
    if (key !== undefined) {
      this.recallKey(key);
      if (queue.keys.isInUse(key)) return void this.#addJob(offset, event, facts, undefined);
    }
    const { loans } = this.#record;
    if (loans[0] !== undefined && loans[0].offset <= offset - logLimits.loanSpan)
      this.recall((loan) => loan.offset <= offset - logLimits.loanSpan);
    const token = queue.context.nextToken();
    const keyHash = key === undefined ? 0 : hashOf(key);
    const loan = { offset, token, worker, keyHash, bytes: facts.bytes };
    // One write may have to recall all loans, so their values must be small.
    if (value.length > logLimits.loanBytes) this.#addJob(offset, event, facts, loan);
    else {
      this.#record.loans.push(loan);
      this.#keyHashes?.add(keyHash);
      this.#count(loan, 1);
    }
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
      value,
      trace: event.trace ?? null,
    };
    queue.workers.takeSlot(worker, assignment, ranks.firstPriority);
    return assignment;
  }

  /** Ends the loan of a run that has completed, and returns false if that run has no loan. */
  complete(worker: number, token: number): boolean {
    const { loans } = this.#record;
    const at = loans.findIndex((loan) => loan.token === token && loan.worker === worker);
    if (at < 0) return false;
    for (const loan of loans.splice(at, 1)) this.#count(loan, -1);
    this.#queue.head.totals.completed++;
    this.#queue.head.failing = null;
    return true;
  }

  /** Turns the loans that pass a test into running jobs. */
  recall(isRecalled: (loan: Loan) => boolean): void {
    const recalled = this.#record.loans.filter(isRecalled);
    if (recalled.length === 0) return;
    this.#record.loans = this.#record.loans.filter((loan) => !isRecalled(loan));
    for (const loan of recalled) {
      this.#count(loan, -1);
      const { event, facts } = this.#eventAt(loan.offset);
      this.#addJob(loan.offset, event, facts, loan);
    }
  }

  /** Recalls the loans that stand for the jobs with these ids. */
  recallJobs(ids: readonly Key[]): void {
    const wanted = new Set(ids);
    this.recall(({ offset }) => wanted.has(jobIdOf(offset)));
  }

  /** Lets the queue see that a loan holds a key. If another key has the same hash, its loan is recalled needlessly. */
  recallKey(key: Key): void {
    PLANTED: if (globalThis.plantedBug === "loan-holds-no-key") return;
    const keyHash = hashOf(key);
    this.#keyHashes ??= new Set(this.#record.loans.map((loan) => loan.keyHash));
    if (this.#keyHashes.delete(keyHash)) this.recall((loan) => loan.keyHash === keyHash);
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
      this.#record.cursor = kept.settings?.event?.gapEnd ?? this.#record.cursor + 1;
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
    PLANTED: if (globalThis.plantedBug === "silent-gap") return;
    const gap = { atMs, bytes: logLimits.overheadBytes, gapEnd };
    this.#addJob(cursor, { value: noValue }, gap, undefined);
  }

  /** Takes the event at the cursor as a waiting job. */
  #copyNext(): void {
    const { event, facts } = this.#eventAt(this.#record.cursor);
    if (event.key !== undefined) this.recallKey(event.key);
    this.#addJob(this.#record.cursor++, event, facts, undefined);
  }

  #count({ bytes }: Loan, sign: 1 | -1): void {
    this.#queue.head.counts.running += sign;
    this.#record.heldBytes += sign * bytes;
  }

  #addJob(offset: number, event: StoredEvent, facts: EventFacts, run: Loan | undefined): void {
    const queue = this.#queue;
    const { now, version } = queue.context;
    const { key, trace, value } = event;
    // The events of a key must start in the order of their offsets, and tokens have risen with those.
    const order = run?.token ?? queue.context.nextToken();
    const waiting = newRecord(
      { key, trace, value, settings: { event: facts } },
      { state: "waiting", atMs: now, order, addedIn: version, dueByMs: 0 },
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

  #eventAt(offset: number): { readonly event: StoredEvent; readonly facts: EventFacts } {
    let block = this.#block;
    if (block?.events[offset - block.firstOffset] === undefined) {
      block = layout.decode(blockLayout, findBlock(this.#log, offset).value);
      this.#block = block;
    }
    const event = block.events[offset - block.firstOffset];
    invariant(event !== undefined, "a log keeps the events of all loans");
    const bytes = event.value.length + logLimits.overheadBytes;
    return { event, facts: { atMs: block.atMs, bytes, id: event.id, key: event.key } };
  }
}

/** The hash of a key. It is never 0, which stands for an event without a key. */
function hashOf(key: Key): number {
  return hashText(key) >>> 0 || 1;
}
