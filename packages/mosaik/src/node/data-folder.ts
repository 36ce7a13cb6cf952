import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { fileStorage } from "@mosaik/groups/node";
import { openIdentity } from "@mosaik/storage/node";
import { blockFiles, checkpointFiles } from "@mosaik/store/node";
import type { DataFolder } from "../standard-services.ts";
import { addressFile } from "./address-file.ts";

/**
 * Opens the folder of a node, or creates it, and locks it until it is closed: for nodes of
 * `composeNode`. With `createNode`, pass `dir` instead.
 *
 * @param secretKey - the key that the folder must have, or that a new one gets. Default: any.
 * @throws as `openIdentity` of `@mosaik/storage/node` does; `RangeError` for an empty path.
 * @example
 * ```ts
 * import { tmpdir } from "node:os";
 * import { join } from "node:path";
 * import { composeNode, discovery, groups, libp2pTransport, openDataFolder } from "mosaik/advanced";
 *
 * const data = await openDataFolder(join(tmpdir(), "chosen-services"));
 * const node = await composeNode({
 *   network: "example",
 *   identity: data,
 *   transport: libp2pTransport(),
 *   services: { discovery: discovery(), groups: groups({ storage: data.groups }) },
 * });
 * await node.close();
 * ```
 */
export async function openDataFolder(path: string, secretKey?: Uint8Array): Promise<DataFolder> {
  if (path === "") throw new RangeError('dir must not be empty; use "." for the current folder');
  return {
    ...(await openIdentity(path, secretKey)),
    diskBytes: await sizeOfDisk(path),
    addressBook: addressFile(join(path, "peers.json")),
    groups: fileStorage(join(path, "groups")),
    streams: blockFiles(join(path, "streams")),
    views: checkpointFiles(join(path, "views")),
  };
}

async function sizeOfDisk(path: string): Promise<number | undefined> {
  try {
    const { blocks, bsize } = await statfs(path);
    return blocks * bsize;
  } catch {
    return undefined; // The size only lowers a default, and the folder itself has just been opened.
  }
}
