import { decodeHex, type ErrorCode, fail, inBatches, isMosaikError } from "@mosaik/primitives";
import { callsOfEntries, decodeOutboxEntry, type OutboxEntry } from "@mosaik/store/outbox";
import { batchLimits, pageLimits } from "./config.ts";
import type { Receipts } from "./receipts.ts";
import type { Row } from "./rows.ts";

/** What has become of a page of rows. A row that is in neither collection waits for an earlier row with its key. */
export interface PageOutcome {
  readonly delivered: Set<string>;
  /** The error of each row that was refused. */
  readonly refused: Map<string, string>;
}

/** A row that can be sent as soon as its previous row has been delivered. */
interface Candidate {
  readonly row: Row;
  readonly entry: OutboxEntry;
  /** The id of the first row with its target and key. */
  readonly line: string;
}

/** These errors mean that a write was not applied, and may be about one of its rows. Any other error ends the term. */
const refusals: ReadonlySet<ErrorCode> = new Set([
  "INCOMPATIBLE",
  "INVALID_VALUE",
  "NOT_ALLOWED",
  "QUOTA_EXCEEDED",
  "REJECTED",
  "TOO_LARGE",
]);

/**
 * Adds the jobs and events of a page, with one write unless they are large or some are refused. One rule keeps the
 * order of a key: a row is sent only if the table has no earlier row with its key, or together with or after that row.
 */
export async function deliver(rows: readonly Row[], receipts: Receipts): Promise<PageOutcome> {
  const delivery: PageOutcome = { delivered: new Set(), refused: new Map() };
  const lines = new Map<string, string>();
  const candidates: Candidate[] = [];
  for (const row of rows) {
    let line = row.previous === null ? row.id : lines.get(row.previous);
    PLANTED: if (globalThis.plantedBug === "overtakes-held-row") line ??= row.id;
    if (line === undefined) continue;
    const entry =
      row.payload === null
        ? fail(`the payload has more than ${pageLimits.payloadBytes} bytes`)
        : decodeOutboxEntry(decodeHex(row.payload), row.ageMs);
    if (entry.ok) {
      lines.set(row.id, line);
      candidates.push({ row, entry: entry.value, line });
    } else delivery.refused.set(row.id, entry.error);
  }

  const blockedLines = new Set<string>();
  async function send(wanted: readonly Candidate[]): Promise<void> {
    const batch = wanted.filter(({ line }) => !blockedLines.has(line));
    const [first] = batch;
    if (first === undefined) return;
    const ids = batch.map(({ row }) => row.id);
    try {
      await receipts.add(ids, callsOfEntries(batch.map(({ entry }) => entry)));
      for (const id of ids) delivery.delivered.add(id);
      return;
    } catch (error) {
      if (!isMosaikError(error) || !refusals.has(error.code)) throw error;
      if (batch.length === 1) {
        delivery.refused.set(first.row.id, `${error.code}: ${error.message}`);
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

  const bytesOf = ({ row }: Candidate): number => (row.payload?.length ?? 0) / 2;
  for (const batch of inBatches(candidates, { ...batchLimits, bytesOf })) await send(batch);
  return delivery;
}
