import type { GroupId, PeerId } from "@mosaik/primitives";
import type { Directory } from "@mosaik/storage";
import type { RaftEntry, SnapshotMeta } from "../raft/log.ts";
import type { Persist, StoredState } from "../raft/node.ts";

/** A storage for the durable state of members: one log per group. */
export interface LogStorage {
  /**
   * True if acknowledged data survives the process. If not, every start is a new incarnation, which
   * joins as a learner (R4).
   */
  readonly durable: boolean;
  /**
   * Opens the log of a group, or creates it. It can be open only once at a time.
   *
   * @throws `STORAGE_LOCKED` if it is already open; `STORAGE_FAILED` with the detail `foreign` if another
   * node created it, `corrupt` if acknowledged data is missing or changed, `full` or `io`;
   * `INCOMPATIBLE` if the log has an unknown format.
   */
  open(init: LogOpening): Promise<GroupLog>;
  /**
   * **Deletes the log of a group**, in any condition. The node then returns with a new incarnation.
   * For a member that has left, or whose log is `corrupt`. Does nothing if there is no log.
   *
   * @throws `STORAGE_LOCKED` if it is open, or `STORAGE_FAILED`.
   */
  destroy(group: GroupId): Promise<void>;
  /**
   * Sets the log of a group aside under a name that has `label` in it, and answers where it is. The next
   * opening begins anew, under a new incarnation. **An earlier archive with this label is deleted.** Absent
   * if a storage cannot do this: then its members cannot give their instance of a group up for another (split brain).
   *
   * @throws `STORAGE_LOCKED` if it is open, or `STORAGE_FAILED`.
   */
  archive?(group: GroupId, label: string): Promise<string>;
  /** True if an archive of the group with this label exists. A storage with `archive` should have it too. */
  hasArchive?(group: GroupId, label: string): Promise<boolean>;
  /**
   * False if a damaged log must stay where it is, and the group cannot be joined. Otherwise it is
   * archived, and the member gets the data from others. Default: true.
   */
  readonly repairs?: boolean;
}

/** Options for opening a log. */
export interface LogOpening {
  readonly group: GroupId;
  /** The node that opens it. A log can be opened by the node that created it only. */
  readonly peer: PeerId;
  /** The incarnation of this node if the log is new: random, 1 to 64 characters, without `#`. */
  readonly freshIncarnation: string;
}

/**
 * The changes of one Raft step, made durable with one sync, completely or not at all, in this
 * order: hard state, snapshot, `truncateFrom`, `entries`, `compactTo`.
 */
export interface LogBatch extends Omit<Persist, "sequence"> {
  /**
   * True if the member has other work meanwhile, as a leader has: the write should not block the
   * process.
   */
  readonly inBackground?: boolean;
}

/**
 * The open log of one member. Writes take effect in the order of the calls; several may be in
 * flight. Acknowledged writes are found at the next opening, or it fails with `corrupt`; others are
 * found completely or not at all.
 *
 * Every method rejects with a `MosaikError` whose code is `STORAGE_FAILED` and whose `detail` is:
 * `full` (the disk is full, or the quota is used up), `io` (a read, write or sync failed, so pending
 * writes may be durable or not), `corrupt` (acknowledged data is missing or damaged), `foreign` (the
 * data belongs to another node) or `closed`. A log that is open elsewhere is `STORAGE_LOCKED`.
 *
 * The first failed write is final: later calls reject
 * with the same error until the log is opened again. Failed reads of a snapshot are not final.
 */
export interface GroupLog {
  /** The incarnation of the node: set when the log was created, never changed. */
  readonly incarnation: string;
  /** The stored state found at opening, kept until the first append; `undefined` for a new log. */
  readonly stored: StoredState | undefined;
  /**
   * True if the log was copied or restored since it was last accepted: entries and votes that its
   * member confirmed may be missing.
   */
  readonly isCopy: boolean;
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
   * `bytesMax`. It may return fewer entries. Entries after the last `compactTo` can be read even if a
   * snapshot covers them, until the log is closed. For earlier entries the result may be empty.
   *
   * Without this method, the member keeps its whole log in memory.
   */
  readonly readEntries?:
    | ((from: number, to: number, bytesMax: number) => Promise<readonly RaftEntry[]>)
    | undefined;
  /**
   * Starts to stage a snapshot. It has no effect until it is installed, and is removed at the next
   * start. At most {@link snapshotStagesMax} at once. A finished one of the same index and term is
   * replaced.
   *
   * @throws RangeError where too many are open.
   */
  stageSnapshot(meta: SnapshotMeta): SnapshotStage;
  /**
   * Installs a finished stage and keeps the log: for a snapshot of the member's own state. Returns
   * false, and removes the stage, if it is not newer than the current snapshot.
   */
  saveSnapshot(meta: SnapshotMeta): Promise<boolean>;
  /**
   * Reads the whole log and the current snapshot again. Rejects with `corrupt` if a byte has changed
   * on the disk.
   */
  verify(): Promise<void>;
  /** The folder of the log if little space is left for it. Absent where that is not known. */
  lowSpace?(): Promise<string | undefined>;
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

/** A snapshot that is being written. */
export interface SnapshotStage {
  readonly meta: SnapshotMeta;
  /**
   * Appends a chunk of at most {@link snapshotChunkBytesMax} bytes. Calls that overlap are written
   * concurrently; keep them few, to limit memory. `digest` is the SHA-256 of the chunk, if the caller has it.
   */
  write(chunk: Uint8Array, digest?: Uint8Array): Promise<void>;
  /** Makes it durable, ready to be installed. */
  finish(): Promise<void>;
  /**
   * Ends the stage without installing it or making it durable, and opens it for reading. It is removed
   * when the source is closed, or at the next start.
   */
  detach(): Promise<SnapshotSource>;
  /** Removes it, finished or not, unless it is installed. Idempotent. */
  discard(): Promise<void>;
}

/** A snapshot that is being read. Its content stays the same, even if a newer one is installed. */
export interface SnapshotSource {
  readonly meta: SnapshotMeta;
  /** Number of chunks, and their total size in bytes. */
  readonly chunks: number;
  readonly bytes: number;
  /**
   * A chunk by its index, as it was written. The caller must not change it.
   *
   * @param into - a buffer of {@link snapshotBufferBytes}, of which the result may be a view.
   * @throws `STORAGE_FAILED` with the detail `corrupt` if it was changed; RangeError if there is no such chunk.
   */
  read(chunk: number, into?: Uint8Array): Promise<Uint8Array>;
  /** The SHA-256 of a chunk, if it is known without reading the chunk. */
  digestOf?(chunk: number): Uint8Array | undefined;
  /** Releases it. Idempotent. */
  close(): Promise<void>;
}

/** The size of a buffer that has room for any chunk of a snapshot, with what a file or a frame adds to it. */
export const snapshotBufferBytes: number = 256 * 1_024;

/**
 * Upper limit for a chunk of a snapshot, bytes: this much is in memory at a time. Larger ones are
 * refused with RangeError.
 */
export const snapshotChunkBytesMax: number = snapshotBufferBytes - 64;

/** Snapshots staged at once: one taken here, one received, one in reserve. */
export const snapshotStagesMax = 3;
