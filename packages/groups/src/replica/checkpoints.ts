import type { Clock, Logger, Timer } from "@mosaik/primitives";
import { detached, invariant } from "@mosaik/primitives/internal";
import {
  checkpointAfterMs,
  checkpointBytes,
  snapshotDiskChunks,
  verifyPauseFactor,
} from "../config.ts";
import type { RaftEntry, SnapshotMeta } from "../raft/log.ts";
import { TimeSlicer } from "../snapshots/time-slicer.ts";
import {
  type GroupLog,
  type SnapshotSource,
  type SnapshotStage,
  snapshotBufferBytes,
} from "../storage/port.ts";
import type { Hash } from "../storage/records.ts";
import { type AnyPersistentMachine, type OpenState, stateClosed } from "./machine-folder.ts";
import {
  checkImportedLevel,
  ownRecords,
  type Replica,
  type ReplicatedState,
  SnapshotRestore,
  type SnapshotSink,
} from "./replica.ts";
import { encodeRecord, type StoredMachine } from "./stored-state.ts";

export interface CheckpointsInit {
  readonly stored: StoredMachine;
  // biome-ignore lint/suspicious/noExplicitAny: the types are those of the stored machine
  readonly replica: Pick<Replica<any, any, any, any>, "state" | "adopt" | "snapshot">;
  readonly storage: Pick<GroupLog, "incarnation" | "stageSnapshot">;
  readonly clock: Clock;
  readonly hash: Hash;
  readonly log: Logger;
  /** True while no checkpoint may be taken, because the replay may yet be refused. */
  readonly isOnHold?: () => boolean;
  /** Called when a checkpoint is durable, so that the log before it is no longer needed. */
  readonly saved: (meta: SnapshotMeta, stateBytes: number) => void;
  /** Called when the files have failed: the member must stop. */
  readonly failed: (error: unknown) => void;
}

/** A snapshot that is being loaded, into memory or into files. */
export interface SnapshotLoader extends Pick<SnapshotSink, "take"> {
  /** Waits until there is room for the next chunk. */
  drain?(): Promise<void>;
  /** Completes the loading. Gives false, and changes nothing, if chunks are missing. */
  finish(): boolean | Promise<boolean>;
  /** Removes what was loaded, unless it has replaced the state. */
  close?(): Promise<void>;
}

/** Is told how many chunks of a copy can be read. It is called at least once for a copy that succeeds. */
type ExportListener = (stage: SnapshotStage, chunks: number) => void;

/** A snapshot that is completely in new files. */
interface LoadedState {
  readonly files: OpenState;
  readonly state: ReplicatedState<AnyPersistentMachine>;
  readonly meta: SnapshotMeta;
}

const beforeFirstEntry: SnapshotMeta = {
  index: 0,
  term: 0,
  configuration: { members: [] },
  configurationIndex: 0,
};

/** The record of a checkpoint in the middle of loading a snapshot. Such files are never opened again. */
const noRecord = new Uint8Array();

/**
 * Keeps a persistent machine and the log of its member in step.
 *
 * 1. A checkpoint has two steps. The machine syncs its state together with the position, and then the log
 * records that position and the name of the files. Only the second step lets the log be compacted.
 * 2. The log alone says which files are current. A snapshot is loaded into new files, and replaces the
 * state with the one record that names them. Until then the log keeps the snapshot, and a restart loads it again.
 * An operator's upload is not kept: its files are synced first, and the record that begins the new instance names them.
 * 3. The machine buffers at most two checkpoints' worth of changes: one that is being written, and the next.
 */
export class Checkpoints {
  readonly #init: CheckpointsInit;
  #current: OpenState;
  /** The position of the machine's state, as a snapshot of it would be described. */
  #meta: SnapshotMeta;
  /** The last entry applied since `#meta` was brought up to date. */
  #lastEntry: RaftEntry | undefined;
  /** The position of the last checkpoint that was started. */
  #startedIndex: number;
  /** The checkpoint that is being written. It never rejects. */
  #writing: Promise<void> | undefined;
  #isRequested = false;
  #timer: Timer | undefined;
  /** The machine whose files are known to have durable names. */
  #named: OpenState | undefined;
  /** The last snapshot that was asked for. It never rejects. */
  #exporting: Promise<unknown> = Promise.resolve();
  /** The upload that waits for the log to name its files, and then for its turn to replace the state. */
  #imported: LoadedState | undefined;
  #isStopped = false;

  constructor(init: CheckpointsInit) {
    const { current, checkpoint } = init.stored;
    this.#init = init;
    this.#current = current;
    this.#meta = checkpoint?.meta ?? beforeFirstEntry;
    this.#startedIndex = this.#meta.index;
  }

  /** Reports failures of the machine's files from now on. */
  start(): void {
    const { stored, clock, failed } = this.#init;
    // The failure is reported from inside the machine, whose caller does not expect the member to stop under it.
    stored.folder.latch.onFailure = (error) => clock.soon(() => failed(error));
  }

  /** While the machine's buffer is full, a promise for the moment at which entries may be applied again. */
  get backpressure(): Promise<void> | undefined {
    return this.#writing !== undefined && isFull(this.#current) ? this.#writing : undefined;
  }

  /**
   * Called after each entry was applied.
   *
   * @param isRequested - true if the log has grown so long that it should be compacted up to this entry.
   */
  applied(entry: RaftEntry, isRequested: boolean): void {
    const { index, term, configuration } = entry;
    this.#lastEntry = entry;
    if (configuration) this.#meta = { index, term, configuration, configurationIndex: index };
    this.#isRequested ||= isRequested;
    this.#review();
  }

  /**
   * True if the machine has the state of a snapshot already, so that nothing has to be loaded: it was opened at
   * that checkpoint, has imported it, or has loaded a later snapshot that arrived right after this one.
   * It is then told that it is in use.
   */
  resumes({ index }: SnapshotMeta): boolean {
    const { replica, stored } = this.#init;
    const imported = this.#committedImport;
    if (imported !== undefined) {
      stored.folder.endTrial(imported.files);
      this.#imported = undefined;
      this.#switchTo(imported);
      return true;
    }
    if (replica.state.position < index) return false;
    replica.adopt(replica.state);
    return true;
  }

  /** Starts to load the log's snapshot into new files, which replace the present state when they are complete. */
  async startRestore(meta: SnapshotMeta): Promise<SnapshotLoader> {
    const { folder } = this.#init.stored;
    const files = await folder.create();
    let mayBeNamed = false;
    return {
      ...loadInto(files, meta, async (loaded) => {
        mayBeNamed = true;
        // If the log has no use for this checkpoint, it has a newer snapshot, which is loaded next.
        await files.use(() => this.#write(files, loaded.state, meta));
        if (!this.#isStopped) this.#switchTo(loaded);
      }),
      close: async () => {
        // An installation that has failed may have reached the log all the same. The next opening decides.
        if (!mayBeNamed) await folder.remove(files);
      },
    };
  }

  /**
   * Starts to load an operator's upload into new files, and finishes the stage with them when they are complete and
   * durable. They replace the present state if the log installs that stage. From the moment at which it may do so, the
   * loader must not be closed.
   */
  async startImport(stage: SnapshotStage): Promise<SnapshotLoader> {
    const { folder } = this.#init.stored;
    const files = await folder.create(true);
    return {
      ...loadInto(files, stage.meta, async (loaded) => {
        checkImportedLevel(files.machine, stage.meta);
        await files.use(() => this.#sync(files, loaded.state, stage.meta));
        if (!files.isOpen) throw stateClosed();
        if (this.#imported !== undefined) throw new RangeError("another state is being restored");
        this.#imported = loaded;
        await stage.finish(files.name);
      }),
      close: async () => {
        if (this.#imported?.files === files) this.#imported = undefined;
        await folder.remove(files);
      },
    };
  }

  /**
   * Copies the present state to a snapshot in the log's storage, which is removed when it is closed. The
   * machine's files are thus read at the speed of the disk, however slow the receiver is. One snapshot is
   * made at a time.
   *
   * @param onProgress - lets a receiver begin before the copy is complete. The copy may still fail afterwards.
   */
  exportSnapshot(onProgress?: ExportListener): Promise<SnapshotSource> {
    const exported = this.#exporting.then(() => {
      const state = this.#current;
      return state.use(() => this.#export(state, onProgress));
    });
    this.#exporting = exported.catch(() => {}); // the caller handles it
    return exported;
  }

  /** Reads the machine's files again, in time slices. Rejects if they are damaged. */
  async verify(): Promise<void> {
    const { clock } = this.#init;
    const state = this.#current;
    if (!state.isOpen) return;
    await state.use(async () => {
      const slices = new TimeSlicer(clock, verifyPauseFactor);
      try {
        for await (const _ of state.machine.verify()) {
          await slices.pause();
          if (!state.isOpen) break;
        }
      } catch (cause) {
        throw state.latch.failed(cause);
      }
    });
  }

  /** Starts no more checkpoints. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * Closes the machine.
   *
   * @param saves - true to take a last checkpoint, so that the next start has nothing to apply again. It
   * must be false if the member has stopped because of an error, since its state may be wrong.
   */
  async close(saves: boolean): Promise<void> {
    const { stored, log } = this.#init;
    this.stop();
    await this.#writing;
    if (saves && this.#hasChanged) {
      await this.#checkpoint().catch((error: unknown) => {
        log.warn("the last checkpoint failed; the next start applies the log again", { error });
      });
    }
    await stored.folder.close();
  }

  /** The upload whose files the log has named, until they have replaced the state. */
  get #committedImport(): LoadedState | undefined {
    const named = this.#init.stored.log.checkpoint?.files;
    return this.#imported?.files.name === named ? this.#imported : undefined;
  }

  get #position(): SnapshotMeta {
    if (this.#lastEntry === undefined) return this.#meta;
    const { index, term } = this.#lastEntry;
    return { ...this.#meta, index, term };
  }

  get #hasChanged(): boolean {
    return (this.#lastEntry ?? this.#meta).index > this.#startedIndex;
  }

  /** Starts a checkpoint if one is due, or makes sure that one will be. */
  #review(): void {
    if (this.#writing !== undefined || this.#isStopped || !this.#hasChanged) return;
    if (this.#init.isOnHold?.()) return;
    if (!this.#isRequested && !isFull(this.#current)) {
      this.#timer ??= this.#init.clock.after(checkpointAfterMs, () => {
        this.#timer = undefined;
        this.#isRequested = true;
        this.#review();
      });
      return;
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isRequested = false;
    this.#writing = this.#checkpoint().then(
      () => {
        this.#writing = undefined;
        this.#review();
      },
      (error: unknown) => this.#init.failed(error),
    );
  }

  async #checkpoint(): Promise<void> {
    const meta = this.#position;
    this.#startedIndex = meta.index;
    const current = this.#current;
    const isNewest = await this.#write(current, this.#init.replica.state, meta);
    if (isNewest && !this.#isStopped) this.#init.saved(meta, current.machine.stateBytes);
  }

  /** Takes both steps of a checkpoint. Resolves to false if the log has no use for it. */
  async #write(
    files: OpenState,
    state: ReplicatedState<unknown>,
    meta: SnapshotMeta,
  ): Promise<boolean> {
    await this.#sync(files, state, meta);
    return this.#init.stored.log.saveCheckpoint({ meta, files: files.name });
  }

  /** Takes the first step of a checkpoint, after which the log may name the files. */
  async #sync(
    files: OpenState,
    state: ReplicatedState<unknown>,
    meta: SnapshotMeta,
  ): Promise<void> {
    const { stored, storage, hash } = this.#init;
    invariant(state.position === meta.index, "a checkpoint is taken between two entries");
    const record = encodeRecord(
      { incarnation: storage.incarnation, meta },
      ownRecords(state),
      hash,
    );
    await files.checkpoint(record);
    if (this.#named !== files) {
      await stored.log.directory.sync().catch((cause: unknown) => {
        throw files.latch.failed(cause);
      });
      this.#named = files;
    }
  }

  #switchTo({ files, state, meta }: LoadedState): void {
    const { stored, replica } = this.#init;
    const former = this.#current;
    this.#current = files;
    this.#meta = meta;
    this.#lastEntry = undefined;
    this.#startedIndex = meta.index;
    replica.adopt(state);
    // Removing a large file takes long, and the member has entries to catch up with.
    stored.folder.remove(former).catch(() => {}); // the latch reports it
  }

  async #export(state: OpenState, onProgress?: ExportListener): Promise<SnapshotSource> {
    const { replica, storage, clock } = this.#init;
    state.latch.check();
    if (this.#isStopped) throw stateClosed();
    // The members of the new instance must not be sent the state that it has replaced.
    if (this.#committedImport !== undefined) throw stateClosed();
    const stage = storage.stageSnapshot(this.#position);
    try {
      using view = detached(() => state.machine.snapshot());
      const slices = new TimeSlicer(clock);
      const chunks: Uint8Array[] = [];
      const unused: Uint8Array[] = [];
      const takeBuffer = () => unused.pop() ?? new Uint8Array(snapshotBufferBytes);
      let written = 0;
      const write = async (): Promise<void> => {
        const batch = await Promise.all(
          chunks.splice(0).map(async (chunk) => {
            await stage.write(chunk);
            unused.push(new Uint8Array(chunk.buffer));
          }),
        );
        written += batch.length;
        onProgress?.(stage, written);
      };
      let writing: Promise<unknown> = Promise.resolve();
      for (const chunk of replica.snapshot(view, takeBuffer)) {
        if (chunk !== undefined) chunks.push(chunk);
        if (chunks.length < snapshotDiskChunks && !slices.isOver) continue;
        await slices.turnDuring(writing);
        if (!state.isOpen) throw stateClosed();
        // This batch is hashed and written while the machine reads the next.
        writing = write();
        writing.catch(() => {}); // it is awaited after the next batch
      }
      await writing;
      await write();
      if (!state.isOpen) throw stateClosed();
      // The machine may have swallowed an error, and left out what it could not read.
      state.latch.check();
      return await stage.detach();
    } catch (error) {
      await stage.discard().catch(() => {}); // it is removed at the next start
      // A failure of the machine's files or of the log stops the member. The caller would only report it.
      if (state.isOpen) state.latch.check(error);
      throw error;
    }
  }
}

/** Loads a snapshot into new files. Its `finish` calls `complete`, unless chunks are missing. */
function loadInto(
  files: OpenState,
  meta: SnapshotMeta,
  complete: (loaded: LoadedState) => Promise<void>,
): SnapshotLoader {
  let state: LoadedState["state"] | undefined;
  const restore = new SnapshotRestore(files.machine, (restored) => {
    state = { ...restored, position: meta.index };
  });
  let writing: Promise<void> | undefined;
  return {
    take: (chunk) => {
      if (!files.isOpen) throw stateClosed();
      return restore.take(chunk);
    },
    drain: async () => {
      if (!files.isOpen || !isFull(files)) return;
      await writing;
      writing = files.checkpoint(noRecord);
      writing.catch(() => {}); // the latch has recorded it, and the next call throws it
    },
    finish: async () => {
      await writing;
      files.latch.check();
      if (!restore.finish() || state === undefined) return false;
      await complete({ files, state, meta });
      return true;
    },
  };
}

function isFull({ machine }: OpenState): boolean {
  return machine.unsavedBytes >= checkpointBytes;
}
