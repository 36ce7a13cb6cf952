/**
 * The storage engine that keeps the key space in SQLite. A data node with a `dir` uses it.
 *
 * @module
 */
import { join } from "node:path";
import { diskLimits } from "../../../config.ts";
import type { DataEngine } from "../disk-machine.ts";

/**
 * Keeps the data of a data node in a SQLite database beside its log, so that the data can be larger than memory. It
 * uses the SQLite that is part of Node.js, and one thread for writing. `createNode({ dir })` uses it.
 *
 * @throws `TypeError` when the data node starts, if its storage is not `fileStorage`.
 * @example
 * ```ts
 * import { dataNode, keyspaceClient } from "@mosaik/store";
 * import { sqliteEngine } from "@mosaik/store/node";
 * import { composeNode, diagnostics, discovery, groups, libp2pTransport, openDataFolder } from "mosaik/advanced";
 *
 * async function startDataNode(dir: string) {
 *   const folder = await openDataFolder(dir, "shop");
 *   return composeNode({
 *     network: "shop",
 *     identity: folder,
 *     transport: libp2pTransport(),
 *     services: {
 *       diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *       discovery: discovery(),
 *       groups: groups(),
 *       dataNode: dataNode({ founders: 1, storage: folder.groups, engine: sqliteEngine }),
 *       ...keyspaceClient(),
 *     },
 *   });
 * }
 * ```
 */
export const sqliteEngine: DataEngine = async (files) => {
  const { path, name } = files;
  if (path === undefined) {
    throw new TypeError(
      "sqliteEngine needs a folder on a real disk: use fileStorage(), or modelEngine on a simulated disk",
    );
  }
  // Clients import this module too, and have no use for the engine.
  const { DiskEngine } = await import("../disk-engine.ts");
  const { SqliteRows } = await import("./sqlite-rows.ts");
  return DiskEngine.open(new SqliteRows(join(path, name)), diskLimits, (error) =>
    files.failed(error),
  );
};
