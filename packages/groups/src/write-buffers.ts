import { BufferPool } from "@mosaik/primitives";

/**
 * The buffers in which all groups of this process encode frames and log records. It keeps four
 * buffers for each power of two from 256 bytes to 512 KiB, which is at most 4 MiB.
 */
export const writeBuffers: BufferPool = new BufferPool(
  Array.from({ length: 12 }, (_, doublings) => ({ bytes: 256 << doublings, freeMax: 4 })),
);
