/**
 * The index of jobs by their `key`. Jobs without a key are not in it. It does not follow the state of a job, so a job
 * that succeeds writes it only when it is added and when it is removed. Only the dead letters of a key stand apart, so
 * that they are found at once behind any backlog.
 *
 * @module
 */
import { layout } from "@mosaik/primitives/internal";
import { keyLayout } from "../../../../engine/operation.ts";
import { counterKey, type Key, type Table } from "../../../../engine/table.ts";
import type { JobRecord, JobState } from "./job-record.ts";
import { queueKeys } from "./queue-keys.ts";

/** The prefix of the entries of a key, or of those among which its jobs in a state are. */
export function keyIndexPrefix(key: Key, state: JobState | undefined): Key {
  if (state === undefined) return queueKeys.byKey + key;
  return queueKeys.byKey + key + (state === "failed" ? "1" : "0");
}

/** Updates the index for a job that is added, changed, replaced or removed. */
export function indexByKey(
  table: Table,
  id: Key,
  before: JobRecord | undefined,
  after: JobRecord | undefined,
): void {
  const from = entryOf(before);
  const to = entryOf(after);
  if (from === to) return;
  if (from !== undefined) table.delete(from);
  if (to !== undefined) table.put(to, layout.encode(keyLayout, id));
}

/** The id is the value of the entry, because a key and an id together could be too long. */
function entryOf(job: JobRecord | undefined): Key | undefined {
  if (job === undefined || job.key === null) return undefined;
  return keyIndexPrefix(job.key, job.state) + counterKey(job.order);
}
