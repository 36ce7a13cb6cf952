import { MosaikError } from "@mosaik/primitives";
import { decodeUnstored } from "../../engine/encoding/value-format.ts";

/** Stands for the result of a handler in a thread, if that result could not be copied to the main thread. */
export class UnsendableResult {
  readonly cause: unknown;

  constructor(cause: unknown) {
    this.cause = cause;
  }
}

/** The error for those who ask for a result that could not be stored. Returns `undefined` for any other output. */
export function unstoredResultError(
  queue: string,
  id: string,
  output: Uint8Array | null,
): MosaikError | undefined {
  const reason = output === null ? undefined : decodeUnstored(output);
  if (reason === undefined) return undefined;
  const message = `the job "${id}" in "${queue}" has completed, but its result could not be stored (its handler should return plain data or nothing): ${reason}`;
  const data = { collection: queue, field: "result", key: id, reason: "not-stored" };
  return new MosaikError("UNREADABLE_VALUE", message, { data });
}
