import type { LogFacts } from "@mosaik/primitives";
import { renewals, reviewIntervalMs } from "../config.ts";
import type { ProblemReporter } from "../diagnostics/problem.ts";
import { RuleFailing } from "../problems.ts";

/** An answer, with the reading of {@link RenewalWatch.awakeMs} when its rule was last asked. */
interface Renewed {
  readonly latest: { readonly awakeMs: number };
}

/** Tells which answers of a node's rules are still in use, and reports a problem while any of those cannot be renewed. */
export class RenewalWatch {
  readonly #problems: ProblemReporter | undefined;
  readonly #failing = new Set<Renewed>();
  #awakeMs = 0;
  /** Skipped time counts against an answer only after a review has had the chance to renew it. */
  #justSkippedMs = 0;

  constructor(problems: ProblemReporter | undefined) {
    this.#problems = problems;
  }

  /** A time that passes only with the periodic reviews, so that a paused process does not take its answers for unused. */
  get awakeMs(): number {
    return this.#awakeMs;
  }

  /** True if an answer that was asked for at this reading of {@link awakeMs} has missed its renewal. */
  hasLapsed(askedAtMs: number): boolean {
    return this.#awakeMs - this.#justSkippedMs - askedAtMs >= renewals.lapseMs;
  }

  failed(answer: Renewed, facts: LogFacts): void {
    this.#failing.add(answer);
    const message =
      "a rule about peers throws or does not answer, so new peers are refused, and the others depend on its last answers";
    this.#problems?.set(RuleFailing, {}, message, facts);
  }

  answered(answer: Renewed): void {
    this.#remove(answer);
  }

  /** Call this with each periodic review. */
  tick(skippedMs = 0): void {
    this.#justSkippedMs = skippedMs;
    this.#awakeMs += reviewIntervalMs + skippedMs;
    for (const answer of this.#failing) {
      if (this.hasLapsed(answer.latest.awakeMs)) this.#remove(answer);
    }
  }

  #remove(answer: Renewed): void {
    if (this.#failing.delete(answer) && this.#failing.size === 0)
      this.#problems?.clear(RuleFailing);
  }
}
