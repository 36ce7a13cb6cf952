import { isMosaikError, MosaikError } from "@mosaik/primitives";

/** What the application has passed to `send()` or `sendMany()`. The errors of the call have it in their `data`. */
export type SendInput = { readonly item: unknown } | { readonly items: readonly unknown[] };

/** The error of a call that has queued only its first `sent` items, by default none. */
export function notSentError(
  code: "CLOSED" | "OVERLOADED",
  reason: string,
  input: SendInput,
  sent = 0,
): MosaikError {
  if ("item" in input)
    return new MosaikError(code, `${reason}; the item was not sent`, { data: input });
  const outcome =
    sent === 0
      ? "no item was sent"
      : `only the first ${sent} of ${input.items.length} items were sent`;
  return new MosaikError(code, `${reason}; ${outcome}`, { data: { ...input, sent } });
}

/**
 * The error of a list whose signal has aborted after a first part. Other calls may share the signal's reason,
 * so that cannot carry the count.
 */
export function abortedError(items: readonly unknown[], sent: number, cause: unknown): MosaikError {
  const message = `the signal has aborted; only the first ${sent} of ${items.length} items were sent`;
  return new MosaikError("ABORTED", message, { cause, data: { items, sent } });
}

/** The error of a call that can no longer wait until its items are handled. */
export function withdrawnError(reason: string, input: SendInput): MosaikError {
  const outcome =
    "item" in input
      ? "the item may or may not have been handled, so send it again"
      : "the items may or may not have been handled, so send all of them again";
  return new MosaikError("CLOSED", `${reason}; ${outcome}`, { data: input });
}

/** Adds the index of a list's item to the error with which that item was refused. */
export function refusedAt(index: number, error: unknown): unknown {
  if (!isMosaikError(error)) return error;
  const { code, detail, cause, data } = error;
  const message = `no item was sent, because the item at index ${index} was refused: ${error.message}`;
  return new MosaikError(code, message, { detail, cause, data: { ...data, index, sent: 0 } });
}
