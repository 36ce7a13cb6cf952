import { existsSync } from "node:fs";
import { readFile, rename, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileStorage } from "@mosaik/groups/node";
import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { sleep } from "@mosaik/primitives/internal";
import { holdsLock, unusable } from "@mosaik/primitives/internal/node";
import { openIdentity } from "@mosaik/primitives/storage/node";
import { systemClock } from "@mosaik/primitives/system";
import { checkNetworkName } from "@mosaik/transport/internal";
import type { DataFolder } from "../standard-services.ts";
import { addressFile } from "./address-file.ts";

/** How long to wait for another process to release the folder, and how often to try, in milliseconds. */
const releaseWaitMs = 5_000;
const retryEveryMs = 50;

/**
 * Opens or creates the folder of a node, and locks it until it is closed. Use it with
 * `composeNode`. With `createNode`, pass `dir` instead. If another process has the folder, this
 * waits up to five seconds for it to be released.
 *
 * @param network - the network that an existing folder must belong to, and that a new folder records.
 * @param secretKey - the key that an existing folder must have, and that a new folder gets.
 * Default: the folder's own key, or a new random key.
 * @param signal - ends the wait for another process, and rejects with its reason.
 * @throws `RangeError` if the path is empty. An error that gives the reason if the folder cannot
 * hold data, is in use by a running node, or belongs to another `secretKey`. `WRONG_NETWORK` if it
 * belongs to another network.
 * @example
 * ```ts
 * import { tmpdir } from "node:os";
 * import { join } from "node:path";
 * import { composeNode, diagnostics, discovery, groups, libp2pTransport, openDataFolder } from "mosaik/advanced";
 *
 * const data = await openDataFolder(join(tmpdir(), "chosen-services"), "example");
 * const node = await composeNode({
 *   network: "example",
 *   identity: data,
 *   transport: libp2pTransport(),
 *   services: {
 *     diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *     discovery: discovery(),
 *     groups: groups({ storage: data.groups }),
 *   },
 * });
 * await node.close();
 * ```
 */
export async function openDataFolder(
  path: string,
  network: string,
  secretKey?: Uint8Array,
  signal?: AbortSignal,
): Promise<DataFolder> {
  if (path === "") throw new RangeError('dir must not be empty; use "." for the current folder');
  checkNetworkName(network);
  const identity = await openWhenReleased(path, secretKey, signal);
  try {
    await claimForNetwork(path, network);
  } catch (error) {
    await identity.close();
    throw error;
  }
  return {
    ...identity,
    diskBytes: await sizeOfDisk(path),
    addressBook: addressFile(join(path, "peers")),
    groups: fileStorage(join(path, "groups")),
  };
}

/**
 * A file watcher may start the new process while the old one is still closing. A node releases its folder after its
 * ports, so they are then free as well.
 */
async function openWhenReleased(path: string, secretKey?: Uint8Array, signal?: AbortSignal) {
  const deadlineMs = systemClock.monotonic() + releaseWaitMs;
  for (;;) {
    try {
      return await openIdentity(path, secretKey);
    } catch (error) {
      const isHeldElsewhere = isMosaikError(error, "STORAGE_LOCKED") && !holdsLock(path);
      if (!isHeldElsewhere || systemClock.monotonic() >= deadlineMs) throw error;
    }
    await sleep(systemClock, retryEveryMs, signal);
  }
}

/** The data is stored under ids that depend on the network, so under another name the folder would seem empty. */
async function claimForNetwork(path: string, network: string): Promise<void> {
  const recorded = await recordOnce(join(path, "network"), network).catch((cause: unknown) => {
    throw unusable(path, cause);
  });
  if (recorded === network) return;
  const message =
    `the folder ${path} belongs to the network ${JSON.stringify(recorded)}, but this node was started for ${JSON.stringify(network)}. ` +
    "Its data is untouched: correct the name of the network, or use another folder";
  throw new MosaikError("WRONG_NETWORK", message);
}

/** Writes a line to a file unless the file exists, and returns the line that it has. */
async function recordOnce(file: string, line: string): Promise<string> {
  if (existsSync(file)) return (await readFile(file, "utf8")).replace(/\n$/, "");
  await writeFile(`${file}.new`, `${line}\n`, { mode: 0o600, flush: true });
  await rename(`${file}.new`, file);
  return line;
}

async function sizeOfDisk(path: string): Promise<number | undefined> {
  try {
    const { blocks, bsize } = await statfs(path);
    return blocks * bsize;
  } catch {
    return undefined; // The size only lowers a default, and the folder itself has just been opened.
  }
}
