import { type ErrorCode, fail, isMosaikError } from "@mosaik/primitives";
import { decodeHex, inBatches } from "@mosaik/primitives/internal";
import { decodeOutboxEntry, type OutboxEntry } from "@mosaik/store/internal";
import { batchLimits, pageLimits } from "./config.ts";
import type { Receipts } from "./receipts.ts";
import type { RelayReport } from "./report.ts";
import type { Row } from "./rows.ts";
import { storableText } from "./table.ts";

/** What has become of some rows. A row that is in neither collection waits for an earlier row with its key. */
export interface RowsOutcome {
  readonly rows: readonly Row[];
  /** The rows to delete. They include the signals that have come too late, and have been reported. */
  readonly delivered: Set<string>;
  /** The error of each row that was refused. */
  readonly refused: Map<string, string>;
}

/** A row that can be sent as soon as its previous row has been delivered. */
export interface SendableRow {
  readonly row: Row;
  readonly entry: OutboxEntry;
  /** The id of the first row with its target and key. */
  readonly line: string;
}

/** These errors mean that a write was not applied, and may be about one of its rows. Any other error ends the claim. */
const refusals: ReadonlySet<ErrorCode> = new Set([
  "INCOMPATIBLE",
  "INVALID_VALUE",
  "NOT_ALLOWED",
  "NOT_FOUND",
  "QUOTA_EXCEEDED",
  "REJECTED",
  "TOO_LARGE",
]);

/** The text that a refused row gets for an error. @throws the error if it is not a refusal. */
export function describeRowRefusal(error: unknown): string {
  if (!isMosaikError(error) || !refusals.has(error.code)) throw error;
  return `${error.code}: ${error.message}`;
}

/** Whether a signal must not be tried again: its job has ended, or has had this signal and has discarded it. */
function isTooLate(error: unknown): boolean {
  const reason = isMosaikError(error, "REJECTED") && error.data["reason"];
  return reason === "ended" || reason === "discarded";
}

/**
 * Parts a page into the rows that can be sent, and those that cannot. One rule keeps the order of a key: a row is sent
 * only if the table has no earlier row with its key, or together with or after that row. A signal is sent only once the
 * row of its job has left the table.
 */
export function sortOut(page: readonly Row[]): { candidates: SendableRow[]; unsent: RowsOutcome } {
  const refused = new Map<string, string>();
  const lines = new Map<string, string>();
  const candidates: SendableRow[] = [];
  for (const row of page) {
    if (row.jobRow !== null) continue; // a signal waits for its job
    const line = row.previous === null ? row.id : lines.get(row.previous);
    if (line === undefined) continue;
    const entry =
      row.payload === null
        ? fail(`the payload has more than ${pageLimits.payloadBytes} bytes`)
        : decodeOutboxEntry(decodeHex(row.payload), row.ageMs);
    if (!entry.ok) refused.set(row.id, entry.error);
    // The relay leaves out the rows of a busy target by their column.
    else if (storableText(entry.value.name) !== row.target)
      refused.set(row.id, `the payload is for another target, "${entry.value.name}"`);
    else {
      lines.set(row.id, line);
      candidates.push({ row, entry: entry.value, line });
    }
  }
  // A signal whose job is in this page is not held, so the next page has it again.
  const ids = new Set<string | null>(page.map(({ id }) => id));
  const rows = page.filter(({ id, jobRow }) => !lines.has(id) && !ids.has(jobRow));
  return { candidates, unsent: { rows, delivered: new Set(), refused } };
}

/** The outcome of rows whose target refuses the relay altogether. */
export function refuseAll(candidates: readonly SendableRow[], refusal: string): RowsOutcome {
  return {
    rows: candidates.map(({ row }) => row),
    delivered: new Set(),
    refused: new Map(candidates.map(({ line }) => [line, refusal])),
  };
}

/** Adds the jobs, events or signals of one target, with one write unless they are large or some are refused. */
export async function deliver(
  candidates: readonly SendableRow[],
  receipts: Receipts,
  space: string,
  report: RelayReport,
): Promise<RowsOutcome> {
  const rows = candidates.map(({ row }) => row);
  const outcome: RowsOutcome = { rows, delivered: new Set(), refused: new Map() };
  const blockedLines = new Set<string>();
  async function send(wanted: readonly SendableRow[]): Promise<void> {
    const batch = wanted.filter(({ line }) => !blockedLines.has(line));
    const [first] = batch;
    if (first === undefined) return;
    const ids = batch.map(({ row }) => row.id);
    try {
      await receipts.add(
        ids,
        batch.map(({ entry }) => ({ ...entry, space })),
      );
      for (const id of ids) outcome.delivered.add(id);
      return;
    } catch (error) {
      const refusal = describeRowRefusal(error);
      if (batch.length === 1 && first.entry.kind === "signal" && isTooLate(error)) {
        const { row, entry } = first;
        report.lateSignal({ queue: entry.name, id: row.key, signal: entry.sent.signal, refusal });
        outcome.delivered.add(row.id);
        return;
      }
      if (batch.length === 1) {
        outcome.refused.set(first.row.id, refusal);
        blockedLines.add(first.line);
        return;
      }
    }
    // The keys are sent side by side, so that a page full of refused rows costs few round trips.
    const byLine = [...Map.groupBy(batch, ({ line }) => line).values()];
    if (byLine.length > 1) await Promise.all(byLine.map(send));
    else {
      const half = Math.ceil(batch.length / 2);
      await send(batch.slice(0, half));
      await send(batch.slice(half));
    }
  }

  const bytesOf = ({ row }: SendableRow): number => (row.payload?.length ?? 0) / 2;
  for (const batch of inBatches(candidates, { ...batchLimits, bytesOf })) await send(batch);
  return outcome;
}
