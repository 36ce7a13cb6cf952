import { type AsyncVariable, createAsyncVariable } from "./async-variable.ts";

/** The variables that {@link outside} clears. A scope adds its own when it is first entered. */
const variables: AsyncVariable<unknown>[] = [];

/** Something that the application's code runs inside of, such as a leadership or the handler of a job. */
export class AmbientScope<Value> {
  /** It is created when it is first needed, because in Node 22 such a variable slows down every promise. */
  #variable: AsyncVariable<Value> | undefined;
  readonly #survivesOutside: boolean;

  /** @param options - {@link outside} leaves the scope, unless `survivesOutside` is true. */
  constructor(options?: { readonly survivesOutside: boolean }) {
    this.#survivesOutside = options?.survivesOutside ?? false;
  }

  /** The value that the calling code runs with, if there is one. */
  get current(): Value | undefined {
    return this.#variable?.getStore();
  }

  /** Calls a function, whose promises and timers inherit the value. Returns what the function returns. */
  run<Result>(value: Value, run: () => Result): Result {
    if (this.#variable === undefined) {
      this.#variable = createAsyncVariable();
      if (!this.#survivesOutside) variables.push(this.#variable);
    }
    return this.#variable.run(value, run);
  }
}

/**
 * Calls a function outside every {@link AmbientScope} that does not survive it, and returns what it returns. Unlike
 * `detached`, it keeps the application's own `AsyncLocalStorage` values and the current span.
 *
 * @example
 * ```ts
 * import { currentLeadership, outside } from "@mosaik/primitives/internal";
 *
 * console.log(outside(() => currentLeadership())); // undefined
 * ```
 */
export function outside<Result>(run: () => Result): Result {
  const entered = variables.find((variable) => variable.getStore() !== undefined);
  return entered === undefined ? run() : entered.run(undefined, () => outside(run));
}
