import type { ProducedStream } from "@mosaik/streams";

/**
 * Estimates how many items fit into a send queue, assuming that they are as large as the items
 * already in it.
 */
export function queueCapacity(
  { itemsMax, bytesMax }: Pick<ProducedStream["lag"], "itemsMax" | "bytesMax">,
  {
    waitingItems,
    waitingBytes,
  }: Pick<ProducedStream["consumers"][string], "waitingItems" | "waitingBytes">,
): number {
  return Math.min(itemsMax, Math.ceil((bytesMax * waitingItems) / waitingBytes) || itemsMax);
}
