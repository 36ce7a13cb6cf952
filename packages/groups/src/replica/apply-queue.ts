import type { Clock, Logger } from "@mosaik/primitives";
import { backoffMs, detached, inspectable } from "@mosaik/primitives/internal";
import { applyTurnBytes, applyTurnMs, snapshotBackoff, snapshotPauseFactor } from "../config.ts";
import { UnknownVersion } from "../machine/machine-versions.ts";
import type { RaftLimits } from "../raft/limits.ts";
import type { RaftEntry, SnapshotMeta } from "../raft/log.ts";
import { entryBytes, rangeBytes } from "../raft/log.ts";
import type { SnapshotProgress } from "../snapshots/snapshot-transfer.ts";
import { TimeSlicer } from "../snapshots/time-slicer.ts";
import { type GroupLog, snapshotBufferBytes } from "../storage/port.ts";
import { writeBuffers } from "../storage/write-buffers.ts";
import type { Checkpoints, SnapshotLoader } from "./checkpoints.ts";
import type { CrashNote } from "./crash-note.ts";
import type { Applied, Replica } from "./replica.ts";

/** The part of a replica that does not depend on the machine's type. */
export type AnyReplica<Result> = Pick<
  Replica<unknown, Result, unknown, unknown>,
  "apply" | "settle" | "snapshot" | "startRestore" | "findApplied" | "scans" | "position"
>;

/** Events of an apply queue. */
interface ApplyListener<Result> {
  /** An entry with commands was applied. */
  applied(applied: Applied<Result>): void;
  /** The state is at another position, after one entry or a snapshot. Nothing has saved that state yet. */
  reached(hasAppliedCommands: boolean): void;
  /** All waiting entries up to a position were applied. */
  advanced(position: number): void;
  /** The state was replaced by a snapshot. */
  restored(): void;
  /** The state is unknown: the member must stop. */
  broken(reason: string, error: unknown): void;
}

/** Events of snapshots of the own state. */
interface SnapshotListener {
  /** True while no snapshot may be taken, because the state may be wrong. */
  isOnHold(): boolean;
  /** A snapshot of this many bytes is durable and current. */
  saved(meta: SnapshotMeta, bytes: number): void;
  /** A snapshot failed, or was skipped because of a recent failure or restore. */
  missed(error: unknown): void;
}

/** What a queue needs to stop before an entry that ends the process. */
interface CrashGuard {
  readonly note: CrashNote;
  /** True until the member has caught up. Later entries are not noted, because a crash replays them. */
  isReplaying(): boolean;
  /** Called instead of applying that entry. Nothing more is applied until a snapshot is restored. */
  blocked(entry: RaftEntry): void;
}

export interface ApplyQueueInit<Result> {
  readonly replica: AnyReplica<Result>;
  /** Present with a persistent machine, which takes checkpoints instead of snapshots. */
  readonly checkpoints?: Checkpoints | undefined;
  /** Present if the log outlives the process. */
  readonly guard?: CrashGuard | undefined;
  readonly storage: GroupLog;
  readonly limits: Pick<RaftLimits, "writesPerLogByte" | "snapshotLogBytesMax">;
  readonly clock: Clock;
  readonly log: Logger;
  readonly listener: ApplyListener<Result>;
  readonly snapshots: SnapshotListener;
}

/** The weight of an entry in the average time of a command. One pause of the process is soon forgotten. */
const latestEntryWeight = 1 / 8;

type ApplyTask =
  | {
      readonly kind: "entries";
      readonly entries: readonly RaftEntry[];
      /** How many of the entries earlier turns have dealt with. Default: 0. */
      readonly done?: number;
      readonly snapshot: SnapshotMeta | undefined;
    }
  | {
      readonly kind: "restore";
      readonly meta: SnapshotMeta;
      readonly durable: Promise<void> | undefined;
    };

/**
 * The queue of committed entries: applies them in order, at once if possible, or after the snapshot
 * that is being read. Between slices of long work the event loop turns. Takes snapshots of the
 * state between two entries, and writes them while further entries are applied.
 */
export class ApplyQueue<Result> {
  readonly #init: ApplyQueueInit<Result>;
  #waiting: ApplyTask[] = [];
  #waitingBytes = 0;
  #running = false;
  #reading = false;
  /** The bytes that were read of the snapshot that is being restored, and its size. */
  #restored = { done: 0, total: 0 };
  /** The snapshot that is being written. It never rejects. */
  #saving: Promise<void> | undefined;
  /** What a snapshot needs to know of the log at the present position, once there is one. */
  #term = 0;
  #members: Pick<SnapshotMeta, "configuration" | "configurationIndex"> | undefined;
  /** The position of the last command, unless a snapshot covers it. */
  #unsavedPosition: number | undefined;
  /**
   * Failed snapshots since the last success, and the time before which none is tried, monotonic ms.
   */
  #failures = 0;
  #notBeforeMs = Number.NEGATIVE_INFINITY;
  #closed = false;
  #isBlocked = false;
  #position = 0;
  /**
   * Bytes of log to apply before the next snapshot is worthwhile: after a restore one exists
   * already.
   */
  #spareBytes = 0;
  /** Bytes applied in this turn, and its start, monotonic ms. */
  #turnBytes = 0;
  #turnBeganMs = 0;
  /** A moving average of the time that a command takes. */
  #commandMs = 0;

  constructor(init: ApplyQueueInit<Result>) {
    this.#init = init;
  }

  get position(): number {
    return this.#position;
  }

  /** The term of the last entry that was applied. */
  get term(): number {
    return this.#term;
  }

  /** The size of the entries that wait to be applied, in bytes. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** The progress of the snapshot that is being restored. */
  get restoring(): SnapshotProgress {
    return this.#reading ? { phase: "restore", ...this.#restored } : undefined;
  }

  /** True if the recent commands have each taken more than a turn, on average. */
  get hasSlowCommands(): boolean {
    return this.#commandMs > applyTurnMs;
  }

  /** True if entries wait to be applied. */
  get isBehind(): boolean {
    return this.#reading || this.#waiting.length > 0;
  }

  /**
   * Applies entries after all earlier ones. With `snapshot`, takes a snapshot right after that
   * position, unless another one is still being written. `soon`: after this turn of the event loop.
   */
  push(entries: readonly RaftEntry[], snapshot?: SnapshotMeta, when: "now" | "soon" = "now"): void {
    this.#waiting.push({ kind: "entries", entries, snapshot });
    this.#waitingBytes += rangeBytes(entries);
    if (this.#running) return;
    if (when === "now") return this.#runNow();
    this.#running = true;
    this.#init.clock.soon(() => void this.#run());
  }

  /**
   * Replaces the state by a snapshot, once that is durable. The event loop turns between slices, but
   * there are no pauses: the member is not online meanwhile, and the log to catch up on grows.
   */
  restore(meta: SnapshotMeta, durable: Promise<void> | undefined): void {
    this.#waiting.push({ kind: "restore", meta, durable });
    if (!this.#running) this.#runNow();
  }

  /** Applies nothing more. */
  close(): void {
    this.#closed = true;
    this.#waiting = [];
  }

  /** Takes a snapshot after {@link close}, so that the next start applies no command again. It never rejects. */
  async saveLast(): Promise<void> {
    await this.#saving;
    if (this.#unsavedPosition === undefined || this.#members === undefined || this.#reading) return;
    const meta = { ...this.#members, index: this.#position, term: this.#term };
    try {
      await this.#write(meta, new TimeSlicer(this.#init.clock), () => false);
    } catch (error) {
      const message = "the last snapshot failed; the next start applies the log again";
      this.#init.log.warn(message, { error });
    }
  }

  /** Applies as many entries as one turn may; puts the others back in front. */
  #apply({ entries, done = 0, snapshot }: Extract<ApplyTask, { kind: "entries" }>): void {
    const { replica, checkpoints, guard, listener, clock } = this.#init;
    for (let number = done; number < entries.length; number++) {
      const entry = entries[number] as RaftEntry; // it is within the array
      if (this.#closed) return;
      if (!this.#runScans() || this.#isTurnOver() || checkpoints?.backpressure) {
        this.#waiting.unshift({ kind: "entries", entries, done: number, snapshot });
        break;
      }
      this.#waitingBytes -= entryBytes(entry);
      if (entry.index <= this.#position || this.#isBlocked) continue;
      if (guard?.note.forbids(entry)) {
        this.#isBlocked = true;
        guard.blocked(entry);
        continue;
      }
      this.#turnBytes += entry.data.byteLength;
      this.#spareBytes = Math.max(0, this.#spareBytes - entryBytes(entry));
      this.#position = entry.index;
      const { index, term, configuration } = entry;
      this.#term = term;
      if (configuration) this.#members = { configuration, configurationIndex: index };
      const beganMs = clock.monotonic();
      const applied = this.#applyEntry(entry, entries, number);
      if (applied?.outcomes.length) {
        const eachMs = (clock.monotonic() - beganMs) / applied.outcomes.length;
        this.#commandMs += latestEntryWeight * (eachMs - this.#commandMs);
      }
      if (applied) this.#unsavedPosition = index;
      listener.reached(applied !== undefined);
      if (this.#closed) return;
      checkpoints?.applied(entry, entry.index === snapshot?.index);
      if (applied) listener.applied(applied);
      if (!checkpoints && entry.index === snapshot?.index) this.#take(snapshot);
    }
    replica.settle();
    listener.advanced(this.#position);
  }

  /** Works on the scans of the state for the rest of this turn. Returns true if none is left. */
  #runScans(): boolean {
    const { scans } = this.#init.replica;
    while (!scans.areFinished && !this.#isTurnOver() && !this.#closed) scans.step();
    return scans.areFinished;
  }

  #applyEntry(
    entry: RaftEntry,
    entries: readonly RaftEntry[],
    number: number,
  ): Applied<Result> | undefined {
    const { replica, guard } = this.#init;
    if (guard?.note.isNearSuspect(entry))
      return guard.note.during(entry, (beforeCommand) => replica.apply(entry, beforeCommand));
    if (guard?.note.hasSuspect || guard?.isReplaying()) guard.note.enterBlock(entries, number);
    return replica.apply(entry);
  }

  /** Starts on the queue. Snapshots and restores must not inherit the context of the request that led here. */
  #runNow(): void {
    void detached(() => this.#run());
  }

  /** Processes the queue; as much as fits into this turn before it returns. */
  async #run(): Promise<void> {
    this.#running = true;
    this.#beginTurn();
    try {
      for (let step = this.#waiting.shift(); step && !this.#closed; step = this.#waiting.shift()) {
        if (step.kind === "restore") await this.#read(step.meta, step.durable);
        else {
          try {
            this.#apply(step);
          } finally {
            this.#init.guard?.note.leaveBlock();
          }
        }
        // An empty task brings the loop back to scans that need another turn.
        if (!this.#runScans())
          this.#waiting.unshift({ kind: "entries", entries: [], snapshot: undefined });
        const backpressure = this.#init.checkpoints?.backpressure;
        if (!backpressure && !this.#isTurnOver()) continue;
        await backpressure;
        await new TimeSlicer(this.#init.clock).turn();
        this.#beginTurn();
      }
    } catch (thrown) {
      const error = inspectable(thrown);
      const failed = this.#reading ? "a snapshot cannot be read" : "an entry cannot be applied";
      const what = error instanceof UnknownVersion ? error.message : failed;
      if (this.#closed) return;
      this.close();
      this.#init.listener.broken(what, error);
    } finally {
      this.#running = false;
    }
  }

  #beginTurn(): void {
    this.#turnBytes = 0;
    this.#turnBeganMs = this.#init.clock.monotonic();
  }

  #isTurnOver(): boolean {
    const spentMs = this.#init.clock.monotonic() - this.#turnBeganMs;
    return this.#turnBytes > applyTurnBytes || spentMs >= applyTurnMs;
  }

  async #read(meta: SnapshotMeta, durable: Promise<void> | undefined): Promise<void> {
    this.#reading = true;
    this.#restored = { done: 0, total: 0 };
    await durable;
    const { replica, checkpoints, listener } = this.#init;
    if (this.#closed) return;
    if (checkpoints?.resumes(meta)) this.#position = replica.position;
    else {
      const bytes = await this.#restore(replica, new TimeSlicer(this.#init.clock));
      if (this.#closed) return;
      this.#position = replica.position;
      const { writesPerLogByte, snapshotLogBytesMax } = this.#init.limits;
      this.#spareBytes = Math.min(bytes / writesPerLogByte, snapshotLogBytesMax);
    }
    this.#reading = false;
    this.#isBlocked = false;
    this.#unsavedPosition = undefined;
    listener.restored();
    listener.reached(false);
    listener.advanced(this.#position);
  }

  /** Returns the size of the snapshot in bytes. */
  async #restore(replica: AnyReplica<Result>, slices: TimeSlicer): Promise<number> {
    const source = await this.#init.storage.openSnapshot();
    if (source === undefined) throw new Error("the snapshot is missing");
    let restoring: SnapshotLoader | undefined;
    const buffer = writeBuffers.take(snapshotBufferBytes);
    try {
      if (this.#closed) return 0;
      restoring =
        (await this.#init.checkpoints?.startRestore(source.meta)) ??
        replica.startRestore(source.meta.index);
      const { term, configuration, configurationIndex } = source.meta;
      this.#term = term;
      this.#members = { configuration, configurationIndex };
      let bytes = 0;
      for (let at = 0; at < source.chunks && !this.#closed; at++) {
        const chunk = await source.read(at, buffer.bytes);
        if (this.#closed) return bytes;
        bytes += chunk.byteLength;
        this.#restored = { done: bytes, total: source.bytes };
        for (const isOurs of restoring.take(chunk)) {
          if (!isOurs) throw notOurs();
          await slices.pause();
          if (this.#closed) return bytes;
        }
        await restoring.drain?.();
        await slices.pause();
      }
      if (!this.#closed && !(await restoring.finish())) throw notOurs();
      return bytes;
    } finally {
      buffer.release();
      await restoring?.close?.();
      await source.close();
    }
  }

  #take(meta: SnapshotMeta): void {
    if (this.#saving) return;
    const { clock, snapshots } = this.#init;
    const isEarly = clock.monotonic() < this.#notBeforeMs;
    if (isEarly || this.#spareBytes > 0 || snapshots.isOnHold()) return snapshots.missed(undefined);
    this.#saving = this.#save(meta).finally(() => {
      this.#saving = undefined;
    });
  }

  /** Writes the present state. Returns its size in bytes if it has become the current snapshot. */
  async #write(
    meta: SnapshotMeta,
    slices: TimeSlicer,
    isCancelled: () => boolean,
  ): Promise<number | undefined> {
    const { replica, storage } = this.#init;
    const chunks = replica.snapshot(); // before the first await: the present state
    const stage = storage.stageSnapshot(meta);
    try {
      let bytes = 0;
      for (const chunk of chunks) {
        if (chunk === undefined) await slices.pause();
        if (isCancelled()) return void (await stage.discard());
        if (chunk === undefined) continue;
        await stage.write(chunk);
        bytes += chunk.byteLength;
        await slices.turn();
      }
      await stage.finish();
      if (!(await storage.saveSnapshot(meta))) return undefined;
      if ((this.#unsavedPosition ?? 0) <= meta.index) this.#unsavedPosition = undefined;
      return bytes;
    } catch (error) {
      await stage.discard();
      throw error;
    }
  }

  async #save(meta: SnapshotMeta): Promise<void> {
    const { clock, log, snapshots } = this.#init;
    try {
      const slices = new TimeSlicer(clock, snapshotPauseFactor);
      const bytes = await this.#write(meta, slices, () => this.#closed);
      this.#failures = 0;
      if (bytes !== undefined && !this.#closed) snapshots.saved(meta, bytes);
    } catch (error) {
      if (this.#closed) return;
      log.error("taking a snapshot failed", { position: meta.index, error });
      this.#notBeforeMs =
        clock.monotonic() + backoffMs(snapshotBackoff, ++this.#failures, "no-jitter");
      snapshots.missed(error);
    }
  }
}

function notOurs(): Error {
  return new Error("the snapshot is not one of this machine");
}
