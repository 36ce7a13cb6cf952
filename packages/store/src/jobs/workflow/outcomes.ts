import { MosaikError } from "@mosaik/primitives";
import { equalBytes, ignoreRejectionsWith, invariant } from "@mosaik/primitives/internal";
import type { Key } from "../../engine/table.ts";
import type { StepRecord } from "./operations/step-layout.ts";

/** What a run needs to know of a record. */
export type SeenRecord = Omit<StepRecord, "number" | "startedAt">;

/** True if a step has begun an attempt, and has stored nothing since. */
export function hasOnlyBegun({ state, dueAt }: SeenRecord): boolean {
  return state === "waiting" && dueAt === 0;
}

/** True if a step that no run is working on may have had an effect, although it has no result. */
export function isInDoubt(record: SeenRecord): boolean {
  return record.isInDoubt || hasOnlyBegun(record);
}

/** Whether a child has won a race. The records of the race and of the child then have the same `target`. */
export function isWonBy(race: SeenRecord, child: SeenRecord | undefined): boolean {
  if (race.kind !== "signal" || race.target === null || child?.target == null) return false;
  return equalBytes(race.target, child.target);
}

/** Roughly what a record takes in memory beside its name, result and error. */
const recordOverheadBytes = 256;

function bytesOf(name: Key, record: SeenRecord | undefined): number {
  if (record === undefined) return 0;
  return recordOverheadBytes + name.length + (record.output?.length ?? 0) + record.error.length;
}

type OutcomeSource = "step" | "wait";

/**
 * The records that a run knows, and the outcomes that its handler has asked for. No method scans all records, since a
 * job may have thousands.
 */
export class Outcomes {
  readonly records: Map<Key, SeenRecord> = new Map();
  /** An estimate of the memory of the records. */
  bytes = 0;
  readonly #asked: Record<OutcomeSource, Map<Key, PromiseWithResolvers<SeenRecord>>> = {
    step: new Map(),
    wait: new Map(),
  };
  /** The outcomes that are known and asked for, with the earliest at the end. Some may be out of date. */
  #ready: { readonly name: Key; readonly record: SeenRecord }[] = [];
  #isSorted = true;

  learn(name: Key, record: SeenRecord): void {
    this.bytes += bytesOf(name, record) - bytesOf(name, this.records.get(name));
    this.records.set(name, record);
    if (this.#requestsWith(name) !== undefined) this.#noteIfEnded(name);
  }

  forget(name: Key): void {
    this.bytes -= bytesOf(name, this.records.get(name));
    this.records.delete(name);
  }

  /** Returns a promise of a record, which {@link deliverNext} resolves. */
  ask(name: Key, source: OutcomeSource): Promise<SeenRecord> {
    // An earlier attempt of the enclosing step has also begun this step. Reject that call, which would otherwise never
    // settle.
    const earlier = this.#asked.step.get(name);
    if (earlier !== undefined) {
      const message = "a later attempt of the step around it has taken this step over";
      const reason = new MosaikError("CLOSED", message);
      ignoreRejectionsWith(reason);
      earlier.reject(reason);
    }
    const outcome = Promise.withResolvers<SeenRecord>();
    this.#asked[source].set(name, outcome);
    this.#noteIfEnded(name);
    return outcome.promise;
  }

  isAsked(source: OutcomeSource): boolean {
    return this.#asked[source].size > 0;
  }

  /** The earliest outcome that was asked for, unless its sequence is above a limit. */
  next(sequenceMax: number): SeenRecord | undefined {
    if (!this.#isSorted) this.#ready.sort((a, b) => b.record.sequence - a.record.sequence);
    this.#isSorted = true;
    for (let last = this.#ready.at(-1); last !== undefined; last = this.#ready.at(-1)) {
      const { name, record } = last;
      if (this.records.get(name) === record && this.#requestsWith(name) !== undefined)
        return record.sequence <= sequenceMax ? record : undefined;
      this.#ready.pop();
    }
    return undefined;
  }

  /** Resolves the promise of the outcome that {@link next} has just returned. */
  deliverNext(): void {
    const next = this.#ready.pop();
    const asked = next && this.#requestsWith(next.name);
    invariant(next !== undefined && asked !== undefined, "the next outcome was asked for");
    asked.get(next.name)?.resolve(next.record);
    asked.delete(next.name);
  }

  /** Forgets what was asked for, and returns the functions that reject those promises. */
  drop(source: OutcomeSource): ((reason: unknown) => void)[] {
    const rejections = [...this.#asked[source].values()].map(({ reject }) => reject);
    this.#asked[source].clear();
    return rejections;
  }

  #requestsWith(name: Key) {
    const { step, wait } = this.#asked;
    if (step.has(name)) return step;
    return wait.has(name) ? wait : undefined;
  }

  #noteIfEnded(name: Key): void {
    const record = this.records.get(name);
    if (record === undefined || record.sequence === 0) return;
    const last = this.#ready.at(-1);
    if (last !== undefined && record.sequence >= last.record.sequence) this.#isSorted = false;
    this.#ready.push({ name, record });
  }
}
