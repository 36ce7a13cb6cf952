import { existsSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { join, resolve } from "node:path";
import { setTimeout } from "node:timers/promises";
import { checkOptions, type GroupId, type OptionNames } from "@mosaik/primitives";
import { systemSha256 } from "@mosaik/primitives/system";
import { archiveDirectory, deleteDirectory, openDirectory } from "@mosaik/storage/node";
import { FileLogBackend, storageFailure } from "../backend.ts";
import type { LogStorage } from "../port.ts";
import { openWriteAheadLog } from "../write-ahead-log.ts";

/** Options of {@link fileStorage}. */
export interface FileStorageOptions {
  /**
   * False if a damaged log must stay where it is, and the group cannot be joined until an operator
   * has decided. Default: `true`: it is archived, and the member gets the data from others.
   */
  readonly repairs?: boolean;
  /** Settings for experts. The defaults suit most disks. */
  readonly tuning?: FileStorageTuning;
}

interface FileStorageTuning {
  /**
   * Size of a log segment after which a new one starts, bytes. Snapshots free whole segments.
   * Default: 8 MiB. Too small: frequent new files, each with two more syncs.
   */
  readonly segmentBytesMax?: number;
  /**
   * If true, small writes may block the process while the disk is fast: some tenths of a
   * millisecond each, less than passing them to another thread. When the disk becomes slow, one
   * write blocks. Default: `true`. Use `false` if the process must never wait for a disk.
   */
  readonly allowBlockingWrites?: boolean;
}

const optionNames: OptionNames<FileStorageOptions> = { repairs: "boolean", tuning: true };
const tuningNames: OptionNames<FileStorageTuning> = {
  segmentBytesMax: true,
  allowBlockingWrites: "boolean",
};

/**
 * A durable storage in a directory, with a subdirectory per group: an append-only log with
 * checksums over every byte, and snapshots. Acknowledged means synced to the disk. Use a local
 * disk; one process at a time can open a group's log. A member whose directory was restored to an older
 * state, or copied, joins as a new one, since it has forgotten what it had confirmed.
 *
 * @example
 * ```ts
 * import { fileStorage } from "@mosaik/groups/node";
 *
 * const storage = fileStorage("./data");
 * console.log(storage.durable); // true
 * ```
 */
export function fileStorage(directory: string, options: FileStorageOptions = {}): LogStorage {
  checkOptions("fileStorage()", options, optionNames);
  checkOptions("the tuning of fileStorage()", options.tuning, tuningNames);
  const root = resolve(directory);
  const { repairs = true, tuning = {} } = options;
  const { segmentBytesMax = 8 * 1_024 * 1_024, allowBlockingWrites = true } = tuning;
  const pathOf = (group: GroupId): string => join(root, group);
  return {
    durable: true,
    repairs,
    open: (opening) =>
      orFail(async () => {
        const place = pathOf(opening.group);
        const directory = await openDirectory(place, { allowBlockingWrites });
        const backend = new FileLogBackend(directory, growthBytes);
        return openWriteAheadLog({
          ...opening,
          backend,
          place,
          folder: { directory, path: place },
          hash: systemSha256,
          segmentBytesMax,
          pauseMarks,
          isSpaceLow: () => isSpaceLow(place),
        });
      }),
    destroy: (group) => orFail(() => deleteDirectory(pathOf(group))),
    archive: (group, label) => orFail(() => archiveDirectory(pathOf(group), label)),
    hasArchive: async (group, label) => existsSync(`${pathOf(group)}.${label}`),
  };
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
