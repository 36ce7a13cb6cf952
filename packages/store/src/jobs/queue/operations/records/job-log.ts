// The lines that the handlers of a job have logged. They lie in a few small pages, so that a new line rewrites little, and
// removing a job deletes few entries.

import { encodeUtf8, type Layout, layout } from "@mosaik/primitives/internal";
import { counterKey, type Key, type ReadonlyTable, type Table } from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { queueLimits } from "../limits.ts";
import { runFields } from "./fields.ts";
import type { JobRecord } from "./job-record.ts";
import { queueKeys } from "./queue-keys.ts";

/** A line that a handler has passed to `run.log`. */
export interface JobLogLine {
  /** When it was logged. */
  readonly at: Date;
  /** The attempt that has logged it. */
  readonly attempt: number;
  /** At most 1,000 characters. */
  readonly text: string;
}

/** A {@link JobLogLine} as the data nodes have it, with times in milliseconds since 1970. */
export interface RawJobLogLine extends Omit<JobLogLine, "at"> {
  readonly atMs: number;
}

/** The log of a job, as {@link Queue.logs} returns it. */
export interface JobLog {
  /** The lines that the job keeps, oldest first. */
  readonly lines: readonly JobLogLine[];
  /** The number of lines that have made room for later lines. */
  readonly dropped: number;
}

/** A {@link JobLog} as the data nodes have it, with times in milliseconds since 1970. */
export interface RawJobLog extends Omit<JobLog, "lines"> {
  readonly lines: readonly RawJobLogLine[];
}

/** Lines that a run sends until they are confirmed. */
export interface LogReport {
  readonly id: Key;
  readonly token: number;
  /** Stands for the call of the handler, which may outlast several tokens. */
  readonly call: number;
  /** The number of lines that this call has logged before these. */
  readonly first: number;
  readonly lines: readonly RawJobLogLine[];
}

interface LogPage {
  readonly lines: readonly RawJobLogLine[];
  /** The number of lines that the job has logged up to the end of this page, including those that were dropped. */
  readonly total: number;
  /** The call that has logged the last line, and the number of its lines so far. A repeated report is known by them. */
  readonly call: number;
  readonly next: number;
}

/** The most lines that a job keeps. */
export const logLinesMax: number = queueLimits.logPages * queueLimits.logPageLines;
/** The most bytes that those lines have together. */
export const logBytesMax: number = queueLimits.logPages * queueLimits.logPageBytes;

const linesLayout: Layout<readonly RawJobLogLine[]> = layout.list(
  layout.struct({
    atMs: counterLayout,
    attempt: counterLayout,
    text: layout.text(queueLimits.logLineLength),
  }),
  logLinesMax,
);

/** The layout of a {@link RawJobLog}. */
export const jobLogLayout: Layout<RawJobLog> = layout.struct({
  lines: linesLayout,
  dropped: counterLayout,
});

/** No run logs this many lines, and a sum of such numbers can be kept from becoming unsafe. */
const countMax = 2 ** 48;

/** The layout of a {@link LogReport}. */
export const logReportLayout: Layout<LogReport> = layout.struct({
  ...runFields,
  call: counterLayout,
  first: layout.uint(0, countMax),
  lines: linesLayout,
});

const pageLayout: Layout<LogPage> = layout.struct({
  lines: linesLayout,
  total: counterLayout,
  call: counterLayout,
  next: counterLayout,
});

/** What a line counts against the limits: its text, and 16 bytes for the rest. */
export function bytesOfLine({ text }: RawJobLogLine): number {
  return encodeUtf8(text).length + 16;
}

/** Appends the lines that a job does not have yet, and returns its new number of pages. */
export function appendLines(table: Table, job: JobRecord, report: LogReport): number {
  const { call, first } = report;
  let number = Math.max(0, job.logPages - 1);
  const last = readPage(table, job, number);
  let next = last?.call === call ? last.next : 0;
  const fresh = report.lines.slice(Math.max(0, next - first));
  if (fresh.length === 0) return job.logPages;
  // The lines between `next` and `first` were dropped on their way.
  let total = Math.min((last?.total ?? 0) + Math.max(0, first - next), countMax);
  next = Math.max(next, first);
  let lines = [...(last?.lines ?? [])];
  let bytes = lines.reduce((sum, line) => sum + bytesOfLine(line), 0);
  const store = (): void =>
    table.put(pageKey(job, number), layout.encode(pageLayout, { lines, total, call, next }));
  for (const line of fresh) {
    const size = bytesOfLine(line);
    if (lines.length === queueLimits.logPageLines || bytes + size > queueLimits.logPageBytes) {
      store();
      number++;
      if (number >= queueLimits.logPages) table.delete(pageKey(job, number - queueLimits.logPages));
      lines = [];
      bytes = 0;
    }
    lines.push(line);
    bytes += size;
    total++;
    next++;
  }
  store();
  return number + 1;
}

/** Reads the lines that a job keeps. */
export function readLog(table: ReadonlyTable, job: JobRecord): RawJobLog {
  const pages = keptPages(job).flatMap((number) => readPage(table, job, number) ?? []);
  const lines = pages.flatMap((page) => page.lines);
  return { lines, dropped: Math.max(0, (pages.at(-1)?.total ?? 0) - lines.length) };
}

/** Deletes the log of a job. */
export function deleteLog(table: Table, job: JobRecord): void {
  if (job.logPages > 0) for (const number of keptPages(job)) table.delete(pageKey(job, number));
}

function readPage(table: ReadonlyTable, job: JobRecord, number: number): LogPage | undefined {
  const entry = table.get(pageKey(job, number));
  return entry && layout.decode(pageLayout, entry.value);
}

function pageKey({ order }: JobRecord, number: number): Key {
  return queueKeys.log + counterKey(order) + counterKey(number);
}

function keptPages({ logPages }: JobRecord): number[] {
  const kept = Math.min(logPages, queueLimits.logPages);
  return Array.from({ length: kept }, (_, at) => logPages - kept + at);
}
