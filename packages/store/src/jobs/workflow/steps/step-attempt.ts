import type { Clock } from "@mosaik/primitives";
import { interrupt } from "@mosaik/primitives/internal";
import type { Key } from "../../../engine/table.ts";
import { lateWrite, RunWrites } from "../../worker/run-writes.ts";
import type { SeenRecord } from "../outcomes.ts";
import type { OpenStep, OuterAttempt } from "./open-step.ts";

/**
 * - `running`: the function is running. A timeout cannot stop it, and so does not change the state.
 * - `finishing`: the function has returned or thrown, and the attempt waits for its transactions and inner steps.
 * - `ended`: the attempt waits for nothing more, and refuses further transactions.
 */
type AttemptState = "running" | "finishing" | "ended";

/** One call of a step's function, with the transactions and inner steps that it begins. */
export class StepAttempt implements OuterAttempt {
  readonly step: OpenStep;
  readonly key: Key;
  /** The step's record before this attempt, if it had one. */
  readonly before: SeenRecord | undefined;
  /** Counts from 1, across all runs of the job. */
  readonly number: number;
  /** The encoded result, if `step.transaction()` has completed the step. */
  committed: Uint8Array | undefined;
  readonly #clock: Clock;
  readonly #startedMs: number;
  #state: AttemptState = "running";
  // These two are created on first use, because most steps need neither.
  #controller: AbortController | undefined;
  #writes: RunWrites | undefined;

  constructor(clock: Clock, step: OpenStep, key: Key, before: SeenRecord | undefined) {
    this.step = step;
    this.key = key;
    this.before = before;
    this.number = (before?.attempts ?? 0) + 1;
    this.#clock = clock;
    this.#startedMs = clock.monotonic();
  }

  get elapsedMs(): number {
    return Math.round(this.#clock.monotonic() - this.#startedMs);
  }

  get hasReturned(): boolean {
    return this.#state !== "running";
  }

  /** The transactions and inner steps, or `undefined` if the function has begun none. */
  get writes(): RunWrites | undefined {
    return this.#writes;
  }

  /** Aborts when the attempt times out or the run ends. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    return this.#controller.signal;
  }

  get isAborted(): boolean {
    return this.#controller?.signal.aborted === true;
  }

  abort(reason: unknown): void {
    this.#controller ??= new AbortController();
    interrupt(this.#controller, reason);
  }

  throwIfAborted(): void {
    this.#controller?.signal.throwIfAborted();
  }

  /** Starts a transaction and makes the attempt wait for it, or rejects if it comes too late. */
  addTransaction<Value>(start: () => Promise<Value>): Promise<Value> {
    if (this.#state === "ended" || this.#writes?.hasEnded)
      return Promise.reject(lateWrite("step.transaction()", "step"));
    this.#writes ??= new RunWrites(this.#clock);
    return this.#writes.add(start());
  }

  /**
   * Makes the attempt wait until a call inside it has ended or is released. A recorded step never runs again, so no
   * later run could finish that call.
   */
  addInnerCall(ended: Promise<void>, released: Promise<void> | undefined): void {
    if (this.#state === "ended") return;
    this.#writes ??= new RunWrites(this.#clock);
    void this.#writes.add(Promise.race([ended, released ?? ended]));
  }

  beginFinishing(): void {
    this.#state = "finishing";
  }

  end(): void {
    this.#state = "ended";
  }
}
