import { createInterface } from "node:readline/promises";
import type { Environment } from "../environment.ts";
import { CliError, Interrupted } from "../errors.ts";
import { wrapText } from "./wrap.ts";

/**
 * Asks for a confirmation on the terminal.
 *
 * @throws `USAGE` if the answer is not yes, or without a terminal.
 */
export async function confirm(
  environment: Environment,
  options: { readonly yes?: true | undefined },
  question: string,
): Promise<void> {
  if (options.yes) return;
  if (environment.stdin.isTTY !== true || environment.stderr.isTTY !== true) {
    throw new CliError("USAGE", "a confirmation is needed, but there is no terminal", {
      hint: "add --yes to confirm in advance",
    });
  }
  const terminal = createInterface({ input: environment.stdin, output: environment.stderr });
  const interrupt = new AbortController();
  const signal = AbortSignal.any([environment.signal, interrupt.signal]);
  // While the prompt is open, Ctrl-C arrives as a key instead of a signal.
  terminal.once("SIGINT", () => interrupt.abort(new Interrupted("SIGINT", 130)));
  // The answer needs room on the last line.
  const columns = (environment.stderr.columns || Number.POSITIVE_INFINITY) - " yes".length;
  const prompt = wrapText(`${question} [y/N]`, columns).join("\n");
  try {
    const answer = await terminal.question(`${prompt} `, { signal });
    if (/^y(es)?$/i.test(answer.trim())) return;
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    terminal.close();
  }
  throw new CliError("USAGE", "not confirmed", { hint: "add --yes to confirm in advance" });
}
