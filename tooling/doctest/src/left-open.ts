// An example shows what a server would write, so it does not close its nodes. They are closed for it here.
import { Server } from "node:net";

const values: Partial<Disposable & AsyncDisposable>[] = [];

/** Remembers the value of a variable at the top level of the running example. */
export function closeLater(value: unknown): void {
  values.push(Object(value));
}

/** Disposes of the remembered values that can be disposed of, the newest first. */
export async function closeLeftOpen(): Promise<void> {
  for (const value of values.splice(0).reverse()) {
    // Disposing of a server fails if it does not listen.
    if (value instanceof Server) value.close();
    else await (value[Symbol.asyncDispose] ?? value[Symbol.dispose])?.call(value);
  }
}
