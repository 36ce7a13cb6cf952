import { type ErrorCode, MosaikError } from "@mosaik/primitives";
import type { MosaikErrorInit } from "@mosaik/primitives/internal";

export { Exit, exitCodes, Interrupted } from "./exit.ts";

/** A failure of the command line itself. */
export class CliError extends MosaikError {
  override readonly name: string = "CliError";
  /** Advice that is more specific than the hint of the code. */
  readonly hint: string | undefined;

  constructor(code: ErrorCode, message: string, init: MosaikErrorInit & { hint?: string } = {}) {
    super(code, message, init);
    this.hint = init.hint;
  }
}

/** The message of whatever was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The code of a failed system call, such as `ENOENT`, or else the error as text. */
export function systemCodeOf(error: unknown): string {
  return String(error instanceof Error && "code" in error ? error.code : error);
}

/** The error for a file that cannot be created. */
export function unwritable(file: string, reason: string, cause?: unknown): CliError {
  const isTaken = reason.includes("already exists");
  return new CliError("FILE_ERROR", `${file} cannot be written: ${reason}`, {
    cause,
    ...(isTaken && { hint: "choose another file name, or move that file away" }),
  });
}

/** The end of the time that `--timeout` allows. */
export class OutOfTime extends CliError {
  readonly limitMs: number;

  /** @param awaited - what the command was waiting for, if that is known. */
  constructor(limitMs: number, awaited?: string) {
    const what = awaited === undefined ? "not finished" : `still waiting for ${awaited}`;
    const hint = `allow more time: --timeout ${Math.max(30, Math.ceil((3 * limitMs) / 1_000))}s`;
    super("TIMEOUT", `${what} after ${limitMs / 1_000} s`, { hint });
    this.limitMs = limitMs;
  }
}

/** Adds to the error of `--timeout` what the command was waiting for. Other errors are returned as they are. */
export function whileWaiting(error: unknown, awaited: string): unknown {
  return error instanceof OutOfTime ? new OutOfTime(error.limitMs, awaited) : error;
}
