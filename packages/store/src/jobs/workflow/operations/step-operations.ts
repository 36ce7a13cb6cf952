import { encodeUtf8, MosaikError } from "@mosaik/primitives";
import * as v from "valibot";
import { pageBytesMax, pageEntriesMax } from "../../../config.ts";
import {
  anyOutput,
  bySchema,
  counterSchema,
  defineRead,
  defineWrite,
  keySchema,
  type ReadOperation,
  type WriteOperation,
} from "../../../engine/operation.ts";
import { type Key, keyAfter, type ReadonlyTable } from "../../../engine/table.ts";
import {
  decodeJob,
  hasEnded,
  heldJob,
  type JobRecord,
  queueKeys,
} from "../../queue/operations/layout.ts";
import { queueLimits } from "../../queue/operations/limits.ts";
import { change } from "../../queue/operations/queue-write.ts";
import { outputSchema, runEntries, stepChangeSchema } from "../../queue/operations/schemas.ts";
import { type Ending, readEnding } from "./compensation.ts";
import type { StepChange, StepReceipt } from "./journals.ts";
import { encodeStep, readStepRecords } from "./step-layout.ts";

/** Some records of a journal, sorted by name. If more may follow, `next` is the `start` of the next page. */
export interface StepPage {
  readonly records: readonly (readonly [name: Key, record: Uint8Array])[];
  /** The number of the journal, and the sequence of its latest outcome. */
  readonly journal: number;
  readonly sequence: number;
  /** Whether the job has ended, so that nothing waits any more. */
  readonly hasEnded: boolean;
  readonly now: number;
  /** Present if the job is undoing its steps. */
  readonly ending?: Ending;
  readonly next?: Key;
}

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
  input: bySchema(v.object({ ...runEntries, change: stepChangeSchema })),
  output: anyOutput(),
  run: (table, input, context) => {
    heldJob(table, input, context.peer);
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
  input: bySchema(
    v.object({
      id: keySchema,
      signal: v.pipe(v.string(), v.minLength(1), v.maxLength(queueLimits.stepNameLength)),
      value: outputSchema,
    }),
  ),
  output: anyOutput(),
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
  input: bySchema(v.object({ ...runEntries, start: keySchema, after: v.nullable(counterSchema) })),
  output: anyOutput(),
  run: (table, input, { peer, now }) =>
    readStepPage(table, heldJob(table, input, peer), input.start, input.after ?? -1, now),
});

/** Reads the journal of any job. Returns `null` if there is no such job. */
export const listSteps: ReadOperation<{ readonly id: Key; readonly start: Key }, StepPage | null> =
  defineRead({
    name: "queue.steps",
    needs: "read",
    input: bySchema(v.object({ id: keySchema, start: keySchema })),
    output: anyOutput(),
    run: (table, { id, start }, { now }) => {
      const entry = table.get(queueKeys.job + id);
      return entry ? readStepPage(table, decodeJob(entry.value), start, -1, now) : null;
    },
  });

function readStepPage(
  table: ReadonlyTable,
  job: JobRecord,
  start: Key,
  after: number,
  now: number,
): StepPage {
  const records: [Key, Uint8Array][] = [];
  const { journal = job.order, sequence = 0 } = job.flow ?? {};
  const ending = readEnding(table, job);
  const page = {
    records,
    journal,
    sequence,
    hasEnded: hasEnded(job.state),
    now,
    ...(ending && { ending }),
  };
  if (sequence <= after) return page;
  let bytes = 0;
  let left = pageEntriesMax;
  for (const [name, step] of readStepRecords(table, job, start)) {
    if (step.sequence > after) records.push([name, encodeStep(step)]);
    bytes += name.length + (step.output?.byteLength ?? 0) + 3 * step.error.length;
    if (--left <= 0 || bytes >= pageBytesMax) return { ...page, next: keyAfter(name) };
  }
  return page;
}
