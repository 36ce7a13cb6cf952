/** The limits of one batch of {@link inBatches}. */
export type BatchLimits<Item> =
  | { readonly itemsMax: number; readonly bytesMax?: undefined; readonly bytesOf?: undefined }
  | {
      /** Default: no limit. */
      readonly itemsMax?: number;
      readonly bytesMax: number;
      readonly bytesOf: (item: Item) => number;
    };

/**
 * Cuts a list into consecutive batches that keep within the limits. No batch is empty, and an item
 * that is larger than `bytesMax` gets a batch of its own.
 *
 * @example
 * ```ts
 * import { inBatches } from "@mosaik/primitives/internal";
 *
 * const batches = [...inBatches(["a", "b", "c"], { itemsMax: 2 })]; // [["a", "b"], ["c"]]
 * console.log(batches.length); // 2
 * ```
 */
export function* inBatches<Item>(
  items: Iterable<Item>,
  limits: BatchLimits<Item>,
): Generator<Item[], void> {
  const { itemsMax = Number.POSITIVE_INFINITY, bytesMax = Number.POSITIVE_INFINITY } = limits;
  let batch: Item[] = [];
  let batchBytes = 0;
  for (const item of items) {
    const bytes = limits.bytesOf?.(item) ?? 0;
    const fits = batch.length < itemsMax && batchBytes + bytes <= bytesMax;
    if (!fits && batch.length > 0) {
      yield batch;
      batch = [];
      batchBytes = 0;
    }
    batch.push(item);
    batchBytes += bytes;
  }
  if (batch.length > 0) yield batch;
}
