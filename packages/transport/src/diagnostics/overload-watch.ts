import type { Clock } from "@mosaik/primitives";
import { defineProblem, type ProblemReporter } from "./problem.ts";

/** An overload is over after this long without a refusal. */
const calmMs = 10_000;

/** How long an overload lasts before it is reported. A spike needs no operator. */
const reportAfterMs = 60_000;

export const Overloaded = defineProblem<{ subject: string }>("overload.lasting", {
  severity: "warning",
  title: ({ subject }) => `The ${subject} is overloaded`,
  remedy: "add capacity, make its work cheaper, or let its callers send less",
});

/** Reports a function or group that has refused requests in every ten seconds of a minute. */
export class OverloadWatch implements Disposable {
  readonly #clock: Clock;
  readonly #problems: ProblemReporter;
  readonly #subject: string;
  #firstRefusalMs = 0;
  #lastRefusalMs = Number.NEGATIVE_INFINITY;

  /** @param subject - A phrase for the title, such as `function checkout`. */
  constructor(clock: Clock, problems: ProblemReporter, subject: string) {
    this.#clock = clock;
    this.#problems = problems;
    this.#subject = subject;
  }

  /** Records that a request was refused for lack of capacity. */
  refuse(): void {
    const nowMs = this.#clock.monotonic();
    if (nowMs - this.#lastRefusalMs >= calmMs) this.#firstRefusalMs = nowMs;
    this.#lastRefusalMs = nowMs;
    if (nowMs - this.#firstRefusalMs < reportAfterMs) return;
    const subject = this.#subject;
    const message = `the ${subject} has been refusing requests for a minute, because it gets more than it can handle`;
    this.#problems.set(Overloaded, { subject }, message, undefined, { ttlMs: calmMs });
  }

  [Symbol.dispose](): void {
    this.#lastRefusalMs = Number.NEGATIVE_INFINITY;
    this.#problems.clear(Overloaded, { subject: this.#subject });
  }
}
