import type { Clock } from "@mosaik/primitives";
import { inspectable } from "@mosaik/primitives/internal";
import { defineProblem, type ProblemReporter, whileRecent } from "./problem.ts";

/** How long a handler has to fail without a success before it is reported. A shorter outage needs no operator. */
const reportAfterMs = 30_000;

/** What a handler works on. */
type HandlerFacts = {
  /** A phrase for the title, such as `the function checkout` or `the consumer group alerts of quotes`. */
  readonly subject: string;
  /** The name of its queue, if it has one. */
  readonly queue?: string;
};

export const HandlerFailing = defineProblem<HandlerFacts>("handler.failing", {
  severity: "warning",
  title: ({ subject }, node) => `${node} keeps failing in ${subject}`,
  remedy: "read the errors in the log of the node, and fix what its handler depends on",
  queue: ({ queue }) => queue,
});

/** What a {@link FailureWatch} needs. */
export interface FailureWatchInit {
  readonly clock: Clock;
  readonly problems: ProblemReporter;
  readonly facts: HandlerFacts;
  /** The number of consecutive failures from which the handler may be reported. */
  readonly threshold: number;
  /** A clause that is added to the remedy for this kind of handler. */
  readonly advice?: string;
}

/**
 * Reports a handler of this process that keeps failing. It does not ask a circuit breaker, because
 * those mostly live in other processes, and are closed by the successes of other handlers.
 *
 * 1. A failure raises the problem if the threshold is reached, and the first failure since the last
 *    success is 30 seconds old.
 * 2. The problem ends with a success, or five minutes after the last failure. A handler that gets no
 *    more work cannot show that it has recovered.
 */
export class FailureWatch implements Disposable {
  readonly #init: FailureWatchInit;
  readonly #problem: typeof HandlerFailing;
  #failures = 0;
  #firstFailureMs = 0;
  #isDisposed = false;

  constructor(init: FailureWatchInit) {
    this.#init = init;
    const remedy = HandlerFailing.remedy + (init.advice === undefined ? "" : `; ${init.advice}`);
    this.#problem = { ...HandlerFailing, remedy };
  }

  succeed(): void {
    if (this.#failures === 0) return;
    this.#failures = 0;
    this.#init.problems.clear(this.#problem, this.#init.facts);
  }

  /** Records the first failure of a call, job, step or item. */
  fail(error: unknown): void {
    if (this.#failures++ === 0) this.#firstFailureMs = this.#init.clock.monotonic();
    this.failAgain(error);
  }

  /** Records a failed retry. It shows that the failures go on, but one bad input must not reach the threshold. */
  failAgain(error: unknown): void {
    const { clock, problems, facts, threshold } = this.#init;
    if (this.#isDisposed || this.#failures < threshold) return;
    if (clock.monotonic() - this.#firstFailureMs < reportAfterMs) return;
    const message = `the handler of ${facts.subject} keeps failing, most recently with ${kindOf(error)}`;
    problems.set(this.#problem, facts, message, { error: inspectable(error) }, whileRecent);
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#init.problems.clear(this.#problem, this.#init.facts);
  }
}

/** The name and code of an error. Its message may hold application data, which readers of the diagnostics must not see. */
function kindOf(error: unknown): string {
  try {
    if (!(error instanceof Error)) return "a value that is not an Error";
    const code = "code" in error ? error.code : undefined;
    const hasCode = typeof code === "string" || typeof code === "number";
    return hasCode ? `${error.name} (${code})` : String(error.name);
  } catch {
    return "an error that cannot be read"; // a getter has thrown
  }
}
