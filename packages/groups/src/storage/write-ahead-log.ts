import { MosaikError } from "@mosaik/primitives";
import { concatBytes, encodeUtf8, equalBytes } from "@mosaik/primitives/internal";
import { checkOutlines } from "../machine/outline.ts";
import { cannotContinue } from "../machine/signature.ts";
import { differOnlyInCommit, type RaftEntry, type SnapshotMeta } from "../raft/log.ts";
import { noInstance } from "../raft/membership.ts";
import type { StoredState } from "../raft/node.ts";
import { type ChunkStore, type LogBackend, storageFailure } from "./backend.ts";
import { ChunkDigests, type ChunkHashing } from "./chunk-digests.ts";
import { changedOnDisk, LogReader } from "./log-reader.ts";
import {
  type GroupLog,
  type LogBatch,
  type LogFolder,
  type LogOpening,
  type SavedCheckpoint,
  type SnapshotChunk,
  type SnapshotSource,
  type SnapshotStage,
  snapshotChunkBytesMax,
  snapshotStagesMax,
} from "./port.ts";
import {
  type CommitMark,
  firstChain,
  type Hash,
  latestMark,
  openRecord,
  type RecordChange,
  type SnapshotRecord,
  sealMark,
  sealRecord,
} from "./records.ts";
import { LogManifest, LogRecovery, type RecoveredLog } from "./recovery.ts";
import type { SharedProbe } from "./shared-probe.ts";
import { writeBuffers } from "./write-buffers.ts";

/** Options for opening a write-ahead log. */
export interface WriteAheadLogInit extends LogOpening, ChunkHashing {
  readonly backend: LogBackend;
  /** The folder of the log, for errors. */
  readonly place: string;
  /** The folder of a backend that keeps files. */
  readonly folder?: Pick<LogFolder, "directory" | "path">;
  /** Size of a segment after which a new one starts, bytes. */
  readonly segmentBytesMax: number;
  readonly isSpaceLow?: () => Promise<boolean>;
  readonly sharedProbe?: SharedProbe | undefined;
  /**
   * Called after each commit mark; records written meanwhile share the next mark. Default: no
   * pause.
   */
  readonly pauseMarks?: () => Promise<void>;
}

/**
 * Opens the write-ahead log in a backend, which is closed if that fails.
 *
 * @throws MosaikError
 */
export async function openWriteAheadLog(init: WriteAheadLogInit): Promise<GroupLog> {
  const { backend, hash, group, peer, signature, place } = init;
  try {
    const mark = latestMark(await backend.marksFound(), hash);
    const recovery = new LogRecovery(group, mark, hash);
    for await (const { sequence, bytes } of backend.records()) recovery.add(sequence, bytes);
    const found = recovery.finish();
    if (found.kind === "corrupt")
      throw new MosaikError("STORAGE_FAILED", found.reason, { detail: "corrupt" });
    if (found.kind === "log" && found.manifest.peer !== peer) {
      const message =
        `${place} belongs to node ${found.manifest.peer}, but this is node ${peer}; start the node with ` +
        "the secret key that it had (`dir` of createNode keeps it), or use another storage to join anew";
      throw new MosaikError("STORAGE_FAILED", message, { detail: "foreign" });
    }
    if (found.kind === "log" && found.manifest.signature !== signature) {
      const { manifest } = found;
      if (manifest.holdsState) throw cannotContinue(place, manifest.signature, signature);
      // A release that the other members refused leaves an empty log, which must not lock out the right release.
      manifest.signature = signature;
    }
    if (found.kind === "log")
      checkOutlines(place, found.manifest.hard?.outlines ?? [], init.outlines ?? []);
    const log = new WriteAheadLog(init, found);
    await log.begin(found);
    return log;
  } catch (cause) {
    await backend.close().catch(() => {}); // report the first failure
    throw storageFailure(cause, place);
  }
}

interface WriteOptions {
  /** True if the record must start a segment. */
  readonly begins?: boolean;
  readonly inBackground?: boolean | undefined;
  /** The position up to which entries may be removed once the record is durable. */
  readonly heldAfter?: number | undefined;
}

/** A write-ahead log: a {@link GroupLog} as a sequence of records. */
class WriteAheadLog implements GroupLog {
  readonly copiesEntries = true;
  readonly #init: WriteAheadLogInit;
  readonly #reader: LogReader;
  readonly #backend: LogBackend;
  readonly #manifest: LogManifest;
  readonly #snapshots: SnapshotStore;
  #stored: StoredState | undefined;
  #isCopy = false;
  #sequence = 0;
  #chain: Uint8Array;
  #segmentBytes = 0;
  #failure: MosaikError | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #tidying: Promise<void> = Promise.resolve();
  #marking: Promise<void> | undefined;
  #marked = 0;
  readonly #active = new Set<Promise<unknown>>();
  #isClosed = false;
  #closing: Promise<void> | undefined;

  constructor(init: WriteAheadLogInit, found: Exclude<RecoveredLog, { kind: "corrupt" }>) {
    const { group, peer, signature, freshIncarnation: incarnation, backend, hash } = init;
    const isFound = found.kind === "log";
    this.#init = init;
    this.#backend = backend;
    this.#stored = isFound ? found.stored : undefined;
    this.#manifest = isFound
      ? found.manifest
      : new LogManifest({ group, peer, incarnation, signature, lastIndex: 0, lastTerm: 0 });
    this.#chain = isFound ? found.chain : firstChain(group, hash);
    this.#sequence = isFound ? found.sequence : 0;
    this.#snapshots = new SnapshotStore(backend, init, async (act) => {
      this.#check();
      return this.#guard(act);
    });
    this.#reader = new LogReader(this.#manifest, hash, (segment) => backend.recordsOf(segment));
  }

  get incarnation(): string {
    return this.#manifest.incarnation;
  }

  get folder(): LogFolder | undefined {
    const { folder, place } = this.#init;
    if (folder === undefined) return undefined;
    const manifest = this.#manifest;
    return {
      ...folder,
      place,
      get checkpoint() {
        const { snapshot } = manifest;
        return snapshot?.files === undefined
          ? undefined
          : { meta: snapshot.meta, files: snapshot.files };
      },
      saveCheckpoint: (checkpoint) => this.#serial(() => this.#saveCheckpoint(checkpoint)),
    };
  }

  get isCopy(): boolean {
    return this.#isCopy;
  }

  acceptCopy(): Promise<void> {
    return this.#serial(() => this.#guard(() => this.#backend.acceptCopy()));
  }

  get stored(): StoredState | undefined {
    return this.#stored;
  }

  /** Writes the first record of a new log, or makes the recovered records durable. */
  async begin(found: RecoveredLog): Promise<void> {
    if (found.kind === "log") {
      this.#isCopy = await this.#backend.isCopy();
      await this.#backend.resume(this.#manifest.segment, this.#sequence);
      await this.#backend.dropBefore(this.#manifest.neededFrom);
    } else await this.#backend.begin(sealMark(this.#mark(), this.#init.hash));
    this.#manifest.holdAfter(this.#manifest.snapshot?.meta.index ?? 0);
    await this.#snapshots.begin(this.#manifest.snapshot);
    const resets = found.kind === "log" && found.resets;
    await this.#write({ resets, entries: [] }, { begins: true });
  }

  append(batch: LogBatch): Promise<void> {
    return this.#serial(() => {
      const { hard, truncateFrom, entries, compactTo, inBackground } = batch;
      this.#stored = undefined;
      const snapshot = batch.snapshot && this.#snapshots.finished(batch.snapshot);
      if (batch.snapshot && !snapshot)
        throw new RangeError("no finished snapshot of this position and term is staged");
      const before = this.#manifest.hard;
      const isKnown = before !== undefined && hard.commit > 0 && differOnlyInCommit(before, hard);
      const change = {
        hard: isKnown ? undefined : hard,
        commit: isKnown ? hard.commit : undefined,
        results: isKnown && hard.results !== before.results ? hard.results : undefined,
        snapshot,
        resets: snapshot && true,
        truncateFrom,
        entries,
      };
      return this.#write(change, { inBackground, heldAfter: compactTo ?? snapshot?.meta.index });
    });
  }

  readEntries(from: number, to: number, maxBytes: number): Promise<readonly RaftEntry[]> {
    return this.#serial(() => this.#guard(() => this.#reader.read(from, to, maxBytes)));
  }

  stageSnapshot(meta: SnapshotMeta): SnapshotStage {
    this.#check();
    return this.#snapshots.stage(meta);
  }

  saveSnapshot(meta: SnapshotMeta): Promise<boolean> {
    return this.#serial(async () => {
      const snapshot = this.#snapshots.finished(meta);
      if (meta.index <= (this.#manifest.snapshot?.meta.index ?? 0)) {
        if (snapshot) await this.#snapshots.drop(snapshot); // otherwise a later snapshot has removed it
        return false;
      }
      if (!snapshot)
        throw new RangeError("no finished snapshot of this position and term is staged");
      await this.#write({ snapshot, entries: [] });
      return true;
    });
  }

  async #saveCheckpoint({ meta, files }: SavedCheckpoint): Promise<boolean> {
    const { snapshot, hard } = this.#manifest;
    if (meta.index < (snapshot?.meta.index ?? 0)) return false;
    // A new member applies committed entries before it has stored which instance they belong to. If
    // it saved that state and crashed, it would have a state and yet help to bootstrap another
    // instance.
    if ((hard?.instance ?? noInstance) === noInstance) return false;
    await this.#write({ snapshot: checkpointRecord(meta, files), entries: [] });
    return true;
  }

  async openSnapshot(): Promise<SnapshotSource | undefined> {
    this.#check();
    return this.#snapshots.open();
  }

  async lowSpace(): Promise<string | undefined> {
    const { isSpaceLow, place } = this.#init;
    return (await isSpaceLow?.()) ? place : undefined;
  }

  get sharedProbe(): SharedProbe | undefined {
    return this.#init.sharedProbe;
  }

  async probe(): Promise<boolean> {
    if (this.#failure || this.#isClosed) return false;
    return this.#guard(() =>
      this.#backend.probe().then(
        () => true,
        () => false,
      ),
    );
  }

  async verify(): Promise<void> {
    const { hash } = this.#init;
    let chain: Uint8Array | undefined;
    for (const segment of [...this.#backend.segments]) {
      const records = await this.#serial(async () => {
        await this.#tidying;
        if (!this.#backend.segments.includes(segment)) return undefined;
        return this.#guard(() => this.#backend.recordsOf(segment));
      });
      if (records === undefined) chain = undefined; // removed meanwhile: the next one does not follow the last
      for (const { sequence, bytes } of records ?? []) {
        const record = bytes && openRecord(bytes, hash);
        const follows = chain === undefined || (record && equalBytes(record.previous, chain));
        if (!record || !follows) await this.#guard(() => Promise.reject(changedOnDisk(sequence)));
        chain = record?.chain;
      }
    }
    const snapshot = await this.openSnapshot();
    for (let chunk = 0; chunk < (snapshot?.chunks ?? 0); chunk++) await snapshot?.read(chunk);
    await snapshot?.close();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#isClosed = true;
    await this.#last.catch(() => {}); // its caller handles it
    await this.#tidying;
    while (this.#active.size > 0) await Promise.allSettled(this.#active);
    await this.#writeMark().catch(() => {}); // recorded by #guard
    await this.#backend.close().catch((cause: unknown) => {
      throw storageFailure(cause);
    });
  }

  /** Writes a record, then removes data that it makes obsolete. */
  async #write(
    change: RecordChange,
    { begins = false, inBackground = false, heldAfter }: WriteOptions = {},
  ): Promise<void> {
    const { hash, segmentBytesMax } = this.#init;
    const refusal = this.#manifest.refusalOf(change);
    if (refusal !== undefined) throw new RangeError(refusal);
    const isStart = begins || this.#segmentBytes >= segmentBytesMax;
    const whole = isStart ? { header: this.#manifest.segmentHeader(), ...change } : change;
    const sequence = this.#sequence + 1;
    const { record, chain, buffer } = sealRecord(whole, sequence, this.#chain, hash);
    const how = { isSegmentStart: isStart, inBackground };
    try {
      await this.#backend.append(sequence, record, how);
    } catch (cause) {
      throw this.#failed(cause);
    }
    this.#manifest.apply(sequence, whole);
    this.#reader.changed(this.#manifest.segment);
    this.#sequence = sequence;
    this.#chain = chain;
    this.#segmentBytes = record.byteLength + (isStart ? 0 : this.#segmentBytes);
    buffer.release();
    this.#keepMark();
    if (change.snapshot) this.#snapshots.install(change.snapshot);
    if (heldAfter !== undefined) this.#manifest.holdAfter(heldAfter);
    if (change.snapshot || heldAfter !== undefined) this.#tidy();
  }

  /**
   * Removes data that the current snapshot makes obsolete. Appends do not wait for this, because
   * removing a large file is slow and all members do it at the same position.
   */
  #tidy(): void {
    const from = this.#manifest.neededFrom;
    this.#reader.removedBefore(from);
    const act = async (): Promise<void> => {
      await this.#snapshots.tidy();
      await this.#backend.dropBefore(from);
    };
    this.#tidying = this.#tidying.then(() => this.#guard(act)).catch(() => {}); // recorded by #guard
  }

  #mark(): CommitMark {
    return { sequence: this.#sequence, chain: this.#chain };
  }

  /**
   * Writes a commit mark after the records. If records come quickly, only the latest gets a mark.
   */
  #keepMark(): void {
    if (this.#marking) return;
    this.#marking = this.#writeMarks()
      .catch(() => {}) // recorded by #guard
      .finally(() => {
        this.#marking = undefined;
      });
  }

  async #writeMarks(): Promise<void> {
    while (this.#marked < this.#sequence && !this.#isClosed) {
      await this.#writeMark();
      await this.#init.pauseMarks?.();
    }
  }

  async #writeMark(): Promise<void> {
    const mark = this.#mark();
    if (mark.sequence === this.#marked) return;
    await this.#guard(() => this.#backend.mark(sealMark(mark, this.#init.hash)));
    this.#marked = mark.sequence;
  }

  /** Runs an operation after all earlier ones. */
  #serial<Value>(act: () => Promise<Value>): Promise<Value> {
    if (this.#isClosed) return Promise.reject(this.#failure ?? closed());
    const run = (): Promise<Value> => (this.#failure ? Promise.reject(this.#failure) : act());
    const next = this.#last.then(run, run); // a failure of the last operation is its caller's to handle
    this.#last = next;
    return next;
  }

  /**
   * Runs an operation on the backend. Its failure is final: later operations fail with the same
   * error.
   */
  async #guard<Value>(act: () => Promise<Value>): Promise<Value> {
    if (this.#failure) throw this.#failure;
    const acting = act();
    this.#active.add(acting);
    try {
      return await acting;
    } catch (cause) {
      throw this.#failed(cause);
    } finally {
      this.#active.delete(acting);
    }
  }

  /** Records a failure of the backend, and returns the first one. */
  #failed(cause: unknown): MosaikError {
    this.#failure ??= storageFailure(cause, this.#init.place);
    return this.#failure;
  }

  /** @throws MosaikError after a failure or `close`. */
  #check(): void {
    if (this.#failure) throw this.#failure;
    if (this.#isClosed) throw closed();
  }
}

function checkpointRecord(meta: SnapshotMeta, files: string): SnapshotRecord {
  return { meta, id: 0, chunks: 0, bytes: 0, files };
}

function closed(): MosaikError {
  return new MosaikError("STORAGE_FAILED", "the storage is closed", { detail: "closed" });
}

/** The operations of a stage on its backend. */
export interface SnapshotCalls {
  readonly write: (chunk: number, bytes: Uint8Array, digest?: Uint8Array) => Promise<void>;
  readonly read: SnapshotStage["read"];
  readonly finish: () => Promise<void>;
  readonly discard: () => Promise<void>;
  readonly detach: () => SnapshotSource;
}

/** A snapshot that is being written: chunk by chunk, then finished or discarded. */
export class StagedSnapshot implements SnapshotStage {
  readonly meta: SnapshotMeta;
  /** The id of its chunks in the backend. */
  readonly id: number;
  readonly #acts: SnapshotCalls;
  #state: "open" | "finished" | "detached" | "discarded" = "open";
  #chunks = 0;
  #bytes = 0;
  #files: string | undefined;
  #last: Promise<void> = Promise.resolve();

  constructor(meta: SnapshotMeta, id: number, acts: SnapshotCalls) {
    this.meta = meta;
    this.id = id;
    this.#acts = acts;
  }

  /** True if it may be installed. */
  get isFinished(): boolean {
    return this.#state === "finished";
  }

  /** The reference to it in a record. */
  get record(): SnapshotRecord {
    if (this.#files !== undefined) return checkpointRecord(this.meta, this.#files);
    return { meta: this.meta, id: this.id, chunks: this.#chunks, bytes: this.#bytes };
  }

  async write(chunk: Uint8Array, digest?: Uint8Array): Promise<void> {
    if (this.#state !== "open") throw new RangeError(`the stage is ${this.#state}`);
    if (chunk.byteLength > snapshotChunkBytesMax) {
      throw new RangeError(`a chunk may have at most ${snapshotChunkBytesMax} bytes`);
    }
    const number = this.#chunks++;
    this.#bytes += chunk.byteLength;
    return this.#beside(this.#acts.write(number, chunk, digest));
  }

  async read(chunk: number, into?: Uint8Array): Promise<SnapshotChunk> {
    if (this.#state === "discarded") throw new RangeError("the stage is discarded");
    return this.#beside(this.#acts.read(chunk, into));
  }

  async finish(files?: string): Promise<void> {
    if (this.#state !== "open") throw new RangeError(`the stage is ${this.#state}`);
    this.#files = files;
    if (files === undefined) await this.#next(() => this.#acts.finish());
    if (this.#state === "open") this.#state = "finished";
  }

  async detach(): Promise<SnapshotSource> {
    await this.#last;
    if (this.#state !== "open") throw new RangeError(`the stage is ${this.#state}`);
    this.#state = "detached";
    return this.#acts.detach();
  }

  async discard(): Promise<void> {
    this.#state = "discarded";
    await this.#next(() => this.#acts.discard());
  }

  /** Each chunk has its own place, so it need not wait for earlier ones. Finishing and discarding wait for all. */
  #beside<Value>(acting: Promise<Value>): Promise<Value> {
    this.#last = Promise.allSettled([this.#last, acting]).then(() => {});
    return acting;
  }

  #next(act: () => Promise<void>): Promise<void> {
    const next = this.#last.then(act);
    this.#last = next.catch(() => {}); // callers of `next` handle it
    return next;
  }
}

/** The hash stored after a chunk: covers its place and the digest of its bytes. */
function sealOf(snapshot: number, chunk: number, digest: Uint8Array, hash: Hash): Uint8Array {
  return hash(concatBytes(encodeUtf8(`${snapshot}/${chunk}/`), digest));
}

/**
 * The snapshots of a log: the current one, staged ones, and older ones that are still being read.
 */
export class SnapshotStore {
  readonly #chunks: ChunkStore;
  readonly #hashing: ChunkHashing | undefined;
  readonly #guard: <Value>(act: () => Promise<Value>) => Promise<Value>;
  readonly #stages = new Set<StagedSnapshot>();
  readonly #readers = new Map<number, number>();
  #current: SnapshotRecord | undefined;
  /** The digests of the chunks that were written or read, by the id of their snapshot. */
  readonly #digests = new Map<number, ChunkDigests>();
  readonly #obsolete = new Set<number>();
  #nextId = 1;

  /**
   * Without `hashing` chunks are not checked. `guard` runs writes: it rejects after a storage failure,
   * and records new ones.
   */
  constructor(
    chunks: ChunkStore,
    hashing: ChunkHashing | undefined,
    guard: <Value>(act: () => Promise<Value>) => Promise<Value>,
  ) {
    this.#chunks = chunks;
    this.#hashing = hashing;
    this.#guard = guard;
  }

  /** Removes every snapshot except the current one. */
  async begin(current: SnapshotRecord | undefined): Promise<void> {
    this.#current = current;
    const ids = await this.#chunks.snapshots();
    this.#nextId = Math.max(0, current?.id ?? 0, ...ids) + 1;
    for (const id of ids) if (id !== current?.id) await this.#chunks.dropSnapshot(id);
  }

  /** Starts a stage. @throws RangeError where too many are open. */
  stage(meta: SnapshotMeta): SnapshotStage {
    if (this.#stages.size >= snapshotStagesMax) {
      throw new RangeError(
        `${snapshotStagesMax} snapshots are already staged: finish or discard one first`,
      );
    }
    const id = this.#nextId++;
    const stage: StagedSnapshot = new StagedSnapshot(meta, id, {
      write: (chunk, bytes, digest) => this.#guard(() => this.#write(id, chunk, bytes, digest)),
      read: async (chunk, into) => ({
        bytes: await this.#read(stage.record, chunk, into),
        digest: this.#digests.get(id)?.get(chunk),
      }),
      finish: () => this.#guard(() => this.#chunks.syncSnapshot(id)),
      discard: () => this.#discard(stage),
      detach: () => {
        this.#stages.delete(stage);
        return this.#source(stage.record);
      },
    });
    this.#stages.add(stage);
    return stage;
  }

  /** The latest finished stage of a snapshot. */
  finished(meta: SnapshotMeta): SnapshotRecord | undefined {
    const same = (stage: StagedSnapshot): boolean =>
      stage.isFinished && stage.meta.index === meta.index && stage.meta.term === meta.term;
    return [...this.#stages].findLast(same)?.record;
  }

  /** Makes a finished stage the current snapshot. Obsolete data is removed by the next `tidy`. */
  install(record: SnapshotRecord): void {
    const before = this.#current;
    this.#current = record;
    for (const stage of this.#stages) {
      const isOutdated = stage.isFinished && stage.meta.index <= record.meta.index;
      if (!isOutdated) continue;
      this.#stages.delete(stage);
      if (stage.id !== record.id) this.#obsolete.add(stage.id);
    }
    if (before && before.files === undefined && !this.#readers.has(before.id))
      this.#obsolete.add(before.id);
  }

  /** Removes obsolete chunks. */
  async tidy(): Promise<void> {
    for (const id of this.#obsolete) {
      this.#obsolete.delete(id);
      await this.#remove(id);
    }
  }

  /** Removes a finished stage. */
  async drop(record: SnapshotRecord): Promise<void> {
    for (const stage of this.#stages) if (stage.id === record.id) await stage.discard();
  }

  /** Opens the current snapshot. */
  open(): SnapshotSource | undefined {
    const record = this.#current;
    return record && record.files === undefined ? this.#source(record) : undefined;
  }

  /** Opens a snapshot. Unless it is the current one, it is removed when its last reader closes it. */
  #source(record: SnapshotRecord): SnapshotSource {
    this.#readers.set(record.id, (this.#readers.get(record.id) ?? 0) + 1);
    let isOpen = true;
    return {
      meta: record.meta,
      chunks: record.chunks,
      bytes: record.bytes,
      read: (chunk, into) => this.#read(record, chunk, into),
      digestOf: (chunk) => this.#digests.get(record.id)?.get(chunk),
      close: async () => {
        if (isOpen) await this.#leave(record);
        isOpen = false;
      },
    };
  }

  async #discard(stage: StagedSnapshot): Promise<void> {
    if (!this.#stages.delete(stage)) return;
    await this.#guard(() => this.#remove(stage.id));
  }

  async #leave({ id }: SnapshotRecord): Promise<void> {
    const readers = (this.#readers.get(id) ?? 1) - 1;
    if (readers > 0) return void this.#readers.set(id, readers);
    this.#readers.delete(id);
    if (this.#current?.id !== id) await this.#guard(() => this.#remove(id));
  }

  #remove(id: number): Promise<void> {
    this.#digests.delete(id);
    return this.#chunks.dropSnapshot(id);
  }

  #digestsOf(id: number, hashing: ChunkHashing): ChunkDigests {
    const digests = this.#digests.get(id) ?? new ChunkDigests(hashing);
    this.#digests.set(id, digests);
    return digests;
  }

  async #write(id: number, chunk: number, bytes: Uint8Array, known?: Uint8Array): Promise<void> {
    if (!this.#hashing) return this.#chunks.writeChunk(id, chunk, bytes);
    const { hash, hashInBackground } = this.#hashing;
    const buffer = writeBuffers.take(bytes.byteLength + 32);
    const copy = buffer.bytes.subarray(0, bytes.byteLength);
    copy.set(bytes);
    const digest = known ?? (hashInBackground ? await hashInBackground(copy) : hash(copy));
    this.#digestsOf(id, this.#hashing).remember(chunk, copy, digest);
    buffer.bytes.set(sealOf(id, chunk, digest, hash), bytes.byteLength);
    await this.#chunks.writeChunk(id, chunk, buffer.bytes.subarray(0, bytes.byteLength + 32));
    buffer.release();
  }

  #unsealed(id: number, chunk: number, sealed: Uint8Array): Uint8Array | undefined {
    if (!this.#hashing) return sealed;
    const { hash } = this.#hashing;
    const bytes = sealed.subarray(0, -32);
    const digest = this.#digests.get(id)?.recognize(chunk, bytes) ?? hash(bytes);
    if (!equalBytes(sealOf(id, chunk, digest, hash), sealed.subarray(-32))) return undefined;
    // A restart restores the snapshot, so its digests are known again before it is offered.
    if (id === this.#current?.id) this.#digestsOf(id, this.#hashing).remember(chunk, bytes, digest);
    return bytes;
  }

  async #read(
    { id, chunks }: SnapshotRecord,
    chunk: number,
    into?: Uint8Array,
  ): Promise<Uint8Array> {
    if (!(Number.isSafeInteger(chunk) && chunk >= 0 && chunk < chunks)) {
      throw new RangeError(`no chunk ${chunk}: the snapshot has ${chunks}`);
    }
    const sealed = await this.#chunks.readChunk(id, chunk, into).catch((cause: unknown) => {
      throw storageFailure(cause);
    });
    const bytes = sealed && this.#unsealed(id, chunk, sealed);
    if (!bytes) {
      throw new MosaikError("STORAGE_FAILED", `chunk ${chunk} of the snapshot is damaged`, {
        detail: "corrupt",
      });
    }
    return bytes;
  }
}
