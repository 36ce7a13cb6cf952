import { join } from "node:path";
import { systemSha256 } from "@mosaik/primitives/system";
import { openDirectory } from "@mosaik/storage/node";
import { CheckpointFile } from "./checkpoint-file.ts";
import type { CheckpointStorage } from "./checkpoint-storage.ts";

/**
 * Storage for the checkpoints of views in files: one folder per view, with a checksum over every byte. A
 * new checkpoint replaces the previous one after it was synced to disk. Only one process at a time can open
 * the checkpoint of a view.
 *
 * @example
 * ```ts
 * import { defineView, type Views } from "@mosaik/store";
 * import { checkpointFiles } from "@mosaik/store/node";
 * import { defineStream } from "@mosaik/streams";
 * import { z } from "zod";
 *
 * const Click = defineStream("click", { schema: z.string() });
 * const Clicks = defineView("clicks", {
 *   from: Click,
 *   key: (page) => page,
 *   initial: () => 0,
 *   reduce: (count) => count + 1,
 * });
 * const count = (views: Views) => views.fold(Clicks, { storage: checkpointFiles("./checkpoints") });
 * ```
 */
export function checkpointFiles(directory: string): CheckpointStorage {
  return {
    open: async (view) =>
      new CheckpointFile(await openDirectory(join(directory, view)), systemSha256),
  };
}
