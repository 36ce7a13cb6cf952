/** Chunks that are smaller are left to the garbage collector: a call costs more than it frees. */
const freedBytesMin = 4 * 1024;

/**
 * Frees the memory of a chunk that was read and is needed no more. So it is used again while it is in the processor's
 * cache, and bulk data leave half as much to the garbage collector.
 *
 * The first call makes loops over single bytes slower in the whole process, as the first use of `fetch` does. Only
 * processes that receive messages larger than a chunk get there.
 */
export function freeRead({ buffer, byteLength }: Uint8Array): void {
  const isWhole = byteLength === buffer.byteLength && byteLength >= freedBytesMin;
  if (isWhole && buffer instanceof ArrayBuffer) buffer.transfer(0);
}
