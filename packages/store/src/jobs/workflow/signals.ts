import type { Logger } from "@mosaik/primitives";
import type { KeyspaceClient } from "../../client/client.ts";
import { decodeKey } from "../../engine/encoding/key-format.ts";
import type { CollectionRef } from "../../engine/operation.ts";
import type { Key } from "../../engine/table.ts";
import { queueLimits } from "../queue/operations/limits.ts";
import type { StepValues } from "./define-signal.ts";
import type { Leftovers } from "./operations/leftovers.ts";
import type { StepLogChange } from "./operations/step-report.ts";
import type { SeenRecord } from "./outcomes.ts";

/** What {@link Signals} need of their step log. */
interface SignalStepLog {
  readonly sequence: number;
  get(name: Key): SeenRecord | undefined;
  learn(name: Key, record: SeenRecord): void;
  store(change: StepLogChange): Promise<void>;
  decline(message: string, cause?: unknown): never;
}

interface SignalsInit {
  readonly client: KeyspaceClient;
  readonly queue: CollectionRef;
  readonly id: Key;
  readonly stepLog: SignalStepLog;
}

/** A wait for the first of some signals and children. */
export interface SignalWait {
  readonly name: Key;
  /** How to read each of its signals, by their names. */
  readonly readers: ReadonlyMap<string, StepValues<unknown>>;
  /** The names of the records of its children. */
  readonly children: readonly Key[];
  /** The sequence of the latest outcome that the handler had got when it began this wait. */
  readonly after: number;
}

/**
 * The signals of a job that no wait has received. They stay on the data nodes until a run delivers them to a wait.
 * Nothing may run concurrently with a wait for a signal, so a run has at most one such wait.
 */
export class Signals {
  readonly #init: SignalsInit;
  readonly #stepLog: SignalStepLog;
  /** The signals, by their names and in the order of their arrival. */
  readonly #inbox = new Map<string, SeenRecord[]>();
  /** The sequences of the signals that were in the inbox, which a slow read must not bring back. */
  readonly #known = new Set<number>();
  /** The wait that the handler listens to, until it has a winner or has timed out. */
  #wait: SignalWait | undefined;

  constructor(init: SignalsInit) {
    this.#init = init;
    this.#stepLog = init.stepLog;
  }

  /** Notes a signal that no wait has received. */
  arrived(signal: SeenRecord): void {
    if (this.#known.has(signal.sequence)) return;
    this.#known.add(signal.sequence);
    const [name = ""] = signal.signals;
    const kept = this.#inbox.get(name) ?? [];
    this.#inbox.set(name, kept);
    kept.splice(kept.findLastIndex(({ arrival }) => arrival < signal.arrival) + 1, 0, signal);
  }

  /** Looks for the winner of a wait from now on, unless an earlier run has found it. */
  open(wait: SignalWait): void {
    if (this.#stepLog.get(wait.name)?.state !== "completed") this.#wait = wait;
  }

  /** Stops looking for a winner. */
  close(): void {
    this.#wait = undefined;
  }

  /** If the open wait has a winner, returns a function that stores it as the outcome of the wait. */
  nextDelivery(): (() => Promise<void>) | undefined {
    const stepLog = this.#stepLog;
    const wait = this.#wait;
    if (wait === undefined) return undefined;
    // A wait does not time out if its winner has come in time, however late a run looks at it.
    const timedOutAt = stepLog.get(wait.name)?.sequence || Number.POSITIVE_INFINITY;
    const isInTime = ({ sequence }: SeenRecord): boolean =>
      sequence > 0 && sequence <= stepLog.sequence && sequence < timedOutAt;
    let firstAt = Number.POSITIVE_INFINITY;
    let delivery: (() => Promise<void>) | undefined;
    for (const name of wait.readers.keys()) {
      const [signal] = this.#inbox.get(name) ?? [];
      if (signal === undefined || !isInTime(signal) || signal.arrival > firstAt) continue;
      firstAt = signal.arrival;
      delivery = () => this.#giveSignal(wait, signal);
    }
    for (const name of wait.children) {
      const child = stepLog.get(name);
      if (child === undefined || !isInTime(child) || child.sequence > firstAt) continue;
      firstAt = child.sequence;
      delivery = () => this.#giveChild(wait, name, child);
    }
    return delivery;
  }

  /** Decodes the signal that a record holds. @throws if the wait does not take that signal, or its value does not fit. */
  read({ readers }: SignalWait, { signals: [signal = ""], output }: SeenRecord): unknown {
    const reader = readers.get(signal);
    if (reader === undefined) throw new Error(`it no longer waits for the signal "${signal}"`);
    return reader.decode(output, String(decodeKey(this.#init.id)));
  }

  async #giveSignal(wait: SignalWait, signal: SeenRecord): Promise<void> {
    const stepLog = this.#stepLog;
    const { arrival } = signal;
    const [name = ""] = signal.signals;
    this.#inbox.get(name)?.shift();
    try {
      this.read(wait, signal);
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
    this.close();
    await stepLog.store({ action: "receive", name: wait.name, arrival, after: wait.after });
    const sequence = Math.max(arrival, wait.after);
    stepLog.learn(wait.name, { ...signal, state: "completed", sequence });
  }

  async #giveChild(wait: SignalWait, name: Key, child: SeenRecord): Promise<void> {
    this.close();
    await this.#stepLog.store({ action: "win", name: wait.name, child: name, after: wait.after });
    const sequence = Math.max(child.sequence, wait.after);
    const won = { kind: "signal", state: "completed", sequence, output: null, error: "" } as const;
    this.#stepLog.learn(wait.name, { ...child, ...won });
  }
}

/** Warns of the signals that a job has left. Only the data nodes know all of them, because one may come at the last moment. */
export function logLeftovers(log: Logger, queue: string, leftovers: Leftovers): void {
  const { id, count, names, isDeadLetter } = leftovers;
  const message = isDeadLetter
    ? "a job is a dead letter now, and keeps signals that it has not received"
    : "a job has ended with signals that it has not received";
  log.warn(message, { queue, id: decodeKey(id), count, names });
}
