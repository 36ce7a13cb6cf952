import {
  decodeHex,
  decodeOutboxEntry,
  type ErrorCode,
  fail,
  inBatches,
  isMosaikError,
  type OutboxEntry,
} from "mosaik/internal/adapters";
import { batchLimits, pageLimits } from "./config.ts";
import type { Receipts } from "./receipts.ts";
import type { RelayReport } from "./report.ts";
import type { OutboxRow } from "./rows.ts";
import { storableText } from "./table.ts";

/** What has become of some rows. A row that is in neither collection waits for an earlier row with its key. */
export interface RowsOutcome {
  readonly rows: readonly OutboxRow[];
  /** The rows to delete. They include the signals that have come too late, and have been reported. */
  readonly delivered: Set<string>;
  /** The error of each row that was refused. */
  readonly refused: Map<string, string>;
}

/** A row that can be sent as soon as its previous row has been delivered. */
export interface SendableRow {
  readonly row: OutboxRow;
  readonly entry: OutboxEntry;
  /** The id of the first row with the same target and key. Rows with the same `headId` must be delivered in order. */
  readonly headId: string;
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
 * Splits a page into the rows that can be sent now, and those that cannot. To keep the order of a key, a row is sent
 * only if every earlier row with its key has left the table or is sent ahead of it from this page. A signal is sent
 * only once the row of its job has left the table.
 */
export function splitPage(page: readonly OutboxRow[]): {
  candidates: SendableRow[];
  unsent: RowsOutcome;
} {
  const refused = new Map<string, string>();
  const headIds = new Map<string, string>();
  const candidates: SendableRow[] = [];
  for (const row of page) {
    if (row.jobRow !== null) continue; // a signal waits for its job
    const headId = row.previous === null ? row.id : headIds.get(row.previous);
    if (headId === undefined) continue;
    const entry =
      row.payload === null
        ? fail(`the payload has more than ${pageLimits.payloadBytes} bytes`)
        : decodeOutboxEntry(decodeHex(row.payload), row.ageMs);
    if (!entry.ok) refused.set(row.id, entry.error);
    // The relay skips a busy target by the column `target`. If that column lied, the row could be sent twice.
    else if (storableText(entry.value.name) !== row.target)
      refused.set(row.id, `the payload is for another target, "${entry.value.name}"`);
    else {
      headIds.set(row.id, headId);
      candidates.push({ row, entry: entry.value, headId });
    }
  }
  // A signal whose job is in this page is not held, so the next page has it again.
  const ids = new Set<string | null>(page.map(({ id }) => id));
  const rows = page.filter(({ id, jobRow }) => !headIds.has(id) && !ids.has(jobRow));
  return { candidates, unsent: { rows, delivered: new Set(), refused } };
}

/** The outcome of rows whose target refuses the relay altogether. */
export function refuseAll(candidates: readonly SendableRow[], refusal: string): RowsOutcome {
  return {
    rows: candidates.map(({ row }) => row),
    delivered: new Set(),
    refused: new Map(candidates.map(({ headId }) => [headId, refusal])),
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
  const refusedHeadIds = new Set<string>();
  async function send(wanted: readonly SendableRow[]): Promise<void> {
    const batch = wanted.filter(({ headId }) => !refusedHeadIds.has(headId));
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
        refusedHeadIds.add(first.headId);
        return;
      }
    }
    // The error does not say which row was refused, so the batch is split until that row is alone. Different keys are
    // retried concurrently to save round trips, and the rows of one key in order.
    const byKey = [...Map.groupBy(batch, ({ headId }) => headId).values()];
    if (byKey.length > 1) await Promise.all(byKey.map(send));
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
