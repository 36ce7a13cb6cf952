// Runs modules one after the other in one process, so that their imports are loaded only once, and reports the
// outcome of each. The process ends by itself, unless a module left something open that `closeLeftOpen` cannot close.
import { setImmediate as nextTurn } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { format } from "node:util";
import { closeLeftOpen } from "./left-open.ts";

/** What came of a module. */
export interface Outcome {
  readonly path: string;
  /** `"ran"`, or the stack of the error that it threw. */
  readonly result: string;
  /** The text of its calls of `console.log`. */
  readonly printed: readonly string[];
}

for (const path of process.argv.slice(2)) {
  const printed: string[] = [];
  console.log = (...values) => void printed.push(format(...values));
  const result = await import(pathToFileURL(path).href).finally(closeLeftOpen).then(
    () => "ran",
    (error: unknown) => (error instanceof Error && error.stack) || String(error),
  );
  await nextTurn(); // an example may print in the next turn of the event loop
  process.send?.({ path, result, printed } satisfies Outcome);
}
process.disconnect?.();
