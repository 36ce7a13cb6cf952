/**
 * How a job with compensations ends. When it fails for good or is cancelled, it does not enter that state, but waits
 * for further runs, which undo its steps. It reaches an end state once, when the last of those runs has reported.
 *
 * @module
 */
import { invariant, type Layout, layout } from "@mosaik/primitives/internal";
import type { ReadonlyTable, Table } from "../../../engine/table.ts";
import { counterLayout } from "../../../items/fields.ts";
import { errorTextLayout } from "../../queue/operations/records/fields.ts";
import type { JobRecord } from "../../queue/operations/records/job-record.ts";
import { sectionPrefix } from "./step-layout.ts";

/**
 * The fields of a job's record that are saved before its compensations overwrite them, and restored when the job ends.
 */
interface Cause extends Pick<JobRecord, "error" | "failures" | "losses"> {
  /** The sequence of the latest outcome before the job failed or was cancelled. */
  readonly sequence: number;
}

/** What a run that compensates needs to know. */
export interface Ending {
  readonly state: "failed" | "cancelled";
  /** The error of the job, and the sequence of its latest outcome, when it failed or was cancelled. */
  readonly error: string;
  readonly sequence: number;
  /** The runs that have failed or were lost since then. */
  readonly failures: number;
  readonly losses: number;
}

const causeFields = {
  error: errorTextLayout,
  sequence: counterLayout,
  failures: counterLayout,
  losses: counterLayout,
};
const causeLayout: Layout<Cause> = layout.struct(causeFields);

/** The layout of an {@link Ending}. */
export const endingLayout: Layout<Ending> = layout.struct({
  state: layout.oneOf(["failed", "cancelled"]),
  ...causeFields,
});

/** Why a job is undoing its steps, or `undefined` if it is not. */
export function readEnding(
  table: ReadonlyTable,
  { flow, failures, losses }: JobRecord,
): Ending | undefined {
  if (flow === null || flow.ending === null) return undefined;
  const { error, sequence } = readCause(table, flow.stepLog);
  return { state: flow.ending, error, sequence, failures, losses };
}

function readCause(table: ReadonlyTable, stepLog: number): Cause {
  const entry = table.get(sectionPrefix(stepLog, "cause"));
  invariant(entry !== undefined, "a job that compensates has stored why");
  return layout.decode(causeLayout, entry.value);
}

/**
 * Adjusts the record of a job that is about to end. A job with steps to undo waits again instead, and a job that has
 * undone them gets its original end state.
 */
export function applyCompensations(table: Table, job: JobRecord, now: number): JobRecord {
  const { flow, state, error, failures, losses } = job;
  if (flow === null) return job;
  if (flow.ending === null) {
    if (flow.compensations === 0 || (state !== "failed" && state !== "cancelled")) return job;
    const cause: Cause = { error, failures, losses, sequence: flow.sequence };
    table.put(sectionPrefix(flow.stepLog, "cause"), layout.encode(causeLayout, cause));
    // The job has used up its attempts or its losses, and the compensations need their own.
    const fresh = { state: "waiting", atMs: now, failures: 0, losses: 0, retry: null } as const;
    return { ...job, ...fresh, isResuming: true, flow: { ...flow, ending: state } };
  }
  // A compensation has failed. The dead letter keeps its `ending`, so that a retry goes on compensating.
  if (state !== "completed") return job;
  const { sequence: _, ...cause } = readCause(table, flow.stepLog);
  return { ...job, ...cause, state: flow.ending, output: null, flow: { ...flow, ending: null } };
}
