import { jobBatchBytes } from "../config.ts";
import { queueLimits } from "./operations/limits.ts";

/** Cuts items into batches that each fit into one write. */
export function* inBatches<Item>(
  items: Iterable<Item>,
  bytesOf: (item: Item) => number,
): Generator<Item[]> {
  let batch: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    const size = bytesOf(item);
    if (
      batch.length >= queueLimits.batchJobs ||
      (batch.length > 0 && bytes + size > jobBatchBytes)
    ) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(item);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
