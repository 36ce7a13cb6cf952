import { PermanentError, type Timer } from "@mosaik/primitives";
import {
  backoffMs,
  ignoreRejectionsWith,
  invariant,
  OncePerTurn,
  sleep,
} from "@mosaik/primitives/internal";
import type { KeyspaceClient } from "../../client/client.ts";
import type { RunScope } from "../../client/run-scope.ts";
import { workerBackoff } from "../../config.ts";
import { decodeKey, encodeKey } from "../../engine/encoding/key-format.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { interruptedStepMs } from "../config.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import { isListRecord } from "./list-records.ts";
import type { Ending } from "./operations/compensation.ts";
import type { StepKind } from "./operations/step-layout.ts";
import { readSteps, type StepPage } from "./operations/step-operations.ts";
import type { StepChange, StepLogChange, StepReceipt } from "./operations/step-report.ts";
import { isWonBy, Outcomes, type SeenRecord } from "./outcomes.ts";
import { Signals } from "./signals.ts";
import { StepList } from "./step-list.ts";
import type { StepNames } from "./step-names.ts";
import { never } from "./step-promise.ts";

/**
 * Why a run gives up its slot.
 *
 * - `sleep`: the handler has begun to sleep. The run is retained if the sleep is short, and dropped otherwise.
 * - `wait`: the handler waits for a signal or a child, or has received an outcome since it began its waits. The run is
 *   parked for a while, because the handler may be busy with work outside of steps, or be needed again soon.
 * - `backoff`: a step waits for its next attempt. The handler may hold something around it, so the run is parked or
 *   handed over, but never dropped.
 * - `hand-over`: no step is running, and another run is to replay the job.
 */
export type SuspendReason = "sleep" | "wait" | "backoff" | "hand-over";

/** Stands for the sequence of a record that has not ended. */
const unended = Number.MAX_SAFE_INTEGER;

/** What a {@link StepLog} needs of its run. */
export interface StepLogInit {
  readonly client: KeyspaceClient;
  readonly queue: CollectionRef;
  readonly id: Key;
  readonly scope: RunScope;
  /** How long a replayed handler may take to reach the step or wait that its run is looking for, in milliseconds. */
  readonly replayWaitMs: number;
  /** Whether the end of a sleep is left to another run, so that a test finds code that is unsafe to replay. */
  readonly replaysEveryStep: boolean;
  /** The names that the worker lists. */
  readonly stepNames: StepNames | undefined;
  /** The token of the run. It changes whenever the run resumes. */
  token(): number;
  /** Sends a change with the worker's next write. It may never be confirmed if the run loses its job. */
  send(change: StepLogChange | undefined, confirmed: (receipt: StepReceipt) => void): void;
  suspend(reason: SuspendReason): void;
  /** The handler of a suspended run has gone on, and needs its job back. */
  wake(): void;
  /** Makes the job a dead letter. The handler cannot prevent that by catching the error. */
  fail(error: PermanentError): void;
  /** Like `fail`, but undoes no steps and cancels no children. */
  failWithoutCompensation(error: PermanentError): void;
  /** Leaves the job to a worker of another release. */
  decline(reason: Error): void;
}

/**
 * The records of a job, as one run sees them. The handler *listens* to a step or a wait when it awaits its promise or
 * calls `then` on it; see step-promise.ts.
 *
 * 1. Outcomes are delivered to the handler in the order of their sequences, one in each turn of the event loop. The
 *    handler reacts to each outcome before it gets the next, so every run sees the same winner of a race.
 * 2. An outcome is delivered only after it has been stored, and all earlier outcomes are known.
 * 3. The run is suspended when no work is in progress, and the handler listens to a record that has not ended.
 */
export class StepLog {
  readonly signals: Signals;
  readonly list: StepList;
  /** The number of outcomes that were delivered to the handler, and the highest sequence among them. */
  deliveredCount = 0;
  deliveredSequence = 0;
  readonly #init: StepLogInit;
  readonly #outcomes = new Outcomes();
  /** The names that this run has used. */
  readonly #claimed = new Set<Key>();
  /** The functions that reject pending promises when the run ends. */
  readonly #rejections = new Set<(reason: unknown) => void>();
  readonly #turn: OncePerTurn;
  /** All outcomes up to this sequence are known. */
  #sequence = 0;
  /** The outcomes up to this sequence were known before the handler was called. */
  #loadedSequence = 0;
  #progressSequence = 0;
  /** The value of `deliveredCount` when the handler last began to listen to a wait. */
  #listenedAt = 0;
  /** The value of `deliveredCount` when the handler last began or listened to anything. */
  #activeAt = 0;
  /** Whether the handler has listened to a wait for a signal or a child. */
  #hasAwaitedEvents = false;
  /** When the latest known record has ended, by the clock of the key space. */
  #lastEndedAt = 0;
  /** The records of earlier runs that the handler may not have reached yet, with the earliest at the end. */
  #unreached: { readonly name: Key; readonly sequence: number }[] = [];
  /** The value of `deliveredCount` when `#quietTimer` last expired. */
  #quietAt: number | undefined;
  /**
   * Limits how long the run waits for a replayed handler to reach its next record. Delivering an outcome cancels it.
   */
  #quietTimer: Timer | undefined;
  #callsAfterEnd = 0;
  /** The time of the key space minus the monotonic time, as of the latest read. */
  #clockOffsetMs = 0;
  /** The monotonic times at which the records that wait for a time are due. */
  readonly #dueAt = new Map<Key, number>();
  #timer: Timer | undefined;
  /** The latest page that was read, without its records. */
  #head: Omit<StepPage, "records"> | undefined;
  #busy = 0;
  #holds = 0;
  #staysAwake = false;
  #reading: Promise<void> | undefined;
  #needsRead: "all" | "news" | undefined;
  /** Defined while the run is suspended. It has a promise once somebody waits for the run to resume. */
  #suspension: { over?: PromiseWithResolvers<void> } | undefined;
  #isLeaving = false;
  #isAtBoundary = false;
  /** Set if the job is declined at that boundary, instead of being handed over. */
  #declining: { readonly reason: Error; readonly timer: Timer } | undefined;
  #end: { readonly reason: unknown; readonly dropsWaits: boolean } | undefined;

  constructor(init: StepLogInit) {
    this.#init = init;
    this.#turn = new OncePerTurn(init.client.context.clock, () => this.#advance());
    this.signals = new Signals({ ...init, stepLog: this });
    this.list = new StepList(this, init.stepNames);
  }

  /** The run has seen the outcomes up to this sequence. */
  get sequence(): number {
    return this.#sequence;
  }

  /** Why the job is undoing its steps, if it is. It is known once the records are loaded. */
  get ending(): Ending | undefined {
    return this.#head?.ending;
  }

  /** The sequence that the job had reached when it was last retried by hand. It is known once the records are loaded. */
  get retriedAfter(): number {
    return this.#head?.retried.last ?? 0;
  }

  /** The sequence that an earlier run had reached when it reported the job's progress. It is known once the records are loaded. */
  get progressSequence(): number {
    return this.#progressSequence;
  }

  /** The number of restarts of the job. */
  get generation(): number {
    return this.#head?.generation ?? 0;
  }

  /** Whether another worker, and so perhaps another release, has recorded a step or a wait of the job. */
  get hasForeignRecords(): boolean {
    return this.#head?.hasForeignRecords === true;
  }

  /**
   * The age of the latest outcome in milliseconds, if the handler has received an outcome since it last listened to a
   * wait. Its open waits may then have lost a race, so it may be working instead of waiting. Otherwise `undefined`.
   */
  get unsureForMs(): number | undefined {
    if (this.#listenedAt === this.deliveredCount) return undefined;
    return Math.max(0, Math.round(this.#now() - this.#lastEndedAt));
  }

  /** The time until the first sleep, timeout or backoff ends, in milliseconds. It is infinite if there is none. */
  get dueInMs(): number {
    let firstAt = Number.POSITIVE_INFINITY;
    for (const dueAt of this.#dueAt.values()) firstAt = Math.min(firstAt, dueAt);
    return Math.max(0, Math.ceil(firstAt - this.#init.client.context.clock.monotonic()));
  }

  /** An estimate of the memory of the known records. */
  get bytes(): number {
    return this.#outcomes.bytes;
  }

  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  /** Whether the run is neither suspended nor at work on a step, so that it depends on the handler's own code. */
  get isOutsideSteps(): boolean {
    return this.#busy === 0 && this.#reading === undefined && this.#suspension === undefined;
  }

  /** Whether the handler has asked for an outcome that is known, and will get it. */
  get isDelivering(): boolean {
    return this.#end === undefined && this.#outcomes.next(this.#sequence) !== undefined;
  }

  /** Whether the run is holding back an outcome to let a replayed handler reach an earlier record. */
  get isWaitingForHandler(): boolean {
    return this.#quietTimer !== undefined;
  }

  /** Reads the records of earlier runs, and applies a retry of the job. @throws the reason if the run ends first. */
  async load(): Promise<void> {
    await this.#readUntilCurrent("all");
    this.throwIfEnded();
    invariant(this.#head !== undefined, "a run that has not ended has read its step log");
    this.list.checkRecords();
    this.#progressSequence = this.#head.progressSequence;
    const { first, last } = this.#head.retried;
    const failures = [...this.records()].filter(([, record]) => {
      const { kind, state, sequence, attempts, isInDoubt, wasThrown } = record;
      if (state !== "failed" || kind === "signal" || attempts === 0 || sequence > last)
        return false;
      // Once some steps may have been undone, the job can only go on undoing the others. A step that is in doubt has
      // to be finished for that.
      if (this.ending !== undefined) return kind === "compensation" || isInDoubt;
      // Keep a failure that the handler has caught and moved on from, or the step would run after its own fallback.
      return sequence >= first || wasThrown;
    });
    if (failures.length > 0) {
      // Reopen the races that a failed child has won. They are reset first, because a later run could find them only
      // through the child's failure.
      const races = [...this.records()].filter(
        ([, race]) => race.kind === "signal" && failures.some(([, child]) => isWonBy(race, child)),
      );
      for (const [name] of races) this.forget(name);
      const resets = [...races, ...failures].map(([name]) => this.store({ action: "reset", name }));
      await Promise.all(resets);
      await this.#readUntilCurrent("all");
      this.throwIfEnded();
    }
    this.#loadedSequence = this.#sequence;
    this.#unreached = [...this.records()]
      .filter(([, record]) => isClaimedByReplay(record))
      .map(([name, { state, sequence }]) => ({
        name,
        sequence: state === "waiting" ? unended : sequence,
      }))
      .sort((a, b) => b.sequence - a.sequence);
  }

  /** Reads the outcomes that this run has not seen yet. It keeps trying, and resolves early if the run ends. */
  refresh(): Promise<void> {
    return this.#readUntilCurrent("news");
  }

  /**
   * Takes a name for a step or a wait, and returns its key, or else why the caller must decline the job.
   *
   * @throws the reason if no release could use the name, which ends the run first.
   */
  claim(name: string, kind: StepKind): Key | Error {
    const key = encodeKey(name);
    const recorded = this.get(key);
    if (this.#claimed.has(key)) {
      this.fail(
        `the name "${name}" is used for two steps or waits of this job, but each needs its own; in a loop, add the ` +
          `number or the id of the item, as in "${name}:1", and give a repeated waitForSignal() the option "name"`,
      );
    }
    if (recorded !== undefined && recorded.kind !== kind) {
      return new Error(
        `"${name}" was recorded as a ${recorded.kind}, but this release uses that name for a ${kind}; give it a new name`,
      );
    }
    if (kind !== "compensation") {
      const objection = this.list.admit(name, key, kind);
      if (objection !== undefined) return new Error(objection);
      const count = this.#claimed.size + this.list.recordCount;
      if (recorded === undefined && count >= queueLimits.steps) this.failAsFull();
    }
    this.#claimed.add(key);
    return key;
  }

  /**
   * The name of a record that the handler has not reached, and that is pending or no older than the handler's latest
   * outcome. It may never reach an older record, such as a step inside a step that has ended. A failure that a retry has
   * reopened does not count, because the fix for it may be a step before it.
   */
  findRecordAhead(): string | undefined {
    for (const [key, record] of this.records()) {
      const { kind, state, sequence } = record;
      const isDroppedSignal = kind === "signal" && state === "failed";
      if (this.#claimed.has(key) || isDroppedSignal || isReopened(record)) continue;
      // A wait that has taken an early signal shares the sequence of the outcome before it.
      if (state === "waiting" || sequence >= this.deliveredSequence) return String(decodeKey(key));
    }
    return undefined;
  }

  /** Lets a name be used again, because the attempt of the step around it has failed. */
  unclaim(name: Key): void {
    this.#claimed.delete(name);
  }

  /** The record with a name, as far as it is known. */
  get(name: Key): SeenRecord | undefined {
    return this.records().get(name);
  }

  /** All known records. */
  records(): ReadonlyMap<Key, SeenRecord> {
    return this.#outcomes.records;
  }

  /** Notes what the data nodes have stored for a record. */
  learn(name: Key, record: SeenRecord): void {
    if (record.state === "unreceived") return this.signals.arrived(record);
    // A read that was under way while the wait received its signal is out of date.
    if (record.state === "timed-out" && this.get(name)?.state === "completed") return;
    this.#outcomes.learn(name, record);
    this.#lastEndedAt = Math.max(this.#lastEndedAt, record.endedAt);
    if (record.sequence > 0 || record.dueAt === 0) this.#dueAt.delete(name);
    else this.#dueAt.set(name, record.dueAt - this.#clockOffsetMs);
  }

  /** Forgets a record that is about to get a new outcome. */
  forget(name: Key): void {
    this.#outcomes.forget(name);
  }

  /** Stores a change with the worker's next write. @throws the reason if the run ends first. */
  async store(change: StepLogChange): Promise<void> {
    const receipt = await this.#send(change);
    if (receipt.outcome === "full") this.failAsFull();
    // The run is stale, and its worker is about to abort it.
    if (!("sequence" in receipt)) return this.busy(this.untilEnded());
    const { outcome, sequence } = receipt;
    if (!("action" in change)) {
      const { name, state, dueInMs } = change;
      if (state === "waiting" && dueInMs !== undefined && !this.get(name)?.sequence)
        this.#dueAt.set(name, this.#init.client.context.clock.monotonic() + dueInMs);
      if (state !== "waiting" && outcome === "stored" && sequence === this.#sequence + 1) {
        this.learn(name, recordOf(change, sequence, this.#now()));
        this.#sequence = sequence;
      }
    }
    if (sequence > this.#sequence) void this.refresh();
  }

  /**
   * The record of a step, once it has an outcome and its turn has come. Each outcome is delivered once. For a step that
   * has attempts left, the outcome is that its next attempt is due.
   */
  stepOutcome(name: Key): Promise<SeenRecord> {
    if (this.#end !== undefined) return Promise.reject(this.#end.reason);
    this.#turn.schedule();
    return this.#outcomes.ask(name, "step");
  }

  /** Like {@link stepOutcome}, for a wait that the handler listens to. */
  waitOutcome(name: Key, kind: "sleep" | "signal" | "child"): Promise<SeenRecord> {
    if (this.#end !== undefined) return this.afterEnd("wait");
    // Resume first, because the check below may fail the job, and a suspended run cannot report that.
    const waking = this.awake()?.catch(() => {});
    if (waking !== undefined) return waking.then(() => this.waitOutcome(name, kind));
    this.#hasAwaitedEvents ||= kind !== "sleep";
    const { lock } = this.#init.scope;
    if (lock !== undefined && !this.get(name)?.sequence) {
      // The lock may belong to another branch of the handler, so timing can decide whether it is still held.
      this.failWithoutCompensation(
        `the handler waits for a time, a signal or a child while it holds the lock "${lock}", but a job that sleeps ` +
          "cannot keep a lock; release the lock first, or give the jobs a key, which a job keeps while it sleeps",
      );
    }
    this.listened();
    return this.#outcomes.ask(name, "wait");
  }

  /** Notes that the handler begins or listens to a step or a wait. */
  noteActivity(): void {
    this.#activeAt = this.deliveredCount;
  }

  /** Notes that the handler listens to a wait that has not ended, perhaps once more. */
  listened(): void {
    this.#listenedAt = this.deliveredCount;
    this.awake()?.catch(() => {});
    this.#turn.schedule();
  }

  /** Makes sure that the waits that the handler listens to never settle. */
  dropWaits(): void {
    this.#outcomes.drop("wait");
    this.signals.close();
  }

  /** Rejects the steps that wait for their outcomes. */
  rejectSteps(reason: unknown): void {
    for (const reject of this.#outcomes.drop("step")) reject(reason);
  }

  /** Keeps the run from being suspended until a promise has settled. */
  async busy<Value>(work: Promise<Value>): Promise<Value> {
    this.#busy++;
    try {
      return await work;
    } finally {
      this.#busy--;
      this.#turn.schedule();
    }
  }

  /**
   * Like {@link busy}, but also holds back all outcomes, because the work may produce an outcome that must be delivered
   * first.
   */
  holding<Value>(work: Promise<Value>): Promise<Value> {
    this.#holds++;
    return this.busy(work.finally(() => this.#holds--));
  }

  /** Keeps the job from sleeping until a promise has settled. Unlike {@link busy}, it lets the job be handed over. */
  async awakeDuring(work: Promise<unknown>): Promise<void> {
    this.#staysAwake = true;
    try {
      await work;
    } finally {
      this.#staysAwake = false;
      this.#turn.schedule();
    }
  }

  /** If the run is suspended, asks for its job back, and returns a promise that resolves when it has got it. */
  awake(): Promise<void> | undefined {
    const suspension = this.#suspension;
    if (suspension === undefined) return undefined;
    if (suspension.over === undefined) {
      suspension.over = Promise.withResolvers();
      this.#init.wake();
    }
    return suspension.over.promise;
  }

  /** Resumes a suspended run, which has a new token. */
  resume(): void {
    const over = this.#suspension?.over;
    this.#suspension = undefined;
    void this.refresh();
    over?.resolve();
  }

  /** Makes the run hand its job over at the next boundary between steps. */
  leave(): void {
    this.#isLeaving = true;
    this.#turn.schedule();
  }

  /** Hands the job over as soon as no step is running, so that its handler is replayed. Rejects when the run ends. */
  handOver(): Promise<never> {
    this.#isAtBoundary = true;
    this.#turn.schedule();
    return this.untilEnded();
  }

  /**
   * Whether the next attempt of a step is left to another run. A run that holds a lock continues, because others could
   * otherwise take the lock between its steps.
   */
  get mustHandOver(): boolean {
    return this.#isAtBoundary || (this.#isLeaving && this.#init.scope.lock === undefined);
  }

  /** Whether the run has stopped at a boundary, and begins nothing more. */
  get isAtBoundary(): boolean {
    return this.#isAtBoundary;
  }

  /** Never resolves, and rejects when the run ends. */
  untilEnded(): Promise<never> {
    return new Promise((_, reject) => {
      this.throwIfEnded();
      this.#rejections.add(reject);
    });
  }

  /**
   * The promise for a step or a wait that the handler begins after its run has ended. It rejects, or never settles if
   * waits are dropped.
   */
  afterEnd(kind: "step" | "wait"): Promise<never> {
    return this.untilEnded().catch((reason) =>
      kind === "wait" && this.#end?.dropsWaits ? never() : this.rejectLater(reason),
    );
  }

  /** Rejects a call that comes too late. A handler that catches every error in a loop must not block the process, or spin for ever. */
  rejectLater(reason: unknown): Promise<never> {
    if (++this.#callsAfterEnd > queueLimits.steps) return never();
    return new Promise((_, reject) =>
      this.#init.client.context.clock.after(1, () => reject(reason)),
    );
  }

  /** Makes the job a dead letter, because its handler has to be changed. */
  fail(message: string, cause?: unknown): never {
    const error = new PermanentError(message, cause === undefined ? undefined : { cause });
    this.#init.fail(error);
    throw error;
  }

  /** Makes the job a dead letter without undoing its steps, so that a retry can continue it. */
  failWithoutCompensation(message: string, cause?: unknown): never {
    const error = new PermanentError(
      `${message}. No step was undone, so retry the job once its handler is fixed`,
      cause === undefined ? undefined : { cause },
    );
    this.#init.failWithoutCompensation(error);
    throw error;
  }

  /** Makes the job a dead letter, because its step log has reached a limit. */
  failAsFull(): never {
    return this.fail(
      `the job has more than ${queueLimits.steps} steps and waits, or their results have more than ` +
        `${queueLimits.stepLogBytes} bytes together; do more in each step, store large results elsewhere, or let a ` +
        "new job continue the work",
    );
  }

  /** Leaves the job to another release without using up an attempt, because this release cannot continue it. */
  decline(message: string, cause?: unknown): never {
    const reason = new Error(message, cause === undefined ? undefined : { cause });
    this.#init.decline(reason);
    throw reason;
  }

  /**
   * Declines the job once the running steps are recorded, because each worker that gets it would otherwise repeat them.
   * The time is limited, since a step may depend on the call that was refused. Rejects when the run ends.
   */
  declineAtBoundary(reason: Error): Promise<never> {
    const { clock } = this.#init.client.context;
    this.#declining ??= {
      reason,
      timer: clock.after(interruptedStepMs, () => this.declineIfDue()),
    };
    return this.handOver();
  }

  /** Ends the run now if {@link declineAtBoundary} was called. */
  declineIfDue(): void {
    if (this.#declining !== undefined) this.#init.decline(this.#declining.reason);
  }

  /** @throws the reason if the run has ended. */
  throwIfEnded(): void {
    if (this.#end !== undefined) throw this.#end.reason;
  }

  /**
   * Rejects the steps that the handler awaits, now that the run has ended, so that it releases what it holds around
   * them. With `dropsWaits`, its waits never settle, as in a job that sleeps.
   */
  close(reason: unknown, dropsWaits: boolean): void {
    if (this.#end !== undefined) return;
    this.#end = { reason, dropsWaits };
    this.#timer?.cancel();
    this.#quietTimer?.cancel();
    this.#declining?.timer.cancel();
    this.#init.scope.onUnlock = undefined;
    // The handler may have called a helper function that it does not await yet.
    ignoreRejectionsWith(reason);
    this.rejectSteps(reason);
    const waits = this.#outcomes.drop("wait");
    for (const reject of [...(dropsWaits ? [] : waits), ...this.#rejections]) reject(reason);
    this.#suspension?.over?.reject(reason);
    this.#suspension = undefined;
  }

  #send(change: StepLogChange | undefined): Promise<StepReceipt> {
    return this.busy(
      new Promise((resolve, reject) => {
        this.throwIfEnded();
        this.#rejections.add(reject);
        this.#init.send(change, (receipt) => {
          this.#rejections.delete(reject);
          resolve(receipt);
        });
      }),
    );
  }

  /** Delivers the earliest outcome that the handler has asked for. If there is none, it suspends the run if it can. */
  #advance(): void {
    if (this.#end !== undefined || this.#suspension !== undefined || this.#holds > 0) return;
    this.#timer?.cancel();
    const isIdle = this.#busy === 0 && this.#reading === undefined;
    // A run that compensates has nothing but steps to finish, so it is at a boundary whenever none is running.
    const isAtBoundary = this.#isAtBoundary || (this.#isLeaving && this.ending !== undefined);
    if (this.#declining !== undefined && isIdle) return this.declineIfDue();
    if (isAtBoundary && isIdle) return this.#suspend("hand-over");
    const delivery = this.signals.nextDelivery();
    // It is rejected only if the run has ended.
    if (delivery !== undefined) return void this.holding(delivery()).catch(() => {});
    const next = this.#outcomes.next(this.#sequence);
    if (next !== undefined) {
      if (this.#isCatchingUp(next)) return this.#awaitQuiet();
      // The handler can no longer begin what would race with this sleep, so it is left to the next run.
      if (this.#isAtBoundary && next.kind === "sleep") return;
      if (
        this.#init.replaysEveryStep &&
        next.kind === "sleep" &&
        next.sequence > this.#loadedSequence
      ) {
        // Beside a running step or under a lock, the replay has to wait for the next boundary.
        this.leave();
        if (isIdle && this.mustHandOver) return this.#suspend("hand-over");
      }
      this.#quietTimer?.cancel();
      this.#quietTimer = undefined;
      this.deliveredCount++;
      this.deliveredSequence = Math.max(this.deliveredSequence, next.sequence);
      this.#outcomes.deliverNext();
      this.#turn.schedule();
    } else if (!isIdle || this.#staysAwake || !this.#suspendIfWaiting()) this.#setTimer();
  }

  /**
   * Whether an outcome must be held back, because the replayed handler has not reached an earlier record yet. A sleep
   * or a child that lost a race in the first run could otherwise win it in the replay.
   */
  #isCatchingUp(outcome: SeenRecord): boolean {
    // The handler has not reached the record in time, perhaps because this release no longer has that step. Do not wait
    // again.
    if (this.#quietAt === this.deliveredCount) this.#unreached = [];
    for (let first = this.#unreached.at(-1); first !== undefined; first = this.#unreached.at(-1)) {
      if (this.#claimed.has(first.name) || first.sequence < this.deliveredSequence)
        this.#unreached.pop();
      else if (this.#activeAt === this.deliveredCount || this.#outcomes.isAsked("step"))
        return false;
      else return first.sequence < outcome.sequence;
    }
    return false;
  }

  /** Gives the handler `replayWaitMs` to reach its next record. Signals that arrive do not extend that time. */
  #awaitQuiet(): void {
    this.#quietTimer ??= this.#init.client.context.clock.after(this.#init.replayWaitMs, () => {
      this.#quietAt = this.deliveredCount;
      this.#turn.schedule();
    });
  }

  /** Suspends a run that is idle, and returns false if the handler does not wait or cannot be dropped. */
  #suspendIfWaiting(): boolean {
    const { scope } = this.#init;
    if (this.#outcomes.isAsked("step")) this.#suspend("backoff");
    else if (!this.#outcomes.isAsked("wait")) return false;
    else if (scope.lock !== undefined) {
      // The lock was taken after the waits had begun, so they have probably lost a race.
      scope.onUnlock = () => this.#turn.schedule();
      return false;
    } else
      this.#suspend(this.#hasAwaitedEvents || this.unsureForMs !== undefined ? "wait" : "sleep");
    return true;
  }

  #now(): number {
    return this.#init.client.at(this.#init.queue).time().wallMs;
  }

  #suspend(reason: SuspendReason): void {
    this.#suspension = {};
    this.#init.suspend(reason);
  }

  /** The data nodes wake only sleeping jobs. A run that keeps working during a wait has to ask them once it is due. */
  #setTimer(): void {
    const { dueInMs } = this;
    if (dueInMs === Number.POSITIVE_INFINITY || this.#reading !== undefined) return;
    const { clock } = this.#init.client.context;
    // The minimum pause keeps a worker whose clock is ahead from polling in a tight loop.
    const inMs = Math.min(Math.max(dueInMs, 5), queueLimits.timeoutMs);
    this.#timer = clock.after(inMs, () => {
      this.#send(undefined).then(
        (receipt) =>
          "sequence" in receipt && receipt.sequence > this.#sequence ? this.refresh() : undefined,
        () => {}, // the run has ended
      );
    });
  }

  #readUntilCurrent(what: "all" | "news"): Promise<void> {
    if (this.#needsRead !== "all") this.#needsRead = what;
    // A suspended run has no right to read. It catches up when it resumes.
    if (this.#suspension !== undefined || this.#end !== undefined) return Promise.resolve();
    this.#reading ??= this.#keepReading();
    return this.#reading;
  }

  async #keepReading(): Promise<void> {
    const { clock, random } = this.#init.client.context;
    for (let failures = 0; this.#end === undefined && this.#needsRead !== undefined; ) {
      const what = this.#needsRead;
      this.#needsRead = undefined;
      try {
        await this.#read(what === "all" ? null : this.#sequence);
      } catch {
        // If the data nodes stay unavailable or the job is lost, the worker ends the run, which
        // also ends this loop.
        if (what === "all" || this.#needsRead === undefined) this.#needsRead = what;
        await sleep(clock, backoffMs(workerBackoff, ++failures, random));
      }
    }
    this.#reading = undefined;
    this.#turn.schedule();
  }

  async #read(after: number | null): Promise<void> {
    const { client, queue, id } = this.#init;
    const token = this.#init.token();
    let sequence: number | undefined;
    for (let start: Key | undefined = ""; start !== undefined; ) {
      const { records, ...head }: StepPage = await client.run(
        call(queue, readSteps, { id, token, start, after }),
      );
      this.#clockOffsetMs = head.now - client.context.clock.monotonic();
      // A record on an earlier page may have ended since that was read, so only the first page says what is complete.
      sequence ??= head.sequence;
      this.#head = head;
      if (head.sequence > sequence) this.#needsRead ??= "news";
      for (const [name, record] of records) {
        if (after === null) this.list.learn(name, record);
        if (isListRecord(name)) continue;
        if (after === null || record.sequence > this.#sequence) this.learn(name, record);
      }
      start = head.next;
    }
    this.#sequence = Math.max(this.#sequence, sequence ?? 0);
  }
}

/**
 * Whether a replayed handler is expected to claim a record. Dropped signals are never claimed, and children are not
 * claimed while compensating.
 */
function isClaimedByReplay({ kind, state }: SeenRecord): boolean {
  return kind === "signal" ? state !== "failed" : kind !== "child";
}

/** Whether a retry of the job has taken back the failure of a step or a child, which is now due to begin again. */
function isReopened({ kind, state, sequence, attempts, postponements }: SeenRecord): boolean {
  if (attempts + postponements > 0) return false;
  return kind === "child" || (kind === "step" && state === "waiting" && sequence > 0);
}

/** The record that the data nodes store for a change that ends a step. */
function recordOf(change: StepChange, sequence: number, endedAt: number): SeenRecord {
  return {
    kind: change.kind,
    state: change.state,
    sequence,
    endedAt,
    dueAt: 0,
    attempts: change.attempts ?? 0,
    postponements: change.postponements ?? 0,
    generation: 0,
    hasCompensation: change.hasCompensation === true,
    isInDoubt: change.isInDoubt === true,
    isVerified: false,
    isOwed: false,
    wasThrown: false,
    arrival: 0,
    output: change.output ?? null,
    error: change.error ?? "",
    target: null,
    signals: [],
  };
}
