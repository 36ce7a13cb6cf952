import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { fileStorage } from "@mosaik/groups/node";
import { openIdentity } from "@mosaik/primitives/storage/node";
import { blockFiles, checkpointFiles } from "@mosaik/store/history/node";
import type { DataFolder } from "../standard-services.ts";
import { addressFile } from "./address-file.ts";

/**
 * Opens or creates the folder of a node, and locks it until it is closed. Use it with
 * `composeNode`. With `createNode`, pass `dir` instead.
 *
 * @param secretKey - the key that an existing folder must have, and that a new folder gets.
 * Default: the folder's own key, or a new random key.
 * @throws `RangeError` if the path is empty. An error that gives the reason if the folder cannot
 * hold data, is in use by a running node, or belongs to another `secretKey`.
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
