import { type Layout, layout } from "@mosaik/primitives/internal";
import { keyLayout } from "../../../../engine/operation.ts";
import { counterKey, type Key, type Range } from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { indexPrefixes } from "./job-index.ts";
import { isParked, type JobRecord } from "./job-record.ts";

/** A waiting job in the line of its key. */
export interface PlaceInLine {
  /** Its key in the index of waiting jobs. */
  readonly entry: Key;
  readonly rank: number;
}

/** A key that is in use. */
export interface KeyRecord {
  /** It stands for the key in the index of waiting jobs, where the key and an id together could be too long. */
  readonly number: number;
  /** The number of its waiting jobs, and of the jobs that hold it. A job can be both. */
  waiting: number;
  holders: number;
  /** The number of aborted runs that hold it, because their handlers may not have returned. */
  holds: number;
  /** The number of runs that count against its rate limit. */
  recentStarts: number;
  /** The rank of its first job, and its place among the keys of that rank. Both are 0 if that job may not start. */
  rank: number;
  readyOrder: number;
  /** The first of its stored waiting jobs. It is needed three times for each job, and a scan costs far more than a read. */
  firstStored?: PlaceInLine | undefined;
}

/** The layout of a {@link KeyRecord}. */
export const keyRecordLayout: Layout<KeyRecord> = layout.struct({
  number: counterLayout,
  waiting: counterLayout,
  holders: counterLayout,
  holds: counterLayout,
  recentStarts: counterLayout,
  rank: counterLayout,
  readyOrder: counterLayout,
  firstStored: layout.optional(layout.struct({ entry: keyLayout, rank: counterLayout })),
});

/** In the index of waiting jobs, the numbers from this one on are not ranks, but stand for the lines of keys. */
const firstLine = 4.1e15;

/** The end of the waiting jobs that have no key. */
export const plainWaitingEnd: Key = indexPrefixes.waiting + counterKey(firstLine);

/** The entries of the waiting jobs of a key. Those of the jobs that hold the key come first. */
export function lineRange({ number }: KeyRecord): { all: Range; holdersEnd: Key } {
  const all = { start: linePrefix(number, 0), end: linePrefix(number + 1, 0) };
  return { all, holdersEnd: linePrefix(number, 1) };
}

/** The key of a waiting job that has a key in the index of waiting jobs. */
export function lineKey({ number }: KeyRecord, id: Key, job: JobRecord): Key {
  // A parked job must not stand behind a job that needs a slot, because the jobs in the slots may be waiting for it.
  const order = isParked(job) ? 0 : job.order;
  return linePrefix(number, job.holdsKey ? 0 : 1) + counterKey(order) + id;
}

/** The prefix of one of the two parts of a line. */
function linePrefix(number: number, part: 0 | 1): Key {
  // The numbers of lines grow with the date. Beyond 2 ** 53 only even sums are exact, so the part is added to the last byte.
  const even = indexPrefixes.waiting + counterKey(firstLine + 2 * number);
  if (part === 0) return even;
  return even.slice(0, -1) + String.fromCharCode(even.charCodeAt(even.length - 1) + 1);
}
