import type { MosaikError } from "@mosaik/primitives";
import type { Directory } from "@mosaik/primitives/storage";
import type { CustomState, StateMachine } from "./state-machine.ts";

/**
 * The place where a {@link PersistentState} is kept: some files in the folder of the
 * member's log. The group decides which files are current, and removes all others.
 */
export interface MachineFiles {
  /**
   * The name of the machine's file, such as `state-3`. Further files must have this name followed by
   * `-` or `.` and anything else, such as `state-3-lock`. Subfolders are not allowed.
   */
  readonly name: string;
  /** The folder, on a real or a simulated disk. The machine must not close it. */
  readonly directory: Directory;
  /** The absolute path of the folder, for engines that open files themselves. A simulated disk has none. */
  readonly path: string | undefined;
  /** True if the files do not exist yet. The machine creates them, and starts in its initial state. */
  readonly isNew: boolean;
  /**
   * Reports that the files cannot be read or written. The member stops, opens its storage again, and
   * fetches the state from other members if the error's detail is `corrupt`.
   *
   * Call it for every failure of the engine, also in a read that the group knows nothing of, and then
   * throw the error that it returns. From this call on, the outcome of a command no longer counts, even
   * if some `catch` on the way swallows the error.
   *
   * @param cause - for damaged data, a `MosaikError` with the code `STORAGE_FAILED` and the detail
   * `corrupt`. Any other error becomes `STORAGE_FAILED` with the detail `full` (if its `code` is
   * `ENOSPC`, `EDQUOT` or `EFBIG`) or `io`.
   */
  failed(cause: unknown): MosaikError;
}

/**
 * A state that is kept in files, so that it can be larger than memory, and a
 * restart does not have to load it.
 *
 * Commands and `restore` change only a buffer in memory, which reads merge with the files. From time to
 * time the group calls {@link checkpoint}, which makes the buffer durable. The group's log is the
 * write-ahead log: after a crash the machine opens its last checkpoint, and the group applies the
 * commands after it again.
 *
 * The group loads a snapshot into a second machine with new files, while the first one still answers
 * queries. Then it calls `begins` of the second machine, closes the first one, and removes its files.
 * `begins` is also called on a machine that was opened at a checkpoint.
 */
export interface PersistentState extends CustomState {
  /**
   * The `record` of the last durable checkpoint at the time when the files were opened, or `undefined`
   * if they have none. The group treats a missing, changed or outdated record as damage.
   */
  readonly record: Uint8Array | undefined;
  /**
   * The memory, in bytes, of the changes since the last call of {@link checkpoint}. It is read after
   * every log entry. At 8 MiB the group takes a checkpoint. If the previous checkpoint is still being
   * written then, the group applies nothing until it is done (backpressure).
   */
  readonly unsavedBytes: number;
  /** The approximate size of the state, in bytes. It decides how much log is kept for members that lag. */
  readonly stateBytes: number;
  /**
   * Writes the state **as it is at the call** and `record` in one atomic transaction, and resolves when
   * that is synced to the disk. After a crash at any moment, the files must hold either this checkpoint
   * or the previous one, each complete and with its own record.
   *
   * The group calls it between two log entries, or between two calls of `restore`, and never while
   * another checkpoint is being written. It applies further commands meanwhile, so the writing should
   * not block the event loop. If it rejects, the member stops as after {@link MachineFiles.failed}.
   *
   * @param record - the group's own part of the state: its position in the log, the members and the
   * sessions. The machine does not interpret it. It usually has a few kilobytes, and can have megabytes.
   * It is empty while a snapshot is being loaded into new files. Such a checkpoint only has to free the
   * buffer, and need be neither atomic nor synced: the group opens these files again only after a
   * checkpoint with a record has followed, which must make everything durable.
   */
  checkpoint(record: Uint8Array): Promise<void>;
  /**
   * The state as it is at the call, with the unsaved changes, in the same chunks as those of the machine
   * that `create` returns. The group calls it only if a member has fallen behind or a backup is taken. It
   * copies the chunks to a file as fast as it can, while commands and checkpoints go on, and then disposes
   * of the result, whether or not it has read all of it.
   */
  snapshot(): Iterable<Uint8Array> & Disposable;
  /**
   * Reads all files again to find damage, in steps of about a millisecond. The group runs it an hour after
   * the start and then once a day, and applies commands between the steps. It reports damage with {@link MachineFiles.failed}.
   */
  verify(): Iterable<unknown> | AsyncIterable<unknown>;
  /**
   * Closes the files and drops unsaved changes. The group calls it once, when no checkpoint is being
   * written and no snapshot is being read. Later reads must throw `STORAGE_FAILED` with the detail `closed`.
   */
  close(): Promise<void>;
}

/** A persistent state together with its rules. */
export interface PersistentMachine<Command, Result, Query, Answer>
  extends PersistentState,
    Pick<
      StateMachine<Command, Result, Query, Answer>,
      "apply" | "query" | "level" | "raiseLevel"
    > {}
