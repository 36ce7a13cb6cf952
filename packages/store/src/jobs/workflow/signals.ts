import type { KeyspaceClient } from "../../client/client.ts";
import { decodeKey } from "../../encoding/key-format.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { StepValues } from "./define-signal.ts";
import type { Ending } from "./operations/compensation.ts";
import type { StepKind } from "./operations/step-layout.ts";
import type { JournalChange } from "./operations/step-report.ts";
import type { OutcomePlace, SeenRecord } from "./outcomes.ts";

/** What {@link Signals} need of their journal. */
interface SignalJournal {
  readonly ending: Ending | undefined;
  readonly sequence: number;
  readonly handedOut: number;
  readonly handedSequence: number;
  readonly handedKind: StepKind | undefined;
  readonly isReacting: boolean;
  get(name: Key): SeenRecord | undefined;
  records(): ReadonlyMap<Key, SeenRecord>;
  learn(name: Key, record: SeenRecord): void;
  store(change: JournalChange): Promise<void>;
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
  readonly journal: SignalJournal;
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
  /** Whether it seems to have lost a race to another wait. */
  hasLost?: boolean;
  /** Whether it was abandoned, and the handler has since begun the wait that took over its signal. */
  isReplaced?: boolean;
}

/** A signal that a wait can receive. `take` stores it as the outcome of that wait. */
export interface SignalOffer {
  readonly place: OutcomePlace;
  take(): Promise<void>;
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
 * A wait that has lost a plain `Promise.race` still has a listener, and JavaScript does not say that it has lost. So it
 * may receive a signal that nobody hears. That matters once the handler begins a new wait for the same signal. If the
 * handler had gone on past the old wait, and did not react to its signal, the run finds out the truth with a **probe**:
 * the job is replayed without that signal. If the handler reaches the new wait all the same, the old wait has lost, and
 * the new wait takes over its signal. Otherwise the old wait keeps it, and the job is replayed once more.
 *
 * The handler may also use the old wait in its next race, which a wait that has settled would win at once. So a wait
 * that has lost gets no signal while an earlier signal is left for other waits, unless the handler has nothing else to do.
 */
export class Signals {
  readonly #init: SignalsInit;
  readonly #journal: SignalJournal;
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
  /** The names of the signals for which the handler has begun a wait. */
  readonly #awaited = new Set<string>();
  /** The waits that the handler has begun, and those whose outcomes it has got. */
  readonly #begun = new Set<Key>();
  readonly #handed = new Set<Key>();
  #wentOnAt = 0;
  /** Whether a wait has ended without a reaction of the handler, so that it can win a later race at once. */
  #hasSettledWait = false;

  constructor(init: SignalsInit) {
    this.#init = init;
    this.#journal = init.journal;
  }

  get isProbing(): boolean {
    return this.#doubted.length > 0;
  }

  /** The name of each signal that no wait has received. */
  unreceived(): string[] {
    return [...this.#inbox].flatMap(([name, kept]) => kept.map(() => name));
  }

  /** The name of each signal that went to a wait which may have lost a race, and to which the handler has not reacted. */
  unheard(): string[] {
    this.wentOn();
    return [...this.#passed].flatMap(({ name }) => {
      const { state, isVerified, signals = [] } = this.#journal.get(name) ?? {};
      return state === "completed" && !isVerified ? signals : [];
    });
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
    const { handedOut, handedKind, isReacting } = this.#journal;
    if (handedOut === this.#wentOnAt) return;
    this.#wentOnAt = handedOut;
    for (const wait of this.#watched) {
      const { listenedAt = 0, handedAt } = wait;
      if (listenedAt === handedOut) continue;
      this.#watched.delete(wait);
      // The winner of a race is the first outcome after the race began. After `Promise.all`, the handler goes on as soon
      // as it gets the last outcome, and has had all others by then.
      const isHeard = handedAt === listenedAt + 1 || (handedAt !== undefined && isReacting);
      if (isHeard) continue;
      this.#passed.add(wait);
      // After a step, it is more likely to be listening in the background.
      wait.hasLost = handedKind !== "step";
    }
    if (!isReacting) return;
    for (const wait of this.#passed) if (wait.handedAt === handedOut) this.#passed.delete(wait);
  }

  /** Notes that the handler has had its turn to react to its latest outcome. */
  turnEnded(): void {
    const { handedOut, handedKind } = this.#journal;
    if (handedKind !== "step" && handedOut !== this.#wentOnAt) this.#hasSettledWait = true;
  }

  /** Notes that the handler begins a step. Its latest race may have been won at once, without any new outcome. */
  beginsStep(): void {
    this.wentOn();
    if (!this.#hasSettledWait) return;
    for (const wait of this.#watched) {
      this.#passed.add(wait);
      wait.hasLost = true;
    }
    this.#watched.clear();
  }

  /**
   * Is called before the handler begins a step or a wait, with the signals that this waits for. Begins or ends a probe
   * if one is needed, and returns true if the job is replayed for that.
   */
  needsReplay(name: Key, signals: ReadonlyMap<string, unknown> | undefined): boolean {
    const journal = this.#journal;
    if (journal.ending !== undefined) return false;
    const isNew = journal.get(name) === undefined;
    const holdsOne = (wait: SignalWait): boolean =>
      journal.get(wait.name)?.signals.some((signal) => signals?.has(signal)) === true;
    if (isNew && this.isProbing) {
      if (!this.#doubted.every(holdsOne)) return this.endProbe();
      const lost = this.#doubted.splice(0);
      for (const wait of lost) this.#abandoned.add(wait);
      // No later signal may be handed out before these are back in the inbox.
      const returning = this.#amend("abandon", lost).then(() => journal.refresh());
      journal.holding(returning).catch(() => {});
    }
    if (signals === undefined) return false;
    for (const wait of this.#abandoned)
      wait.isReplaced ||= wait.listenedAt !== undefined && holdsOne(wait);
    const unheard = [...this.#passed].filter(
      (wait) => wait.handedAt !== undefined && holdsOne(wait),
    );
    for (const wait of unheard) this.#passed.delete(wait);
    const doubted = unheard.filter((wait) => {
      const { state, isVerified } = journal.get(wait.name) ?? {};
      return isNew && state === "completed" && !isVerified;
    });
    return doubted.length > 0 && this.#replay("doubt", doubted);
  }

  /** Ends a probe in which the handler has not reached the new wait, so the old waits keep their signals. */
  endProbe(): true {
    return this.#replay("confirm", this.#doubted.splice(0));
  }

  /** Notes that the handler listens to a wait, perhaps once more. */
  listened(wait: SignalWait): void {
    if (wait.isReplaced) {
      const message =
        `the wait "${decodeKey(wait.name)}" is awaited after it has lost a race and a later wait for the same signal ` +
        "has taken its place; await the later wait, or use the first one in every race";
      // A suspended run could not report its failure. The handler gets the error from the wait.
      Promise.resolve(this.#journal.awake())
        .then(() => this.#journal.fail(message))
        .catch(() => {});
    }
    wait.listenedAt = this.#journal.handedOut;
    wait.hasLost = false;
    this.#passed.delete(wait);
    if (wait.handedAt === undefined) this.#watched.add(wait);
  }

  /** Resolves with the signal that a wait receives once the handler listens, or with `undefined` if it times out. */
  async receive(wait: SignalWait, listening: Promise<void>): Promise<Received | undefined> {
    const journal = this.#journal;
    const { state, isInDoubt } = journal.get(wait.name) ?? {};
    this.#begun.add(wait.name);
    for (const signal of wait.readers.keys()) this.#awaited.add(signal);
    if (state === "abandoned") this.#abandoned.add(wait);
    else if (isInDoubt && journal.ending === undefined) this.#doubted.push(wait);
    if (this.#abandoned.has(wait) || this.#doubted.includes(wait)) return journal.afterEnd("wait");
    if (state !== "completed")
      for (const signal of wait.readers.keys()) listIn(this.#open, signal).push(wait);
    await listening;
    const record = await journal.waitOutcome(wait.name, "signal");
    wait.handedAt = journal.handedOut;
    this.#handed.add(wait.name);
    this.#close(wait);
    if (record.state === "timed-out") return undefined;
    try {
      return this.#read(wait, record);
    } catch (error) {
      return journal.decline(
        `this release cannot read what the wait "${decodeKey(wait.name)}" has received`,
        error,
      );
    }
  }

  /** Makes sure that no wait receives a signal any more. */
  dropWaits(): void {
    this.#open.clear();
  }

  /** The earliest signal that a wait can receive, given the `next` outcome. With `isIdle`, that includes those that were held back. */
  nextOffer(next: SeenRecord | undefined, isIdle: boolean): SignalOffer | undefined {
    const journal = this.#journal;
    if (journal.ending !== undefined || this.isProbing) return undefined;
    let first: { readonly signal: SeenRecord; readonly wait: SignalWait } | undefined;
    for (const [name, [signal]] of this.#inbox) {
      if (signal === undefined || signal.sequence > journal.sequence) continue;
      if (first !== undefined && first.signal.arrival < signal.arrival) continue;
      const open = this.#open.get(name) ?? [];
      const isWanting = (wait: SignalWait): boolean =>
        wait.listenedAt !== undefined && isInTime(signal, journal.get(wait.name));
      const newest = open.findLast(isWanting);
      // Waits that were begun together, as in `Promise.all`, get their signals in their own order.
      const wait = open.find((wait) => wait.begunAt === newest?.begunAt && isWanting(wait));
      if (wait !== undefined && !this.#holdsBack(signal, wait, next, isIdle))
        first = { signal, wait };
    }
    if (first === undefined) return undefined;
    const { signal, wait } = first;
    // A signal that has come back has a later sequence than its arrival, so it overtakes nothing that was handed out meanwhile.
    return { place: signal, take: () => this.#take(signal, wait) };
  }

  /** Whether a wait must not get a signal yet, because the handler would get its signals out of order. */
  #holdsBack(
    signal: SeenRecord,
    wait: SignalWait,
    next: SeenRecord | undefined,
    isIdle: boolean,
  ): boolean {
    const journal = this.#journal;
    const isEarlier = (other: SeenRecord | undefined): boolean =>
      (other?.state === "completed" || other?.state === "unreceived") &&
      other.arrival > 0 &&
      other.arrival < signal.arrival &&
      this.#awaited.has(other.signals[0] ?? "");
    // Until the handler goes on, a wait that another wait has overtaken may have lost as well.
    const isOvertaken =
      this.#watched.has(wait) &&
      wait.listenedAt !== journal.handedOut &&
      journal.handedKind !== "step";
    // An earlier signal that has been given to a wait comes first, in this run and in every replay.
    if (!wait.hasLost && !isOvertaken) return isEarlier(next);
    PLANTED: if (globalThis.plantedBug === "loser-overtakes") return false;
    // The signal has come in time, so signals that no wait may ever take must not let its wait time out.
    const isTimingOut = !wait.hasLost && next !== undefined && next === journal.get(wait.name);
    let isBehind = !isTimingOut && [...this.#inbox.values()].some(([other]) => isEarlier(other));
    let hasSuccessor = false;
    for (const [name, record] of journal.records()) {
      isBehind ||= isEarlier(record) && !this.#handed.has(name);
      hasSuccessor ||=
        (record.state === "waiting" || record.state === "timed-out") &&
        isInTime(signal, record) &&
        record.signals.includes(signal.signals[0] ?? "") &&
        !this.#begun.has(name);
    }
    // An earlier run has begun a newer wait for this signal, and this run will get there too.
    if (hasSuccessor && (wait.hasLost || !isIdle)) return true;
    const isUnheard = [...this.#passed].some(({ name }) => isEarlier(journal.get(name)));
    return (isBehind || isUnheard) && !isIdle;
  }

  async #take(signal: SeenRecord, wait: SignalWait): Promise<void> {
    const journal = this.#journal;
    const { arrival } = signal;
    const [name = ""] = signal.signals;
    this.#inbox.get(name)?.shift();
    try {
      this.#read(wait, signal);
    } catch (error) {
      PLANTED: if (globalThis.plantedBug === "unreadable-signal-dropped")
        return journal.store({ action: "drop", arrival, error: "planted" });
      // The schema of its sender has accepted the value, so there is a release that can read it.
      if (signal.isVerified)
        journal.decline(`this release cannot read the signal "${name}"`, error);
      const { client, queue, id } = this.#init;
      const facts = { queue: queue.name, id: decodeKey(id), error };
      client.context.log.warn("a signal does not fit its schema, and was dropped", facts);
      const text = `the signal was dropped: ${error}`
        .slice(0, queueLimits.errorLength)
        .toWellFormed();
      return journal.store({ action: "drop", arrival, error: text });
    }
    this.#close(wait);
    const sequence = Math.max(arrival, journal.handedSequence);
    await journal.store({
      action: "receive",
      name: wait.name,
      arrival,
      sequence,
      after: wait.after,
    });
    journal.learn(wait.name, { ...signal, state: "completed", sequence, isVerified: false });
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

  #replay(action: "doubt" | "confirm", waits: readonly SignalWait[]): true {
    // These are rejected only when the run ends.
    Promise.all([this.#amend(action, waits), this.#journal.handOver()]).catch(() => {});
    return true;
  }

  #amend(action: "doubt" | "confirm" | "abandon", waits: readonly SignalWait[]): Promise<unknown> {
    return Promise.all(waits.map(({ name }) => this.#journal.store({ action, name })));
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
