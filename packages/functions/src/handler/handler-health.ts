import { MosaikError } from "@mosaik/primitives";
import { FailureWatch, OverloadWatch } from "@mosaik/transport/internal";
import type { FunctionsEnvironment } from "../config.ts";
import type { AnyFunction } from "../define-function.ts";

/**
 * Reports the handler of a served function in the status of its node, while it keeps failing or is overloaded.
 *
 * A call is neither a success nor a failure if its caller cancels it before any answer or item, or if it is a
 * subscription that a close ends. A function is overloaded if it refuses calls in every ten seconds of a minute.
 */
export class HandlerHealth implements Disposable {
  readonly #definition: AnyFunction;
  readonly #problems: Disposable;
  readonly #watch: FailureWatch;
  readonly #overload: OverloadWatch;
  /** The `shardBy` key of the last call, if that call has failed. */
  #failedKey: string | undefined;

  constructor({ context, circuit }: FunctionsEnvironment, definition: AnyFunction) {
    const problems = context.diagnostics.problems();
    this.#definition = definition;
    this.#problems = problems;
    this.#watch = new FailureWatch({
      clock: context.clock,
      problems,
      facts: { subject: `the function ${definition.name}` },
      threshold: circuit.failures,
      advice:
        "if its calls time out while they wait for a pool, set maxConcurrent to what the pool completes in two seconds",
    });
    this.#overload = new OverloadWatch(context.clock, problems, `function ${definition.name}`);
  }

  /** The `shardBy` key of an input, if the function has keys. */
  #keyOf(input: unknown): string | undefined {
    try {
      return this.#definition.shardBy?.(input);
    } catch {
      // The caller may have another release of `shardBy`, and the call does not need its key here.
      return undefined;
    }
  }

  succeed(): void {
    this.#failedKey = undefined;
    this.#watch.succeed();
  }

  fail(input: unknown, error: unknown): void {
    const key = this.#keyOf(input);
    // A key that fails again may be a bad input, which would fail on every node.
    if (key !== undefined && key === this.#failedKey) this.#watch.failAgain(error);
    else this.#watch.fail(error);
    this.#failedKey = key;
  }

  timeOut(input: unknown): void {
    this.fail(input, new MosaikError("TIMEOUT", "the handler did not answer before the deadline"));
  }

  /** Records that a call was refused for lack of capacity. */
  refuse(): void {
    this.#overload.refuse();
  }

  [Symbol.dispose](): void {
    this.#overload[Symbol.dispose]();
    this.#watch[Symbol.dispose]();
    this.#problems[Symbol.dispose]();
  }
}
