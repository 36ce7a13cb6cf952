import { decodeKey } from "../../../engine/encoding/key-format.ts";
import type { Key } from "../../../engine/table.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import type { StepKind } from "../operations/step-layout.ts";
import type { StepLog } from "../step-log.ts";

/**
 * The failures of steps and children that this run has thrown to its handler. When a dead letter is retried, the
 * failures that ended the job run again. A failure that the handler has caught and moved on from is kept, or the step
 * would run after its own fallback. This class tells the two apart.
 */
export class SeenFailures {
  readonly #stepLog: StepLog;
  /** The key of the failed record that each error stands for. */
  readonly #keys = new Map<unknown, Key>();
  /** The failures that the handler has received since it last began something. */
  readonly #latest: Key[] = [];
  /**
   * The children that the handler has started. A failed child is removed once the handler has seen its failure and
   * begun something else.
   */
  readonly #openChildren = new Set<Key>();
  /** A step that began after the outcome with this sequence has completed, so failures up to it count as handled. */
  #movedOnAfter = 0;

  constructor(stepLog: StepLog) {
    this.#stepLog = stepLog;
  }

  /** Notes that the handler is about to receive an error for the recorded failure of a step or a child. */
  add(error: Error, key: Key): void {
    this.#keys.set(error, key);
    this.#latest.push(key);
  }

  /** Notes that an error which the handler has received earlier now has a record. */
  addEarlier(error: Error, key: Key): void {
    this.#keys.set(error, key);
  }

  /** Whether an error stands for a recorded failure. Another attempt of the job would only get it again. */
  has(thrown: unknown): boolean {
    return this.#keys.has(thrown);
  }

  /** Notes that the handler has begun a step, a wait or a child, and so has survived its latest failures. */
  callBegan(key: Key, kind: StepKind): void {
    for (const failed of this.#latest.splice(0)) this.#openChildren.delete(failed);
    if (kind === "child") this.#openChildren.add(key);
  }

  /** Notes that a step has completed which the handler began after the outcome with the sequence `after`. */
  stepCompleted(after: number): void {
    this.#movedOnAfter = Math.max(this.#movedOnAfter, after);
  }

  /**
   * Marks the failures that have ended the job, so that a retry runs them again. These are the failures among the
   * causes of the thrown error, and the failed children that the handler has not dealt with.
   */
  async storeThrown(thrown: unknown): Promise<void> {
    const names = new Set([
      ...[...errorsBehind(thrown)].flatMap((error) => this.#keys.get(error) ?? []),
      ...[...this.#openChildren].filter((key) => this.#stepLog.get(key)?.state === "failed"),
    ]);
    // Storing fails only if the run has ended.
    await Promise.allSettled(
      [...names].map((name) => this.#stepLog.store({ action: "throw", name })),
    );
  }

  /** The names of the failed steps and children that a retry keeps, because the handler has moved on from them. */
  caught(thrown: unknown): string[] {
    const behind = errorsBehind(thrown);
    return [...this.#keys].flatMap(([error, key]) => {
      const { sequence = 0, kind, state } = this.#stepLog.get(key) ?? {};
      const isKept =
        state !== "completed" && // no retry repeats a child whose result could not be stored
        !behind.has(error) &&
        !this.#openChildren.has(key) &&
        kind !== "compensation" &&
        sequence <= this.#movedOnAfter;
      return isKept ? [String(decodeKey(key))] : [];
    });
  }
}

/** An error, its chain of causes, and the errors of each `AggregateError` among them. */
export function errorsBehind(thrown: unknown): Set<unknown> {
  const found = new Set([thrown]);
  // The loop also visits what it adds. The limit stops a getter that makes up a new cause every time.
  for (const error of found) {
    if (found.size > queueLimits.steps) break;
    try {
      if (error instanceof Error) found.add(error.cause);
      if (error instanceof AggregateError) for (const each of error.errors) found.add(each);
    } catch {
      // It is a proxy, or has a getter that throws.
    }
  }
  return found;
}
