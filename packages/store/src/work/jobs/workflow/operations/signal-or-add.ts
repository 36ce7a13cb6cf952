import { MosaikError } from "@mosaik/primitives";
import { invariant, layout } from "@mosaik/primitives/internal";
import { defineWrite, type WriteOperation } from "../../../../engine/operation.ts";
import { checkIdOwner, enqueue, type NewJob, newJobLayout } from "../../queue/operations/adding.ts";
import { change } from "../../queue/operations/change.ts";
import { type SentSignal, signalFields } from "../../queue/operations/fields.ts";
import { hasEnded, isCompensating, type JobRecord } from "../../queue/operations/job-record.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import { noValue } from "../../queue/operations/queue-keys.ts";
import { readUnreceived, type StepRecord } from "./step-layout.ts";
import { stepLogsOf } from "./workflow-extension.ts";

/** Signals the unfinished job with the id of `job`, and adds `job` first if there is none. */
export const signalOrAddJob: WriteOperation<
  { readonly job: NewJob } & SentSignal,
  { readonly isNew: boolean; readonly version: number }
> = defineWrite({
  name: "queue.signal-or-add",
  countAdded: () => 1,
  needs: "manage",
  input: layout.struct({ job: newJobLayout, ...signalFields }),
  output: layout.struct({ isNew: layout.flag, version: layout.uint64 }),
  run: (table, { job, signal, value, isValidated }, context, collection) =>
    change(table, context, (queue) => {
      const existing = queue.job(job.id);
      if (existing !== undefined) checkCanReceive(existing);
      const isNew = existing === undefined || hasEnded(existing.state);
      if (isNew) {
        checkIdOwner(job, collection, context);
        // They came too late for the job that has completed, and their senders were told that a job would get them.
        const unreceived = existing?.state === "completed" ? readUnreceived(table, existing) : [];
        // A replacement is never a duplicate, so the signal has a job to go to even within the duplicate window.
        enqueue(queue, { ...job, replace: true });
        for (const { signals, output, isVerified } of latestThatFit(unreceived, value))
          stepLogsOf(queue).signal(job.id, signals[0] ?? "", output ?? noValue, isVerified);
      }
      const isSent = stepLogsOf(queue).signal(job.id, signal, value, isValidated);
      invariant(isSent, "an unfinished job that is not compensating accepts signals");
      return { isNew, version: context.version };
    }),
});

/** The latest signals that leave room for one more. The others were reported as unreceived when their job completed. */
function latestThatFit(signals: readonly StepRecord[], value: Uint8Array): StepRecord[] {
  const latest = signals.slice(1 - queueLimits.keptSignals);
  let bytes = value.byteLength;
  const lastLeftOut = latest.findLastIndex(({ output }) => {
    // The name of a signal and the key of its record count too.
    bytes += (output?.byteLength ?? 0) + 2 * queueLimits.stepNameLength;
    return bytes > queueLimits.stepLogBytes;
  });
  return latest.slice(lastLeftOut + 1);
}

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
  if (job.successorIn > 0) {
    const message =
      "the job is about to be replaced, so the signal was not sent; try again when its replacement has taken over";
    throw new MosaikError("REJECTED", message, { data: { reason: "replaced" } });
  }
}
