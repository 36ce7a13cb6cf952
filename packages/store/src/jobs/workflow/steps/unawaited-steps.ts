import { type Clock, MosaikError } from "@mosaik/primitives";
import { type RejectionWatch, watchRejection } from "@mosaik/primitives/internal";
import type { StepLog } from "../step-log.ts";
import type { StepPromise } from "../step-promise.ts";
import { type HandlerCall, isWait } from "./open-calls.ts";

/**
 * How often the open steps are rejected. A `catch` may begin another step, such as a fallback, and a loop that catches
 * every error would never stop doing so.
 */
const roundsMax = 8;

/** An error that a step has got after its handler had returned. */
interface LateError {
  readonly call: HandlerCall;
  /** Why the step has failed, or `undefined` if it was only cut short. */
  readonly cause: unknown;
  readonly watch: RejectionWatch;
}

/**
 * Finds the steps that a handler has lost by not awaiting their function, as in `forEach(async …)`. Until its promise is
 * rejected, such a step looks like the loser of a race or like work that may be cut short. Then `Promise.race` and
 * `catch` handle the rejection, but a function that nobody awaits leaves it unhandled.
 *
 * The start of a child counts as a step. Waits do not, because they leave no work half done. Nor do inner steps, which
 * are the concern of the step around them.
 */
export class UnawaitedSteps {
  readonly #clock: Clock;
  readonly #stepLog: StepLog;
  readonly #open = new Map<HandlerCall, StepPromise<unknown>>();
  /** The starts of children that are on their way to the data nodes. */
  readonly #starting = new Set<Promise<unknown>>();
  /** Defined once {@link check} has begun. */
  #lateErrors: LateError[] | undefined;

  constructor(clock: Clock, stepLog: StepLog) {
    this.#clock = clock;
    this.#stepLog = stepLog;
  }

  get hasOpenSteps(): boolean {
    return this.#open.size > 0;
  }

  /** Follows a call until its outcome settles. The handler has got `promise` for it. */
  add(call: HandlerCall, outcome: Promise<unknown>, promise: StepPromise<unknown>): void {
    if (isWait(call.kind) || call.outer !== undefined) return;
    this.#open.set(call, promise);
    outcome.then(
      () => this.#open.delete(call),
      (error: unknown) => {
        if (this.#open.delete(call) && !this.#stepLog.hasEnded) this.#watch(call, error, error);
      },
    );
  }

  /** Notes that a child is being started. That will finish, even if the handler returns meanwhile. */
  addStart(start: Promise<unknown>): void {
    const remove = () => this.#starting.delete(start);
    this.#starting.add(start);
    start.then(remove, remove);
  }

  /**
   * Call this when the handler has returned. It waits for the steps that can still finish, and rejects the others.
   *
   * @throws the error that ends the run, if nobody handles such a rejection or the failure of a step.
   */
  async check(waitForSteps: () => Promise<void>): Promise<void> {
    const stepLog = this.#stepLog;
    const lateErrors: LateError[] = [];
    this.#lateErrors = lateErrors;
    await waitForSteps();
    // A suspended run could not report its end.
    await stepLog.busy(this.#rejectOpenSteps());
    const lost = lateErrors.find(({ watch }) => watch.isUnhandled);
    if (lost === undefined || stepLog.hasEnded) return;
    // The step may only have been held back for the next run, which then decides.
    if (stepLog.isAtBoundary) return stepLog.handOver();
    const { kind, name } = lost.call;
    const work = kind === "child" ? `starts the child "${name}"` : `runs the step "${name}"`;
    stepLog.failWithoutCompensation(
      `the handler has returned without awaiting the function that ${work}, as with forEach(async …); use for … of ` +
        "or Promise.all(), or catch the function's errors if it may be cut short",
      lost.cause,
    );
  }

  async #rejectOpenSteps(): Promise<void> {
    await Promise.allSettled(this.#starting);
    // A replay delivers one recorded outcome in each turn, and the function that gets it may begin its next step.
    for (let delivered = -1; delivered !== this.#stepLog.deliveredCount; ) {
      delivered = this.#stepLog.deliveredCount;
      await this.#nextTurn();
    }
    for (
      let round = 0;
      round < roundsMax && this.hasOpenSteps && !this.#stepLog.hasEnded;
      round++
    ) {
      for (const [call, promise] of this.#open) {
        const reason = new MosaikError("CLOSED", "the handler of the job has ended");
        this.#watch(call, reason, undefined);
        promise.reject(reason);
      }
      this.#open.clear();
      await this.#nextTurn();
    }
  }

  #watch(call: HandlerCall, reason: unknown, cause: unknown): void {
    if (reason instanceof Error)
      this.#lateErrors?.push({ call, cause, watch: watchRejection(reason) });
  }

  /** Node.js reports the unhandled rejections of one turn before it begins the next. */
  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#clock.soon(resolve));
  }
}
