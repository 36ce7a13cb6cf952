/**
 * The disk engine of the key space on a simulated disk, for tests that crash data nodes.
 *
 * @module
 */
import type { DiskLimits } from "../../../config.ts";
import { DiskEngine } from "../disk-engine.ts";
import type { DataEngine } from "../disk-machine.ts";
import { ModelRows } from "./model-rows.ts";

/** So small that a few dozen entries already split, merge and evict blocks. */
const modelLimits: DiskLimits = { blockBytes: 256, cacheBytes: 2_048, verifiedBytes: 1_024 };

/**
 * The disk engine on a simulated disk, for tests under virtual time. It loses what was not synced when the disk crashes,
 * and notices damage as the real engine does. Each checkpoint rewrites its whole file, so it suits only small states.
 *
 * @example
 * ```ts
 * import { MemoryDisk, memoryStorage } from "@mosaik/groups/memory";
 * import { dataNode, defineMap, keyspaceClient } from "@mosaik/store";
 * import { modelEngine } from "@mosaik/store/internal/memory";
 * import { composeNode, diagnostics, discovery, groups, libp2pTransport } from "mosaik/advanced";
 *
 * const server = await composeNode({
 *   network: "shop",
 *   transport: libp2pTransport(),
 *   services: {
 *     diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *     discovery: discovery(),
 *     groups: groups(),
 *     dataNode: dataNode({ founders: 1, storage: memoryStorage({ disk: new MemoryDisk() }), engine: modelEngine }),
 *     ...keyspaceClient(),
 *   },
 * });
 * const stock = await server.open(defineMap("stock", { schema: z.number() }));
 * await stock.set("nail", 100); // stored on the simulated disk
 * ```
 */
export const modelEngine: DataEngine = async (files) => {
  const rows = await ModelRows.open(files.directory, files.name);
  return DiskEngine.open(rows, modelLimits, (error) => files.failed(error));
};
