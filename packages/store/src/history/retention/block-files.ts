import { join } from "node:path";
import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { openDirectory } from "@mosaik/primitives/storage/node";
import { systemSha256 } from "@mosaik/primitives/system";
import type { BlockStorage } from "./block-storage.ts";
import { openSegmentLog } from "./segment-log.ts";

/**
 * Stores histories in files, with one folder per stream under `directory`. The files are
 * append-only segments with checksums over every byte. New items are synced within about 100 ms,
 * and dropped items are overwritten or deleted within about a second.
 *
 * Only one process at a time can open the history of a stream. In any other process,
 * `history.retain()` rejects with `STORAGE_LOCKED`.
 *
 * @example
 * ```ts
 * import { blockFiles } from "@mosaik/store/history/node";
 *
 * await node.history.retain(Sales, { storage: blockFiles(dir) });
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
