import type { StepKind } from "../operations/step-layout.ts";
import type { StepLog } from "../step-log.ts";
import type { OpenStep, OuterAttempt } from "./open-step.ts";
import type { OpenSteps } from "./open-steps.ts";

/** A call with which the handler begins a step, a wait or a child. */
export interface HandlerCall {
  readonly name: string;
  /** `child` starts a child, and `result` waits for it. */
  readonly kind: StepKind | "result";
  /** For an inner step, the attempt of the enclosing step. */
  readonly outer?: OuterAttempt | undefined;
  /** Is called whenever the handler listens to the promise of this call. */
  readonly onListen?: () => void;
  /** Resolves once the enclosing step no longer has to wait for this call. */
  readonly released?: Promise<void> | undefined;
}

/** How error messages refer to each kind of call. */
const nouns: Record<HandlerCall["kind"], string> = {
  step: "the step",
  compensation: "the compensation",
  sleep: "the sleep",
  signal: "the wait",
  child: "the start of the child",
  result: "the wait for the child",
};

/** Whether a call only waits, and does no work of its own. */
export function isWait(kind: HandlerCall["kind"]): boolean {
  return kind === "sleep" || kind === "signal" || kind === "result";
}

/**
 * The handler's calls whose promises have not settled. This class enforces that a wait for a signal stands alone.
 * JavaScript does not tell a promise that it has lost a race, so a wait beside another call could consume a signal that
 * the handler never sees.
 *
 * There is one exception. When a step fails, `Promise.all` rejects without waiting for the steps beside it. Those steps
 * are then *draining*: a wait for a signal is not refused because of them, but starts only when they have ended.
 */
export class OpenCalls {
  readonly #stepLog: StepLog;
  readonly #openSteps: OpenSteps;
  readonly #calls = new Set<HandlerCall>();
  /** The draining steps, and the calls inside them. */
  readonly #draining = new Set<HandlerCall>();
  /** Resolves the promise of {@link drained}. */
  #onDrained: (() => void) | undefined;
  /** The latest wait for a signal that the handler has listened to. No other wait takes a signal. */
  #signalWait: HandlerCall | undefined;

  constructor(stepLog: StepLog, openSteps: OpenSteps) {
    this.#stepLog = stepLog;
    this.#openSteps = openSteps;
  }

  /** The wait that would take a signal now, if there is one. */
  get activeSignalWait(): HandlerCall | undefined {
    const wait = this.#signalWait;
    return wait !== undefined && this.#calls.has(wait) && this.#deliversSignals ? wait : undefined;
  }

  /** Whether the run still delivers signals. Once it has stopped, its open waits never settle. */
  get #deliversSignals(): boolean {
    const { hasEnded, isAtBoundary, ending } = this.#stepLog;
    return (
      !hasEnded &&
      !isAtBoundary &&
      ending === undefined &&
      this.#openSteps.handlerState === "running"
    );
  }

  /** Adds a call. If it breaks the rule, returns the open call with which it conflicts. */
  add(call: HandlerCall, callingStep: string | undefined): HandlerCall | undefined {
    const isInDrainingStep =
      callingStep !== undefined && [...this.#draining].some(({ name }) => name === callingStep);
    if (isInDrainingStep) this.#draining.add(call);
    const conflict = this.#findConflict(call);
    this.#calls.add(call);
    return conflict;
  }

  delete(call: HandlerCall): void {
    this.#calls.delete(call);
    if (this.#draining.delete(call) && this.#draining.size === 0) this.#onDrained?.();
  }

  listenedTo(call: HandlerCall): void {
    if (!isWait(call.kind) || !this.#calls.has(call)) return;
    if (call.kind === "signal") this.#signalWait = call;
    this.#stepLog.listened();
  }

  /** Marks the steps beside a failed step as draining. */
  drainBeside({ outer }: OpenStep): void {
    for (const open of this.#calls) {
      // A replay skips the inside of a recorded step, so a failure in there must not affect the steps outside.
      if (open.kind === "step" && (outer === undefined || open.outer === outer))
        this.#draining.add(open);
    }
  }

  /** Resolves when the draining steps have ended. It returns no promise if a wait for a signal may start at once. */
  drained(): Promise<void> | undefined {
    if (this.#draining.size === 0 || !this.#deliversSignals) return undefined;
    return new Promise((resolve) => {
      this.#onDrained = resolve;
    });
  }

  /** Ends the run because of a conflict that {@link add} has found. */
  async refuseConflict(later: HandlerCall, open: HandlerCall): Promise<never> {
    // A suspended run could not report its end.
    const waking = this.#stepLog.awake();
    if (waking !== undefined) await waking;
    return this.#refuse(`${nouns[later.kind]} "${later.name}" has begun`, open);
  }

  /** Ends the run because its handler has returned while a wait for a signal was active. */
  refuseReturn(wait: HandlerCall): never {
    return this.#refuse("the handler has returned", wait);
  }

  #findConflict(later: HandlerCall): HandlerCall | undefined {
    if (!this.#deliversSignals || this.#draining.has(later)) return undefined;
    for (const open of this.#calls) {
      if (this.#draining.has(open)) continue;
      // If a wait for a signal is open, all other calls are draining, so the search can end here.
      return later.kind === "signal" || open.kind === "signal" ? open : undefined;
    }
    return undefined;
  }

  #refuse(event: string, open: HandlerCall): never {
    const stepLog = this.#stepLog;
    const message =
      `${event} while ${nouns[open.kind]} "${open.name}" was open, but a wait for a signal must stand alone; use ` +
      "run.race() to wait for the first of several signals, children and a timeout, or await one after the other, " +
      "since signals are kept until a wait takes them; to let parallel branches end first, use Promise.allSettled()";
    // If another worker has recorded steps, the mistake may be new in this release, and a rollback heals the job.
    return stepLog.hasForeignRecords
      ? stepLog.decline(message)
      : stepLog.failWithoutCompensation(message);
  }
}
