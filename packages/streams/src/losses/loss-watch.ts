import type { Clock } from "@mosaik/primitives";
import type {
  ProblemDefinition,
  ProblemFacts,
  ProblemReporter,
  ServiceContext,
} from "@mosaik/transport";
import { whileRecent } from "@mosaik/transport/internal";

/** Reports a problem until a while after the last loss. A value that arrives proves nothing, because only some may be lost. */
export class LossWatch<Facts extends ProblemFacts = ProblemFacts> implements Disposable {
  readonly #clock: Clock;
  readonly #problems: ProblemReporter;
  readonly #problem: ProblemDefinition<Facts>;
  readonly #report: () => void;
  /** Every value may be lost, so the problem is renewed at most once a millisecond. */
  #nextReportMs = Number.NEGATIVE_INFINITY;

  constructor(
    { clock, diagnostics }: ServiceContext,
    problem: ProblemDefinition<Facts>,
    facts: Facts,
    message: string,
  ) {
    this.#clock = clock;
    this.#problems = diagnostics.problems();
    this.#problem = problem;
    this.#report = () => this.#problems.set(problem, facts, message, undefined, whileRecent);
  }

  get isReporting(): boolean {
    return this.#problems.has(this.#problem);
  }

  record(): void {
    const nowMs = this.#clock.monotonic();
    if (nowMs < this.#nextReportMs) return;
    this.#nextReportMs = nowMs + 1;
    this.#report();
  }

  [Symbol.dispose](): void {
    // Buffered values can still be read after the end.
    this.#nextReportMs = Number.POSITIVE_INFINITY;
    this.#problems[Symbol.dispose]();
  }
}
