import { defineProblem, type ProblemReporter } from "@mosaik/transport";
import { whileRecent } from "@mosaik/transport/internal";
import type { FunctionsEnvironment } from "../config.ts";
import type { AnyFunction, FunctionId } from "../define-function.ts";
import { handlerOffer } from "./known-handlers.ts";

/** How many calls have to fail, and over how many milliseconds. A handler that only restarts needs no operator. */
const failuresMin = 3;
const reportAfterMs = 10_000;

type FunctionFacts = { readonly function: string; readonly version: number };

export const NoHandler = defineProblem<FunctionFacts>("function.no-handler", {
  severity: "error",
  title: (facts) => `The function ${facts.function} has no handler`,
  remedy: "start a node that serves it, with the same name and version as its callers",
});

/** The calls of one function that have failed since it last had a handler. */
interface Failures {
  readonly facts: FunctionFacts;
  readonly count: number;
  /** In monotonic time. */
  readonly firstAt: number;
  readonly lastAt: number;
}

/** Reports the functions whose calls keep failing because no node serves them. Only a caller can know that. */
export class UnservedCalls {
  readonly #environment: FunctionsEnvironment;
  readonly #problems: ProblemReporter;
  readonly #failures = new Map<FunctionId, Failures>();

  constructor(environment: FunctionsEnvironment) {
    this.#environment = environment;
    this.#problems = environment.context.diagnostics.problems();
  }

  /** Records that a call has waited in vain for any handler. */
  fail({ id, name, version }: AnyFunction): void {
    const now = this.#environment.context.clock.monotonic();
    // A function that nobody calls any more needs no handler.
    for (const [each, { lastAt }] of this.#failures) {
      if (now - lastAt >= whileRecent.ttlMs) this.#forget(each);
    }
    const before = this.#failures.get(id);
    const facts = { function: name, version };
    const count = (before?.count ?? 0) + 1;
    const firstAt = before?.firstAt ?? now;
    this.#failures.set(id, { facts, count, firstAt, lastAt: now });
    if (count < failuresMin || now - firstAt < reportAfterMs) return;
    const message = `calls of "${name}" keep failing, because no node serves its version ${version}`;
    this.#problems.set(NoHandler, facts, message, undefined, whileRecent);
  }

  /** Ends the problems of the functions that have got a handler. Call it when the catalog has changed. */
  review(): void {
    for (const id of this.#failures.keys()) {
      const handlers = this.#environment.discovery.catalog.value.offering(handlerOffer, id);
      if (handlers.length > 0) this.#forget(id);
    }
  }

  /** Ends the problem of a function, because a call has found a handler. */
  served(id: FunctionId): void {
    if (this.#failures.size > 0) this.#forget(id);
  }

  close(): void {
    this.#failures.clear();
    this.#problems[Symbol.dispose]();
  }

  #forget(id: FunctionId): void {
    const failures = this.#failures.get(id);
    if (failures === undefined) return;
    this.#failures.delete(id);
    this.#problems.clear(NoHandler, failures.facts);
  }
}
