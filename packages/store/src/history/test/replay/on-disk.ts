import { createHash } from "node:crypto";
import type { MemoryDisk } from "@mosaik/primitives/storage/memory";
import type { BlockStorage } from "../../index.ts";
import { openSegmentLog } from "../../retention/segment-log.ts";

/** The hash function of histories in files. */
export const sha256 = (bytes: Uint8Array): Uint8Array =>
  createHash("sha256").update(bytes).digest();

/** The storage of histories in files, on a simulated disk. */
export function on(disk: MemoryDisk): BlockStorage {
  return { durable: true, open: (stream) => openSegmentLog(disk.open(stream), stream, sha256) };
}
