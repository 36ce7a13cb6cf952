import { MosaikError } from "@mosaik/primitives";
import { PermanentError } from "../failure.ts";
import { decodeJobId } from "../queue/job-format.ts";
import type { Report } from "../queue/operations/completing.ts";
import { type Leftovers, tookNoSignalMessage } from "../workflow/operations/leftovers.ts";
import type { WorkerEvent } from "./worker-api.ts";

/** A report that the data nodes have not confirmed, with the number of the worker that was given the run. */
export interface PendingReport {
  readonly worker: number;
  readonly report: Report;
  readonly attempt: number;
  /** The number of requests that have carried it. */
  sends: number;
}

/** The event that ends a run whose handler has returned, now that the data nodes have answered its report. */
export function answeredEvent(
  pending: PendingReport,
  isRefused: boolean,
  leftovers: readonly Leftovers[],
): WorkerEvent {
  const { report, attempt, sends } = pending;
  if (!isRefused) {
    const id = decodeJobId(report.id);
    if (!leftovers.some((left) => left.isDeadLetter && left.id === report.id))
      return { kind: "completed", id, attempt };
    const error = new PermanentError(tookNoSignalMessage);
    return { kind: "failed", id, attempt, error, retryInMs: undefined };
  }
  // An earlier request whose answer was lost may have completed the job.
  if (sends > 1) return unconfirmedEvent(pending);
  const message =
    "the run had lost its job when its handler returned, so its result was not stored";
  return abortedEvent(pending, new MosaikError("LEASE_LOST", message));
}

/** The event that ends a run whose handler has returned, if the worker will never learn whether that was stored. */
export function unconfirmedEvent(pending: PendingReport, cause?: unknown): WorkerEvent {
  const message =
    "the handler has returned, but the data nodes have not confirmed that its result is stored, so the job may run again";
  return abortedEvent(pending, new MosaikError("UNKNOWN_OUTCOME", message, { cause }));
}

function abortedEvent({ report, attempt }: PendingReport, reason: MosaikError): WorkerEvent {
  return { kind: "aborted", id: decodeJobId(report.id), attempt, reason };
}
