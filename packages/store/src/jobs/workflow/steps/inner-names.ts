import { decodeKey } from "../../../engine/encoding/key-format.ts";
import type { Key } from "../../../engine/table.ts";
import type { StepLog } from "../step-log.ts";

/**
 * The names that were claimed inside each step. A run may use a name only once, but the next attempt of a step begins
 * the same inner steps again, which then return their recorded outcomes.
 */
export class InnerNames {
  readonly #stepLog: StepLog;
  readonly #byOuterStep = new Map<string, Key[]>();

  constructor(stepLog: StepLog) {
    this.#stepLog = stepLog;
  }

  add(outer: string, key: Key): void {
    const keys = this.#byOuterStep.get(outer);
    if (keys === undefined) this.#byOuterStep.set(outer, [key]);
    else keys.push(key);
  }

  /** Frees the names inside a step, at any depth. */
  unclaim(outer: string): void {
    for (const key of this.#byOuterStep.get(outer) ?? []) {
      this.#stepLog.unclaim(key);
      this.unclaim(String(decodeKey(key)));
    }
    this.#byOuterStep.delete(outer);
  }
}
