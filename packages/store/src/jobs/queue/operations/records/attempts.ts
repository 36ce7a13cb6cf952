import { type Layout, layout } from "@mosaik/primitives/internal";
import { counterKey, type Key, type ReadonlyTable, type Table } from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { stallMs } from "../../../config.ts";
import { queueLimits } from "../limits.ts";
import { errorTextLayout } from "./fields.ts";
import type { JobRecord } from "./job-record.ts";
import type { QueueHead } from "./queue-head.ts";
import { queueKeys } from "./queue-keys.ts";
import { readProfile } from "./worker-profiles.ts";

/** An attempt of a job, as {@link Queue.attempts} lists it. */
export interface JobAttempt {
  /** Its number, from 1. If the job has failed between two attempts, this is the number of the earlier one, or 0. */
  readonly attempt: number;
  /**
   * `unfinished`: it is running, or waits to continue, as a sleeping workflow does. `lost`: its worker has crashed or was
   * cut off. `aborted`: its worker was shut down first. If the job goes on, the next entry has the same number.
   */
  readonly outcome: "unfinished" | "completed" | "failed" | "lost" | "aborted" | "cancelled";
  /** The name of the node that has run it last. It is missing if the job has failed without a run, such as at its deadline. */
  readonly worker?: string | undefined;
  /** When it was first given to a worker. It is missing in the same case. */
  readonly startedAt?: Date | undefined;
  /** It is missing while the attempt is unfinished. */
  readonly endedAt?: Date | undefined;
  /** What was thrown, with its causes and the members of an `AggregateError`, but without stacks. */
  readonly error?: string | undefined;
  /** The `error` with its stacks. It is not enumerable, so JSON and a spread leave it out. */
  readonly errorStack?: string;
}

/** A {@link JobAttempt} as the data nodes have it, with stacks in `error`, and times in milliseconds since 1970. */
export interface RawJobAttempt extends Omit<JobAttempt, "startedAt" | "endedAt" | "errorStack"> {
  readonly startedAtMs?: number | undefined;
  readonly endedAtMs?: number | undefined;
}

/** The layout of a {@link RawJobAttempt}. */
export const jobAttemptLayout: Layout<RawJobAttempt> = layout.struct({
  attempt: counterLayout,
  outcome: layout.oneOf(["unfinished", "completed", "failed", "lost", "cancelled", "aborted"]),
  worker: layout.optional(layout.text()),
  startedAtMs: layout.optional(counterLayout),
  endedAtMs: layout.optional(counterLayout),
  error: layout.optional(errorTextLayout),
});

/** Ends the present attempt of a job with an error, and returns the job with that error. */
export function failAttempt(
  { table, head }: { readonly table: Table; readonly head: QueueHead },
  job: JobRecord,
  end: {
    readonly outcome: "failed" | "lost" | "aborted";
    readonly error: string;
    readonly endedAtMs: number;
  },
): JobRecord {
  head.totals.failedAttempts++;
  return { ...storeAttempt(table, job, end), error: end.error };
}

/** Notes that an attempt of a running job, or of one of its steps, has failed or was interrupted, and will be retried. */
export function noteRetry(head: QueueHead, job: JobRecord, now: number): void {
  const series = head.failing !== null && now < head.failing.endsAt ? head.failing : undefined;
  // The next attempt may take as long to fail as this one has.
  const endsAt = now + stallMs + Math.max(0, now - job.atMs);
  head.failing = { firstAt: series?.firstAt ?? now, lastAt: now, endsAt };
}

/** Moves the present attempt of a job from its record into an entry of its own, and returns the job without it. */
export function storeAttempt(
  table: Table,
  job: JobRecord,
  end: Pick<RawJobAttempt, "outcome" | "error" | "endedAtMs">,
): JobRecord {
  // A consumer group may have thousands of events that fail together, and shows only the last error of each.
  if (job.settings?.event !== undefined) return { ...job, startedMs: 0 };
  const { storedAttempts } = job;
  const attempt = { ...presentAttempt(table, job), ...end };
  table.put(attemptKey(job, storedAttempts), layout.encode(jobAttemptLayout, attempt));
  const oldest = storedAttempts - queueLimits.attemptsKept;
  if (oldest >= 0) table.delete(attemptKey(job, oldest));
  return { ...job, startedMs: 0, storedAttempts: storedAttempts + 1 };
}

/** Like {@link storeAttempt}, for a run that a shutdown has aborted. These are kept apart, so that deploys displace no errors. */
export function storeAbortedRun(table: Table, job: JobRecord, endedAtMs: number): JobRecord {
  if (job.settings?.event !== undefined) return job;
  const { abortedRuns = 0 } = job;
  const run: RawJobAttempt = { ...presentAttempt(table, job), outcome: "aborted", endedAtMs };
  table.put(abortedKey(job, abortedRuns), layout.encode(jobAttemptLayout, run));
  return { ...job, startedMs: 0, abortedRuns: abortedRuns + 1 };
}

/** Reads the attempts of a job, oldest first. The last may lie in its record, so a job that succeeds at once needs no entry. */
export function readAttempts(table: ReadonlyTable, job: JobRecord): RawJobAttempt[] {
  const stored = readStored(table, job);
  const { state, atMs: endedAtMs } = job;
  if (job.startedMs === 0) {
    const lost = stored.at(-1);
    if (state !== "completed" || lost === undefined) return stored;
    // The result of a run that was taken for lost has arrived after all.
    const { error: _, ...facts } = lost;
    return stored.with(-1, { ...facts, outcome: "completed", endedAtMs });
  }
  // The attempt that has failed is stored. The run since then has only undone its steps.
  if (state === "failed") return stored;
  const end =
    state === "completed" || state === "cancelled"
      ? { outcome: state, endedAtMs }
      : { outcome: "unfinished" as const };
  return [...stored, { ...presentAttempt(table, job), ...end }];
}

/** Deletes the attempts that a job keeps. */
export function deleteAttempts(table: Table, job: JobRecord): void {
  if (job.storedAttempts > 0) for (const key of attemptKeys(job)) table.delete(key);
  if (job.abortedRuns !== undefined) for (const key of abortedKeys(job)) table.delete(key);
}

function readStored(table: ReadonlyTable, job: JobRecord): RawJobAttempt[] {
  const read = (key: Key): RawJobAttempt[] => {
    const entry = table.get(key);
    return entry ? [layout.decode(jobAttemptLayout, entry.value)] : [];
  };
  const endOf = (attempt: RawJobAttempt | undefined): number => attempt?.endedAtMs ?? 0;
  const attempts = attemptKeys(job).flatMap(read);
  // An aborted run from before the oldest attempt would hide that earlier attempts are missing.
  const sinceMs = job.storedAttempts > attempts.length ? endOf(attempts[0]) : 0;
  const aborted = abortedKeys(job)
    .flatMap(read)
    .filter((run) => endOf(run) >= sinceMs);
  return [...attempts, ...aborted].sort((a, b) => endOf(a) - endOf(b));
}

/** The key of an aborted run. It is used again, so that a new run overwrites the oldest. */
function abortedKey(job: JobRecord, number: number): Key {
  return `${attemptKey(job, number % queueLimits.abortedRunsKept)}a`;
}

function abortedKeys(job: JobRecord): Key[] {
  const length = Math.min(job.abortedRuns ?? 0, queueLimits.abortedRunsKept);
  return Array.from({ length }, (_, at) => abortedKey(job, at));
}

function presentAttempt(
  table: ReadonlyTable,
  { attempt, startedMs, ranOn }: JobRecord,
): Pick<RawJobAttempt, "attempt" | "worker" | "startedAtMs"> {
  if (startedMs === 0) return { attempt };
  return { attempt, worker: readProfile(table, ranOn)?.name, startedAtMs: startedMs };
}

/** The key of a stored attempt. They are numbered from 0. */
function attemptKey({ order }: JobRecord, number: number): Key {
  return queueKeys.attempt + counterKey(order) + counterKey(number);
}

/** The keys of the attempts that a job keeps, oldest first. */
function attemptKeys(job: JobRecord): Key[] {
  const kept = Math.min(job.storedAttempts, queueLimits.attemptsKept);
  return Array.from({ length: kept }, (_, at) => attemptKey(job, job.storedAttempts - kept + at));
}
