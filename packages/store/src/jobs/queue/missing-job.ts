import { MosaikError } from "@mosaik/primitives";

/** The `NOT_FOUND` error of a call that needs a job which its queue does not have. */
export function missingJob(queue: string, id: string): MosaikError {
  const message =
    `the queue "${queue}" has no job "${id}". It was never added, it is still in the outbox of a database, ` +
    "it was removed, or it has ended too long ago for the queue's retention";
  return new MosaikError("NOT_FOUND", message, { data: { queue, id } });
}
