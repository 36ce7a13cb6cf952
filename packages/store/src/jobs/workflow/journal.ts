import { backoffMs, OncePerTurn, sleep, type Timer } from "@mosaik/primitives";
import type { KeyspaceClient } from "../../client/client.ts";
import { encodeKey } from "../../encoding/key-format.ts";
import { type CollectionRef, call } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { workerBackoff } from "../config.ts";
import { PermanentError } from "../failure.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import { ObservedPromise, type WaitUse } from "./observed-promise.ts";
import type { Ending } from "./operations/compensation.ts";
import type { StepKind, StepRecord } from "./operations/step-layout.ts";
import { readSteps, type StepPage } from "./operations/step-operations.ts";
import type { StepChange, StepReceipt } from "./operations/step-report.ts";

/** What a run needs to know of a record. */
export type SeenRecord = Omit<StepRecord, "number" | "startedAt" | "endedAt" | "arrival">;

/** What a {@link Journal} needs of its run. */
export interface JournalInit {
  readonly client: KeyspaceClient;
  readonly queue: CollectionRef;
  readonly id: Key;
  readonly token: number;
  /** Sends a change with the worker's next write. It may never be confirmed if the run loses its job. */
  send(change: StepChange | undefined, confirmed: (receipt: StepReceipt) => void): void;
  /** The handler only waits, and has seen the outcomes up to `sequence`. */
  suspend(sequence: number): void;
  /** Makes the job a dead letter. The handler cannot prevent that by catching the error. */
  fail(error: PermanentError): void;
}

interface Waiter {
  resolve(record: SeenRecord): void;
  reject(reason: unknown): void;
}

/**
 * The records of a job, as one run sees them.
 *
 * 1. Outcomes are handed to the handler in the order of their sequences, one in each turn of the event loop. The handler
 *    has then reacted to one before it gets the next, so every run sees the same winner of a race.
 * 2. An outcome is handed out only after all earlier ones are known, and so only after it has been stored.
 * 3. The run is suspended when nothing is under way, and the handler awaits a record that has not ended.
 * 4. A signal is handed out only to a wait that is awaited, so a wait that has lost a race can give its signal back.
 * 5. No signal is handed out while a wait for a signal is being begun, because that wait may find an earlier signal.
 */
export class Journal {
  readonly #init: JournalInit;
  readonly #records = new Map<Key, SeenRecord>();
  /** The names that this run has used. */
  readonly #claimed = new Set<Key>();
  /** The promises that the handler has got for its steps and waits. */
  readonly #promises = new Map<Key, ObservedPromise<unknown>>();
  /** The records that the handler is about to ask for. Their outcomes may be known first, and keep their place. */
  readonly #expected = new Set<Key>();
  readonly #waiters = new Map<Key, Waiter>();
  /** Ends the waits for receipts when the run ends. */
  readonly #sending = new Set<(reason: unknown) => void>();
  readonly #untilEnded: ((reason: unknown) => void)[] = [];
  readonly #turn: OncePerTurn;
  /** All outcomes up to this sequence are known. */
  #sequence = 0;
  /** The number of waits for signals that are being stored, and the sequence in the latest receipt for such a wait. */
  #opening = 0;
  #openedSequence = 0;
  /** The time of the key space minus the monotonic time, as of the latest read. */
  #clockOffsetMs: number | undefined;
  /** The monotonic times at which the records that wait for a time are due. */
  readonly #dueAt = new Map<Key, number>();
  #timer: Timer | undefined;
  #ending: Ending | undefined;
  #busy = 0;
  #isReading = false;
  #needsRead = false;
  #end: { readonly reason: unknown } | "suspended" | undefined;

  constructor(init: JournalInit) {
    this.#init = init;
    this.#turn = new OncePerTurn(init.client.context.clock, () => this.#advance());
  }

  /** Whether the run was suspended. Nothing that its handler calls settles any more. */
  get isSuspended(): boolean {
    return this.#end === "suspended";
  }

  /** Why the job is undoing its steps, if it is. It is known once the records are loaded. */
  get ending(): Ending | undefined {
    return this.#ending;
  }

  /** Whether the handler has asked for an outcome that is known, and will get it in one of the next turns. */
  get isHandingOut(): boolean {
    return this.#end === undefined && this.#survey().next !== undefined;
  }

  /** Reads the records of earlier runs. It keeps trying, and returns early if the run ends. */
  load(): Promise<void> {
    return this.#readUntilCurrent(true);
  }

  /** Reads the outcomes that this run has not seen yet. */
  refresh(): void {
    this.#needsRead = true;
    if (!this.#isReading) void this.#readUntilCurrent(false);
  }

  /**
   * Takes a name for a step or a wait, and returns its key.
   *
   * @throws the reason if the run has ended. A name that cannot be used ends the run first.
   */
  claim(name: string, kind: StepKind): Key {
    this.throwIfEnded();
    const key = encodeKey(name);
    const recorded = this.#records.get(key);
    if (this.#claimed.has(key)) {
      this.fail(
        `the name "${name}" is used for two steps or waits of this job, but each needs its own; in a loop, add the ` +
          `number or the id of the item, as in "${name}:1", and give a repeated waitForSignal() the option "name"`,
      );
    }
    if (recorded !== undefined && recorded.kind !== kind) {
      this.fail(
        `"${name}" was recorded as a ${recorded.kind}, but the handler now uses that name for a ${kind}; give it a new name`,
      );
    }
    if (
      recorded === undefined &&
      kind !== "compensation" &&
      this.#claimed.size >= queueLimits.steps
    )
      this.failAsFull();
    this.#claimed.add(key);
    return key;
  }

  /** The record with a name, as far as it is known. */
  get(name: Key): SeenRecord | undefined {
    return this.#records.get(name);
  }

  /** All known records. */
  records(): ReadonlyMap<Key, SeenRecord> {
    return this.#records;
  }

  /** Never resolves, and rejects when the run ends. */
  untilEnded(): Promise<never> {
    return new Promise((_, reject) => {
      this.throwIfEnded();
      this.#untilEnded.push(reject);
    });
  }

  /** Stores a change with the worker's next write. @throws the reason if the run ends first. */
  async store(change: StepChange): Promise<void> {
    const opensWait = change.kind === "signal" && change.state === "waiting";
    if (opensWait) this.#opening++;
    const receipt = await this.#send(change);
    if (receipt[0] === "full") this.failAsFull();
    // The run is stale, and its worker is about to abort it.
    if (receipt.length === 1) return this.busy(this.untilEnded());
    const [outcome, sequence] = receipt;
    if (opensWait) {
      this.#opening--;
      this.#openedSequence = Math.max(this.#openedSequence, sequence);
    }
    const isWaiting = change.state === "waiting";
    if (isWaiting && change.dueInMs !== undefined && !this.#hasOutcome(change.name)) {
      this.#dueAt.set(change.name, this.#init.client.context.clock.monotonic() + change.dueInMs);
    }
    if (outcome === "stored" && !isWaiting && sequence === this.#sequence + 1) {
      this.#learn(change.name, recordOf(change, sequence));
      this.#sequence = sequence;
    } else if (sequence > this.#sequence) this.refresh();
  }

  /**
   * The record with a name, once it has an outcome and its turn has come. Each outcome is handed out once. For a step
   * that has attempts left, the outcome is that its next attempt is due.
   */
  outcome(name: Key): Promise<SeenRecord> {
    return new Promise((resolve, reject) => {
      this.throwIfEnded();
      this.#expected.delete(name);
      this.#waiters.set(name, { resolve, reject });
      this.#turn.schedule();
    });
  }

  /**
   * Announces that a record is about to get a new outcome, for which {@link outcome} will be
   * called. Later outcomes are held back until then.
   */
  expect(name: Key): void {
    this.#records.delete(name);
    this.#expected.add(name);
  }

  /**
   * Withdraws {@link expect}, because the handler may never ask for the outcome. It has until the
   * next turn to ask.
   */
  release(name: Key): void {
    this.#expected.delete(name);
    this.#turn.schedule();
  }

  /**
   * Makes a wait count as a reason to suspend only once the handler awaits it. A handler may begin a wait, and go on
   * with other work that the journal cannot see.
   */
  whenAwaited<Value>(name: Key, promise: Promise<Value>): Promise<Value> {
    const observed = ObservedPromise.of(promise, () => {
      if (this.#waiters.has(name)) this.#turn.schedule();
    });
    this.#promises.set(name, observed);
    return observed;
  }

  /** Makes sure that the outcomes which have been asked for so far are never handed out. */
  dropWaiters(): void {
    this.#waiters.clear();
  }

  /** Whether the handler awaits a step or a wait. */
  interestIn(name: Key): WaitUse {
    return this.#promises.get(name)?.interest ?? "awaited";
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

  /** Makes the job a dead letter, because its handler has to be changed. */
  fail(message: string, cause?: unknown): never {
    const error = new PermanentError(message, cause === undefined ? undefined : { cause });
    this.#init.fail(error);
    throw error;
  }

  /** @throws the reason if the run has ended for any reason other than a suspension. */
  throwIfEnded(): void {
    if (typeof this.#end === "object") throw this.#end.reason;
  }

  /** Rejects everything that the handler waits for, now that the run has ended. */
  close(reason: unknown): void {
    if (this.#end !== undefined) return;
    this.#end = { reason };
    this.#timer?.cancel();
    for (const { reject } of this.#waiters.values()) reject(reason);
    for (const reject of [...this.#sending, ...this.#untilEnded]) reject(reason);
    this.#waiters.clear();
  }

  /** Makes the job a dead letter, because its journal has reached a limit. */
  failAsFull(): never {
    return this.fail(
      `the job has more than ${queueLimits.steps} steps and waits, or their results have more than ` +
        `${queueLimits.journalBytes} bytes together; do more in each step, store large results elsewhere, or let a ` +
        "new job continue the work",
    );
  }

  #send(change: StepChange | undefined): Promise<StepReceipt> {
    return this.busy(
      new Promise((resolve, reject) => {
        this.throwIfEnded();
        this.#sending.add(reject);
        this.#init.send(change, (receipt) => {
          this.#sending.delete(reject);
          resolve(receipt);
        });
      }),
    );
  }

  #learn(name: Key, record: SeenRecord): void {
    this.#records.set(name, record);
    if (record.sequence > 0 || record.dueAt === 0) this.#dueAt.delete(name);
    else this.#dueAt.set(name, record.dueAt - (this.#clockOffsetMs ?? 0));
  }

  #hasOutcome(name: Key): boolean {
    return (this.#records.get(name)?.sequence ?? 0) > 0;
  }

  /**
   * Hands out the earliest outcome that the handler has asked for. If there is none, it suspends
   * the run if it can.
   */
  #advance(): void {
    if (this.#end !== undefined) return;
    const { next, isAwaiting } = this.#survey();
    this.#timer?.cancel();
    if (next !== undefined && !this.#mayBeOvertaken(next.record)) {
      this.#waiters.delete(next.name);
      next.waiter.resolve(next.record);
      this.#turn.schedule();
    } else if (isAwaiting && this.#busy === 0 && !this.#isReading) {
      this.#end = "suspended";
      this.#init.suspend(this.#sequence);
    } else this.#setTimer();
  }

  /** Finds the earliest outcome that the handler has asked for, and whether it awaits a record that has not ended. */
  #survey() {
    let next: { name: Key; record: SeenRecord; waiter: Waiter } | undefined;
    let isAwaiting = false;
    for (const [name, waiter] of this.#waiters) {
      const record = this.#records.get(name);
      if (record === undefined || record.sequence === 0 || record.sequence > this.#sequence) {
        // A wait that has lost its race does not count, because the handler has moved on.
        isAwaiting ||= this.interestIn(name) === "awaited";
      } else if (next === undefined || record.sequence < next.record.sequence) {
        if (!this.#isHeldBack(name, record)) next = { name, record, waiter };
      }
    }
    return { next, isAwaiting };
  }

  /** A sleep is held back like a signal, because it would otherwise win a later race against an earlier signal. */
  #isHeldBack(name: Key, { kind }: SeenRecord): boolean {
    if (kind === "signal") return this.interestIn(name) !== "awaited";
    return kind === "sleep" && this.interestIn(name) === "none";
  }

  /** Whether another outcome may still turn out to come before that of a record. */
  #mayBeOvertaken({ kind, sequence }: SeenRecord): boolean {
    const isOpening = this.#opening > 0 || this.#sequence < this.#openedSequence;
    if (kind === "signal" && isOpening) return true;
    for (const name of this.#expected) {
      const other = this.#records.get(name)?.sequence ?? 0;
      if (other > 0 && other < sequence) return true;
    }
    return false;
  }

  /**
   * The data nodes wake only sleeping jobs. A run that keeps working during a wait has to ask them
   * once the wait is due.
   */
  #setTimer(): void {
    let firstAt = Number.POSITIVE_INFINITY;
    for (const dueAt of this.#dueAt.values()) firstAt = Math.min(firstAt, dueAt);
    if (firstAt === Number.POSITIVE_INFINITY || this.#sending.size > 0 || this.#isReading) return;
    const { clock } = this.#init.client.context;
    // The minimum pause keeps a worker whose clock is ahead from polling in a tight loop.
    const inMs = Math.min(
      Math.max(Math.ceil(firstAt - clock.monotonic()), 5),
      queueLimits.timeoutMs,
    );
    this.#timer = clock.after(inMs, () => {
      this.#send(undefined).then(
        ([, sequence = 0]) => sequence > this.#sequence && this.refresh(),
        () => {}, // the run has ended
      );
    });
  }

  async #readUntilCurrent(isFirst: boolean): Promise<void> {
    const { clock, random } = this.#init.client.context;
    this.#isReading = true;
    let readsAll = isFirst;
    for (let failures = 0; this.#end === undefined && (readsAll || this.#needsRead); ) {
      this.#needsRead = false;
      try {
        await this.#read(readsAll ? null : this.#sequence);
        readsAll = false;
      } catch {
        // If the data nodes stay unavailable or the job is lost, the worker ends the run, which
        // also ends this loop.
        this.#needsRead = true;
        await sleep(clock, backoffMs(workerBackoff, ++failures, random));
      }
    }
    this.#isReading = false;
    this.#turn.schedule();
  }

  async #read(after: number | null): Promise<void> {
    const { client, queue, id, token } = this.#init;
    let sequence: number | undefined;
    for (let start: Key | undefined = ""; start !== undefined; ) {
      const page: StepPage = await client.run(call(queue, readSteps, { id, token, start, after }));
      this.#clockOffsetMs = page.now - client.context.clock.monotonic();
      // A record on an earlier page may have ended since that was read, so only the first page says what is complete.
      sequence ??= page.sequence;
      this.#ending = page.ending;
      if (page.sequence > sequence) this.#needsRead = true;
      for (const [name, record] of page.records) {
        if (after === null || record.sequence > this.#sequence) this.#learn(name, record);
      }
      start = page.next;
    }
    this.#sequence = Math.max(this.#sequence, sequence ?? 0);
  }
}

/** The record that the data nodes store for a change that ends a step or a wait. */
function recordOf(change: StepChange, sequence: number): SeenRecord {
  return {
    kind: change.kind,
    state: change.state,
    sequence,
    dueAt: 0,
    attempts: change.attempts ?? 0,
    hasCompensation: change.hasCompensation === true,
    isInDoubt: change.isInDoubt === true,
    output: change.output ?? null,
    error: change.error ?? "",
    target: change.target ?? null,
  };
}
