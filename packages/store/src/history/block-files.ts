import { join } from "node:path";
import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { systemSha256 } from "@mosaik/primitives/system";
import { openDirectory } from "@mosaik/storage/node";
import type { BlockStorage } from "./block-storage.ts";
import { openSegmentLog } from "./segment-log.ts";

/**
 * Storage for the history of streams in files: one folder per stream, with append-only segments and
 * checksums over every byte. New items are synced within a tenth of a second, and dropped ones are
 * overwritten or deleted within a second. Only one process
 * at a time can open the history of a stream.
 *
 * @example
 * ```ts
 * import { blockFiles } from "@mosaik/store/node";
 *
 * console.log(blockFiles("./history").durable); // true
 * ```
 */
export function blockFiles(directory: string): BlockStorage {
  return {
    durable: true,
    async open(stream) {
      const folder = join(directory, stream);
      try {
        return await openSegmentLog(await openDirectory(folder), stream, systemSha256);
      } catch (cause) {
        if (isMosaikError(cause)) throw cause;
        const message = `cannot open the history in ${folder}; see error.cause`;
        throw new MosaikError("STORAGE_FAILED", message, { cause });
      }
    },
  };
}
