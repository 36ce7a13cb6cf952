/**
 * Where the result of a job is stored. A small one lies in the record of the job. A large one has an
 * entry of its own, so that a write can remove hundreds of jobs without loading their outputs.
 * Watchers see that entry just before the record, in the same write.
 *
 * @module
 */
import { invariant, layout } from "@mosaik/primitives/internal";
import type { WriteContext } from "../../../../engine/operation.ts";
import type { Key, ReadonlyTable, Table } from "../../../../engine/table.ts";
import { queueLimits } from "../limits.ts";
import { type JobRecord, jobLayout } from "./job-record.ts";
import { outputKey, queueKeys } from "./queue-keys.ts";

/** Stores the record of a job with its output. */
export function storeJob(table: Table, id: Key, job: JobRecord, context: WriteContext): void {
  const { output } = job;
  let record = job;
  if (output === "separate") {
    // The output has not changed, and is repeated only for watchers. Without it, they are told to read the job again.
    if (!context.isBudgetLow()) table.put(outputKey(id), readSeparateOutput(table, id));
  } else if (isLarge(output)) {
    table.put(outputKey(id), output);
    record = { ...job, output: "separate" };
  }
  table.put(queueKeys.job + id, layout.encode(jobLayout, record));
}

/** Reads the output of a job, wherever it is stored. */
export function readOutput(
  table: ReadonlyTable,
  id: Key,
  { output }: JobRecord,
): Uint8Array | null {
  return output === "separate" ? readSeparateOutput(table, id) : output;
}

/** Deletes the entry of a large output. */
export function deleteOutput(table: Table, id: Key, { output }: JobRecord): void {
  if (output === "separate" || isLarge(output)) table.delete(outputKey(id));
}

function readSeparateOutput(table: ReadonlyTable, id: Key): Uint8Array {
  const entry = table.get(outputKey(id));
  invariant(entry !== undefined, "a separate output has an entry");
  return entry.value;
}

function isLarge(output: Uint8Array | null): output is Uint8Array {
  return output !== null && output.length > queueLimits.inlineOutputBytes;
}
