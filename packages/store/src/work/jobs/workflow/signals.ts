import type { KeyspaceClient } from "../../../client/client.ts";
import { decodeKey } from "../../../engine/encoding/key-format.ts";
import type { CollectionRef } from "../../../engine/operation.ts";
import type { Key } from "../../../engine/table.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { StepValues } from "./define-signal.ts";
import type { Ending } from "./operations/compensation.ts";
import type { StepLogChange } from "./operations/step-report.ts";
import { comesBefore, type SeenRecord } from "./outcomes.ts";

/** What {@link Signals} need of their step log. */
interface SignalStepLog {
  readonly ending: Ending | undefined;
  readonly sequence: number;
  readonly handedOut: number;
  readonly handedSequence: number;
  readonly receivedSequence: number;
  readonly isReacting: boolean;
  get(name: Key): SeenRecord | undefined;
  isLost(name: Key): boolean;
  learn(name: Key, record: SeenRecord): void;
  store(change: StepLogChange): Promise<void>;
  refresh(): Promise<void>;
  holding<Value>(work: Promise<Value>): Promise<Value>;
  waitOutcome(name: Key, kind: "signal"): Promise<SeenRecord>;
  afterEnd(kind: "wait"): Promise<never>;
  awake(): Promise<void> | undefined;
  handOver(): Promise<never>;
  fail(message: string): never;
  decline(message: string, cause?: unknown): never;
}

interface SignalsInit {
  readonly client: KeyspaceClient;
  readonly queue: CollectionRef;
  readonly id: Key;
  readonly stepLog: SignalStepLog;
}

/** A wait for one of some signals. */
export interface SignalWait {
  readonly name: Key;
  /** How to read each of its signals, by their names. */
  readonly readers: ReadonlyMap<string, StepValues<unknown>>;
  /** The sequence of the latest outcome that the handler had got when it began this wait. */
  readonly after: number;
  /** How many outcomes the handler had got when it began this wait. */
  readonly begunAt: number;
  /** How many outcomes the handler had got when it last listened to this wait, and when it got that of this wait. */
  listenedAt?: number;
  handedAt?: number;
  /** How many outcomes since `listenedAt` have gone to earlier races only. */
  skipped: number;
  /** The name of the signal that this run has given to it, even if that is not stored yet. */
  taken?: string;
  /** Whether it has lost a race, and a later wait has taken over its signal. */
  isReplaced?: boolean;
}

/** A signal that a wait has received. */
export interface Received {
  readonly signal: string;
  readonly value: unknown;
}

/**
 * The signals of a job, and the waits of one run for them. The earliest signal goes to the newest wait for it that the
 * handler listens to. A signal that no such wait wants stays with the data nodes.
 *
 * A wait that is known to have lost its races has no listener. But nothing is known of a wait inside an async function,
 * or of a race that another kind of promise has won. Such a wait may receive a signal that nobody hears. That matters
 * once the handler begins a new wait for the same signal. If the handler had gone on past the old wait, and did not react
 * to its signal, the run finds out the truth with a **probe**: the job is replayed without that signal. If the handler
 * reaches the new wait all the same, the new wait takes over its signal. Otherwise the old wait keeps it, and the job is
 * replayed once more.
 */
export class Signals {
  readonly #init: SignalsInit;
  readonly #stepLog: SignalStepLog;
  /** The signals that no wait has received, by their names and in the order of their arrival. */
  readonly #inbox = new Map<string, SeenRecord[]>();
  /** The sequences of the signals that were in the inbox, which a slow read must not bring back. */
  readonly #known = new Set<number>();
  /** The waits that can receive a signal, by the name of the signal and in the order in which they were begun. */
  readonly #open = new Map<string, SignalWait[]>();
  /** The waits that the handler is listening to at present. */
  readonly #watched = new Set<SignalWait>();
  /** The waits that may have lost a race, because the handler began something else before they had ended. */
  readonly #passed = new Set<SignalWait>();
  /** The waits whose signals this run withholds as a probe, and those that earlier probes have found to be lost. */
  #doubted: SignalWait[] = [];
  readonly #abandoned = new Set<SignalWait>();
  #wentOnAt = 0;

  constructor(init: SignalsInit) {
    this.#init = init;
    this.#stepLog = init.stepLog;
  }

  get isProbing(): boolean {
    return this.#doubted.length > 0;
  }

  /** Whether the handler has begun or listened to anything since it got its latest outcome. */
  get hasGoneOn(): boolean {
    return this.#wentOnAt === this.#stepLog.handedOut;
  }

  /** The name of each signal that no wait has received, except for those that {@link unheard} lists. */
  unreceived(): string[] {
    return this.#kept().filter((name) => !this.#hasLoser(name));
  }

  /** The name of each signal to which the handler has not reacted, because its wait has or may have lost a race. */
  unheard(): string[] {
    this.wentOn();
    const taken = [...this.#passed].flatMap(({ name }) => {
      const { state, isVerified, signals = [] } = this.#stepLog.get(name) ?? {};
      return state === "completed" && !isVerified ? signals : [];
    });
    return [...taken, ...this.#kept().filter((name) => this.#hasLoser(name))];
  }

  #kept(): string[] {
    return [...this.#inbox].flatMap(([name, kept]) => kept.map(() => name));
  }

  #hasLoser(signal: string): boolean {
    this.wentOn();
    for (const { name, readers, isReplaced } of this.#passed)
      if (readers.has(signal) && !isReplaced && this.#stepLog.isLost(name)) return true;
    return false;
  }

  /** Notes a signal that no wait has received. */
  arrived(signal: SeenRecord): void {
    if (this.#known.has(signal.sequence)) return;
    this.#known.add(signal.sequence);
    const [name = ""] = signal.signals;
    const kept = listIn(this.#inbox, name);
    kept.splice(kept.findLastIndex(({ arrival }) => arrival < signal.arrival) + 1, 0, signal);
  }

  /** Notes that the handler begins or listens to a step or a wait, and so has gone on from its earlier waits. */
  wentOn(): void {
    const { handedOut, isReacting } = this.#stepLog;
    if (handedOut === this.#wentOnAt) return;
    this.#wentOnAt = handedOut;
    for (const wait of this.#watched) {
      const { listenedAt = 0, handedAt, skipped } = wait;
      if (listenedAt === handedOut) continue;
      this.#watched.delete(wait);
      // The winner of a race is the first outcome after the race began. After `Promise.all`, the handler goes on as soon
      // as it gets the last outcome, and has had all others by then.
      const isHeard =
        handedAt === listenedAt + skipped + 1 || (handedAt !== undefined && isReacting);
      if (!isHeard) this.#passed.add(wait);
    }
    if (!isReacting) return;
    for (const wait of this.#passed) if (wait.handedAt === handedOut) this.#passed.delete(wait);
  }

  /**
   * Notes that only races have got the latest outcome, and when the last of them began. Unless the handler goes on
   * from it, it has not beaten a later wait: the time limit of one round of a loop does not end the next round.
   */
  skipOutcome(racedAt: number): void {
    for (const wait of this.#watched)
      if (wait.handedAt === undefined && racedAt < (wait.listenedAt ?? 0)) wait.skipped++;
  }

  /** Notes that the handler listens to a wait that has ended, which wins a race at once and without a new outcome. */
  passAll(): void {
    for (const wait of this.#watched) if (wait.handedAt === undefined) this.#passed.add(wait);
  }

  /**
   * Is called before the handler begins a step or a wait, with the signals that this waits for. Begins or ends a probe
   * if one is needed, and returns true if the job is replayed for that.
   */
  needsReplay(name: Key, signals: ReadonlyMap<string, unknown> | undefined): boolean {
    const stepLog = this.#stepLog;
    if (stepLog.ending !== undefined) return false;
    const isNew = stepLog.get(name) === undefined;
    const holdsOne = (wait: SignalWait): boolean =>
      stepLog.get(wait.name)?.signals.some((signal) => signals?.has(signal)) === true;
    if (isNew && this.isProbing) {
      if (!this.#doubted.every(holdsOne)) {
        this.endProbe();
        return true;
      }
      const lost = this.#doubted.splice(0);
      for (const wait of lost) this.#abandoned.add(wait);
      // No later signal may be handed out before these are back in the inbox.
      const returning = this.#amend("abandon", lost).then(() => stepLog.refresh());
      stepLog.holding(returning).catch(() => {});
    }
    if (signals === undefined) return false;
    for (const wait of this.#abandoned)
      wait.isReplaced ||= wait.listenedAt !== undefined && holdsOne(wait);
    const unheard = [...this.#passed].filter((wait) =>
      wait.taken ? signals.has(wait.taken) : wait.handedAt !== undefined && holdsOne(wait),
    );
    for (const wait of unheard) this.#passed.delete(wait);
    const doubted = unheard.filter((wait) => {
      const { state, isVerified } = stepLog.get(wait.name) ?? {};
      return isNew && (wait.taken || (state === "completed" && !isVerified));
    });
    if (doubted.length === 0) return false;
    this.#replay("doubt", doubted);
    return true;
  }

  /** Ends a probe in which the handler has not reached the new wait, so the old waits keep their signals. */
  endProbe(): void {
    this.#replay("confirm", this.#doubted.splice(0));
  }

  /** Notes that the handler listens to a wait, perhaps once more. */
  listened(wait: SignalWait): void {
    if (wait.isReplaced) {
      const message =
        `the wait "${decodeKey(wait.name)}" is awaited after it has lost a race and a later wait for the same signal ` +
        "has taken its place; await the later wait, or use the first one in every race";
      // A suspended run could not report its failure. The handler gets the error from the wait.
      Promise.resolve(this.#stepLog.awake())
        .then(() => this.#stepLog.fail(message))
        .catch(() => {});
    }
    wait.listenedAt = this.#stepLog.handedOut;
    wait.skipped = 0;
    this.#passed.delete(wait);
    if (wait.handedAt === undefined) this.#watched.add(wait);
  }

  /** Resolves with the signal that a wait receives once the handler listens, or with `undefined` if it times out. */
  async receive(wait: SignalWait, listening: Promise<void>): Promise<Received | undefined> {
    const stepLog = this.#stepLog;
    const { state, isInDoubt } = stepLog.get(wait.name) ?? {};
    if (state === "abandoned") this.#abandoned.add(wait);
    else if (isInDoubt && stepLog.ending === undefined) this.#doubted.push(wait);
    if (this.#abandoned.has(wait) || this.#doubted.includes(wait)) return stepLog.afterEnd("wait");
    if (state !== "completed")
      for (const signal of wait.readers.keys()) listIn(this.#open, signal).push(wait);
    await listening;
    const record = await stepLog.waitOutcome(wait.name, "signal");
    wait.handedAt = stepLog.handedOut;
    this.#close(wait);
    if (record.state === "timed-out") return undefined;
    // The signal was there before this wait, so it was meant for an earlier wait that has lost a race.
    if (record.arrival <= wait.after)
      for (const loser of [...(this.#open.get(record.signals[0] ?? "") ?? [])]) {
        if (loser.begunAt >= wait.begunAt) break;
        if (!stepLog.isLost(loser.name) || stepLog.get(loser.name)?.sequence) continue;
        loser.isReplaced = true;
        this.#close(loser);
      }
    try {
      return this.#read(wait, record);
    } catch (error) {
      return stepLog.decline(
        `this release cannot read what the wait "${decodeKey(wait.name)}" has received`,
        error,
      );
    }
  }

  /** Makes sure that no wait receives a signal any more. */
  dropWaits(): void {
    this.#open.clear();
  }

  /** If a signal comes before the `next` outcome, returns a function that stores it as the outcome of its wait. */
  nextOffer(next: SeenRecord | undefined): (() => Promise<void>) | undefined {
    const stepLog = this.#stepLog;
    if (stepLog.ending !== undefined || this.isProbing) return undefined;
    let first: { readonly signal: SeenRecord; readonly wait: SignalWait } | undefined;
    let latest = Number.POSITIVE_INFINITY;
    for (const [name, [signal]] of this.#inbox) {
      if (signal === undefined || signal.sequence > stepLog.sequence) continue;
      // A wait does not time out if its signal has come in time, however late the handler listens to it.
      if (next?.state === "timed-out" && next.signals.includes(name) && isInTime(signal, next))
        latest = next.sequence - 1;
      if (first !== undefined && first.signal.arrival < signal.arrival) continue;
      const open = this.#open.get(name) ?? [];
      const isWanting = ({ name, listenedAt }: SignalWait): boolean =>
        listenedAt !== undefined && isInTime(signal, stepLog.get(name)) && !stepLog.isLost(name);
      const newest = open.findLast(isWanting);
      // Waits that were begun together, as in `Promise.all`, get their signals in their own order.
      const wait = open.find((wait) => wait.begunAt === newest?.begunAt && isWanting(wait));
      if (wait !== undefined) first = { signal, wait };
    }
    if (first === undefined) return undefined;
    const { signal, wait } = first;
    // It overtakes nothing that a run has handed out. A signal that has come back has a later sequence than its arrival.
    const { arrival } = signal;
    const sequence = Math.min(latest, Math.max(arrival, stepLog.handedSequence));
    const turn = Math.min(latest, Math.max(sequence, signal.sequence, stepLog.receivedSequence));
    if (next !== undefined && !comesBefore({ sequence: turn, arrival }, next)) return undefined;
    return () => this.#take(signal, wait, sequence);
  }

  async #take(signal: SeenRecord, wait: SignalWait, sequence: number): Promise<void> {
    const stepLog = this.#stepLog;
    const { arrival } = signal;
    const [name = ""] = signal.signals;
    this.#inbox.get(name)?.shift();
    try {
      this.#read(wait, signal);
    } catch (error) {
      // The schema of its sender has accepted the value, so there is a release that can read it.
      if (signal.isVerified)
        stepLog.decline(`this release cannot read the signal "${name}"`, error);
      const { client, queue, id } = this.#init;
      const facts = { queue: queue.name, id: decodeKey(id), error };
      client.context.log.warn("a signal does not fit its schema, and was dropped", facts);
      const text = `the signal was dropped: ${error}`
        .slice(0, queueLimits.errorLength)
        .toWellFormed();
      return stepLog.store({ action: "drop", arrival, error: text });
    }
    this.#close(wait);
    wait.taken = name;
    await stepLog.store({
      action: "receive",
      name: wait.name,
      arrival,
      sequence,
      after: wait.after,
    });
    stepLog.learn(wait.name, { ...signal, state: "completed", sequence, isVerified: false });
  }

  #read({ readers }: SignalWait, { signals: [signal = ""], output }: SeenRecord): Received {
    const reader = readers.get(signal);
    if (reader === undefined) throw new Error(`it no longer waits for the signal "${signal}"`);
    return { signal, value: reader.decode(output, String(decodeKey(this.#init.id))) };
  }

  #close(wait: SignalWait): void {
    for (const signal of wait.readers.keys()) {
      const open = this.#open.get(signal) ?? [];
      const at = open.lastIndexOf(wait);
      if (at >= 0) open.splice(at, 1);
    }
  }

  #replay(action: "doubt" | "confirm", waits: readonly SignalWait[]): void {
    // These are rejected only when the run ends.
    Promise.all([this.#amend(action, waits), this.#stepLog.handOver()]).catch(() => {});
  }

  #amend(action: "doubt" | "confirm" | "abandon", waits: readonly SignalWait[]): Promise<unknown> {
    return Promise.all(waits.map(({ name }) => this.#stepLog.store({ action, name })));
  }
}

/** Whether a signal has arrived before a wait has timed out. */
function isInTime(signal: SeenRecord, wait: SeenRecord | undefined): boolean {
  return signal.sequence < (wait?.sequence || Number.POSITIVE_INFINITY);
}

function listIn<Item>(lists: Map<string, Item[]>, name: string): Item[] {
  const list = lists.get(name) ?? [];
  lists.set(name, list);
  return list;
}
