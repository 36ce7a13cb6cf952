import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";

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

/** Parses JSON that the user has typed. @throws `USAGE`. */
export function parseJson(given: string): unknown {
  try {
    return JSON.parse(given);
  } catch (cause) {
    const hint = `JSON strings need quotes: '"${given.slice(0, 16)}"'`;
    throw new CliError("USAGE", `'${given}' is not JSON`, { cause, hint });
  }
}
