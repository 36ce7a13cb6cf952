import { digest, MosaikError } from "@mosaik/primitives";
import {
  checkOptions,
  hideOptions,
  type OptionNames,
  readTuning,
} from "@mosaik/primitives/internal";
import type { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { systemSha256 } from "@mosaik/primitives/system";
import type { SnapshotMeta } from "../../raft/log.ts";
import { type ChunkStore, FileLogBackend, storageFailure } from "../backend.ts";
import type { GroupLog, LogBatch, LogStorage, SnapshotSource, SnapshotStage } from "../port.ts";
import type { SnapshotRecord } from "../records.ts";
import { SharedProbe } from "../shared-probe.ts";
import { openWriteAheadLog, SnapshotStore } from "../write-ahead-log.ts";

/** Options of {@link memoryStorage}. */
export interface MemoryStorageOptions {
  /**
   * A simulated disk for tests. The log is written to it in the same format as to files. Default:
   * none.
   */
  readonly disk?: MemoryDisk;
  /** @internal Lets tests fill a segment quickly. */
  readonly tuning?: {
    /** With a `disk`, the size in bytes after which a new segment of the log starts. Default: 64 KiB. */
    readonly segmentBytesMax?: number;
  };
}

const optionNames: OptionNames<MemoryStorageOptions> = { disk: true, tuning: true };

/**
 * Creates an in-memory storage, which **forgets everything when the process stops.** The node is a
 * new member at every start, and joins as a learner. If a majority restarts at once, the group's
 * state is lost. `storage: "memory"` is short for it.
 *
 * With a `disk`, the storage keeps its data for as long as that object exists.
 *
 * @example
 * ```ts
 * import { memoryStorage } from "@mosaik/groups/memory";
 *
 * // This group stays in memory, even if the node has a `dir`.
 * await node.groups.join(Counter, { key, storage: memoryStorage() });
 * ```
 */
export function memoryStorage(options: MemoryStorageOptions = {}): LogStorage {
  const known = hideOptions(optionNames, ["tuning"]);
  checkOptions("memoryStorage()", options, known);
  const { disk, tuning } = options;
  const defaults = { segmentBytesMax: 64 * 1_024 };
  const { segmentBytesMax } = readTuning("the tuning of memoryStorage()", tuning, defaults);
  return disk ? diskStorage(disk, segmentBytesMax) : volatileStorage();
}

function diskStorage(disk: MemoryDisk, segmentBytesMax: number): LogStorage {
  const sharedProbe = new SharedProbe();
  return {
    durable: true,
    open: async (opening) => {
      const directory = orFail(() => disk.open(opening.group));
      const backend = new FileLogBackend(directory, growthBytes);
      const place = `the log of group ${opening.group}`;
      const folder = { directory, path: undefined };
      return openWriteAheadLog({
        ...opening,
        backend,
        place,
        folder,
        hash: systemSha256,
        segmentBytesMax,
        sharedProbe,
      });
    },
    destroy: async (group) => orFail(() => disk.destroy(group)),
    archive: async (group, label) => orFail(() => disk.archive(group, label)),
    hasArchive: async (group, label) => disk.hasArchive(group, label),
    destroyArchive: async (group, label) => disk.destroyArchive(group, label),
    has: async (group) => disk.files(group).length > 0,
    openFolder: async (name) => orFail(() => disk.open(digest("mosaik/folder", name))),
  };
}

function orFail<Value>(act: () => Value): Value {
  try {
    return act();
  } catch (cause) {
    throw storageFailure(cause);
  }
}

/** {@link memoryStorage} without a disk, for bundles that leave out the format of files. */
export function volatileStorage(): LogStorage {
  const open = new Set<string>();
  return {
    durable: false,
    open: async ({ group, freshIncarnation }) => {
      if (open.has(group)) throw new MosaikError("STORAGE_LOCKED", "the log is already open");
      open.add(group);
      return new VolatileLog(freshIncarnation, () => open.delete(group));
    },
    destroy: async (group) => {
      if (open.has(group))
        throw new MosaikError("STORAGE_LOCKED", "the log is open: close it first");
    },
  };
}

/** Small, so that tests reach the end of the allocated part of a segment. */
const growthBytes = 600;

/** The log of a member that does not survive its process: only snapshots are ever read. */
export class VolatileLog implements GroupLog {
  readonly incarnation: string;
  readonly stored = undefined;
  readonly isCopy = false;
  readonly #snapshots: SnapshotStore;
  readonly #leave: () => void;
  #index = 0;
  #isClosed = false;

  constructor(incarnation: string, leave: () => void) {
    this.incarnation = incarnation;
    this.#leave = leave;
    this.#snapshots = new SnapshotStore(
      new MemoryChunks(),
      undefined, // memory is not checked
      async (act) => {
        this.#check();
        return act();
      },
    );
  }

  async acceptCopy(): Promise<void> {}

  async append({ snapshot }: LogBatch): Promise<void> {
    this.#check();
    if (snapshot) await this.#install(this.#finished(snapshot));
  }

  stageSnapshot(meta: SnapshotMeta): SnapshotStage {
    this.#check();
    return this.#snapshots.stage(meta);
  }

  async saveSnapshot(meta: SnapshotMeta): Promise<boolean> {
    this.#check();
    if (meta.index > this.#index) {
      await this.#install(this.#finished(meta));
      return true;
    }
    const record = this.#snapshots.finished(meta);
    if (record) await this.#snapshots.drop(record); // otherwise a later snapshot has removed it
    return false;
  }

  /** Does nothing: memory is not checked. */
  async verify(): Promise<void> {}

  async openSnapshot(): Promise<SnapshotSource | undefined> {
    this.#check();
    return this.#snapshots.open();
  }

  async close(): Promise<void> {
    if (!this.#isClosed) this.#leave();
    this.#isClosed = true;
  }

  async #install(record: SnapshotRecord): Promise<void> {
    this.#index = record.meta.index;
    this.#snapshots.install(record);
    await this.#snapshots.tidy();
  }

  #finished(meta: SnapshotMeta): SnapshotRecord {
    const record = this.#snapshots.finished(meta);
    if (!record) throw new RangeError("no finished snapshot of this position and term is staged");
    return record;
  }

  #check(): void {
    if (this.#isClosed)
      throw new MosaikError("STORAGE_FAILED", "the storage is closed", { detail: "closed" });
  }
}

/** The chunks of snapshots in memory. */
class MemoryChunks implements ChunkStore {
  readonly #snapshots = new Map<number, Uint8Array[]>();

  async snapshots(): Promise<readonly number[]> {
    return [...this.#snapshots.keys()];
  }

  async writeChunk(snapshot: number, chunk: number, bytes: Uint8Array): Promise<void> {
    const chunks = this.#snapshots.get(snapshot) ?? [];
    chunks[chunk] = bytes.slice(); // the caller may reuse its buffer
    this.#snapshots.set(snapshot, chunks);
  }

  async syncSnapshot(): Promise<void> {}

  async readChunk(snapshot: number, chunk: number): Promise<Uint8Array | undefined> {
    return this.#snapshots.get(snapshot)?.[chunk];
  }

  async dropSnapshot(snapshot: number): Promise<void> {
    this.#snapshots.delete(snapshot);
  }
}
