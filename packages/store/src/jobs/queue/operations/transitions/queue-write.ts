import { invariant, layout } from "@mosaik/primitives/internal";
import { decodeKey } from "../../../../engine/encoding/key-format.ts";
import type { EngineRef, Kind, WriteContext } from "../../../../engine/operation.ts";
import {
  counterKey,
  type Key,
  keyAfter,
  noValue,
  prefixRange,
  readCounter,
  type Table,
} from "../../../../engine/table.ts";
import type { QueueExtension, RunSelection } from "../extension.ts";
import { queueLimits } from "../limits.ts";
import { deleteAttempts } from "../records/attempts.ts";
import { Backlog } from "../records/backlog.ts";
import { deadlineFrom, indexDeadline, isOverdue } from "../records/deadlines.ts";
import { releaseName, takeName } from "../records/duplicates.ts";
import { joinGroup, leaveGroup } from "../records/failure-groups.ts";
import { sampleQueue } from "../records/history.ts";
import {
  asideKey,
  idInIndex,
  indexKey,
  indexPrefixes,
  JobIndex,
  neverMs,
  offerKeys,
} from "../records/job-index.ts";
import { deleteLog } from "../records/job-log.ts";
import { deleteOutput, storeJob } from "../records/job-output.ts";
import {
  type EndState,
  hasEnded,
  isCompensating,
  isParked,
  type JobRecord,
  readJobRecord,
  withoutRun,
} from "../records/job-record.ts";
import { holdKey } from "../records/key-holds.ts";
import { indexByKey } from "../records/key-index.ts";
import { KeyLines } from "../records/key-lines.ts";
import { postNotice } from "../records/mailbox.ts";
import {
  decodeMode,
  type QueueHead,
  type QueueMode,
  type QueueRules,
  queueHeadLayout,
  readQueueHead,
  rulesOf,
} from "../records/queue-head.ts";
import { queueKeys, valueKey } from "../records/queue-keys.ts";
import { deleteSuccessor, isUnderWay, readSuccessor } from "../records/successors.ts";
import { WaitingAges } from "../records/waiting-ages.ts";
import { QueueWorkers } from "../records/workers.ts";

/** The kind of queues, with the features that are built on them. */
export interface QueueKind extends Kind {
  readonly extensions: readonly (new (queue: QueueWrite) => QueueExtension)[];
}

/** What one queue has to tell another, or itself, later in the same operation. */
export interface QueueNotice {
  readonly queue: EngineRef;
  deliver(queue: QueueWrite): void;
}

/** What the queues share that one operation changes. */
export interface NoticeRelay {
  readonly notices: QueueNotice[];
  /** The number of links between jobs that the operation may still follow. It bounds the notices. */
  linksLeft: number;
}

/** How many jobs in an end state are kept, and for how long. */
interface Retention {
  readonly jobs: number;
  readonly forMs: number;
}

/** The timer of a queue needs a finite time. */
function retentionOf(jobs: number, forMs: number): Retention {
  return { jobs, forMs: Math.min(forMs, queueLimits.durationMs) };
}

const keepsAll = retentionOf(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
const keepsNone = retentionOf(0, Number.POSITIVE_INFINITY);

/**
 * A queue during one write. It keeps the records that change in memory, and stores each of them once. The files beside
 * this one add, assign, complete, rescue and remove jobs through it, and together they keep these rules:
 *
 * 1. A job is in exactly one state, and in the index and the count of that state.
 * 2. Each run has a new token, and only the latest run of a job can change it. A completed job never runs again.
 * 3. A worker is never given more new jobs than it has slots. A slot stays taken until the worker reports that it is free.
 * 4. After each write, either no waiting job can start, or the timer is set.
 * 5. The work of a write does not depend on the number of jobs or workers in the queue.
 */
export class QueueWrite {
  readonly table: Table;
  readonly context: WriteContext;
  readonly head: QueueHead;
  readonly index: JobIndex;
  readonly ages: WaitingAges;
  readonly backlog: Backlog;
  readonly keys: KeyLines;
  readonly workers: QueueWorkers;
  readonly relay: NoticeRelay;
  readonly extensions: readonly QueueExtension[];
  /** The jobs that have failed for good in this write, even if it has removed them since. */
  readonly deadLetters: { readonly id: Key; readonly job: JobRecord }[] = [];
  mode: QueueMode;
  /** The rules of the head, with their defaults. */
  rules: QueueRules;
  readonly #changedJobs = new Map<Key, JobRecord>();
  /** The jobs with a successor whose state this write has changed. */
  readonly #predecessors: Key[] = [];
  #retention: { readonly ended: Retention; readonly failed: Retention } | undefined;

  constructor(table: Table, context: WriteContext, relay: NoticeRelay) {
    this.table = table;
    this.context = context;
    this.head = readQueueHead(table);
    this.rules = rulesOf(this.head.rules);
    sampleQueue(table, this.head, context);
    this.mode = decodeMode(table.get(queueKeys.mode)?.value);
    this.index = new JobIndex(table);
    this.ages = new WaitingAges(table);
    this.backlog = new Backlog(table, this.index, this.ages);
    this.keys = new KeyLines(this);
    this.workers = new QueueWorkers(table, this.head, context);
    this.relay = relay;
    const { extensions } = context.kindNamed("queue") as QueueKind; // `server/queue-kind.ts` declares it as one
    this.extensions = extensions.map((Extension) => new Extension(this));
  }

  /** The instance that an extension has in this write, for the operations of that extension. */
  extension<Extension extends QueueExtension>(
    type: new (queue: QueueWrite) => Extension,
  ): Extension {
    const found = this.extensions.find((one): one is Extension => one instanceof type);
    invariant(found !== undefined, "the kind of a queue lists the extensions of its operations");
    return found;
  }

  /** Whether an extension supplies its work, instead of clients. Such work has no results, and frees room when it is done. */
  get isSupplied(): boolean {
    return this.head.feed !== null;
  }

  /** How many jobs in an end state are kept, and for how long. */
  retention(state: EndState): Retention {
    // A consumer group keeps nothing of an event that it has handled, and never drops a dead letter.
    if (this.isSupplied) return state === "failed" ? keepsAll : keepsNone;
    this.#retention ??= {
      ended: retentionOf(this.table.bound("retain.jobs"), this.table.bound("retain.forMs")),
      failed: retentionOf(
        this.table.bound("retainFailed.jobs"),
        this.table.bound("retainFailed.forMs"),
      ),
    };
    return state === "failed" ? this.#retention.failed : this.#retention.ended;
  }

  /** A job as this write has left it so far. */
  job(id: Key): JobRecord | undefined {
    return this.#changedJobs.get(id) ?? readJobRecord(this.table, id);
  }

  /** A job that is known to exist, because an index lists it or this write has just seen it. */
  indexedJob(id: Key): JobRecord {
    const job = this.job(id);
    invariant(job !== undefined, "the indexes of a queue list only jobs that it has");
    return job;
  }

  /** Makes sure that the jobs of these runs have records. */
  materializeJobs(runs: RunSelection): void {
    for (const extension of this.extensions) extension.materializeJobs?.(runs);
  }

  /** Whether a job must not start, because the timer is about to end it. */
  isAboutToBeCancelled(job: JobRecord): boolean {
    for (const extension of this.extensions) if (extension.isAboutToBeCancelled?.(job)) return true;
    return isOverdue(job, this.context.now);
  }

  /** Stores a change that affects neither the state of a job nor its place in an index. */
  change(id: Key, job: JobRecord): void {
    this.#changedJobs.set(id, job);
  }

  /** Changes the state of a job. Every end of a job passes through here, unless it skips compensation, or is removed or replaced. */
  move(id: Key, before: JobRecord | undefined, after: JobRecord): void {
    if (before !== undefined) this.#leave(id, before);
    let job = after;
    for (const extension of this.extensions) job = extension.redirect(job, id);
    indexDeadline(this, id, before, job);
    indexByKey(this.table, id, before, job);
    this.#enter(id, job);
    for (const extension of this.extensions) extension.moved(before, job, after.state, id);
  }

  /** Makes a job a dead letter as it is. Its steps stay in effect and its children go on, so a retry can continue it. */
  failWithoutCompensation(id: Key, before: JobRecord, after: JobRecord): void {
    this.#leave(id, before);
    indexDeadline(this, id, before, after);
    indexByKey(this.table, id, before, after);
    const job = { ...after, flow: after.flow && { ...after.flow, skipsCompensation: true } };
    this.#enter(id, job);
    for (const extension of this.extensions) extension.moved(before, job, "uncompensated", id);
  }

  /** Cancels a job, and returns false if there is none, or it has ended or is undoing its steps. */
  cancel(id: Key, job: JobRecord | undefined = this.job(id)): boolean {
    if (job === undefined || hasEnded(job.state) || isCompensating(job)) return false;
    this.revoke(job);
    this.move(id, job, { ...job, ...withoutRun, state: "cancelled", atMs: this.context.now });
    return true;
  }

  /** Removes a job in any state. The job must have no successor. */
  remove(id: Key, job: JobRecord): void {
    // Those who wait for the job must see how it has ended, even if retention removes it in the same write.
    if (this.#changedJobs.delete(id)) this.#storeJob(id, job);
    this.table.delete(queueKeys.job + id);
    this.#discard(job);
    this.#leave(id, job);
    indexDeadline(this, id, job, undefined);
    indexByKey(this.table, id, job, undefined);
    for (const extension of this.extensions) extension.removed(job, "removed", id);
  }

  /**
   * Puts a new job in the place of a job that is not running. The record is overwritten rather than deleted, so those
   * who wait for an unfinished job get the result of its replacement.
   */
  replace(id: Key, job: JobRecord, replacement: JobRecord): void {
    const isEnded = hasEnded(job.state);
    // Those who wait for the job must see how it has ended.
    if (isEnded && this.#changedJobs.has(id)) this.#storeJob(id, job);
    this.#discard(job);
    const { addedIn, unique } = isEnded ? replacement : job;
    this.move(id, job, { ...replacement, addedIn, unique });
    for (const extension of this.extensions) extension.removed(job, "replaced", id);
  }

  /** Lets the successors take over from the jobs that are no longer under way. */
  startSuccessors(): void {
    for (const id of this.#predecessors.splice(0)) {
      const job = this.job(id);
      if (job !== undefined && job.successorIn > 0 && !isUnderWay(job))
        this.startSuccessor(id, job);
    }
  }

  /** Replaces a job with its successor. */
  startSuccessor(id: Key, job: JobRecord): void {
    if (job.state === "failed") {
      const message =
        "a dead letter was deleted, because its replacement or next round was waiting for its id";
      this.context.warn(this.table, { message, facts: { id: decodeKey(id), error: job.error } });
    }
    const successor = readSuccessor(this.table, id);
    this.table.delete(queueKeys.successor + id);
    // A handler that replaces its own job and then throws would otherwise run again and again without a pause.
    const retryAtMs = job.state === "delayed" ? job.atMs : 0;
    const due = this.dueIn(Math.max(successor.atMs, retryAtMs) - this.context.now);
    // It could not have started before now, so a slow predecessor does not use up its time.
    const deadline = deadlineFrom(due.atMs, successor.deadline?.ms);
    this.replace(id, job, { ...successor, ...due, deadline });
  }

  /** Deletes the successor of a job that has one. */
  dropSuccessor(id: Key, job: JobRecord): void {
    deleteSuccessor(this.table, id);
    this.change(id, { ...job, successorIn: 0 });
  }

  /** Holds back all starts until a time, whatever the mode is. A pause that lasts longer stays as it is. */
  pauseUntil(atMs: number): void {
    this.head.pausedUntil = Math.max(this.head.pausedUntil, atMs);
  }

  /** Ends the pause that {@link pauseUntil} has begun, and returns false if there is none. */
  endPause(): boolean {
    const wasPaused = this.head.pausedUntil > this.context.now;
    this.head.pausedUntil = 0;
    return wasPaused;
  }

  /** The state and the time of a job that may start after a delay. */
  dueIn(delayMs: number): Pick<JobRecord, "state" | "atMs"> {
    const { now } = this.context;
    return delayMs > 0
      ? { state: "delayed", atMs: now + delayMs }
      : { state: "waiting", atMs: now };
  }

  /** A batch of the jobs in a state whose time lies `afterMs` in the past. It sets the timer for the next such job. */
  dueJobs(state: "delayed" | "sleeping" | "declined" | EndState, afterMs: number): Iterable<Key> {
    return this.head.counts[state] === 0 ? [] : this.dueInIndex(indexPrefixes[state], afterMs);
  }

  /** Does the same as {@link dueJobs} for any index that is sorted by time. */
  dueInIndex(prefix: Key, afterMs: number): Iterable<Key> {
    const end = prefix + counterKey(Math.max(0, this.context.now - afterMs + 1));
    const due = this.index.read({ start: prefix, end }, queueLimits.batchJobs);
    const [next] = this.index.read(
      { ...prefixRange(prefix), start: keyAfter(due.at(-1) ?? prefix) },
      1,
    );
    const nextAt = next === undefined ? neverMs : readCounter(next, 1);
    if (nextAt !== neverMs) this.wakeBy(nextAt + afterMs);
    return this.withinBudget(due.map(idInIndex));
  }

  /** Yields items of work that can wait: the first, and more until the budget is low. It sets the timer for the rest. */
  *withinBudget<Item>(items: readonly Item[]): Generator<Item> {
    for (const [at, item] of items.entries()) {
      if (at > 0 && this.context.isBudgetLow()) return this.wakeBy(this.context.now);
      yield item;
    }
  }

  /**
   * Makes sure that the timer expires at a time or earlier. The timer is never postponed: if it expires too early,
   * the queue finds nothing to do and sets it again.
   */
  wakeBy(atMs: number): void {
    // A timer that has expired already would run again within the same command, which would no longer be bounded.
    const wakeAt = Math.max(atMs, this.context.now + 1);
    const head = this.head;
    if (head.wakeAt !== 0 && head.wakeAt <= wakeAt) return;
    head.wakeAt = wakeAt;
    this.table.put(queueKeys.timer, noValue, wakeAt);
  }

  /** Stores the jobs that have completed with a result or a progress, so that those count against the quota. */
  storeResults(): void {
    for (const [id, job] of this.#changedJobs) {
      if (job.state !== "completed" || (job.output === null && job.progress === null)) continue;
      this.#storeJob(id, job);
      this.#changedJobs.delete(id);
    }
  }

  /** Stores the records. It is the last call of a write. */
  store(): void {
    const { table, head } = this;
    for (const extension of this.extensions) extension.store?.();
    this.backlog.store();
    this.keys.store();
    this.index.store();
    this.ages.store();
    this.workers.store();
    for (const [id, job] of this.#changedJobs) this.#storeJob(id, job);
    // A late report must not bring back a queue that was dropped.
    const exists =
      this.#changedJobs.size + head.workers > 0 ||
      this.isSupplied ||
      table.get(queueKeys.head) !== undefined;
    if (exists) table.put(queueKeys.head, layout.encode(queueHeadLayout, head));
  }

  /** Ends the run of a job that is being removed or replaced, and deletes what the job has beside its record. */
  #discard(job: JobRecord): void {
    this.revoke(job);
    if (job.value === null) this.table.delete(valueKey(job));
    deleteAttempts(this.table, job);
    deleteLog(this.table, job);
  }

  #storeJob(id: Key, job: JobRecord): void {
    storeJob(this.table, id, job, this.context);
  }

  #enter(id: Key, entering: JobRecord): void {
    const failureGroup = entering.state === "failed" ? joinGroup(this, id, entering) : 0;
    let job = entering.failureGroup === failureGroup ? entering : { ...entering, failureGroup };
    if (job.asideUntil !== undefined) {
      if (job.state === "waiting") this.index.add(asideKey(id, job, job.asideUntil));
      else job = { ...job, asideUntil: undefined };
    }
    if (job.isHandedOver && job.state !== "waiting" && job.state !== "running")
      job = { ...job, isHandedOver: undefined };
    const { state, key, atMs, decline } = job;
    // In any other state, the job begins anew with all workers.
    const keepsDecline = decline === null || state === "declined" || state === "running";
    this.#changedJobs.set(id, keepsDecline ? job : { ...job, decline: null });
    this.head.counts[state]++;
    if (state === "completed" || state === "failed") this.head.totals[state]++;
    if (state === "failed") this.deadLetters.push({ id, job });
    if (state === "completed") this.head.failing = null;
    if (state === "waiting" && isParked(job)) this.head.woken++;
    if (job.successorIn > 0) this.#predecessors.push(id);
    if (job.unique !== null) takeName(this.table, job.unique, id, job);
    if (key !== null) this.keys.enter(key, id, job);
    if (state !== "waiting") this.index.add(indexKey(id, job));
    else if (key === null) this.backlog.add(id, job);
    if (state === "delayed") this.wakeBy(atMs);
    if (state === "sleeping" && job.flow?.wakeAt) this.wakeBy(job.flow.wakeAt);
    if (state === "declined" && decline !== null) {
      for (const offer of offerKeys(id, job)) this.index.add(offer);
      this.wakeBy(decline.sinceMs + queueLimits.declinedMs);
    }
    if (hasEnded(state)) this.wakeBy(atMs + this.retention(state).forMs);
  }

  #leave(id: Key, job: JobRecord): void {
    const { state, key } = job;
    this.head.counts[state]--;
    if (job.failureGroup !== 0) leaveGroup(this, id, job);
    if (state === "waiting" && isParked(job)) this.head.woken--;
    if (job.asideUntil !== undefined) this.index.remove(asideKey(id, job, job.asideUntil));
    // A result belongs to the state that the job is leaving.
    deleteOutput(this.table, id, job);
    if (job.unique !== null) releaseName(this.table, job.unique, job);
    if (key !== null) this.keys.leave(key, id, job);
    if (state !== "waiting") this.index.remove(indexKey(id, job));
    else if (key === null) this.backlog.remove(id, job);
    if (state === "declined") for (const offer of offerKeys(id, job)) this.index.remove(offer);
  }

  /** Takes a running job from its worker. The run keeps its slot and its key, because the handler may take a while to stop. */
  revoke(job: JobRecord, notice: "revoked" | "overdue" = "revoked"): void {
    if (job.state === "running") {
      postNotice(this.table, job, notice);
      holdKey(this, job);
    } else if (isParked(job)) this.dismiss(job);
  }

  /** Tells a worker that a parked handler of it will never continue. */
  dismiss(run: Pick<JobRecord, "worker" | "token">): void {
    if (this.workers.find(run.worker) !== undefined) postNotice(this.table, run, "dismissed");
  }
}
