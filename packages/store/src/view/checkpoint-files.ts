import { join } from "node:path";
import { openDirectory } from "@mosaik/primitives/storage/node";
import { systemSha256 } from "@mosaik/primitives/system";
import { CheckpointFile } from "./checkpoint-file.ts";
import type { CheckpointStorage } from "./checkpoint-storage.ts";

/**
 * Stores the checkpoints of views in files, with one folder per view under `directory` and a
 * checksum over every byte. A new checkpoint replaces the previous checkpoint only after it has
 * been synced to disk. Only one process at a time can open the checkpoint of a view.
 *
 * @example
 * ```ts
 * import { checkpointFiles } from "@mosaik/store/views/node";
 *
 * const view = node.views.fold(Revenue, { storage: checkpointFiles(dir) });
 * ```
 */
export function checkpointFiles(directory: string): CheckpointStorage {
  return {
    open: async (view) =>
      new CheckpointFile(await openDirectory(join(directory, view)), systemSha256),
  };
}
