import { type Digest, digest, type GroupId, type PeerId, type Random } from "@mosaik/primitives";
import { concatBytes, encodeUtf8, equalBytes, randomInteger } from "@mosaik/primitives/internal";
import { expect } from "vitest";
import type { HardState, RaftEntry, SnapshotMeta } from "../../src/raft/log.ts";
import { configuration, memberId } from "../../src/raft/membership.ts";
import type { StoredState } from "../../src/raft/node.ts";
import type {
  GroupLog,
  LogBatch,
  LogOpening,
  LogStorage,
  SnapshotSource,
} from "../../src/storage/port.ts";

/** Declares a test for every storage. */
export type StorageTest = (
  title: string,
  check: (fixture: StorageFixture) => Promise<void>,
) => void;

/** A storage under test, with the logs that a test has opened. */
export class StorageFixture {
  readonly storage: LogStorage;
  readonly #open = new Set<GroupLog>();
  #incarnations = 0;

  constructor(storage: LogStorage) {
    this.storage = storage;
  }

  /** Opens the log of a group; each opening offers another incarnation. */
  async open(
    name = "a",
    peer = nodeOf("a"),
    signature = "first",
    outlines: LogOpening["outlines"] = [],
  ): Promise<GroupLog> {
    const freshIncarnation = `incarnation-${++this.#incarnations}`;
    const log = await this.storage.open({
      group: groupOf(name),
      peer,
      signature,
      outlines,
      freshIncarnation,
    });
    this.#open.add(log);
    return log;
  }

  /** Closes a log and opens it again. */
  async reopen(log: GroupLog, name = "a"): Promise<GroupLog> {
    await log.close();
    return this.open(name);
  }

  async close(): Promise<void> {
    for (const log of this.#open) await log.close().catch(() => {}); // the test may have made it fail
  }
}

/** The id of a group. */
export function groupOf(name: string): GroupId {
  const id: Digest = digest("storage-test", name);
  return id as GroupId; // no real group has this id
}

/** The id of a node. */
export function nodeOf(name: string): PeerId {
  const id: Digest = digest("storage-test/peer", name);
  return id as PeerId; // no real node has this id
}

/** A hard state with a term. */
export function hardOf(term: number, commit = 0): HardState {
  return { instance: "born.1", term, vote: `peer#${term}`, commit };
}

/** Commands of a term, from an index on. */
export function entriesOf(index: number, count: number, term = 1): RaftEntry[] {
  return Array.from({ length: count }, (_, at) => ({
    index: index + at,
    term,
    kind: "command",
    data: encodeUtf8(`command ${index + at} of ${term}`),
    configuration: undefined,
  }));
}

/** A batch with only the given changes. */
export function batchOf(batch: Partial<LogBatch>): LogBatch {
  return {
    hard: hardOf(1),
    snapshot: undefined,
    truncateFrom: undefined,
    entries: [],
    compactTo: undefined,
    ...batch,
  };
}

/** Metadata of a snapshot at a position. */
export function metaOf(index: number, term = 1): SnapshotMeta {
  const members = [{ id: memberId("peer", "1"), kind: "data", voting: true }] as const;
  return { index, term, configuration: configuration(members), configurationIndex: 1 };
}

/** Stages a complete snapshot. */
export async function stage(
  log: GroupLog,
  meta: SnapshotMeta,
  chunks: readonly Uint8Array[],
): Promise<void> {
  const staged = log.stageSnapshot(meta);
  for (const chunk of chunks) await staged.write(chunk);
  await staged.finish();
}

/** All bytes of a snapshot, which is then closed. */
export async function bytesOf(source: SnapshotSource): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for (let chunk = 0; chunk < source.chunks; chunk++) chunks.push(await source.read(chunk));
  await source.close();
  return concatBytes(...chunks);
}

/** One operation of a member on its log. */
export interface StorageOperation {
  readonly batch: LogBatch | undefined;
  /** Set for a snapshot of the member's own state, which is installed. */
  readonly saved: SnapshotMeta | undefined;
  /** The chunks of the snapshot that is saved or comes with the batch. */
  readonly chunks: readonly Uint8Array[];
  /** True after an operation at which a test may stop and check. */
  readonly isPauseAfter: boolean;
  /**
   * Performs it. Resolves with false if a saved snapshot was not installed, otherwise with true.
   */
  perform(log: GroupLog): Promise<boolean>;
}

/** A sequence of operations as Raft would make them, with all kinds of changes. */
export function* workload(count: number, random: Random): Generator<StorageOperation> {
  const pick = (bound: number): number => randomInteger(random, 0, bound - 1);
  const model = new ModelLog();
  let term = 1;
  for (let number = 0; number < count; number++) {
    if (pick(5) === 0) term++;
    const end = model.lastIndex;
    const base = model.snapshotIndex;
    const kind = pick(12);
    const cut = kind < 3 && end > base ? base + 1 + pick(end - base) : undefined;
    const isSaved = kind === 3 && end > base;
    const installed = kind === 4 ? metaOf(end + pick(4) + (end === base ? 1 : 0), term) : undefined;
    const from = installed ? installed.index + 1 : (cut ?? end + 1);
    const entries = entriesOf(from, pick(4), term);
    const at = isSaved ? base + 1 + pick(end - base) : 0;
    // Every third batch compacts, so that some segments stay although a snapshot covers them.
    const compactTo = number % 3 === 0 && !installed ? base : undefined;
    const operation = operationOf({
      batch: isSaved
        ? undefined
        : batchOf({
            hard: hardOf(term, base),
            snapshot: installed,
            truncateFrom: cut,
            entries,
            compactTo,
          }),
      saved: isSaved ? metaOf(at, model.termAt(at)) : undefined,
      chunks: installed || isSaved ? chunksOf(number, pick(4)) : [],
      isPauseAfter: pick(10) === 0,
    });
    model.apply(operation);
    yield operation;
  }
}

function operationOf(parts: Omit<StorageOperation, "perform">): StorageOperation {
  const { batch, saved, chunks } = parts;
  return {
    ...parts,
    perform: async (log) => {
      const meta = saved ?? batch?.snapshot;
      if (meta) await stage(log, meta, chunks);
      if (batch) await log.append(batch);
      return saved === undefined || log.saveSnapshot(saved);
    },
  };
}

function chunksOf(seed: number, count: number): Uint8Array[] {
  return Array.from({ length: count }, (_, at) => encodeUtf8(`chunk ${at} of ${seed}`));
}

/** A model of a log's expected content. */
export class ModelLog {
  hard: HardState | undefined;
  #snapshot: { readonly meta: SnapshotMeta; readonly bytes: string } | undefined;
  #entries = new Map<number, RaftEntry>();
  #base = 0;
  #last = 0;

  get lastIndex(): number {
    return this.#last;
  }

  get snapshotIndex(): number {
    return this.#snapshot?.meta.index ?? 0;
  }

  /** The term at a position. */
  termAt(index: number): number {
    return this.#entries.get(index)?.term ?? 0;
  }

  /** A copy. */
  clone(): ModelLog {
    const copy = new ModelLog();
    copy.hard = this.hard;
    copy.#snapshot = this.#snapshot;
    copy.#entries = new Map(this.#entries);
    copy.#base = this.#base;
    copy.#last = this.#last;
    return copy;
  }

  /** Applies an operation; returns the same as its `perform`. */
  apply({ batch, saved, chunks }: StorageOperation): boolean {
    const bytes = chunks.map((chunk) => new TextDecoder().decode(chunk)).join("");
    if (saved) {
      if (saved.index <= this.snapshotIndex) return false;
      this.#snapshot = { meta: saved, bytes };
    }
    if (!batch) return true;
    this.hard = batch.hard;
    if (batch.snapshot) {
      this.#snapshot = { meta: batch.snapshot, bytes };
      this.#base = batch.snapshot.index;
      this.#cutFrom(0);
      this.#last = this.#base;
    }
    if (batch.truncateFrom !== undefined) this.#cutFrom(batch.truncateFrom);
    for (const entry of batch.entries) this.#entries.set(entry.index, entry);
    this.#last += batch.entries.length;
    return true;
  }

  /** The state that the next opening must return. */
  stored(): StoredState | undefined {
    if (!this.hard) return undefined;
    const entries = [...this.#entries.values()]
      .filter(({ index }) => index > this.snapshotIndex)
      .sort((a, b) => a.index - b.index);
    return { hard: this.hard, snapshot: this.#snapshot?.meta, entries };
  }

  /** True if a newly opened log has exactly this content; reads its snapshot to the end. */
  async isAllOf(log: GroupLog): Promise<boolean> {
    if (JSON.stringify(log.stored) !== JSON.stringify(this.stored())) return false;
    const source = await log.openSnapshot();
    if (!source || !this.#snapshot) return source === undefined && this.#snapshot === undefined;
    return equalBytes(await bytesOf(source), encodeUtf8(this.#snapshot.bytes));
  }

  /** Fails unless a log has exactly this content. */
  async expectAllOf(log: GroupLog): Promise<void> {
    expect(log.stored).toEqual(this.stored());
    expect(await this.isAllOf(log)).toBe(true);
  }

  #cutFrom(index: number): void {
    for (const at of this.#entries.keys()) if (at >= index) this.#entries.delete(at);
    this.#last = Math.max(0, index - 1);
  }
}
