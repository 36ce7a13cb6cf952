import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { Environment } from "../environment.ts";

/** Yields the lines of standard input. An interruption of the command also ends the wait for the next line. */
export async function* readLines({ stdin, signal }: Environment): AsyncGenerator<string> {
  yield* createInterface({ input: stdin, signal });
  signal.throwIfAborted();
}

/** Reads all of standard input, without the white space around it. */
export async function readInput({ stdin }: Environment): Promise<string> {
  return (await text(stdin)).trim();
}

/** Returns an argument, or the text of standard input if the argument is `-`. */
export async function readArgument(environment: Environment, given: string): Promise<string> {
  return given === "-" ? readInput(environment) : given;
}
