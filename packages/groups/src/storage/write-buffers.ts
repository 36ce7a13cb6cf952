import { BufferPool } from "@mosaik/primitives/internal";
import { snapshotDiskChunks } from "../config.ts";
import { snapshotBufferBytes } from "./port.ts";

/**
 * The buffers in which all groups of this process encode frames and log records, and move the chunks of snapshots. It
 * keeps four buffers for each power of two from 256 bytes to 1 MiB, and two for each chunk that may be on its way to the
 * disk, which is at most 11 MiB.
 */
export const writeBuffers: BufferPool = new BufferPool(
  Array.from({ length: 13 }, (_, doublings) => {
    const bytes = 256 << doublings;
    return { bytes, freeMax: bytes === snapshotBufferBytes ? 2 * snapshotDiskChunks : 4 };
  }),
);
