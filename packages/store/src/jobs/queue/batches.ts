import type { BatchLimits } from "@mosaik/primitives/internal";
import { jobBatchBytes } from "../config.ts";
import { queueLimits } from "./operations/limits.ts";

/** The limits of a batch that fits into one write to a queue. */
export function oneWrite<Item>(bytesOf: (item: Item) => number): BatchLimits<Item> {
  return { itemsMax: queueLimits.batchJobs, bytesMax: jobBatchBytes, bytesOf };
}
