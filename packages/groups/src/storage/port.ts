import type { GroupId, PeerId } from "@mosaik/primitives";
import type { Directory } from "@mosaik/primitives/storage";
import type { RaftEntry, SnapshotMeta, VersionOutline } from "../raft/log.ts";
import type { Persist, StoredState } from "../raft/node.ts";
import type { SharedProbe } from "./shared-probe.ts";

/** Stores the durable state of members, with one log for each group. */
export interface LogStorage {
  /**
   * True if acknowledged data survives a restart of the process. If false, the node is a new member
   * (a new incarnation) at every start, and joins as a learner.
   */
  readonly durable: boolean;
  /**
   * Opens or creates the log of a group. A log can be open only once at a time.
   *
   * @throws `STORAGE_LOCKED` if the log is already open.
   * @throws `STORAGE_FAILED` with the detail `foreign` if another node created the log, `corrupt`
   * if acknowledged data is missing or changed, or `full` or `io` if the disk fails.
   * @throws `INCOMPATIBLE` if the log has an unknown format, or holds a state of another
   * {@link LogOpening.signature | signature} or other {@link LogOpening.outlines | outlines}.
   */
  open(init: LogOpening): Promise<GroupLog>;
  /**
   * **Deletes the log of a group**, even a damaged log. Use it after a member has left, or if its
   * log is `corrupt`. If the node joins again, it is a new member. Does nothing if there is no log.
   *
   * @throws `STORAGE_LOCKED` if the log is open, or `STORAGE_FAILED`.
   */
  destroy(group: GroupId): Promise<void>;
  /**
   * Moves the log of a group aside under a name that contains `label`, and resolves with its new
   * location. The next `open` creates a new log with a new incarnation. **An earlier archive with
   * the same label is deleted.**
   *
   * Without this method, a member cannot move to another instance of its group to resolve a split
   * brain.
   *
   * @throws `STORAGE_LOCKED` if the log is open, or `STORAGE_FAILED`.
   */
  archive?(group: GroupId, label: string): Promise<string>;
  /** True if an archive of the group with this label exists. A storage with `archive` should have it too. */
  hasArchive?(group: GroupId, label: string): Promise<boolean>;
  /**
   * **Deletes the archive of a group with this label**, if there is one. A storage with `archive` should have it too.
   *
   * @throws `STORAGE_FAILED`.
   */
  destroyArchive?(group: GroupId, label: string): Promise<void>;
  /** True if the storage has a log of the group. A data node needs this of a durable storage. */
  has?(group: GroupId): Promise<boolean>;
  /**
   * Opens or creates a folder beside the logs, which is as durable as they are. A data node needs this of a durable
   * storage, to remember which logs it has.
   *
   * @param name - Lower-case letters and hyphens.
   * @throws `STORAGE_LOCKED` if the folder is open, or `STORAGE_FAILED`.
   */
  openFolder?(name: string): Promise<Directory>;
}

/** Options for opening a log. */
export interface LogOpening {
  readonly group: GroupId;
  /** The node that is opening the log. Only the node that created a log may open it. */
  readonly peer: PeerId;
  /**
   * The signature of the state machine, which a durable storage must store. A log that has entries, a
   * snapshot or an instance refuses any other signature, and stays unchanged. An empty log adopts it.
   */
  readonly signature: string;
  /**
   * The fields and commands of the machine's versions. A log whose hard state has another outline for one of these
   * versions refuses them, and stays unchanged. Default: none.
   */
  readonly outlines?: readonly VersionOutline[];
  /**
   * The incarnation to store if the log is new: a random string of 1 to 64 characters without `#`.
   */
  readonly freshIncarnation: string;
}

/**
 * The changes of one Raft step. They must become durable atomically, with one sync, and apply in
 * this order: hard state, snapshot, `truncateFrom`, `entries`, `compactTo`.
 */
export interface LogBatch extends Omit<Persist, "sequence"> {
  /**
   * True if the write should not block the event loop, because the member has other work to do
   * meanwhile, as a leader does.
   */
  readonly inBackground?: boolean;
}

/**
 * The open log of one member. Several writes may be in flight, and they take effect in the order of
 * the calls. The next `open` must either find every acknowledged write or fail with `corrupt`. It
 * finds an unacknowledged write completely or not at all.
 *
 * Methods reject with a `MosaikError` whose code is `STORAGE_FAILED`, and whose `detail` is one of
 * these:
 *
 * - `full`: the disk is full, or the quota is used up.
 * - `io`: a read, write or sync failed. Pending writes may or may not be durable.
 * - `corrupt`: acknowledged data is missing or damaged.
 * - `foreign`: the data belongs to another node.
 * - `closed`: the log is closed.
 *
 * After the first failed write, all calls reject with the same error until the log is opened again.
 * A failed read of a snapshot does not have this effect.
 */
export interface GroupLog {
  /** The node's incarnation. It is set when the log is created, and never changes. */
  readonly incarnation: string;
  /**
   * The state that was found when the log was opened, or `undefined` for a new log. It is kept
   * until the first append.
   */
  readonly stored: StoredState | undefined;
  /**
   * True if the log was copied or restored since it was last accepted, so that it may lack entries
   * and votes that its member acknowledged.
   */
  readonly isCopy: boolean;
  /** @internal True if the log keeps no view of an entry once `append` has resolved. */
  readonly copiesEntries?: boolean;
  /** The folder of the log, in which a persistent machine keeps its files. Absent if the storage has no files. */
  readonly folder?: LogFolder | undefined;
  /** Accepts the log as it is: `isCopy` is false from the next opening on. */
  acceptCopy(): Promise<void>;
  /**
   * Writes a batch durably. Entries follow the last one without a gap. A batch with a snapshot
   * installs the staged one of that index and term and removes all earlier entries. Entries up to
   * `compactTo` that the current snapshot covers are removed when that is cheap.
   */
  append(batch: LogBatch): Promise<void>;
  /**
   * Reads acknowledged entries back: the entry at `from`, and those after it up to `to` that fit into
   * `maxBytes`. It may return fewer entries. Entries after the last `compactTo` can be read even if a
   * snapshot covers them, until the log is closed. For earlier entries the result may be empty.
   *
   * Without this method, the member keeps its whole log in memory.
   */
  readonly readEntries?:
    | ((from: number, to: number, maxBytes: number) => Promise<readonly RaftEntry[]>)
    | undefined;
  /**
   * Starts writing a snapshot. The staged snapshot has no effect until it is installed, and is
   * otherwise removed at the next start. It replaces a finished stage with the same index and term.
   *
   * @throws `RangeError` if {@link snapshotStagesMax} stages are already open.
   */
  stageSnapshot(meta: SnapshotMeta): SnapshotStage;
  /**
   * Installs a finished stage with the member's own state, and keeps the log. If the stage is not
   * newer than the current snapshot, removes it and resolves to false.
   */
  saveSnapshot(meta: SnapshotMeta): Promise<boolean>;
  /**
   * Reads the whole log and the current snapshot again. Rejects with `corrupt` if a byte has changed
   * on the disk.
   */
  verify(): Promise<void>;
  /**
   * Resolves with the log's folder if its disk is running out of space. Storages that cannot tell
   * leave this method out.
   */
  lowSpace?(): Promise<string | undefined>;
  /**
   * Makes a small durable write beside the log, and resolves with true if it has succeeded. A failure does not affect
   * the log. Storages without a disk leave this method out.
   */
  probe?(): Promise<boolean>;
  /** @internal The same object for all logs that a storage keeps on one disk. Without it, the log is probed alone. */
  readonly sharedProbe?: SharedProbe | undefined;
  /** Opens the current snapshot, if there is one and it is not a checkpoint. */
  openSnapshot(): Promise<SnapshotSource | undefined>;
  /** Waits for pending writes and closes the log. Idempotent. */
  close(): Promise<void>;
}

/** A checkpoint of a persistent machine. For the log it is a snapshot whose state is kept elsewhere. */
export interface SavedCheckpoint {
  readonly meta: SnapshotMeta;
  /** The name of the machine's files. */
  readonly files: string;
}

/** The folder of an open log, which it shares with a persistent machine. */
export interface LogFolder {
  readonly directory: Directory;
  /** The absolute path of the folder. A simulated disk has none. */
  readonly path: string | undefined;
  /** The folder's name in errors. */
  readonly place: string;
  /** The current snapshot, if it is a checkpoint. */
  readonly checkpoint: SavedCheckpoint | undefined;
  /**
   * Makes a checkpoint that the machine has synced the current snapshot, and keeps the log after it. It can
   * replace a snapshot with chunks at the same position. Resolves to false, and changes nothing, if the current
   * snapshot is newer or the log does not belong to an instance of its group yet.
   */
  saveCheckpoint(checkpoint: SavedCheckpoint): Promise<boolean>;
}

/** The bytes of a chunk, and their SHA-256 if it is known without hashing them. */
export interface SnapshotChunk {
  readonly bytes: Uint8Array;
  readonly digest?: Uint8Array | undefined;
}

/** A snapshot that is being written. */
export interface SnapshotStage {
  readonly meta: SnapshotMeta;
  /**
   * Appends a chunk of at most {@link snapshotChunkBytesMax} bytes. Calls that overlap are written
   * concurrently; keep them few, to limit memory. `digest` is the SHA-256 of the chunk, if the caller has it.
   */
  write(chunk: Uint8Array, digest?: Uint8Array): Promise<void>;
  /**
   * Reads a chunk whose write has resolved, like {@link SnapshotSource.read}. That also works after
   * `detach`, until the source is closed.
   */
  read(chunk: number, into?: Uint8Array): Promise<SnapshotChunk>;
  /**
   * Makes the snapshot durable, so that it can be installed.
   *
   * @param files - The name of a machine's synced files in the log's {@link LogFolder}, if they have the state in place
   * of chunks. The snapshot is then installed as a checkpoint.
   */
  finish(files?: string): Promise<void>;
  /**
   * Ends the stage without installing it or making it durable, and opens it for reading. It is removed
   * when the source is closed, or at the next start.
   */
  detach(): Promise<SnapshotSource>;
  /** Removes the snapshot, finished or not, unless it is installed. Idempotent. */
  discard(): Promise<void>;
}

/** A snapshot that is being read. Its content stays the same, even if a newer one is installed. */
export interface SnapshotSource {
  readonly meta: SnapshotMeta;
  /** Number of chunks, and their total size in bytes. */
  readonly chunks: number;
  readonly bytes: number;
  /**
   * Reads a chunk by its index, exactly as it was written. The caller must not change the result.
   *
   * @param into - A buffer of 256 KiB. The result may be a view of it.
   * @throws `STORAGE_FAILED` with the detail `corrupt` if the chunk has changed, or `RangeError` if
   * it does not exist.
   */
  read(chunk: number, into?: Uint8Array): Promise<Uint8Array>;
  /** The SHA-256 of a chunk, if it is known without reading the chunk. */
  digestOf?(chunk: number): Uint8Array | undefined;
  /** Releases the snapshot. Idempotent. */
  close(): Promise<void>;
}

/** The size of a buffer that has room for any chunk of a snapshot, with what a file or a frame adds to it. */
export const snapshotBufferBytes: number = 256 * 1_024;

/**
 * The largest chunk of a stored snapshot, in bytes: just under 256 KiB. Larger chunks are refused
 * with a `RangeError`.
 */
export const snapshotChunkBytesMax: number = snapshotBufferBytes - 64;

/**
 * How many snapshots can be staged at once: one that the member takes, one that it receives, and
 * one in reserve.
 */
export const snapshotStagesMax = 3;

/** How to choose a storage, for error messages. */
export const storageRemedy =
  'give the node a `dir`, or pass `storage: "memory"` if the state may be lost';
