import { existsSync } from "node:fs";
import { readdir, rm, stat, statfs } from "node:fs/promises";
import { join, resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { GroupId } from "@mosaik/primitives";
import { checkOptions, hideOptions, type OptionNames } from "@mosaik/primitives/internal";
import { archiveDirectory, deleteDirectory, openDirectory } from "@mosaik/primitives/storage/node";
import { FileLogBackend, storageFailure } from "../backend.ts";
import type { LogStorage } from "../port.ts";
import { SharedProbe } from "../shared-probe.ts";
import { openWriteAheadLog } from "../write-ahead-log.ts";
import { nativeChunkHashing } from "./chunk-hashing.ts";

/** Options of {@link fileStorage}. */
export interface FileStorageOptions {
  /** @internal Lets tests fill a segment quickly. */
  readonly tuning?: FileStorageTuning;
}

interface FileStorageTuning {
  /**
   * The size at which a new log segment starts, in bytes. Snapshots free whole segments, and each
   * new segment costs two extra syncs. Default: 8 MiB.
   */
  readonly segmentBytesMax?: number;
}

const optionNames: OptionNames<FileStorageOptions> = { tuning: true };
const tuningNames: OptionNames<FileStorageTuning> = { segmentBytesMax: true };

/**
 * Creates a durable storage in a directory, with one subdirectory for each group. It holds
 * snapshots and an append-only log, with checksums over every byte. Writes are synced to the disk
 * before they are acknowledged.
 *
 * A log belongs to the node that created it, so the node needs the same `identity` or `secretKey` at
 * every start. The option `dir` of `createNode` sets up both the identity and this storage.
 *
 * Use a local disk. Only one process at a time can open a group's log. If the directory was copied
 * or restored from a backup, the node joins as a new member, because it may have forgotten what it
 * acknowledged.
 *
 * @param directory - The path of the directory. It is created when the first group is joined.
 * @throws `TypeError` if an option is unknown.
 * @example
 * ```ts
 * import { tmpdir } from "node:os";
 * import { join } from "node:path";
 * import { discovery } from "@mosaik/discovery";
 * import { fileStorage } from "@mosaik/groups/node";
 * import { openIdentity } from "@mosaik/primitives/storage/node";
 * import { composeNode, diagnostics } from "@mosaik/transport";
 * import { libp2pTransport } from "@mosaik/transport/libp2p";
 *
 * const folder = join(tmpdir(), "group-member");
 * const storage = fileStorage(join(folder, "groups"));
 * const node = await composeNode({
 *   network: "shop",
 *   identity: await openIdentity(folder),
 *   transport: libp2pTransport(),
 *   services: {
 *     diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *     discovery: discovery(),
 *     groups: groups({ storage }),
 *   },
 * });
 * ```
 */
export function fileStorage(directory: string, options: FileStorageOptions = {}): LogStorage {
  const known = hideOptions(optionNames, ["tuning"]);
  checkOptions("fileStorage()", options, known);
  checkOptions("the tuning of fileStorage()", options.tuning, tuningNames);
  const root = resolve(directory);
  const { segmentBytesMax = 8 * 1_024 * 1_024 } = options.tuning ?? {};
  const pathOf = (group: GroupId): string => join(root, group);
  // The folder of a group may be a link to another disk, or a mount point.
  const probesByDevice = new Map<bigint, SharedProbe>();
  const sharedProbeOf = async (path: string): Promise<SharedProbe> => {
    const { dev } = await stat(path, { bigint: true });
    const probe = probesByDevice.get(dev) ?? new SharedProbe();
    probesByDevice.set(dev, probe);
    return probe;
  };
  let cleaning: Promise<void> | undefined;
  return {
    durable: true,
    open: (opening) =>
      orFail(async () => {
        cleaning ??= finishDeletions(root).catch(() => {}); // remains only take space, and the next process tries again
        await cleaning;
        const place = pathOf(opening.group);
        const directory = await openDirectory(place, { allowBlockingWrites: true });
        const backend = new FileLogBackend(directory, growthBytes);
        return openWriteAheadLog({
          ...opening,
          backend,
          place,
          folder: { directory, path: place },
          ...nativeChunkHashing(),
          segmentBytesMax,
          pauseMarks,
          isSpaceLow: () => isSpaceLow(place),
          sharedProbe: await sharedProbeOf(place).catch(() => undefined), // a log on an unknown disk is probed alone
        });
      }),
    destroy: (group) => orFail(() => deleteDirectory(pathOf(group))),
    archive: (group, label) => orFail(() => archiveDirectory(pathOf(group), label)),
    hasArchive: async (group, label) => existsSync(`${pathOf(group)}.${label}`),
    destroyArchive: (group, label) => orFail(() => deleteDirectory(`${pathOf(group)}.${label}`)),
    has: async (group) => existsSync(pathOf(group)),
    openFolder: (name) => orFail(() => openDirectory(join(root, name))),
  };
}

/** The name that `deleteDirectory` gives a log or an archive before it removes the files. */
const deletedName = /^[0-9a-f]{64}(\.[\w-]+)?\.gone$/;

/** Removes what a crash has left of deleted logs. Their groups have ended, so nothing else would. */
async function finishDeletions(root: string): Promise<void> {
  for (const name of await readdir(root)) {
    if (deletedName.test(name)) await rm(join(root, name), { recursive: true, force: true });
  }
}

/** Space below which a member warns, bytes, unless that is a large share of the disk. */
const lowSpaceBytes = 512 * 1_024 * 1_024;
const lowSpaceShare = 0.1;

async function isSpaceLow(path: string): Promise<boolean> {
  const { bavail, blocks, bsize } = await statfs(path);
  return bavail * bsize < lowSpaceBytes && bavail < blocks * lowSpaceShare;
}

/**
 * Interval between commit marks, ms. A mark for each record would take about a tenth of the
 * processor of a busy member. Marks are not synced: after a power failure they lag by much more
 * than this anyway.
 */
const marksEveryMs = 25;
const pauseMarks = (): Promise<void> => setTimeout(marksEveryMs, undefined, { ref: false });

/** Bytes that a segment grows by: one larger write each time, and plain overwriting between. */
const growthBytes = 256 * 1_024;

async function orFail<Value>(act: () => Promise<Value>): Promise<Value> {
  try {
    return await act();
  } catch (cause) {
    throw storageFailure(cause);
  }
}
