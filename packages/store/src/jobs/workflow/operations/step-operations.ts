import { encodeUtf8, MosaikError } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/binary";
import { pageBytesMax, pageEntriesMax } from "../../../config.ts";
import {
  defineRead,
  defineWrite,
  keyLayout,
  type ReadOperation,
  type WriteOperation,
} from "../../../engine/operation.ts";
import { type Key, keyAfter, type ReadonlyTable } from "../../../engine/table.ts";
import { change } from "../../queue/operations/change.ts";
import { counterLayout, outputLayout, runFields } from "../../queue/operations/fields.ts";
import { hasEnded, type JobRecord, readJobRecord } from "../../queue/operations/job-record.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import { checkWorkerQuota, heldJob } from "../../queue/operations/workers.ts";
import { type Ending, endingLayout, readEnding } from "./compensation.ts";
import { readStepRecords, type StepRecord, stepLayout } from "./step-layout.ts";
import {
  type StepChange,
  type StepReceipt,
  stepChangeLayout,
  stepReceiptLayout,
} from "./step-report.ts";

/** Some records of a journal, sorted by name. If more may follow, `next` is the `start` of the next page. */
export interface StepPage {
  readonly records: readonly (readonly [name: Key, record: StepRecord])[];
  /** The number of the journal, and the sequence of its latest outcome. */
  readonly journal: number;
  readonly sequence: number;
  /** Whether the job has ended, so that nothing waits any more. */
  readonly hasEnded: boolean;
  readonly now: number;
  /** Present if the job is undoing its steps. */
  readonly ending?: Ending | undefined;
  readonly next?: Key | undefined;
}

const stepPageLayout: Layout<StepPage> = layout.struct({
  records: layout.list(layout.tuple(keyLayout, stepLayout)),
  journal: counterLayout,
  sequence: counterLayout,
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
  needs: "work",
  allowance: "always",
  input: layout.struct({ ...runFields, change: stepChangeLayout }),
  output: stepReceiptLayout,
  run: (table, input, context) => {
    heldJob(table, input, context.peer);
    checkWorkerQuota(context);
    const receipt = change(table, context, (queue) =>
      queue.journals.record(input.id, input.change),
    );
    if (receipt[0] === "stored") return receipt;
    if (receipt[0] === "ignored") {
      throw new MosaikError("ALREADY_EXISTS", "the step has ended already, so nothing was written");
    }
    const message = "the job has no room for another step, so nothing was written";
    throw new MosaikError("TOO_LARGE", message, { data: { field: "steps" } });
  },
});

/** Sends a signal to a job, and returns false if there is no such job or it has ended. An empty value is `undefined`. */
export const signalJob: WriteOperation<
  { readonly id: Key; readonly signal: string; readonly value: Uint8Array },
  boolean
> = defineWrite({
  name: "queue.signal",
  needs: "manage",
  allowance: "reserve",
  input: layout.struct({
    id: keyLayout,
    signal: layout.checked(layout.text(queueLimits.stepNameLength), (name) => name !== ""),
    value: outputLayout,
  }),
  output: layout.flag,
  run: (table, { id, signal, value }, context) =>
    change(table, context, (queue) => queue.journals.signal(id, encodeUtf8(signal), value)),
});

/** Reads the journal for a run that holds its job. With `after`, it has only the outcomes with a higher sequence. */
export const readSteps: ReadOperation<
  { readonly id: Key; readonly token: number; readonly start: Key; readonly after: number | null },
  StepPage
> = defineRead({
  name: "queue.read-steps",
  needs: "work",
  input: layout.struct({ ...runFields, start: keyLayout, after: layout.nullable(counterLayout) }),
  output: stepPageLayout,
  run: (table, input, { peer, now }) =>
    readStepPage(table, heldJob(table, input, peer), input.start, input.after ?? -1, now),
});

/** Reads the journal of any job. Returns `null` if there is no such job. */
export const listSteps: ReadOperation<{ readonly id: Key; readonly start: Key }, StepPage | null> =
  defineRead({
    name: "queue.steps",
    needs: "read",
    input: layout.struct({ id: keyLayout, start: keyLayout }),
    output: layout.nullable(stepPageLayout),
    run: (table, { id, start }, { now }) => {
      const job = readJobRecord(table, id);
      return job ? readStepPage(table, job, start, -1, now) : null;
    },
  });

function readStepPage(
  table: ReadonlyTable,
  job: JobRecord,
  start: Key,
  after: number,
  now: number,
): StepPage {
  const records: [Key, StepRecord][] = [];
  const { journal = job.order, sequence = 0 } = job.flow ?? {};
  const ending = readEnding(table, job);
  const page = {
    records,
    journal,
    sequence,
    hasEnded: hasEnded(job.state),
    now,
    ending,
  };
  if (sequence <= after) return page;
  let bytes = 0;
  let left = pageEntriesMax;
  for (const [name, step] of readStepRecords(table, job, start)) {
    if (step.sequence > after) records.push([name, step]);
    bytes += name.length + (step.output?.byteLength ?? 0) + 3 * step.error.length;
    if (--left <= 0 || bytes >= pageBytesMax) return { ...page, next: keyAfter(name) };
  }
  return page;
}
