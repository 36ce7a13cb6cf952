import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { defineWrite, keyLayout, type WriteOperation } from "../../../engine/operation.ts";
import { type Key, keyAfter, prefixRange, take } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import { noteDiscardedSignals } from "../../queue/operations/records/duplicates.ts";
import { stepNameLayout } from "../../queue/operations/records/fields.ts";
import type { Flow, JobRecord } from "../../queue/operations/records/job-record.ts";
import { hasStepsInEffect } from "../../queue/operations/records/job-record.ts";
import { checkRoom } from "../../queue/operations/transitions/adding.ts";
import { change } from "../../queue/operations/transitions/change.ts";
import { retryJob } from "../../queue/operations/transitions/managing.ts";
import type { QueueWrite } from "../../queue/operations/transitions/queue-write.ts";
import { childrenPrefix } from "./family-layout.ts";
import { type ListedRecord, readStepRecords } from "./step-layout.ts";
import { flowOf } from "./step-writer.ts";
import { familyOf, stepWriterOf } from "./workflow-extension.ts";

/** One write of a restart. The first has an empty `start`. */
export interface Restart {
  readonly id: Key;
  readonly fromStep?: Key | undefined;
  readonly start: Key;
  readonly capacity?: number | undefined;
}

/** The numbers and names of the records that one write has discarded. If more may follow, `next` is the next `start`. */
export interface RestartPage {
  readonly discarded: readonly (readonly [number: number, name: Key])[];
  readonly next?: Key | undefined;
}

/**
 * Discards a batch of the records of a dead letter or a cancelled job, and lets the job wait again after the last batch.
 * Until then the job cannot be retried. Returns `null` for any other job.
 */
export const restartJob: WriteOperation<Restart, RestartPage | null> = defineWrite({
  name: "queue.restart",
  keysOf: ({ id }) => [id],
  needs: "manage",
  allowance: "always",
  input: layout.struct({
    id: keyLayout,
    fromStep: layout.optional(stepNameLayout),
    start: keyLayout,
    capacity: layout.optional(counterLayout),
  }),
  output: layout.nullable(
    layout.struct({
      discarded: layout.list(layout.tuple(counterLayout, keyLayout)),
      next: layout.optional(keyLayout),
    }),
  ),
  run: (table, restart, context) => change(table, context, (queue) => restartSome(queue, restart)),
});

function restartSome(queue: QueueWrite, restart: Restart): RestartPage | null {
  const { id, start, capacity } = restart;
  const job = queue.job(id);
  if (job?.state !== "failed" && job?.state !== "cancelled") return null;
  checkRoom(queue, capacity);
  const restartFrom = firstDiscarded(queue, job, restart);
  const changeFlow = (changes: Partial<Flow>): void => {
    const current = queue.indexedJob(id);
    queue.change(id, { ...current, flow: { ...flowOf(current), ...changes } });
  };
  changeFlow({ restartFrom });
  // A child that is still being cancelled needs its record.
  if (take(queue.table, prefixRange(childrenPrefix(flowOf(job).stepLog)), 1).length > 0) {
    familyOf(queue).cancelChildren(job);
    return { discarded: [], next: start };
  }
  const { batch, next } = readBatch(queue, job, start);
  // Keep the signals that no wait has received.
  const discarded = batch.filter(
    ([, { number, state, arrival }]) =>
      number >= restartFrom && (arrival === 0 || state === "completed"),
  );
  if (flowOf(job).hasUndone && discarded.some(([, { arrival }]) => arrival > 0))
    noteDiscardedSignals(queue.table, queue.context, id);
  for (const [name, record] of discarded) stepWriterOf(queue).retire(id, name, record);
  if (next === undefined) {
    const { generation, movedOnAfter } = flowOf(job);
    const kept = restartFrom === 0 ? 0 : movedOnAfter;
    changeFlow({
      restartFrom: null,
      hasUndone: false,
      generation: generation + 1,
      movedOnAfter: kept,
    });
    queue.change(id, { ...queue.indexedJob(id), progress: null });
    retryJob(queue, id, capacity);
  }
  return { discarded: discarded.map(([name, { number }]) => [number, name]), next };
}

/** @throws `REJECTED` if the restart would build on steps that were undone, or forget steps that were not. */
function firstDiscarded(queue: QueueWrite, job: JobRecord, { fromStep }: Restart): number {
  const { ending, hasUndone, restartFrom } = flowOf(job);
  if (hasStepsInEffect(job)) {
    const advice =
      ending === null
        ? "call retry() to continue it, and then cancel() if its steps are to be undone"
        : "call retry() to finish its compensations first";
    const message = `not all steps of the job were undone, and a restart would forget that; ${advice}`;
    throw new MosaikError("REJECTED", message, { data: { reason: "compensating" } });
  }
  if (fromStep === undefined) return 0;
  if (hasUndone) {
    const message =
      "the steps of the job were undone by their compensations, so none of them can be kept; restart it without fromStep";
    throw new MosaikError("REJECTED", message, { data: { reason: "undone" } });
  }
  // An earlier write of this restart, or of one that was interrupted, may have discarded the step already.
  const numbers = [stepWriterOf(queue).read(job, fromStep)?.number, restartFrom ?? undefined];
  const first = Math.min(...numbers.filter((number) => number !== undefined));
  if (Number.isFinite(first)) return first;
  const message = "the job has no step or wait with the name of fromStep; steps() lists its names";
  throw new MosaikError("NOT_FOUND", message, { data: { field: "fromStep" } });
}

function readBatch(queue: QueueWrite, job: JobRecord, start: Key) {
  const batch: ListedRecord[] = [];
  for (const listed of readStepRecords(queue.table, job, start)) {
    if (batch.push(listed) >= queueLimits.batchJobs || queue.context.isBudgetLow())
      return { batch, next: keyAfter(listed[2]) };
  }
  return { batch, next: undefined };
}
