import { createInterface } from "node:readline";
import type { Environment } from "../environment.ts";

/** Yields the lines of standard input. An interruption of the command also ends the wait for the next line. */
export async function* readLines({ stdin, signal }: Environment): AsyncGenerator<string> {
  yield* createInterface({ input: stdin, signal });
  signal.throwIfAborted();
}
