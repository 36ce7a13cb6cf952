import { MosaikError } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/internal";
import { pageBytesMax, pageEntriesMax } from "../../../config.ts";
import {
  defineRead,
  defineWrite,
  keyLayout,
  type ReadOperation,
  type WriteOperation,
} from "../../../engine/operation.ts";
import { counterKey, type Key, keyAfter, type ReadonlyTable } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { findSentSignal, needsToSignal } from "../../queue/operations/records/duplicates.ts";
import { runFields, type SentSignal, signalFields } from "../../queue/operations/records/fields.ts";
import {
  hasEnded,
  type JobRecord,
  readJobRecord,
} from "../../queue/operations/records/job-record.ts";
import { otherSignalWarning } from "../../queue/operations/records/signal-warning.ts";
import { checkWorkerQuota, heldJob } from "../../queue/operations/records/workers.ts";
import { change } from "../../queue/operations/transitions/change.ts";
import { type Ending, endingLayout, readEnding } from "./compensation.ts";
import {
  type ListedRecord,
  readEarlierRecords,
  readOutcomes,
  readStepRecords,
  type StepRecord,
  stepLayout,
  unindexedOutcomes,
} from "./step-layout.ts";
import {
  type StepChange,
  type StepReceipt,
  stepChangeLayout,
  stepReceiptLayout,
} from "./step-report.ts";
import { flowOf } from "./step-writer.ts";
import { stepWriterOf } from "./workflow-extension.ts";

/** Some records of a step log. If more may follow, `next` is the `start` of the next page. */
export interface StepPage {
  readonly records: readonly (readonly [name: Key, record: StepRecord])[];
  /** The number of the step log, and the sequence of its latest outcome. */
  readonly stepLog: number;
  readonly sequence: number;
  /** The sequence that is stored with the job's progress; 0 if it has none. */
  readonly progressSequence: number;
  /** The number of restarts of the job. */
  readonly generation: number;
  /**
   * The range of sequences whose failures a retry resets. `last` is the latest outcome before the retry. The handler
   * has dealt with the failures before `first`.
   */
  readonly retried: { readonly first: number; readonly last: number };
  /** Whether another worker than the present one has stored a step or a wait. */
  readonly hasForeignRecords: boolean;
  /** Whether the job has ended, so that nothing waits any more. */
  readonly hasEnded: boolean;
  readonly now: number;
  /** Present if the job is undoing its steps. */
  readonly ending?: Ending | undefined;
  readonly next?: Key | undefined;
}

const stepPageLayout: Layout<StepPage> = layout.struct({
  records: layout.list(layout.tuple(keyLayout, stepLayout)),
  stepLog: counterLayout,
  sequence: counterLayout,
  progressSequence: counterLayout,
  generation: counterLayout,
  retried: layout.struct({ first: counterLayout, last: counterLayout }),
  hasForeignRecords: layout.flag,
  hasEnded: layout.flag,
  now: counterLayout,
  ending: layout.optional(endingLayout),
  next: layout.optional(keyLayout),
});

/**
 * Records a step as a part of a transaction's commit, which it refuses unless the run holds its job and the step has
 * not ended. So the writes of a step take effect exactly once.
 */
export const commitStep: WriteOperation<
  { readonly id: Key; readonly token: number; readonly change: StepChange },
  StepReceipt
> = defineWrite({
  name: "queue.commit-step",
  keysOf: () => [],
  needs: "work",
  allowance: "always",
  input: layout.struct({ ...runFields, change: stepChangeLayout }),
  output: stepReceiptLayout,
  run: (table, input, context) => {
    heldJob(table, input, context.peer);
    checkWorkerQuota(context);
    const receipt = change(table, context, (queue) =>
      stepWriterOf(queue).record(input.id, input.change),
    );
    if (receipt.outcome === "stored") return receipt;
    if (receipt.outcome === "ignored") {
      throw new MosaikError("ALREADY_EXISTS", "the step has ended already, so nothing was written");
    }
    const message = "the job has no room for another step, so nothing was written";
    throw new MosaikError("TOO_LARGE", message, { data: { field: "steps" } });
  },
});

/**
 * Sends a signal to a job. A duplicate counts as sent, even if its job has ended since. If the job can no longer
 * receive signals, the whole write is refused, so that an outbox cannot store a receipt before it has reported the lost
 * signal.
 */
export const signalJob: WriteOperation<
  { readonly id: Key } & SentSignal,
  { readonly hasOtherValue: boolean }
> = defineWrite({
  name: "queue.signal",
  keysOf: ({ id }) => [id],
  needs: (sent, { collection }) => needsToSignal(sent, collection),
  allowance: "reserve",
  input: layout.struct({ id: keyLayout, ...signalFields }),
  output: layout.struct({ hasOtherValue: layout.flag }),
  warning: (sent, { hasOtherValue }) =>
    hasOtherValue ? otherSignalWarning(sent.id, sent) : undefined,
  run: (table, { id, ...sent }, context) => {
    const original = findSentSignal(table, context, id, sent);
    if (original !== undefined) return { hasOtherValue: original.hasOtherValue };
    const isSent = change(table, context, (queue) => stepWriterOf(queue).signal(id, sent, false));
    if (isSent) return { hasOtherValue: false };
    const message = "the job has ended or is undoing its steps, so the signal was not sent";
    if (readJobRecord(table, id)?.successorIn) {
      const data = { reason: "replacing" };
      throw new MosaikError("REJECTED", `${message}; its replacement has yet to start`, { data });
    }
    throw new MosaikError("REJECTED", message, { data: { reason: "ended" } });
  },
});

/** Reads the step log for a run that holds its job. With `after`, it may leave out all but the outcomes with a higher sequence. */
export const readSteps: ReadOperation<
  { readonly id: Key; readonly token: number; readonly start: Key; readonly after: number | null },
  StepPage
> = defineRead({
  name: "queue.read-steps",
  keysOf: () => [],
  needs: "work",
  input: layout.struct({ ...runFields, start: keyLayout, after: layout.nullable(counterLayout) }),
  output: stepPageLayout,
  run: (table, { start, after, ...run }, { peer, now }) => {
    const job = heldJob(table, run, peer);
    const records =
      after === null || after < unindexedOutcomes
        ? readStepRecords(table, job, start)
        : readOutcomes(table, job, start || keyAfter(counterKey(after)));
    return readStepPage(table, job, records, now);
  },
});

/** Reads the step log of any job, or what its restarts have discarded. Returns `null` if there is no such job. */
export const listSteps: ReadOperation<
  { readonly id: Key; readonly start: Key; readonly earlier: boolean },
  StepPage | null
> = defineRead({
  name: "queue.steps",
  keysOf: ({ id }) => [id],
  needs: "read",
  input: layout.struct({ id: keyLayout, start: keyLayout, earlier: layout.flag }),
  output: layout.nullable(stepPageLayout),
  run: (table, { id, start, earlier }, { now }) => {
    const job = readJobRecord(table, id);
    if (job === undefined) return null;
    const read = earlier ? readEarlierRecords : readStepRecords;
    return readStepPage(table, job, read(table, job, start), now);
  },
});

function readStepPage(
  table: ReadonlyTable,
  job: JobRecord,
  listed: Iterable<ListedRecord>,
  now: number,
): StepPage {
  const records: [Key, StepRecord][] = [];
  const flow = flowOf(job);
  const { stepLog, sequence, generation, movedOnAfter, retriedAfter } = flow;
  const page = {
    records,
    stepLog,
    sequence,
    progressSequence: job.progress?.sequence ?? 0,
    generation,
    retried: { first: movedOnAfter + 1, last: retriedAfter },
    hasForeignRecords: flow.records > 0 && flow.recordedBy !== job.worker,
    hasEnded: hasEnded(job.state),
    now,
    ending: readEnding(table, job),
  };
  let bytes = 0;
  for (const [name, step, place] of listed) {
    records.push([name, step]);
    bytes += name.length + (step.output?.byteLength ?? 0);
    bytes += 3 * (step.error.length + step.signals.join("").length);
    if (records.length >= pageEntriesMax || bytes >= pageBytesMax)
      return { ...page, next: keyAfter(place) };
  }
  return page;
}
