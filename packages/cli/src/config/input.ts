import { on } from "node:events";
import { isMosaikError } from "@mosaik/primitives";
import { decodeInput } from "@mosaik/primitives/internal";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { GrowingBytes, type RawLine, splitLines } from "./split-lines.ts";

/**
 * The most bytes of a line or a value on standard input. The largest value has 4 MiB, and printing it can turn each of
 * its bytes into an escape of six.
 */
const inputBytesMax = 32 * 2 ** 20;

/** The refusal of a line of standard input. */
export class RefusedLine extends CliError {
  /** Adds what the command had done by then, such as `3 items were sent before it`. */
  after(done: string): CliError {
    const { code, message, detail, data, hint } = this;
    const init = { cause: this, detail, data, ...(hint !== undefined && { hint }) };
    return new CliError(code, `${message} (${done})`, init);
  }
}

/** Names the line that has caused an error. Interruptions and bugs are returned as they are. */
export function inLine(number: number, error: unknown): unknown {
  if (error instanceof RangeError)
    return new RefusedLine("USAGE", `line ${number}: ${error.message}`, { cause: error });
  if (!isMosaikError(error)) return error;
  const { code, message, detail, data } = error;
  const hint = error instanceof CliError ? error.hint : undefined;
  const init = { cause: error, detail, data, ...(hint !== undefined && { hint }) };
  return new RefusedLine(code, `line ${number}: ${message}`, init);
}

/** What a line of standard input stands for. */
export interface ParsedLine<Value> {
  readonly number: number;
  readonly value: Value;
}

/**
 * Parses each line of standard input that has more than white space.
 *
 * @throws {@link RefusedLine} if a line is too long, or `parse` refuses it.
 */
export async function* readRawLines<Value>(
  environment: Environment,
  parse: (line: RawLine) => Value,
): AsyncGenerator<ParsedLine<Value>> {
  const tooLong = (number: number): Error => tooLarge(RefusedLine, `line ${number}`);
  for await (const line of splitLines(chunksOf(environment), inputBytesMax, tooLong)) {
    environment.signal.throwIfAborted();
    if (line.bytes.every(isWhiteSpace)) continue;
    const { number } = line;
    let value: Value;
    try {
      value = parse(line);
    } catch (error) {
      throw inLine(number, error);
    }
    yield { number, value };
  }
}

/** Like {@link readRawLines} for text, which `parse` gets without the white space around it. It must be UTF-8. */
export async function* readLines<Value>(
  environment: Environment,
  parse: (text: string) => Value,
): AsyncGenerator<ParsedLine<Value>> {
  const lines = readRawLines(environment, ({ number, bytes }) => {
    // A line with nothing but a byte order mark is known to be empty only now.
    const text = decodeInput(bytes, "the input").trim();
    return text === "" ? undefined : { number, value: parse(text) };
  });
  for await (const { value } of lines) if (value !== undefined) yield value;
}

/** Reads all bytes of standard input. @throws `TOO_LARGE` as soon as there are too many. */
export async function readBytes(environment: Environment): Promise<Uint8Array> {
  const bytes = new GrowingBytes();
  for await (const chunk of chunksOf(environment)) {
    if (bytes.length + chunk.length > inputBytesMax) throw tooLarge(CliError, "standard input");
    bytes.append(chunk);
  }
  return bytes.take();
}

/** Reads all of standard input as UTF-8, without the white space around it. */
export async function readInput(environment: Environment): Promise<string> {
  return decodeInput(await readBytes(environment), "standard input").trim();
}

/** Returns an argument, or the text of standard input if the argument is `-`. */
export async function readArgument(environment: Environment, given: string): Promise<string> {
  return given === "-" ? readInput(environment) : given;
}

/** Yields standard input as it is needed. An interruption of the command also ends the wait for the next chunk. */
async function* chunksOf({ stdin, signal }: Environment): AsyncGenerator<Uint8Array> {
  if (!stdin.readable) return; // an option has read it already
  try {
    const events = on(stdin, "data", { signal, close: ["end"], highWaterMark: 1 });
    stdin.resume();
    for await (const [chunk] of events)
      yield typeof chunk === "string" ? Buffer.from(chunk) : chunk;
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    stdin.pause(); // or an open pipe would keep the process alive
  }
}

function isWhiteSpace(byte: number): boolean {
  return byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
}

function tooLarge(Failure: typeof CliError, what: string): CliError {
  return new Failure("TOO_LARGE", `${what} has more than ${inputBytesMax / 2 ** 20} MiB`, {
    hint: "check that this is the right input, as no value can be that large",
  });
}
