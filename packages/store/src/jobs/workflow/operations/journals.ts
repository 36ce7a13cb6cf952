import { invariant, MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/binary";
import { keyLayout, type WriteContext } from "../../../engine/operation.ts";
import {
  counterKey,
  counterKeyBytes,
  type Key,
  prefixRange,
  readCounter,
  type Table,
  take,
} from "../../../engine/table.ts";
import { type Flow, hasEnded, type JobRecord } from "../../queue/operations/job-record.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import { postNotice } from "../../queue/operations/mailbox.ts";
import { noValue, queueKeys } from "../../queue/operations/queue-keys.ts";
import { startsOver } from "./compensation.ts";
import {
  journalPrefix,
  readStepRecord,
  type StepKind,
  type StepRecord,
  sectionPrefix,
  signalPrefix,
  stepLayout,
} from "./step-layout.ts";
import type { StepChange, StepReceipt, StepReport } from "./step-report.ts";

/** How a wait has ended. */
export type WaitOutcome = Pick<StepRecord, "state"> &
  Partial<Pick<StepRecord, "output" | "error" | "target" | "arrival" | "dueAt">>;

/** What {@link Journals} need of the write that they are a part of. */
export interface JournalHost {
  job(id: Key): JobRecord | undefined;
  /** Stores a change that affects neither the state of a job nor its place in an index. */
  change(id: Key, job: JobRecord): void;
  move(id: Key, before: JobRecord, after: JobRecord): void;
  wakeBy(atMs: number): void;
}

/**
 * The part of a write to a queue that changes the journals of its jobs.
 *
 * 1. A record ends once, and gets the next sequence of its job then. Waits that are due end before anything else does.
 * 2. A job sleeps only if its last run has seen every outcome, and the next outcome wakes it.
 * 3. The waits whose signals no run has accepted yet are in the order in which those signals have arrived.
 */
export class Journals {
  readonly #table: Table;
  readonly #context: WriteContext;
  readonly #host: JournalHost;
  /** The number of entries of discarded journals that this write may still delete. */
  #deletionsLeft = queueLimits.sweptEntries;
  /** The waits of each job that have not looked for an early signal yet. */
  readonly #opened = new Map<Key, Set<Key>>();

  constructor(table: Table, context: WriteContext, host: JournalHost) {
    this.#table = table;
    this.#context = context;
    this.#host = host;
  }

  /** A record of a job. */
  read(job: JobRecord, name: Key): StepRecord | undefined {
    return readStepRecord(this.#table, job, name);
  }

  /**
   * Applies the reports of a worker, job by job, until the budget is low. The receipts of the remaining jobs are `null`.
   * Repeating a report has no further effect.
   */
  report(worker: number, reports: readonly StepReport[]): (StepReceipt | null)[] {
    const receipts = reports.map((): StepReceipt | null => null);
    for (const [id, ofJob] of Map.groupBy(reports.entries(), ([, report]) => report.id)) {
      for (const [at, report] of ofJob) receipts[at] = this.#report(worker, report);
      this.#takeEarlySignals(id);
      // The receipt for a wait has to tell the run about the early signals that have been taken since.
      for (const [at, { change }] of ofJob) {
        const receipt = receipts[at];
        if (receipt?.length === 2 && change?.kind === "signal")
          receipts[at] = [receipt[0], this.#flow(id).sequence];
      }
      if (this.#context.isBudgetLow()) break;
    }
    return receipts;
  }

  #report(worker: number, { id, token, change }: StepReport): StepReceipt {
    const job = this.#host.job(id);
    PLANTED: if (globalThis.plantedBug === "unfenced-record" && job !== undefined)
      return this.#record(id, change);
    // Like a result, the step of a run whose lease has ended counts until another run has started.
    if (job === undefined || job.token !== token || job.worker !== worker) return ["stale"];
    return this.#record(id, change);
  }

  /** Stores the outcome of an attempt, or begins a wait. The caller has checked that the run holds the job. */
  record(id: Key, change: StepChange): StepReceipt {
    const receipt = this.#record(id, change);
    this.#takeEarlySignals(id);
    return receipt;
  }

  #record(id: Key, change: StepChange | undefined): StepReceipt {
    // Consecutive waits for signals take their early signals together, and before any of them can time out.
    if (change?.kind !== "signal") this.#takeEarlySignals(id);
    if (!this.#opened.has(id)) this.#endDue(id);
    const outcome = change === undefined ? "ignored" : this.#apply(id, change);
    return outcome === "full" ? [outcome] : [outcome, this.#flow(id).sequence];
  }

  /** Begins the wait for a child, or begins it again. Returns false if the journal is full. */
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
    } else if (this.#apply(id, { name, ...begun }) === "full") return false;
    this.#changeFlow(id, { hasChildren: true });
    return true;
  }

  /**
   * Makes a retry of a job start one of its children again. The record of the job stays as it is, because its watchers
   * would otherwise see it end once more.
   */
  abandonChild(job: JobRecord, name: Key): void {
    const step = this.read(job, name);
    invariant(step !== undefined, "a child has a record in the journal of its parent");
    this.#store(flowOf(job).journal, name, step, { ...step, attempts: 0 });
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
   * Gives a signal to a wait, or keeps it for a later one. Returns false if there is no such job, or it has ended.
   *
   * @throws `REJECTED` if the job cannot keep any more.
   */
  signal(id: Key, signal: Uint8Array, value: Uint8Array): boolean {
    const job = this.#host.job(id);
    if (job === undefined || hasEnded(job.state)) return false;
    const { signals, bytes, sequence } = this.#flow(id);
    if (bytes + value.byteLength > queueLimits.journalBytes) {
      const message = `the steps and signals of the job would exceed ${queueLimits.journalBytes} bytes; send a reference in place of the value`;
      throw new MosaikError("REJECTED", message, { data: { reason: "full" } });
    }
    this.#endDue(id);
    const name = this.#newestWaiter(id, signal);
    const arrival = this.#context.nextToken();
    if (name !== undefined) {
      this.#end(id, name, this.#indexed(id, name), { state: "completed", output: value, arrival });
    } else if (signals < queueLimits.keptSignals) {
      this.#keepSignal(id, signal, arrival, value);
    } else {
      const message = `the job has ${signals} signals that it has not waited for yet, and keeps no more; try again later`;
      throw new MosaikError("REJECTED", message, { data: { reason: "full" } });
    }
    if (this.#flow(id).sequence > sequence) this.#notify(id);
    return true;
  }

  /** Ends a run that has nothing to do but wait, and has seen the outcomes up to `sequence`. */
  suspend(id: Key, sequence: number): void {
    this.#endDue(id);
    const job = this.#job(id);
    const flow = this.#flow(id);
    const [timer] = take(this.#table, prefixRange(sectionPrefix(flow.journal, "timer")), 1);
    const wakeAt = timer === undefined ? 0 : readCounter(timer[0], timeOffset);
    this.#host.move(id, job, {
      ...job,
      // What has happened while the report was on its way would otherwise wake nobody.
      state: flow.sequence > sequence ? "waiting" : "sleeping",
      atMs: this.#context.now,
      worker: 0,
      token: 0,
      output: null,
      isResuming: true,
      flow: { ...flow, wakeAt },
    });
  }

  /** Wakes a sleeping job whose time has come. */
  wake(id: Key): void {
    this.#endDue(id);
    this.#notify(id);
  }

  /** Ends the backoff of the steps of a job that wait for their next attempt. Returns whether there was one. */
  endBackoffs(id: Key): boolean {
    const { journal, sequence } = this.#flow(id);
    const timers = prefixRange(sectionPrefix(journal, "timer"));
    for (const [key] of take(this.#table, timers, queueLimits.batchJobs)) {
      const name = key.slice(timeOffset + counterKeyBytes);
      const step = this.#indexed(id, name);
      if (hasAttempts(step.kind))
        this.#end(id, name, step, { state: "waiting", dueAt: this.#context.now });
    }
    const hasEndedAny = this.#flow(id).sequence > sequence;
    if (hasEndedAny) this.#notify(id);
    return hasEndedAny;
  }

  /** Notes the failed steps that have made a job a dead letter. */
  blame({ flow }: JobRecord, names: readonly Key[]): void {
    if (flow === null) return;
    for (const name of names)
      this.#table.put(sectionPrefix(flow.journal, "blamed") + name, noValue);
  }

  /**
   * Forgets the failed steps that have made a job a dead letter, and returns the flow with which it is retried. A failure
   * that the handler has dealt with stays, because the steps after it depend on it. A job whose steps were undone gets a
   * new journal.
   */
  forRetry(job: JobRecord): Flow | null {
    if (job.flow === null) return null;
    if (startsOver(job)) {
      this.discard(job);
      return { ...emptyFlow, journal: this.#context.nextToken(), hasParent: job.flow.hasParent };
    }
    const { journal, ending } = job.flow;
    let { bytes, compensations } = job.flow;
    const prefix = sectionPrefix(journal, "blamed");
    // Steps may have been blamed for the failure, and then compensations for the dead letter.
    for (const [key] of take(this.#table, prefixRange(prefix), 2 * queueLimits.blamedSteps)) {
      this.#table.delete(key);
      const name = key.slice(prefix.length);
      const step = this.read(job, name);
      if (step?.state !== "failed") continue;
      // Once some steps may have been undone, the job can only go on undoing the others. A step that is in doubt has
      // to be finished for that.
      if (ending !== null && step.kind !== "compensation" && !step.isInDoubt) continue;
      if (step.kind === "child") this.#store(journal, name, step, { ...step, attempts: 0 });
      if (!hasAttempts(step.kind)) continue;
      PLANTED: if (globalThis.plantedBug === "retry-keeps-failure" && step.kind === "step")
        continue;
      compensations += Number(step.hasCompensation) - mayNeedUndoing(step);
      const reset = { ...step, state: "waiting", sequence: 0, endedAt: 0, attempts: 0 } as const;
      bytes += this.#store(journal, name, step, { ...reset, dueAt: this.#context.now });
    }
    return { ...job.flow, bytes, compensations };
  }

  /** Deletes the journal of a job. What this write has no time for is left to {@link sweep}. */
  discard({ flow }: JobRecord): void {
    PLANTED: if (globalThis.plantedBug === "journal-stays") return;
    if (flow === null || this.#deleteSome(flow.journal)) return;
    this.#table.put(queueKeys.discarded + counterKey(flow.journal), noValue);
  }

  /** Goes on deleting discarded journals. */
  sweep(): void {
    // Each journal that is found empty costs a little, so their number is bounded too.
    const found = take(this.#table, prefixRange(queueKeys.discarded), queueLimits.batchJobs);
    for (const [key] of found) {
      if (!this.#deleteSome(readCounter(key, 1))) return;
      this.#table.delete(key);
    }
    if (found.length === queueLimits.batchJobs) this.#host.wakeBy(this.#context.now);
  }

  /** Returns whether the journal is gone. Otherwise it sets the timer. */
  #deleteSome(journal: number): boolean {
    const entries = take(this.#table, prefixRange(journalPrefix(journal)), this.#deletionsLeft);
    for (const [key] of entries) this.#table.delete(key);
    this.#deletionsLeft -= entries.length;
    if (this.#deletionsLeft > 0) return true;
    this.#host.wakeBy(this.#context.now);
    return false;
  }

  #apply(id: Key, change: StepChange): "stored" | "ignored" | "full" {
    const { name, kind, state, attempts = 0, output = null, error = "" } = change;
    const { now } = this.#context;
    const job = this.#job(id);
    const flow = this.#flow(id);
    const before = this.read(job, name);
    if (state === "abandoned")
      return before?.kind === "signal" ? this.#abandon(id, name, before) : "ignored";
    if (before?.kind === "signal") return this.#judgeSignal(id, before, change);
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
    const isNews =
      before === undefined ||
      isRefusal ||
      (before.state === "waiting" &&
        hasAttempts(before.kind) &&
        (state === "completed" || attempts > before.attempts || hasBegun));
    if (!isNews) return "ignored";
    const isWaiting = state === "waiting";
    const step: StepRecord = {
      kind,
      state,
      number: before?.number ?? flow.records,
      sequence: isWaiting ? 0 : flow.sequence + 1,
      startedAt: before?.startedAt ?? Math.max(0, now - (change.tookMs ?? 0)),
      endedAt: isWaiting ? 0 : now,
      dueAt: isWaiting && change.dueInMs !== undefined ? now + change.dueInMs : 0,
      attempts,
      hasCompensation: change.hasCompensation === true,
      isInDoubt: change.isInDoubt === true,
      arrival: 0,
      output,
      error,
      target: isRefusal ? before.target : (change.target ?? null),
    };
    const records = flow.records + Number(before === undefined);
    const bytes = flow.bytes + sizeOf(name, step) - sizeOf(name, before);
    // A job that has failed by filling its journal must still be able to undo each of its steps.
    const room = flow.ending === null ? 1 : 2;
    if (records > room * queueLimits.steps || bytes > room * queueLimits.journalBytes)
      return "full";
    this.#store(flow.journal, name, before, step);
    const sequence = Math.max(flow.sequence, step.sequence);
    // A job that makes progress is not what kills its workers, and over months it may lose many of them.
    const losses = job.state === "running" && state === "completed" ? 0 : job.losses;
    const compensations = flow.compensations + mayNeedUndoing(step) - mayNeedUndoing(before);
    const hasUndone = flow.hasUndone || kind === "compensation";
    this.#host.change(id, {
      ...job,
      losses,
      flow: { ...flow, records, bytes, sequence, compensations, hasUndone },
    });
    if (isWaiting && kind === "signal") this.#open(id, name);
    return "stored";
  }

  /** Only a run has the schema of a signal, so it says whether the value that a wait has got is valid. */
  #judgeSignal(id: Key, step: StepRecord, change: StepChange): "ignored" {
    const { name, state, rejects, error = "" } = change;
    if (step.state !== "completed" || step.attempts > 0) return "ignored";
    if (state === "completed") this.#replace(id, name, step, { ...step, attempts: 1 });
    else if (rejects === step.sequence) {
      const reopened: StepRecord = {
        ...step,
        state: "waiting",
        sequence: 0,
        endedAt: 0,
        output: null,
        arrival: 0,
        error,
      };
      this.#replace(id, name, step, reopened);
      this.#open(id, name);
    }
    return "ignored";
  }

  /** Ends a wait that has lost a race. A signal that it has got goes back to its old place among the early signals. */
  #abandon(id: Key, name: Key, step: StepRecord): "ignored" {
    const { state, attempts, target, output, arrival } = step;
    const isUnused = state === "waiting" || (state === "completed" && attempts === 0);
    if (!isUnused || target === null) return "ignored";
    this.#end(id, name, step, { state: "abandoned", output: null, arrival: 0 });
    if (output === null) return "ignored";
    PLANTED: if (globalThis.plantedBug === "loser-swallows") return "ignored";
    this.#keepSignal(id, target, arrival, output);
    const waiter = this.#newestWaiter(id, target);
    if (waiter !== undefined) this.#open(id, waiter);
    return "ignored";
  }

  #keepSignal(id: Key, signal: Uint8Array, arrival: number, value: Uint8Array): void {
    const { journal, signals, bytes } = this.#flow(id);
    this.#table.put(signalPrefix(journal, "inbox", signal) + counterKey(arrival), value);
    this.#changeFlow(id, { signals: signals + 1, bytes: bytes + value.byteLength });
  }

  /** An older wait may have lost a race, and would swallow a signal that the handler is waiting for now. */
  #newestWaiter(id: Key, signal: Uint8Array): Key | undefined {
    const range = prefixRange(signalPrefix(this.#flow(id).journal, "waiter", signal));
    const [waiter] = take(this.#table, { ...range, reverse: true }, 1);
    return waiter && layout.decode(keyLayout, waiter[1].value);
  }

  /** Notes a wait for {@link #takeEarlySignals}. */
  #open(id: Key, name: Key): void {
    this.#opened.set(id, (this.#opened.get(id) ?? new Set<Key>()).add(name));
  }

  /** Gives new waits the signals that have come before them, in such an order that the earliest signal wins a race. */
  #takeEarlySignals(id: Key): void {
    const names = this.#opened.get(id);
    if (names === undefined) return;
    this.#opened.delete(id);
    const taken: { name: Key; step: StepRecord; output: Uint8Array | null; arrival: number }[] = [];
    for (const name of names) {
      const step = this.#indexed(id, name);
      if (step.state !== "waiting" || step.target === null) continue;
      const { journal, signals, bytes } = this.#flow(id);
      const prefix = signalPrefix(journal, "inbox", step.target);
      const [early] = take(this.#table, prefixRange(prefix), 1);
      if (early === undefined) continue;
      const [key, { value }] = early;
      this.#table.delete(key);
      this.#changeFlow(id, { signals: signals - 1, bytes: bytes - value.byteLength });
      taken.push({ name, step, output: value, arrival: readCounter(key, prefix.length) });
    }
    if (taken.length === 0) return;
    // An older wait may hold a later signal, for example because a loop uses that wait in every race. It ends once more,
    // or it would win against the earlier signal. Runs hand out no signal while they begin a wait, so none has seen it.
    const unaccepted = sectionPrefix(this.#flow(id).journal, "unaccepted");
    const start = unaccepted + counterKey(Math.min(...taken.map(({ arrival }) => arrival)));
    const later = { ...prefixRange(unaccepted), start };
    for (const [, { value }] of take(this.#table, later, queueLimits.overtakenWaits)) {
      const name = layout.decode(keyLayout, value);
      const step = this.#indexed(id, name);
      taken.push({ name, step, output: step.output, arrival: step.arrival });
    }
    for (const { name, step, output, arrival } of taken.sort((a, b) => a.arrival - b.arrival))
      this.#end(id, name, step, { state: "completed", output, arrival });
  }

  /** Ends the waits of a job whose time has come, in the order of their times. */
  #endDue(id: Key): void {
    const { flow } = this.#job(id);
    if (flow === null) return;
    const start = sectionPrefix(flow.journal, "timer");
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
  }

  /** Lets a job know that its journal has a new outcome. */
  #notify(id: Key): void {
    const job = this.#job(id);
    if (job.state === "sleeping") {
      this.#host.move(id, job, { ...job, state: "waiting", atMs: this.#context.now });
    } else if (job.state === "running") {
      postNotice(this.#table, job, "touched");
    }
  }

  #replace(id: Key, name: Key, before: StepRecord, after: StepRecord): void {
    const { journal, bytes } = this.#flow(id);
    this.#changeFlow(id, { bytes: bytes + this.#store(journal, name, before, after) });
  }

  /** Stores a record with its index entries, and returns the number of bytes by which the journal has grown. */
  #store(journal: number, name: Key, before: StepRecord | undefined, after: StepRecord): number {
    for (const [key] of indexEntries(journal, name, before)) this.#table.delete(key);
    for (const [key, value] of indexEntries(journal, name, after)) this.#table.put(key, value);
    this.#table.put(sectionPrefix(journal, "step") + name, layout.encode(stepLayout, after));
    return sizeOf(name, after) - sizeOf(name, before);
  }

  #changeFlow(id: Key, changes: Partial<Flow>): void {
    this.#host.change(id, { ...this.#job(id), flow: { ...this.#flow(id), ...changes } });
  }

  #flow(id: Key): Flow {
    return flowOf(this.#job(id));
  }

  #job(id: Key): JobRecord {
    const job = this.#host.job(id);
    invariant(job !== undefined, "only the journal of an existing job is changed");
    return job;
  }

  #indexed(id: Key, name: Key): StepRecord {
    const step = this.read(this.#job(id), name);
    invariant(step !== undefined, "the indexes of a journal list only records that it has");
    return step;
  }
}

/** Where the time begins in the key of a timer. */
const timeOffset = sectionPrefix(0, "timer").length;

/** The flow of a job, or an empty one if it has none yet. */
export function flowOf({ flow, order }: JobRecord): Flow {
  return flow ?? { ...emptyFlow, journal: order };
}

const emptyFlow: Flow = {
  journal: 0,
  records: 0,
  bytes: 0,
  sequence: 0,
  signals: 0,
  wakeAt: 0,
  hasParent: false,
  hasChildren: false,
  compensations: 0,
  ending: null,
  hasUndone: false,
};

/** 1 if a record counts among the `compensations` of its job, and otherwise 0. */
function mayNeedUndoing(step: StepRecord | undefined): number {
  return Number(step?.hasCompensation === true && (step.state !== "failed" || step.isInDoubt));
}

/** Whether a record stands for a function that a worker runs, and not for a wait. */
function hasAttempts(kind: StepKind): boolean {
  return kind === "step" || kind === "compensation";
}

function sizeOf(name: Key, step: StepRecord | undefined): number {
  return step === undefined ? 0 : name.length + (step.output?.byteLength ?? 0) + step.error.length;
}

/** The entries by which a record is found while it waits, or holds a signal that no run has accepted. */
function indexEntries(journal: number, name: Key, step: StepRecord | undefined) {
  const entries: [Key, Uint8Array][] = [];
  if (step === undefined) return entries;
  if (step.arrival > 0 && step.attempts === 0) {
    const key = sectionPrefix(journal, "unaccepted") + counterKey(step.arrival);
    entries.push([key, layout.encode(keyLayout, name)]);
  }
  if (step.sequence > 0) return entries;
  if (step.dueAt > 0) {
    entries.push([sectionPrefix(journal, "timer") + counterKey(step.dueAt) + name, noValue]);
  }
  if (step.kind === "signal" && step.target !== null) {
    const key = signalPrefix(journal, "waiter", step.target) + counterKey(step.number);
    entries.push([key, layout.encode(keyLayout, name)]);
  }
  return entries;
}
