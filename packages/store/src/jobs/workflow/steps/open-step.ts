import type { Step } from "../step-api.ts";
import type { StepSettings } from "./step-options.ts";

/** A failed attempt is `retried` if the step has attempts left, and `final` otherwise. */
export type AttemptFailure = "retried" | "final";

type AttemptOutcome = "succeeded" | AttemptFailure;

/**
 * How far the step's latest attempt in this run has come. A step that is only replayed stays `idle`.
 *
 * ```text
 * idle ──► running ──► storing ──► attempted
 *             ▲                        │
 *             └────────  retry  ───────┘
 * ```
 */
type StepPhase =
  | { readonly state: "idle" }
  | { readonly state: "running" }
  | { readonly state: "storing"; readonly outcome: AttemptOutcome }
  | { readonly state: "attempted"; readonly outcome: AttemptOutcome };

/** What an inner step knows about the attempt whose function has begun it. */
export interface OuterAttempt {
  readonly step: OpenStep;
  /** Whether that function has returned or thrown. */
  readonly hasReturned: boolean;
}

type OpenStepInit = Pick<OpenStep, "name" | "kind" | "run" | "settings" | "after" | "outer">;

/** A step, from the call of `run.step()` until its promise settles. */
export class OpenStep {
  readonly name: string;
  readonly kind: "step" | "compensation";
  readonly run: (step: Step) => unknown;
  readonly settings: StepSettings;
  /** The sequence of the latest outcome that the handler had received when it began this step. */
  readonly after: number;
  /** The attempt of the enclosing step, or `undefined` if the handler has begun this step directly. */
  readonly outer: OuterAttempt | undefined;
  /** For an inner step, resolves if the outer attempt may end without waiting for it. */
  readonly released: Promise<void> | undefined;
  /** Whether anybody has awaited the step's promise, or called `then` on it. */
  isListenedTo = false;
  /** Whether an attempt without a result may have had an effect that has to be undone. */
  isInDoubt = false;
  #phase: StepPhase = { state: "idle" };
  #release: (() => void) | undefined;

  constructor(init: OpenStepInit) {
    this.name = init.name;
    this.kind = init.kind;
    this.run = init.run;
    this.settings = init.settings;
    this.after = init.after;
    this.outer = init.outer;
    const released = init.outer && Promise.withResolvers<void>();
    this.released = released?.promise;
    this.#release = released?.resolve;
  }

  get isAttempting(): boolean {
    return this.#phase.state === "running" || this.#phase.state === "storing";
  }

  /** The outcome of the latest attempt in this run, once it is known. */
  get outcome(): AttemptOutcome | undefined {
    const phase = this.#phase;
    return phase.state === "storing" || phase.state === "attempted" ? phase.outcome : undefined;
  }

  /**
   * Whether the step looks like the loser of a `Promise.race`, which is safe to leave behind: somebody has listened to
   * it, and its latest attempt has failed without an effect.
   */
  get mayHaveLostRace(): boolean {
    const hasFailed = this.outcome === "retried" || this.outcome === "final";
    return hasFailed && this.isListenedTo && !this.isInDoubt;
  }

  beginAttempt(): void {
    this.#phase = { state: "running" };
  }

  beginStoring(outcome: AttemptOutcome): void {
    this.#phase = { state: "storing", outcome };
  }

  endAttempt(): void {
    const { outcome } = this;
    // There is no outcome if the run has ended, or if the attempt has timed out after its transaction committed.
    this.#phase = outcome === undefined ? { state: "idle" } : { state: "attempted", outcome };
  }

  /** Lets the outer attempt end without this step. Returns false if it was not waiting for this step. */
  release(): boolean {
    if (this.#release === undefined) return false;
    this.#release();
    this.#release = undefined;
    return true;
  }
}
