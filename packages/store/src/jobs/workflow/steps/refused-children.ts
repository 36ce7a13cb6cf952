import type { StepChange } from "../operations/step-report.ts";
import type { StepLog } from "../step-log.ts";
import type { SeenFailures } from "./seen-failures.ts";

/**
 * The children that could not be started, for example because their queue was full. If the handler catches such a
 * refusal and begins another step or wait, the refusal is stored first, because every later run must then take the same
 * path. Otherwise nothing depends on it, and the next run may ask for the child again.
 */
export class RefusedChildren {
  readonly #stepLog: StepLog;
  readonly #failures: SeenFailures;
  readonly #unstored = new Map<Error, StepChange>();
  #storing: Promise<void> | undefined;

  constructor(stepLog: StepLog, failures: SeenFailures) {
    this.#stepLog = stepLog;
    this.#failures = failures;
  }

  /** Notes an error that the handler is about to receive, and the change that would record it. */
  add(error: Error, change: StepChange): void {
    this.#unstored.set(error, change);
  }

  /** Resolves when all refusals so far are stored. It returns no promise if they already are. */
  store(): Promise<void> | undefined {
    if (this.#unstored.size === 0) return this.#storing;
    const stores = [...this.#unstored].map(([error, change]) => {
      this.#failures.addEarlier(error, change.name);
      return this.#stepLog.store(change);
    });
    this.#unstored.clear();
    const storing = Promise.all([this.#storing, ...stores]).then(() => {
      if (this.#storing === storing) this.#storing = undefined;
    });
    this.#storing = storing;
    return storing;
  }
}
