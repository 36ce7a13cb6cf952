import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { decodeInput, readVariable } from "@mosaik/primitives/internal";
import { looksLikeSecret, parseSecretKey } from "@mosaik/transport/internal";
import type { Environment } from "../environment.ts";
import { CliError, messageOf, systemCodeOf } from "../errors.ts";
import { readInput } from "./input.ts";

/** Where to read a secret from. */
export interface SecretPlace {
  readonly text?: string | undefined;
  /** A path, or `-` for standard input. */
  readonly file?: string | undefined;
  /** The name of an environment variable. */
  readonly env?: string | undefined;
}

/**
 * Reads a secret and trims it. `undefined` if no place is given.
 *
 * @throws `FILE_ERROR` or `USAGE`. The errors do not contain the secret.
 */
export async function readSecret(
  environment: Environment,
  place: SecretPlace,
): Promise<string | undefined> {
  const { text, file, env } = place;
  if (text !== undefined) return notEmpty(text, "the option");
  if (file === "-") return notEmpty(await readInput(environment), "standard input");
  if (file !== undefined) return notEmpty(readText(environment, file), file);
  if (env === undefined) return undefined;
  if (looksLikeSecret(env)) throw misplacedSecret("the name of a variable");
  return notEmpty(readVariable(environment.env, env) ?? "", `the variable ${env}`);
}

/**
 * Reads a text file, relative to the working directory.
 *
 * @throws `FILE_ERROR`, also if the file is not UTF-8.
 */
export function readText(environment: Environment, file: string): string {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(resolve(environment.cwd, file));
  } catch (cause) {
    if (looksLikeSecret(file)) throw misplacedSecret("the path of a file");
    throw new CliError("FILE_ERROR", `${file} cannot be read: ${systemCodeOf(cause)}`, { cause });
  }
  try {
    return decodeInput(bytes, `the file ${file}`);
  } catch (cause) {
    throw new CliError("FILE_ERROR", messageOf(cause), {
      cause,
      hint: "in Windows PowerShell, write files with Set-Content -Encoding utf8",
    });
  }
}

/**
 * Explains why a module could not be imported, if its encoding is the reason. Node.js reports that as a syntax error.
 *
 * @throws `FILE_ERROR` if the module is not UTF-8.
 */
export function checkModuleEncoding(environment: Environment, file: string, error: unknown): void {
  if (error instanceof SyntaxError) readText(environment, file);
}

function misplacedSecret(expected: string): CliError {
  return new CliError("USAGE", `expected ${expected}, but got what seems to be a secret`);
}

function notEmpty(text: string, where: string): string {
  const trimmed = text.trim();
  if (trimmed !== "") return trimmed;
  throw new CliError("USAGE", `${where} is empty: expected a secret`);
}

/**
 * Reads a node's secret key of 32 bytes from a file written by `keygen`.
 *
 * @throws `FILE_ERROR` or `USAGE`. The errors do not contain the key.
 */
export function readSecretKey(environment: Environment, file: string): Uint8Array {
  return checkSecretKey(readText(environment, file), file);
}

/** Like {@link readSecretKey}, but `-` stands for standard input. */
export async function readPipedSecretKey(
  environment: Environment,
  file: string,
): Promise<Uint8Array> {
  if (file !== "-") return readSecretKey(environment, file);
  return checkSecretKey(await readInput(environment), "standard input");
}

function checkSecretKey(text: string, source: string): Uint8Array {
  const key = parseSecretKey(text);
  if (key !== undefined) return key;
  throw new CliError("USAGE", `${source} is not a node key: expected 32 bytes in hex or base64`);
}
