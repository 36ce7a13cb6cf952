import type { AttemptFailure, OpenStep, OuterAttempt } from "./open-step.ts";
import type { StepsInit } from "./steps-init.ts";

/** How a handler has ended. */
export type HandlerEnd = "returned" | "threw";

type HandlerPhase =
  | { readonly state: "running" }
  | { readonly state: HandlerEnd; readonly leftOpen: readonly OpenStep[] };

/**
 * The steps whose promises have not settled, and the failures that nobody has listened to. A handler or the function of
 * a step can end while steps that it has begun are still open. This class decides which of them to wait for.
 */
export class OpenSteps {
  readonly #init: StepsInit;
  readonly #steps = new Set<OpenStep>();
  /** The errors of the steps that failed before anybody listened to them. */
  readonly #unhandled = new Map<OpenStep, Error>();
  #handler: HandlerPhase = { state: "running" };
  /** Resolves the promise of {@link nextProgress}. */
  #onProgress: (() => void) | undefined;

  constructor(init: StepsInit) {
    this.#init = init;
  }

  add(step: OpenStep): void {
    this.#steps.add(step);
  }

  delete(step: OpenStep): void {
    this.#steps.delete(step);
    this.#onProgress?.();
  }

  listenedTo(step: OpenStep): void {
    step.isListenedTo = true;
    this.#unhandled.delete(step);
  }

  failed(step: OpenStep, error: Error): void {
    if (!step.isListenedTo) this.#unhandled.set(step, error);
  }

  attemptEnded(step: OpenStep): void {
    this.#releaseIfLeftBehind(step);
    this.#onProgress?.();
  }

  // The steps that outlive the handler:

  get handlerState(): "running" | HandlerEnd {
    return this.#handler.state;
  }

  /** Only the first call counts. A second call follows if the job fails after its handler has returned. */
  handlerEnded(how: HandlerEnd): void {
    if (this.#handler.state === "running")
      this.#handler = { state: how, leftOpen: [...this.#steps] };
  }

  /** Whether a step that the handler has begun directly may make another attempt. */
  mayAttempt(step: OpenStep): boolean {
    switch (this.#handler.state) {
      case "running":
        return true;
      case "returned":
        // Nobody wants the result of a step that has lost a race, unless the step may have had an effect. A step that
        // nobody listens to was in no race.
        return !step.isListenedTo || step.isInDoubt;
      case "threw":
        return false;
    }
  }

  /** Whether the job still has to wait for a step, now that its handler has ended. */
  get hasStepsToWaitFor(): boolean {
    for (const step of this.#steps) {
      if (step.isAttempting || this.mayAttempt(step)) return true;
      // Deliver the result even to a function that the handler has not awaited, so that a warning is logged if it
      // begins another step.
      if (step.outcome === "succeeded" && this.#handler.state === "returned") return true;
    }
    return false;
  }

  /** Resolves when a step or an attempt ends. Only one caller can wait at a time. */
  nextProgress(): Promise<void> {
    return new Promise((resolve) => {
      this.#onProgress = resolve;
    });
  }

  throwIfUnhandled(): void {
    const [error] = this.#unhandled.values();
    if (error !== undefined) throw error;
  }

  /** The names of the steps that were open when the handler ended, and whose latest attempt has failed in this way. */
  leftBehind(how: AttemptFailure): string[] {
    if (this.#handler.state === "running") return [];
    return this.#handler.leftOpen.filter(({ outcome }) => outcome === how).map(({ name }) => name);
  }

  // The inner steps that outlive the function of their outer step:

  /** Returns an inner step without which an attempt must not complete, if there is one. */
  findUnfinishedInside(attempt: OuterAttempt): OpenStep | undefined {
    return [...this.#steps, ...this.#unhandled.keys()].find(
      (step) => step.outer === attempt && !step.mayHaveLostRace,
    );
  }

  throwIfUnhandledInside(attempt: OuterAttempt): void {
    for (const [step, error] of this.#unhandled) if (step.outer === attempt) throw error;
  }

  forgetUnhandledInside(attempt: OuterAttempt): void {
    for (const step of this.#unhandled.keys())
      if (step.outer === attempt) this.#unhandled.delete(step);
  }

  /**
   * Lets the attempts whose functions have returned end without their failed inner steps, if those may have lost a
   * race. Like the handler, an outer step waits for a running attempt, but not for retries.
   */
  releaseLeftBehind(): void {
    for (const step of this.#steps) this.#releaseIfLeftBehind(step);
  }

  #releaseIfLeftBehind(step: OpenStep): void {
    const { outer, name } = step;
    if (!outer?.hasReturned || !step.mayHaveLostRace) return;
    const wasWaitedFor = step.release();
    if (!wasWaitedFor) return;
    const { client, queue, id } = this.#init;
    client.context.log.warn(
      "a step ends without a failed step inside it, because that lost a race or its function was not awaited, as in forEach(async …)",
      { queue: queue.name, id, step: outer.step.name, name },
    );
  }
}
