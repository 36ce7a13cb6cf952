import { type ErrorCode, MosaikError, type MosaikErrorInit } from "@mosaik/primitives";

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
