import { invariant } from "@mosaik/primitives/internal";
import type { Key } from "../../../engine/table.ts";
import type { StepRecord } from "./operations/step-layout.ts";
import type { StepPromise } from "./step-promise.ts";

/** What a run needs to know of a record. */
export type SeenRecord = Omit<StepRecord, "number" | "startedAt">;

/** The place of an outcome in the order in which every run hands them out. */
export type OutcomePlace = Pick<StepRecord, "sequence" | "arrival">;

/** Whether one outcome is handed out before another. Only waits with signals share their sequences. */
export function comesBefore(a: OutcomePlace, b: OutcomePlace): boolean {
  return (a.sequence - b.sequence || a.arrival - b.arrival) < 0;
}

type Asker = "step" | "wait";

/** The records that a run knows, and the outcomes that its handler has asked for. No call looks at all of them. */
export class Outcomes {
  readonly records: Map<Key, SeenRecord> = new Map();
  /** The promises of the waits whose outcomes the handler has not got. */
  readonly waits: Map<Key, StepPromise<unknown>> = new Map();
  /** How many outcomes the handler had got when it last listened to each of them. */
  readonly listenedAt: Map<Key, number> = new Map();
  readonly #asked: Record<Asker, Map<Key, PromiseWithResolvers<SeenRecord>>> = {
    step: new Map(),
    wait: new Map(),
  };
  /** The waits that were found to have lost all their races. They do not count as asked for until they are revived. */
  readonly #lost = new Map<Key, PromiseWithResolvers<SeenRecord>>();
  /** The outcomes that are known and asked for, with the earliest at the end. Some may be out of date. */
  #ready: { readonly name: Key; readonly record: SeenRecord }[] = [];
  #isSorted = true;

  learn(name: Key, record: SeenRecord): void {
    this.records.set(name, record);
    if (this.#askerOf(name) !== undefined) this.#noteIfEnded(name);
  }

  /** Returns a promise of a record, which {@link handOutNext} resolves. */
  ask(name: Key, asker: Asker): Promise<SeenRecord> {
    const outcome = Promise.withResolvers<SeenRecord>();
    this.#asked[asker].set(name, outcome);
    this.#noteIfEnded(name);
    return outcome.promise;
  }

  /** Asks for the outcome of a wait again, if it had lost its races. */
  revive(name: Key): void {
    const outcome = this.#lost.get(name);
    if (outcome === undefined) return;
    this.#lost.delete(name);
    this.#asked.wait.set(name, outcome);
    this.#noteIfEnded(name);
  }

  isAsked(asker: Asker): boolean {
    for (const name of this.#asked[asker].keys()) if (this.#askerOf(name)) return true;
    return false;
  }

  /** The earliest outcome that was asked for, unless its sequence is above a limit. */
  next(sequenceMax: number): SeenRecord | undefined {
    if (!this.#isSorted) this.#ready.sort((a, b) => (comesBefore(a.record, b.record) ? 1 : -1));
    this.#isSorted = true;
    for (let last = this.#ready.at(-1); last !== undefined; last = this.#ready.at(-1)) {
      const { name, record } = last;
      if (this.records.get(name) === record && this.#askerOf(name) !== undefined)
        return record.sequence <= sequenceMax ? record : undefined;
      this.#ready.pop();
    }
    return undefined;
  }

  /**
   * Resolves the promise of the outcome that {@link next} has just returned. If it ends a wait to which only races
   * listen, the result is the entry of that wait in {@link listenedAt}.
   */
  handOutNext(): number | undefined {
    const next = this.#ready.pop();
    const asked = next && this.#askerOf(next.name);
    invariant(next !== undefined && asked !== undefined, "the next outcome was asked for");
    asked.get(next.name)?.resolve(next.record);
    asked.delete(next.name);
    const racedAt = this.waits.get(next.name)?.isOnlyRaced
      ? this.listenedAt.get(next.name)
      : undefined;
    this.waits.delete(next.name);
    this.listenedAt.delete(next.name);
    return racedAt;
  }

  /** Forgets what was asked for, and returns the functions that reject those promises. */
  drop(asker: Asker): ((reason: unknown) => void)[] {
    const maps = asker === "wait" ? [this.#asked.wait, this.#lost] : [this.#asked.step];
    const rejections = maps.flatMap((map) => [...map.values()].map(({ reject }) => reject));
    for (const map of maps) map.clear();
    return rejections;
  }

  #askerOf(name: Key) {
    const { step, wait } = this.#asked;
    if (step.has(name)) return step;
    const outcome = wait.get(name);
    if (outcome === undefined) return undefined;
    if (!this.waits.get(name)?.isLost) return wait;
    wait.delete(name);
    this.#lost.set(name, outcome);
    return undefined;
  }

  #noteIfEnded(name: Key): void {
    const record = this.records.get(name);
    if (record === undefined || record.sequence === 0) return;
    const last = this.#ready.at(-1);
    if (last !== undefined && !comesBefore(record, last.record)) this.#isSorted = false;
    this.#ready.push({ name, record });
  }
}
