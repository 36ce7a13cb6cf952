import { MosaikError } from "@mosaik/primitives";
import { invariant, layout } from "@mosaik/primitives/internal";
import { keyLayout, type WriteContext } from "../../../engine/operation.ts";
import {
  counterKey,
  counterKeyBytes,
  type Key,
  noValue,
  prefixRange,
  readCounter,
  type Table,
  take,
} from "../../../engine/table.ts";
import type { Suspension } from "../../queue/operations/extension.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import { noteRetry } from "../../queue/operations/records/attempts.ts";
import { openSignalWindow, readWindow } from "../../queue/operations/records/duplicates.ts";
import type { SentSignal } from "../../queue/operations/records/fields.ts";
import { neverMs } from "../../queue/operations/records/job-index.ts";
import {
  type Flow,
  hasEnded,
  isCompensating,
  type JobRecord,
} from "../../queue/operations/records/job-record.ts";
import { postNotice } from "../../queue/operations/records/mailbox.ts";
import type { QueueHead } from "../../queue/operations/records/queue-head.ts";
import { queueKeys } from "../../queue/operations/records/queue-keys.ts";
import {
  readStepRecord,
  type StepKind,
  type StepRecord,
  sectionPrefix,
  signalKey,
  stepLayout,
  stepLogPrefix,
  unindexedOutcomes,
} from "./step-layout.ts";
import type {
  Amendment,
  StepChange,
  StepLogChange,
  StepReceipt,
  StepReport,
} from "./step-report.ts";

/** How a wait has ended. */
export type WaitOutcome = Pick<StepRecord, "state"> & Partial<StepRecord>;

/** What {@link StepWriter} needs of the write that it is a part of. */
export interface StepLogHost {
  readonly head: QueueHead;
  job(id: Key): JobRecord | undefined;
  /** Stores a change that affects neither the state of a job nor its place in an index. */
  change(id: Key, job: JobRecord): void;
  move(id: Key, before: JobRecord, after: JobRecord): void;
  wakeBy(atMs: number): void;
  pauseUntil(atMs: number): void;
}

/**
 * The part of a write to a queue that changes the step logs of its jobs.
 *
 * 1. A record ends once, and gets the next sequence of its job then. Waits that are due end before anything else does.
 * 2. A job sleeps only if its last run has seen every outcome, and the next outcome wakes it.
 * 3. A signal gets the next sequence when it arrives, and stays until a run gives it to a wait. Only a run knows which
 *    waits its handler has, and which values it can read.
 * 4. A job that takes the place of an unfinished job, or is its successor, takes over the signals that are left.
 */
export class StepWriter {
  readonly #table: Table;
  readonly #context: WriteContext;
  readonly #host: StepLogHost;
  /** The number of entries of discarded step logs that this write may still delete. */
  #deletionsLeft: number = queueLimits.sweptEntries;

  constructor(table: Table, context: WriteContext, host: StepLogHost) {
    this.#table = table;
    this.#context = context;
    this.#host = host;
  }

  /** A record of a job. */
  read(job: JobRecord, name: Key): StepRecord | undefined {
    return readStepRecord(this.#table, job, name);
  }

  /**
   * Applies the reports of a worker until the budget is low. The receipts of the remaining reports are `null`.
   * Repeating a report has no further effect.
   */
  report(worker: number, reports: readonly StepReport[]): (StepReceipt | null)[] {
    return reports.map((report, at) =>
      at > 0 && this.#context.isBudgetLow() ? null : this.#report(worker, report),
    );
  }

  #report(worker: number, { id, token, change }: StepReport): StepReceipt {
    const job = this.#host.job(id);
    // Like a result, the step of a run whose lease has ended counts until another run has started.
    if (job === undefined || job.token !== token || job.worker !== worker)
      return { outcome: "stale" };
    // This confirms the start of the run; see `mustConfirmStart`.
    if (job.state === "running" && job.isResuming)
      this.#host.change(id, { ...job, isResuming: false });
    return this.record(id, change);
  }

  /** Stores what a run says about a step or a wait. The caller has checked that the run holds the job. */
  record(id: Key, change: StepLogChange | undefined): StepReceipt {
    this.#endDue(id);
    let outcome: "stored" | "ignored" | "full" = "ignored";
    if (change !== undefined && "action" in change) this.#amend(id, change);
    else if (change !== undefined) outcome = this.#apply(id, change);
    return outcome === "full" ? { outcome } : { outcome, sequence: this.#flow(id).sequence };
  }

  /** Begins the wait for a child, or begins it again. Returns false if the step log is full. */
  beginChild(id: Key, name: Key, target: Uint8Array): boolean {
    const before = this.read(this.#job(id), name);
    const begun = { kind: "child", state: "waiting", attempts: 1, target } as const;
    if (before !== undefined) {
      this.#replace(id, name, before, {
        ...before,
        ...begun,
        sequence: 0,
        endedAt: 0,
        output: null,
        error: "",
      });
    } else {
      if (this.#apply(id, { name, ...begun }, target) === "full") return false;
      // A new child may be the fallback for a step that has failed.
      this.#changeFlow(id, { movedOnAfter: this.#flow(id).sequence });
    }
    this.#changeFlow(id, { hasChildren: true });
    return true;
  }

  /**
   * Makes a retry of a job start one of its children again. The record of the job stays as it is, because its watchers
   * would otherwise see it end once more.
   */
  abandonChild(job: JobRecord, name: Key): void {
    const step = this.read(job, name);
    invariant(step !== undefined, "a child has a record in the step log of its parent");
    this.#store(flowOf(job), name, step, { ...step, attempts: 0 });
  }

  /** Ends a wait and lets its job know. Returns false if the job has no such record that is waiting. */
  end(id: Key, name: Key, outcome: WaitOutcome): boolean {
    if (this.#host.job(id) === undefined) return false;
    this.#endDue(id);
    const step = this.read(this.#job(id), name);
    const isWaiting = step?.state === "waiting";
    if (isWaiting) this.#end(id, name, step, outcome);
    this.#notify(id);
    return isWaiting;
  }

  /**
   * Keeps a signal for a job, and lets the job know. Returns false if it has ended or is undoing its steps.
   *
   * @param isOwed - whether it has come from `signalOrAdd`.
   * @throws `NOT_FOUND` if there is no such job, and `REJECTED` if the job cannot keep any more.
   */
  signal(id: Key, sent: SentSignal, isOwed: boolean): boolean {
    const { signal, value, isValidated } = sent;
    const job = this.#host.job(id);
    // A job that the retention has removed is known to have ended for as long as its id is taken.
    if (job === undefined && readWindow(this.#table, id) === undefined)
      throw new MosaikError("NOT_FOUND", "the queue has no such job");
    if (job === undefined || hasEnded(job.state) || isCompensating(job)) return false;
    const { signals, signalBytes } = this.#flow(id);
    if (signalBytes + value.byteLength > queueLimits.signalBytes) {
      const message = `the signals of the job would exceed ${queueLimits.signalBytes} bytes, so this one was not sent; send a reference in place of the value, or try again in the job's next round`;
      throw new MosaikError("REJECTED", message, { data: { reason: "full" } });
    }
    if (signals >= queueLimits.keptSignals) {
      const message = `the job has ${signals} signals that it has not waited for yet, and keeps no more; try again later`;
      throw new MosaikError("REJECTED", message, { data: { reason: "full" } });
    }
    this.#endDue(id);
    const arrival = this.#flow(id).sequence + 1;
    this.#keepSignal(id, { signals: [signal], output: value, arrival, isOwed }, isValidated);
    openSignalWindow(this.#table, this.#context, id, sent);
    this.#notify(id);
    return true;
  }

  /**
   * Puts a job to sleep because its run is only waiting. A suspended run may call this again to change how the job
   * sleeps.
   */
  suspend(id: Key, suspension: Suspension): void {
    const { sequence, isParked, holdsLock, wakeInMs, loggedLines = 0 } = suspension;
    this.#endDue(id);
    const { now } = this.#context;
    const job = this.#job(id);
    const flow = this.#flow(id);
    const [timer] = take(this.#table, prefixRange(sectionPrefix(flow.stepLog, "timer")), 1);
    const dueAt = timer === undefined ? neverMs : readCounter(timer[0], timeOffset);
    const wakeAt = wakeInMs === null ? dueAt : Math.min(dueAt, now + wakeInMs);
    // The job stays awake if an outcome was stored while the report was in transit, because nothing would wake it
    // later.
    const isAwake = job.state === "waiting" || flow.sequence > sequence || wakeInMs === 0;
    const state = isAwake ? "waiting" : "sleeping";
    // The job keeps its worker and its token, so that the suspended run can resume it.
    this.#host.move(id, job, {
      ...job,
      state,
      atMs: state === job.state ? job.atMs : now,
      isResuming: true,
      // A run that has seen every outcome has made the retries that were due.
      retry: flow.sequence > sequence ? job.retry : null,
      flow: { ...flow, wakeAt: wakeAt === neverMs ? 0 : wakeAt, isParked, holdsLock, loggedLines },
    });
  }

  /** Wakes a sleeping job whose time has come. */
  wake(id: Key): void {
    this.#endDue(id);
    this.#notify(id);
  }

  /** Ends the backoff of the steps of a job that wait for their next attempt. Returns whether there was one. */
  endBackoffs(id: Key): boolean {
    const { stepLog, sequence } = this.#flow(id);
    const timers = prefixRange(sectionPrefix(stepLog, "timer"));
    for (const [key] of [...this.#table.scan(timers)]) {
      const name = key.slice(timeOffset + counterKeyBytes);
      const step = this.#indexed(id, name);
      if (hasAttempts(step.kind))
        this.#end(id, name, step, { state: "waiting", dueAt: this.#context.now });
    }
    const hasEndedAny = this.#flow(id).sequence > sequence;
    if (hasEndedAny) this.#notify(id);
    return hasEndedAny;
  }

  /**
   * Moves a record to the earlier timeline of a job that is being restarted. A signal that it has received is
   * kept, unless the job was undone: a payment that was refunded must not pay for the order again.
   */
  retire(id: Key, name: Key, step: StepRecord): void {
    this.#replace(id, name, step, undefined);
    const { stepLog, records, compensations, hasUndone } = this.#flow(id);
    const key = sectionPrefix(stepLog, "earlier") + counterKey(step.number) + name;
    this.#table.put(key, layout.encode(stepLayout, step));
    this.#changeFlow(id, {
      records: records - 1,
      compensations: compensations - mayNeedUndoing(step),
    });
    if (step.kind === "signal" && step.arrival > 0 && !hasUndone) this.#keepSignal(id, step, true);
  }

  /** Deletes the step log and the inbox of a job that is gone. */
  discard({ flow }: JobRecord): void {
    if (flow === null) return;
    this.#discard(flow.stepLog);
    if (flow.inbox !== 0) this.#discard(flow.inbox);
  }

  /** Deletes the step log of a job that was replaced, and gives its inbox to the job that has its id now. */
  carryOver(id: Key, replaced: JobRecord): void {
    const { stepLog, inbox, signals, inboxBytes, owedSignals, ...flow } = flowOf(replaced);
    if (signals === 0) return this.discard(replaced);
    this.#discard(stepLog);
    // The new job continues the counters, so that its own records are ordered after the inherited signals.
    const { sequence, nextNumber } = flow;
    const signalBytes = inboxBytes;
    this.#changeFlow(id, {
      inbox,
      signals,
      signalBytes,
      inboxBytes,
      owedSignals,
      sequence,
      nextNumber,
    });
  }

  /** Deletes a step log. Entries beyond the limit of this write are left to {@link sweep}. */
  #discard(stepLog: number): void {
    if (!this.#deleteSome(stepLog))
      this.#table.put(queueKeys.discarded + counterKey(stepLog), noValue);
  }

  /** Goes on deleting discarded step logs. */
  sweep(): void {
    // Each step log that is found empty costs a little, so their number is bounded too.
    const found = take(this.#table, prefixRange(queueKeys.discarded), queueLimits.batchJobs);
    for (const [key] of found) {
      if (!this.#deleteSome(readCounter(key, 1))) return;
      this.#table.delete(key);
    }
    if (found.length === queueLimits.batchJobs) this.#host.wakeBy(this.#context.now);
  }

  /** Returns whether the step log is gone. Otherwise it sets the timer. */
  #deleteSome(stepLog: number): boolean {
    const entries = take(this.#table, prefixRange(stepLogPrefix(stepLog)), this.#deletionsLeft);
    for (const [key] of entries) this.#table.delete(key);
    this.#deletionsLeft -= entries.length;
    if (this.#deletionsLeft > 0) return true;
    this.#host.wakeBy(this.#context.now);
    return false;
  }

  #apply(
    id: Key,
    change: StepChange,
    target: Uint8Array | null = null,
  ): "stored" | "ignored" | "full" {
    const {
      name,
      kind,
      state,
      attempts = 0,
      postponements = 0,
      output = null,
      error = "",
      isRetryLast,
    } = change;
    const { now } = this.#context;
    const job = this.#job(id);
    const flow = this.#flow(id);
    const before = this.read(job, name);
    // A child that was to be started again has been refused. Its record still names the earlier child, if any.
    const isRefusal = kind === "child" && before?.kind === "child" && before.attempts === 0;
    // The attempt that was due has begun.
    const hasBegun =
      before !== undefined &&
      before.sequence > 0 &&
      attempts === before.attempts &&
      state === "waiting" &&
      change.dueInMs === undefined;
    // A transaction may commit just after its attempt was reported as failed, because its outcome was unknown.
    const isNew =
      before === undefined ||
      isRefusal ||
      (before.state === "waiting" &&
        hasAttempts(before.kind) &&
        (state === "completed" ||
          attempts + postponements > before.attempts + before.postponements ||
          hasBegun));
    if (!isNew) return "ignored";
    const isWaiting = state === "waiting";
    const avoids = change.isWorkerFailing ? job.worker : null;
    const step: StepRecord = {
      kind,
      state,
      number: before?.number ?? flow.nextNumber,
      sequence: isWaiting ? 0 : flow.sequence + 1,
      startedAt: before?.startedAt ?? Math.max(0, now - (change.tookMs ?? 0)),
      endedAt: isWaiting ? 0 : now,
      dueAt: isWaiting && change.dueInMs !== undefined ? now + change.dueInMs : 0,
      attempts,
      postponements,
      retry: isRetryLast === undefined ? undefined : { avoids, mayWait: isRetryLast },
      generation: before?.generation ?? flow.generation,
      hasCompensation: change.hasCompensation === true,
      isInDoubt: change.isInDoubt === true,
      isVerified: false,
      isOwed: false,
      wasThrown: false,
      arrival: 0,
      output,
      error,
      target: isRefusal ? before.target : target,
      signals: change.signals ?? [],
    };
    const records = flow.records + Number(before === undefined);
    const bytes = flow.bytes + sizeOf(name, step) - sizeOf(name, before);
    // A job that has failed by filling its step log must still be able to undo each of its steps.
    const room = flow.ending === null ? 1 : 2;
    if (records > room * queueLimits.steps || bytes > room * queueLimits.stepLogBytes)
      return "full";
    this.#store(flow, name, before, step);
    if (hasAttempts(kind)) this.#countAttempt(job, before, step);
    if (change.pauseMs !== undefined) this.#host.pauseUntil(now + change.pauseMs);
    const sequence = Math.max(flow.sequence, step.sequence);
    // A completed step resets the count of lost workers. The job is evidently not crashing them, and may outlive many
    // over months.
    const losses = job.state === "running" && state === "completed" ? 0 : job.losses;
    const compensations = flow.compensations + mayNeedUndoing(step) - mayNeedUndoing(before);
    const hasUndone = flow.hasUndone || kind === "compensation";
    const nextNumber = Math.max(flow.nextNumber, step.number + 1);
    const after = kind === "step" && state === "completed" ? (change.after ?? 0) : 0;
    const movedOnAfter = Math.max(flow.movedOnAfter, Math.min(after, sequence));
    const recordedBy = flow.records === 0 || flow.recordedBy === job.worker ? job.worker : 0;
    this.#host.change(id, {
      ...job,
      losses,
      // The run has got further, so the retry for which it was assigned is under way or over.
      retry: null,
      error: errorAfter(job, before, step),
      flow: {
        ...flow,
        records,
        recordedBy,
        nextNumber,
        bytes,
        sequence,
        compensations,
        hasUndone,
        movedOnAfter,
      },
    });
    return "stored";
  }

  #countAttempt(job: JobRecord, before: StepRecord | undefined, step: StepRecord): void {
    const { head } = this.#host;
    const earlierAttempts = before?.attempts ?? 0;
    if (step.state === "completed") {
      // Only a successful retry shows that the queue has recovered. New jobs still complete the steps before the
      // failing step.
      if (earlierAttempts > 0) head.failing = null;
    } else if (step.attempts > earlierAttempts) {
      head.totals.failedAttempts++;
      if (step.state === "waiting") noteRetry(head, job, this.#context.now);
    }
  }

  /** An amendment that does not fit its record has been applied before, and is ignored. */
  #amend(id: Key, amendment: Amendment): void {
    const name = amendment.action === "drop" ? signalKey(amendment.arrival) : amendment.name;
    const step = this.read(this.#job(id), name);
    if (step === undefined) return;
    switch (amendment.action) {
      case "receive":
        return this.#receive(id, name, step, amendment);
      case "drop":
        if (step.state !== "unreceived") return;
        return this.#replace(id, name, step, { ...step, state: "failed", error: amendment.error });
      case "win":
        return this.#win(id, name, step, amendment);
      case "throw":
        if (step.state === "failed") this.#replace(id, name, step, { ...step, wasThrown: true });
        return;
      case "reset":
        if (step.kind === "signal" && step.target !== null) this.#forgetRace(id, name, step);
        else if (step.state === "failed") this.#reset(id, name, step);
        return;
    }
  }

  #receive(
    id: Key,
    name: Key,
    wait: StepRecord,
    { arrival, after }: Amendment & { readonly action: "receive" },
  ): void {
    const signal = this.read(this.#job(id), signalKey(arrival));
    if (!isUndecided(wait) || signal?.state !== "unreceived") return;
    const { output, signals, endedAt, isOwed } = signal;
    this.#replace(id, signalKey(arrival), signal, undefined);
    this.#decide(id, name, wait, after, {
      sequence: arrival,
      endedAt,
      arrival,
      output,
      signals,
      isOwed,
    });
    this.#changeFlow(id, { mustReceive: false });
  }

  #win(id: Key, name: Key, race: StepRecord, win: Amendment & { readonly action: "win" }): void {
    const child = this.read(this.#job(id), win.child);
    if (!isUndecided(race) || child?.kind !== "child" || child.sequence === 0) return;
    const { sequence, endedAt, target } = child;
    this.#decide(id, name, race, win.after, { sequence, endedAt, target, signals: [] });
  }

  /** Completes a wait with the data of the signal or the child that has won it. */
  #decide(
    id: Key,
    name: Key,
    wait: StepRecord,
    after: number,
    winner: Pick<StepRecord, "sequence" | "endedAt"> & Partial<StepRecord>,
  ): void {
    const flow = this.#flow(id);
    const begunAfter = Math.min(after, flow.sequence);
    this.#replace(id, name, wait, {
      ...wait,
      ...winner,
      state: "completed",
      sequence: Math.max(winner.sequence, begunAfter),
      endedAt: Math.max(wait.startedAt, winner.endedAt),
    });
    this.#changeFlow(id, { movedOnAfter: Math.max(flow.movedOnAfter, begunAfter) });
  }

  /** The next run begins the race anew, so that its time limit has not run out before the child is retried. */
  #forgetRace(id: Key, name: Key, race: StepRecord): void {
    this.#replace(id, name, race, undefined);
    this.#changeFlow(id, { records: this.#flow(id).records - 1 });
  }

  #reset(id: Key, name: Key, step: StepRecord): void {
    if (step.kind === "child")
      return this.#replace(id, name, step, { ...step, attempts: 0, wasThrown: false });
    if (!hasAttempts(step.kind)) return;
    const added = Number(step.hasCompensation) - mayNeedUndoing(step);
    this.#changeFlow(id, { compensations: this.#flow(id).compensations + added });
    const due = { state: "waiting", dueAt: this.#context.now, output: null } as const;
    this.#end(id, name, step, { ...due, attempts: 0, postponements: 0, wasThrown: false });
  }

  /**
   * Stores a signal in the job's inbox. A signal that a restart puts back keeps its `arrival`, and so its place in the
   * order.
   */
  #keepSignal(
    id: Key,
    {
      signals,
      output,
      arrival,
      isOwed,
    }: Pick<StepRecord, "signals" | "output" | "arrival" | "isOwed">,
    isValidated: boolean,
  ): void {
    const { now } = this.#context;
    const flow = this.#flow(id);
    const sequence = flow.sequence + 1;
    const inbox = flow.inbox || this.#context.nextToken();
    this.#changeFlow(id, { sequence, inbox, nextNumber: flow.nextNumber + 1 });
    this.#replace(id, signalKey(arrival), undefined, {
      kind: "signal",
      state: "unreceived",
      number: flow.nextNumber,
      sequence,
      startedAt: now,
      endedAt: now,
      dueAt: 0,
      attempts: 0,
      postponements: 0,
      generation: flow.generation,
      hasCompensation: false,
      isInDoubt: false,
      isVerified: isValidated,
      isOwed,
      wasThrown: false,
      arrival,
      output,
      error: "",
      target: null,
      signals,
    });
  }

  /** Ends the waits of a job whose time has come, in the order of their times. */
  #endDue(id: Key): void {
    const { flow } = this.#job(id);
    if (flow === null) return;
    const start = sectionPrefix(flow.stepLog, "timer");
    const end = start + counterKey(this.#context.now + 1);
    for (const [key] of take(this.#table, { start, end }, queueLimits.dueWaits)) {
      const name = key.slice(timeOffset + counterKeyBytes);
      const step = this.#indexed(id, name);
      const timedOut = step.kind === "sleep" ? "completed" : "timed-out";
      this.#end(id, name, step, { state: hasAttempts(step.kind) ? "waiting" : timedOut });
    }
  }

  #end(id: Key, name: Key, step: StepRecord, outcome: WaitOutcome): void {
    const sequence = this.#flow(id).sequence + 1;
    const endedAt = outcome.state === "waiting" ? 0 : this.#context.now;
    this.#replace(id, name, step, { ...step, ...outcome, sequence, endedAt });
    this.#changeFlow(id, { sequence });
    if (step.retry === undefined) return;
    const job = this.#job(id);
    // If several backoffs have ended, a last attempt decides where the job runs.
    if (!job.retry?.mayWait) this.#host.change(id, { ...job, retry: step.retry });
  }

  /** Lets a job know that its step log has a new outcome. */
  #notify(id: Key): void {
    const job = this.#job(id);
    if (job.state === "sleeping") {
      this.#host.move(id, job, { ...job, state: "waiting", atMs: this.#context.now });
    } else if (job.state === "running") {
      postNotice(this.#table, job, "touched");
    }
  }

  #replace(
    id: Key,
    name: Key,
    before: StepRecord | undefined,
    after: StepRecord | undefined,
  ): void {
    const flow = this.#flow(id);
    this.#store(flow, name, before, after);
    const [left, kept] = [before, after].map((one) => (isInInbox(one) ? one : undefined));
    const [held, holds] = [before, after].map((one) => (one?.arrival ? one : undefined));
    const ofSignals = sizeOf(name, holds) - sizeOf(name, held);
    this.#changeFlow(id, {
      bytes: flow.bytes + sizeOf(name, after) - sizeOf(name, before) - ofSignals,
      signalBytes: flow.signalBytes + ofSignals,
      signals: flow.signals + Number(kept !== undefined) - Number(left !== undefined),
      inboxBytes: flow.inboxBytes + sizeOf(name, kept) - sizeOf(name, left),
      owedSignals: flow.owedSignals + Number(kept?.isOwed === true) - Number(left?.isOwed === true),
    });
  }

  /** Stores or deletes a record with its index entry. */
  #store(
    { stepLog, inbox }: Flow,
    name: Key,
    before: StepRecord | undefined,
    after: StepRecord | undefined,
  ): void {
    const [oldKey] = (before && indexEntry(stepLog, name, before)) ?? [];
    if (oldKey !== undefined) this.#table.delete(oldKey);
    const entry = after && indexEntry(stepLog, name, after);
    if (entry !== undefined) this.#table.put(...entry);
    const keyOf = (step: StepRecord | undefined): Key =>
      sectionPrefix(isInInbox(step) ? inbox : stepLog, "step") + name;
    if (after === undefined || isInInbox(before)) this.#table.delete(keyOf(before));
    if (after !== undefined) this.#table.put(keyOf(after), layout.encode(stepLayout, after));
  }

  #changeFlow(id: Key, changes: Partial<Flow>): void {
    this.#host.change(id, { ...this.#job(id), flow: { ...this.#flow(id), ...changes } });
  }

  #flow(id: Key): Flow {
    return flowOf(this.#job(id));
  }

  #job(id: Key): JobRecord {
    const job = this.#host.job(id);
    invariant(job !== undefined, "only the step log of an existing job is changed");
    return job;
  }

  #indexed(id: Key, name: Key): StepRecord {
    const step = this.read(this.#job(id), name);
    invariant(step !== undefined, "the indexes of a step log list only records that it has");
    return step;
  }
}

/** Where the time begins in the key of a timer. */
const timeOffset = sectionPrefix(0, "timer").length;

/** The flow of a job, or an empty one if it has none yet. */
export function flowOf({ flow, order }: JobRecord): Flow {
  return flow ?? { ...emptyFlow, stepLog: order };
}

const emptyFlow: Flow = {
  stepLog: 0,
  records: 0,
  recordedBy: 0,
  nextNumber: 0,
  bytes: 0,
  sequence: 0,
  inbox: 0,
  signals: 0,
  signalBytes: 0,
  inboxBytes: 0,
  owedSignals: 0,
  mustReceive: false,
  wakeAt: 0,
  hasParent: false,
  hasChildren: false,
  compensations: 0,
  ending: null,
  hasUndone: false,
  skipsCompensation: false,
  isParked: false,
  holdsLock: false,
  movedOnAfter: 0,
  retriedAfter: 0,
  generation: 0,
  restartFrom: null,
  loggedLines: 0,
};

/** A job shows the error of a step for as long as that step is being retried. */
function errorAfter(job: JobRecord, before: StepRecord | undefined, step: StepRecord): string {
  // A job that undoes its steps goes on showing why it does so.
  if (step.kind !== "step" || isCompensating(job)) return job.error;
  if (step.state === "waiting") return step.error || job.error;
  return job.error === before?.error ? "" : job.error;
}

/** 1 if a record counts among the `compensations` of its job, and otherwise 0. */
function mayNeedUndoing(step: StepRecord | undefined): number {
  return Number(step?.hasCompensation === true && (step.state !== "failed" || step.isInDoubt));
}

function isInInbox(step: StepRecord | undefined): boolean {
  return step?.state === "unreceived";
}

/** Whether a wait can still get a winner. A wait that has timed out can, because its winner may have come in time. */
function isUndecided({ kind, state }: StepRecord): boolean {
  return kind === "signal" && (state === "waiting" || state === "timed-out");
}

/** Whether a record stands for a function that a worker runs, and not for a wait. */
function hasAttempts(kind: StepKind): boolean {
  return kind === "step" || kind === "compensation";
}

function sizeOf(name: Key, step: StepRecord | undefined): number {
  if (step === undefined) return 0;
  const { output, error, signals } = step;
  return name.length + (output?.byteLength ?? 0) + error.length + signals.join("").length;
}

/** The entry by which a record is found: by its time while it waits, and then by its sequence. */
function indexEntry(
  stepLog: number,
  name: Key,
  { kind, state, sequence, dueAt }: StepRecord,
): readonly [Key, Uint8Array] | undefined {
  if (sequence === 0) {
    return dueAt > 0
      ? [sectionPrefix(stepLog, "timer") + counterKey(dueAt) + name, noValue]
      : undefined;
  }
  if (sequence <= unindexedOutcomes) return undefined;
  // A completed wait shares its sequence with another record. It needs no index entry, because the run itself chose the
  // winner.
  if (kind === "signal" && state === "completed") return undefined;
  return [sectionPrefix(stepLog, "outcome") + counterKey(sequence), layout.encode(keyLayout, name)];
}
