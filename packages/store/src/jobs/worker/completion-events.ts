import { MosaikError, PermanentError } from "@mosaik/primitives";
import { tookNoSignalText } from "../../engine/stored-texts.ts";
import { decodeJobId } from "../queue/job-format.ts";
import type { Report } from "../queue/operations/transitions/completing.ts";
import type { Leftovers } from "../workflow/operations/leftovers.ts";
import type { PendingReport } from "./pending-reports.ts";
import type { WorkerEvent } from "./worker-api.ts";

/** Whether the event that ends a run waits until the data nodes have answered this report. */
export function isOutcome({ kind }: Report): boolean {
  return kind === "completed" || kind === "failed";
}

/** The event that ends a run whose handler has returned or failed, now that the data nodes have answered its report. */
export function answeredEvent(
  pending: PendingReport,
  isRefused: boolean,
  leftovers: readonly Leftovers[],
): WorkerEvent {
  const { report, attempt, value, thrown, sends } = pending;
  if (!isRefused) {
    const id = decodeJobId(report.id);
    if (report.kind === "failed") {
      const retryInMs = report.retryInMs ?? undefined;
      return { kind: "failed", id, value, attempt, error: thrown, retryInMs };
    }
    if (!leftovers.some((left) => left.isDeadLetter && left.id === report.id))
      return { kind: "completed", id, value, attempt };
    const error = new PermanentError(tookNoSignalText);
    return { kind: "failed", id, value, attempt, error, retryInMs: undefined };
  }
  // An earlier request whose answer was lost may have stored the outcome.
  if (sends > 1) return unconfirmedEvent(pending);
  if (report.kind === "failed") {
    const message = "the run had lost its job when it failed, so its failure was not stored";
    return abortedEvent(pending, new MosaikError("LEASE_LOST", message, { cause: thrown }));
  }
  const message =
    "the run had lost its job when its handler returned, so its result was not stored";
  return abortedEvent(pending, new MosaikError("LEASE_LOST", message));
}

/** The event that ends a run whose handler has returned or failed, if the worker will never learn whether that was stored. */
export function unconfirmedEvent(pending: PendingReport, cause?: unknown): WorkerEvent {
  if (pending.report.kind === "failed") {
    const message = "the run has failed, but the data nodes have not confirmed that this is stored";
    const reason = new MosaikError("UNKNOWN_OUTCOME", message, { cause: pending.thrown });
    return abortedEvent(pending, reason);
  }
  const message =
    "the handler has returned, but the data nodes have not confirmed that its result is stored, so the job may run again";
  return abortedEvent(pending, new MosaikError("UNKNOWN_OUTCOME", message, { cause }));
}

function abortedEvent({ report, value, attempt }: PendingReport, reason: MosaikError): WorkerEvent {
  return { kind: "aborted", id: decodeJobId(report.id), value, attempt, reason };
}
