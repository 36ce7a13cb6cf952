import type { ProcedureContext } from "../procedure.ts";

type Run<Input, Output> = (input: Input, context: ProcedureContext) => Promise<Output>;

/**
 * Lets the calls about one queue run one after the other. A call lists failed jobs and then changes them. If two calls
 * had the same list, the slower one would retry the jobs that have meanwhile run and failed again.
 */
export function inTurns<Input extends { readonly queue: string }, Output>(
  run: Run<Input, Output>,
): Run<Input, Output> {
  const lastCalls = new Map<string, Promise<unknown>>();
  return async (input, context) => {
    const key = `${context.node.network} ${input.queue}`;
    const start = (): Promise<Output> => run(input, context);
    // Each call has a time limit, so none waits for ever.
    const call = lastCalls.get(key)?.then(start, start) ?? start();
    lastCalls.set(key, call);
    try {
      return await call;
    } finally {
      if (lastCalls.get(key) === call) lastCalls.delete(key);
    }
  };
}
