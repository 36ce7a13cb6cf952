import { MosaikError } from "@mosaik/primitives";
import { invariant, layout } from "@mosaik/primitives/internal";
import { defineWrite, type WriteOperation } from "../../../engine/operation.ts";
import { findSentSignal, needsToSignal } from "../../queue/operations/records/duplicates.ts";
import { type SentSignal, signalFields } from "../../queue/operations/records/fields.ts";
import {
  hasEnded,
  isCompensating,
  type JobRecord,
} from "../../queue/operations/records/job-record.ts";
import { otherSignalWarning } from "../../queue/operations/records/signal-warning.ts";
import {
  checkIdOwner,
  enqueue,
  type NewJob,
  newJobLayout,
} from "../../queue/operations/transitions/adding.ts";
import { change } from "../../queue/operations/transitions/change.ts";
import { keepNextJob } from "./leftovers.ts";
import { stepWriterOf } from "./workflow-extension.ts";

/** Signals the unfinished job with the id of `job`, and adds `job` first if there is none. A duplicate does neither. */
export const signalOrAddJob: WriteOperation<
  { readonly job: NewJob } & SentSignal,
  { readonly isNew: boolean; readonly version: number; readonly hasOtherValue: boolean }
> = defineWrite({
  name: "queue.signal-or-add",
  keysOf: ({ job }) => [job.id],
  countAdded: () => 1,
  needs: (sent, { collection }) => needsToSignal(sent, collection),
  input: layout.struct({ job: newJobLayout, ...signalFields }),
  output: layout.struct({ isNew: layout.flag, version: layout.uint64, hasOtherValue: layout.flag }),
  warning: (sent, { hasOtherValue }) =>
    hasOtherValue ? otherSignalWarning(sent.job.id, sent) : undefined,
  run: (table, { job, ...sent }, context, collection) =>
    change(table, context, (queue) => {
      const original = findSentSignal(table, context, job.id, sent);
      if (original !== undefined) return { isNew: false, ...original };
      const existing = queue.job(job.id);
      if (existing !== undefined) checkCanReceive(existing);
      const isNew = existing === undefined || hasEnded(existing.state);
      if (isNew) checkIdOwner(job, collection, context);
      // A replacement is never a duplicate, so the signal has a job to go to even within the duplicate window.
      if (isNew) enqueue(queue, { ...job, replace: true });
      const isSent = stepWriterOf(queue).signal(job.id, sent, true);
      invariant(isSent, "an unfinished job that is not compensating accepts signals");
      keepNextJob(queue, job);
      return { isNew, version: context.version, hasOtherValue: false };
    }),
});

/** @throws `REJECTED` if a job can neither receive a signal nor make way for a job that can. */
function checkCanReceive(job: JobRecord): void {
  if (job.state === "failed") {
    const message =
      "the job is a dead letter, whose steps and signals a new job would delete, so the signal was not sent; " +
      "retry or remove the job first";
    throw new MosaikError("REJECTED", message, { data: { reason: "failed" } });
  }
  if (isCompensating(job)) {
    const message =
      "the job is undoing its steps, so the signal was not sent; try again when the job has ended";
    throw new MosaikError("REJECTED", message, { data: { reason: "compensating" } });
  }
}
