import type { Key } from "../../../../engine/table.ts";
import type { Fingerprint } from "../../../../items/fingerprints.ts";
import { queueLimits } from "../limits.ts";
import { deadlineFrom } from "./deadlines.ts";
import type { JobRecord, JobSettings } from "./job-record.ts";

/** What a new job brings into its record. */
export interface JobContent {
  readonly value: Uint8Array;
  /** Jobs with the same key run in order, within the limits of that key. */
  readonly key?: Key | undefined;
  readonly priority?: number | undefined;
  readonly settings?: JobSettings | undefined;
  /** How long after it is due it fails, unless it has ended. */
  readonly deadlineMs?: number | undefined;
  /** The trace context that its runs continue. */
  readonly trace?: Uint8Array | undefined;
  /** It is a duplicate while an unfinished job has this name. */
  readonly unique?: Key | undefined;
}

/** When a new job may start, and where it stands among the other jobs. */
export type JobPlace = Pick<
  JobRecord,
  "state" | "atMs" | "order" | "addedIn" | "addedAtMs" | "dueByMs"
> & {
  /** When its `deadlineMs` begins to count, if that is later than `atMs`. */
  readonly countsFromMs?: number;
};

/** The record of a new job. If its value is too large for the record, the caller stores that. */
export function newRecord(
  job: JobContent,
  place: JobPlace,
  fingerprint: Fingerprint | null = null,
): JobRecord {
  return {
    state: place.state,
    priority: job.priority ?? 0,
    order: place.order,
    addedIn: place.addedIn,
    addedAtMs: place.addedAtMs,
    successorIn: 0,
    dueByMs: place.dueByMs,
    unique: job.unique ?? null,
    atMs: place.atMs,
    attempt: 0,
    isResuming: false,
    failures: 0,
    losses: 0,
    postponements: 0,
    leaseMs: 0,
    worker: 0,
    token: 0,
    startedMs: 0,
    ranOn: 0,
    retry: null,
    error: "",
    storedAttempts: 0,
    logPages: 0,
    failureGroup: 0,
    settings: job.settings ?? null,
    deadline: deadlineFrom(place.countsFromMs ?? place.atMs, job.deadlineMs),
    output: null,
    progress: null,
    trace: job.trace ?? null,
    key: job.key ?? null,
    holdsKey: false,
    decline: null,
    flow: null,
    fingerprint,
    value: job.value.length <= queueLimits.inlineValueBytes ? job.value : null,
  };
}
