/**
 * Smaller chunks are left to the garbage collector, because freeing them costs more than it saves.
 */
const freedBytesMin = 4 * 1024;

/**
 * Frees the memory of a chunk that was read and is no longer needed. The memory is then reused
 * while it is still in the processor's cache, and bulk data leaves half as much for the garbage
 * collector.
 *
 * The first call makes loops over single bytes slower in the whole process, as the first use of
 * `fetch` does. Only processes that receive messages larger than a chunk ever call it.
 */
export function freeRead({ buffer, byteLength }: Uint8Array): void {
  const isWhole = byteLength === buffer.byteLength && byteLength >= freedBytesMin;
  if (isWhole && buffer instanceof ArrayBuffer) buffer.transfer(0);
}
