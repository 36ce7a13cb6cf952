import { idempotencyKeyOf } from "../../idempotency-key.ts";
import type { Step } from "../step-api.ts";
import type { StepAttempt } from "./step-attempt.ts";

/** The argument of a step's function. Its idempotency key and its signal are made only if the function reads them. */
export class StepContext implements Step {
  /**
   * These are own properties, so that `{ ...step }` copies them. All steps share the getters: with new getters for each
   * step, as in an object literal, a worker spends several times as long on collecting garbage.
   */
  static readonly #lazy: PropertyDescriptorMap = {
    idempotencyKey: {
      enumerable: true,
      get(this: StepContext) {
        return idempotencyKeyOf(this.#identity);
      },
    },
    signal: {
      enumerable: true,
      get(this: StepContext) {
        return this.#attempt.signal;
      },
    },
  };

  declare readonly idempotencyKey: string;
  declare readonly signal: AbortSignal;
  readonly attempt: number;
  readonly transaction: Step["transaction"];
  readonly #attempt: StepAttempt;
  readonly #identity: readonly unknown[];

  constructor(
    attempt: StepAttempt,
    identity: readonly unknown[],
    transaction: Step["transaction"],
  ) {
    this.attempt = attempt.number;
    this.transaction = transaction;
    this.#attempt = attempt;
    this.#identity = identity;
    Object.defineProperties(this, StepContext.#lazy);
  }
}
