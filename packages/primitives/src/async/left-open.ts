import type { Logger } from "../telemetry/log.ts";
import { type AsyncVariable, createAsyncVariable } from "./async-variable.ts";

// A worker or a served function belongs to its node, and outlives the leader's function that has opened it. That is
// usually a mistake, but closing it would break the programs that start something for good while they lead.

/** Something that runs until it is closed or its signal aborts. */
interface Resource {
  readonly signal: AbortSignal | undefined;
}

/** What one run of a function has opened. Timers and sockets inherit it, so it loses the set when the run ends. */
interface Scope {
  open: Set<Resource> | undefined;
}

/** It is created when it is first needed, because in Node 22 such a variable slows down every promise. */
let scopes: AsyncVariable<Scope> | undefined;

/** The logs that have got the warning. A function returns in every term, and one line says enough. */
const warned = /* @__PURE__ */ new WeakSet<Logger>();

/**
 * Counts a resource as open for {@link warnIfLeftOpen}, until its signal aborts or the result is disposed of.
 *
 * @param listening - the resource's listener on that signal, which is disposed of with the result.
 */
export function countAsOpen(signal: AbortSignal | undefined, listening: Disposable): Disposable {
  const scope = scopes?.getStore();
  if (scope?.open === undefined) return listening;
  const resource = { signal };
  scope.open.add(resource);
  return {
    [Symbol.dispose]: () => {
      scope.open?.delete(resource);
      listening[Symbol.dispose]();
    },
  };
}

/**
 * Calls the function of a leader, and logs one warning for each log if it returns while something that it has opened is still open.
 *
 * @param title - names the function, as in `the function of lead()`.
 */
export async function warnIfLeftOpen<Result>(
  context: { readonly log: Logger; readonly lifecycle: { readonly isClosing: boolean } },
  title: string,
  run: () => Result | PromiseLike<Result>,
): Promise<Result> {
  scopes ??= createAsyncVariable();
  const open = new Set<Resource>();
  const scope: Scope = { open };
  try {
    const result = await scopes.run(scope, run);
    const count = [...open].filter(({ signal }) => !signal?.aborted).length;
    // A closing node closes all of them.
    if (count > 0 && !context.lifecycle.isClosing && !warned.has(context.log)) {
      warned.add(context.log);
      context.log.warn(
        `${title} has returned while something that it has opened, such as a worker or a served function, is still open. ` +
          "That goes on beside the next leader, or ends now if it has the function's signal. To run it on the leader " +
          "only, wait until the signal aborts, close it, and then return",
        { open: count },
      );
    }
    return result;
  } finally {
    scope.open = undefined;
  }
}
