import { MosaikError } from "@mosaik/primitives";

/** The code cannot tell these errors apart from a `TIMEOUT` that a handler throws, for example that of a call. */
const errors = new WeakSet<object>();

/** The error of a job or a step that has run for longer than its own `timeoutMs`. */
export function timeLimitError(subject: string, timeoutMs: number): MosaikError {
  const message = `${subject} ran for longer than its timeoutMs of ${timeoutMs} ms`;
  const error = new MosaikError("TIMEOUT", message);
  errors.add(error);
  return error;
}

/** Whether a thrown value comes from {@link timeLimitError}. */
export function isTimeLimitError(thrown: unknown): boolean {
  return typeof thrown === "object" && thrown !== null && errors.has(thrown);
}
