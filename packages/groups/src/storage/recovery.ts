import { equalBytes } from "@mosaik/primitives/internal";
import type { HardState, RaftEntry, SnapshotMeta } from "../raft/log.ts";
import { noInstance } from "../raft/membership.ts";
import type { StoredState } from "../raft/node.ts";
import {
  type CommitMark,
  firstChain,
  type Hash,
  type OpenedRecord,
  openRecord,
  type RecordChange,
  type SegmentHeader,
  type SnapshotRecord,
} from "./records.ts";

/** The result of a recovery. `blank` means that nothing was ever acknowledged. */
export type RecoveredLog =
  | { readonly kind: "blank" }
  | { readonly kind: "corrupt"; readonly reason: string }
  | {
      readonly kind: "log";
      readonly manifest: LogManifest;
      readonly stored: StoredState | undefined;
      /** The last record, and its hash chain. */
      readonly sequence: number;
      readonly chain: Uint8Array;
      /** True if the log does not continue the current snapshot and must be removed. */
      readonly resets: boolean;
    };

/**
 * Recovers a log from its records.
 *
 * 1. The result is the last unbroken sequence of records that begins at the start of a segment.
 * Earlier data that it depends on must still be there.
 * 2. An unreadable record is ignored only if it is the last record and was not acknowledged, because a
 * crash may leave a partial record. Anywhere else it means that the log is corrupt, unless a
 * snapshot made the record obsolete.
 * 3. The sequence must reach the commit mark, and match it.
 */
export class LogRecovery {
  readonly #group: string;
  readonly #hash: Hash;
  readonly #mark: CommitMark | undefined;
  #manifest: LogManifest | undefined;
  #entries: RaftEntry[] = [];
  /** Index of the first collected entry. */
  #from = 1;
  #sequence = 0;
  #chain: Uint8Array;
  #state: "sound" | "broken" | "corrupt" = "sound";
  /**
   * The first record of the sequence, and the hash chain of the record that the commit mark names.
   */
  #first = 0;
  #marked: Uint8Array | undefined;
  #reason = "";

  constructor(group: string, mark: CommitMark | undefined, hash: Hash) {
    this.#group = group;
    this.#mark = mark;
    this.#hash = hash;
    this.#chain = firstChain(group, hash);
  }

  /** Adds the next record; `bytes` is undefined if it is unreadable. */
  add(sequence: number, bytes: Uint8Array | undefined): void {
    const opened = bytes && openRecord(bytes, this.#hash);
    const record = opened?.sequence === sequence ? opened : undefined;
    if (record && this.#follows(record)) return this.#apply(record);
    if (record?.change.header && record.sequence > this.#sequence + 1) {
      return this.#restart(record);
    }
    if (record && this.#state === "sound")
      return this.#corrupt(`record ${sequence} does not follow the one before it`);
    if (this.#state === "broken") this.#corrupt(`record ${this.#sequence + 1} cannot be read`);
    if (this.#state === "sound") this.#state = "broken";
  }

  /** The result. */
  finish(): RecoveredLog {
    const mark = this.#mark;
    if (this.#state === "corrupt") return { kind: "corrupt", reason: this.#reason };
    const acknowledged = mark?.sequence ?? 0;
    if (acknowledged > this.#sequence) {
      return corrupt(
        `record ${acknowledged} was acknowledged, but the log ends at record ${this.#sequence}`,
      );
    }
    if (!this.#manifest) return { kind: "blank" };
    if (!mark) return corrupt("the commit mark is missing");
    if (!this.#agreesWith(mark)) return corrupt("the records do not match the commit mark");
    return this.#result(this.#manifest);
  }

  #result(manifest: LogManifest): RecoveredLog {
    const { snapshot, hard } = manifest;
    const { index = 0 } = snapshot?.meta ?? {};
    const resets = snapshot !== undefined && !manifest.leadsTo(snapshot.meta);
    if (manifest.lastIndex > index && this.#from > index + 1) {
      return corrupt(`entries ${index + 1} to ${this.#from - 1} are missing`);
    }
    const entries = resets ? [] : this.#entries.filter((entry) => entry.index > index);
    const stored = hard && { hard, snapshot: snapshot?.meta, entries };
    return {
      kind: "log",
      manifest,
      stored,
      sequence: this.#sequence,
      chain: this.#chain,
      resets,
    };
  }

  #follows(record: OpenedRecord): boolean {
    const isNext = record.sequence === this.#sequence + 1 && this.#state === "sound";
    return isNext && equalBytes(record.previous, this.#chain);
  }

  #restart(record: OpenedRecord): void {
    this.#state = "sound";
    this.#manifest = undefined;
    this.#apply(record);
  }

  #apply(record: OpenedRecord): void {
    const { change, sequence, chain } = record;
    const { header } = change;
    if (header && header.group !== this.#group) {
      return this.#corrupt("the records belong to another group");
    }
    if (header && !this.#manifest) {
      this.#manifest = new LogManifest(header);
      this.#first = sequence;
      this.#from = header.lastIndex + 1;
      this.#entries = [];
    }
    const manifest = this.#manifest;
    if (!manifest) return this.#corrupt("the first record does not start a segment");
    const refusal = manifest.refusalOf(change);
    if (refusal !== undefined) return this.#corrupt(refusal);
    manifest.apply(sequence, change);
    this.#hold(manifest, record);
    this.#sequence = sequence;
    this.#chain = chain;
    if (sequence === this.#mark?.sequence) this.#marked = chain;
  }

  /**
   * True if the records match the mark. A mark from before the first record belongs to removed
   * records.
   */
  #agreesWith(mark: CommitMark | undefined): boolean {
    if (!mark || mark.sequence < this.#first) return true;
    return this.#marked !== undefined && equalBytes(this.#marked, mark.chain);
  }

  #hold(manifest: LogManifest, { change }: OpenedRecord): void {
    const { truncateFrom, entries } = change;
    if (change.resets) {
      this.#entries = [];
      this.#from = (manifest.snapshot?.meta.index ?? 0) + 1;
    }
    if (truncateFrom !== undefined) {
      this.#from = Math.min(this.#from, truncateFrom);
      this.#entries.length = Math.min(this.#entries.length, truncateFrom - this.#from);
    }
    for (const entry of entries) this.#entries.push(entry);
    // Gigabytes of log may have been held on disk for another member. They must not fill the memory.
    const covered = (change.snapshot?.meta.index ?? 0) + 1 - this.#from;
    if (covered > 0) this.#from += this.#entries.splice(0, covered).length;
  }

  #corrupt(reason: string): void {
    this.#state = "corrupt";
    this.#reason = reason;
  }
}

function corrupt(reason: string): RecoveredLog {
  return { kind: "corrupt", reason };
}

/** The positions of a segment without entries. */
const noEntries = { firstIndex: Number.POSITIVE_INFINITY, lastIndex: 0 };

/**
 * The content of a log without the entries themselves, kept up to date record by record.
 *
 * 1. Entries follow each other without a gap.
 * 2. A segment is needed until the current snapshot covers every entry that was ever in it, and none
 *    of these entries is held.
 */
export class LogManifest {
  readonly group: string;
  readonly peer: string;
  readonly incarnation: string;
  signature: string;
  hard: HardState | undefined;
  snapshot: SnapshotRecord | undefined;
  #terms: TermRuns;
  /** The first record of each segment, and the lowest and highest position that was written to it. */
  #segments: { readonly start: number; firstIndex: number; lastIndex: number }[] = [];
  /** Entries after this position are kept although a snapshot covers them. It is not stored. */
  #heldAfter = Number.POSITIVE_INFINITY;

  /** Starts at a segment header. The record that contains it must be applied next. */
  constructor(segmentHeader: SegmentHeader) {
    this.group = segmentHeader.group;
    this.peer = segmentHeader.peer;
    this.incarnation = segmentHeader.incarnation;
    this.signature = segmentHeader.signature;
    this.hard = segmentHeader.hard;
    this.snapshot = segmentHeader.snapshot;
    this.#terms = new TermRuns(segmentHeader.lastIndex, segmentHeader.lastTerm);
  }

  get lastIndex(): number {
    return this.#terms.last;
  }

  /** False until the member has founded or joined an instance of its group. */
  get holdsState(): boolean {
    return this.lastIndex > 0 || (this.hard?.instance ?? noInstance) !== noInstance;
  }

  /** The sequence of the first record that is still needed. */
  get neededFrom(): number {
    const covered = Math.min(this.snapshot?.meta.index ?? 0, this.#heldAfter);
    const needed = this.#segments.find(
      (segment, at) => at === this.#segments.length - 1 || segment.lastIndex > covered,
    );
    return needed?.start ?? 1;
  }

  /** The start of the current segment. */
  get segment(): number {
    return this.#segments.at(-1)?.start ?? 1;
  }

  /** Keeps the entries after a position, whatever snapshots are installed later. */
  holdAfter(index: number): void {
    this.#heldAfter = index;
    this.#forget();
  }

  /** The segment that has the entry at a position, and the last position that is valid in this segment. */
  placeOf(index: number): { readonly segment: number; readonly lastIndex: number } | undefined {
    let { lastIndex } = this;
    if (index > lastIndex) return undefined;
    // After a truncation, a later segment has replaced the last entries of an earlier segment.
    for (const { start, firstIndex } of this.#segments.toReversed()) {
      if (firstIndex <= index) return { segment: start, lastIndex };
      lastIndex = Math.min(lastIndex, firstIndex - 1);
    }
    return undefined;
  }

  /** True if the log contains the last entry that a snapshot covers, or starts after it. */
  leadsTo(meta: SnapshotMeta): boolean {
    return this.termAt(meta.index) === meta.term;
  }

  /** The term at a position, if known. */
  termAt(index: number): number | undefined {
    return index === 0 ? 0 : this.#terms.at(index);
  }

  /** The reason why a change cannot follow, or `undefined`. */
  refusalOf(change: RecordChange): string | undefined {
    const base = change.resets ? (change.snapshot ?? this.snapshot)?.meta.index : undefined;
    const end = base ?? this.lastIndex;
    const last = Math.min(end, (change.truncateFrom ?? end + 1) - 1);
    const [first] = change.entries;
    if (first && first.index !== last + 1) {
      return `entry ${first.index} does not follow ${last}`;
    }
    const isGapless = change.entries.every((entry, at) => entry.index === last + 1 + at);
    return isGapless ? undefined : "entries do not follow each other";
  }

  /** Applies the changes of a record. */
  apply(sequence: number, change: RecordChange): void {
    const { hard, commit, results, snapshot, truncateFrom, entries } = change;
    if (change.header) this.#segments.push({ start: sequence, ...noEntries });
    if (change.header) this.signature = change.header.signature;
    if (hard) this.hard = hard;
    if (commit !== undefined && this.hard)
      this.hard = { ...this.hard, commit, ...(results && { results }) };
    if (snapshot) this.snapshot = snapshot;
    if (change.resets) this.#reset();
    if (truncateFrom !== undefined) this.#terms.truncateFrom(truncateFrom);
    for (const entry of entries) this.#terms.push(entry.term);
    const segment = this.#segments.at(-1);
    if (segment && entries.length > 0) {
      segment.firstIndex = Math.min(segment.firstIndex, this.lastIndex - entries.length + 1);
      segment.lastIndex = Math.max(segment.lastIndex, this.lastIndex);
    }
    if (snapshot) this.#forget();
  }

  /** The header of a new segment. */
  segmentHeader(): SegmentHeader {
    const { group, peer, incarnation, signature, lastIndex, snapshot, hard } = this;
    return {
      group,
      peer,
      incarnation,
      signature,
      lastIndex,
      lastTerm: this.#lastTerm(),
      snapshot,
      hard,
    };
  }

  #lastTerm(): number {
    const { meta } = this.snapshot ?? {};
    const known = this.termAt(this.lastIndex);
    return known ?? (meta?.index === this.lastIndex ? meta.term : 0);
  }

  #reset(): void {
    const { index = 0, term = 0 } = this.snapshot?.meta ?? {};
    this.#terms = new TermRuns(index, term);
    for (const segment of this.#segments) Object.assign(segment, noEntries);
  }

  #forget(): void {
    const { neededFrom } = this;
    const from = this.#segments.findIndex((segment) => segment.start === neededFrom);
    if (from > 0) this.#segments.splice(0, from);
    this.#terms.forgetBefore(Math.min(this.snapshot?.meta.index ?? 0, this.lastIndex));
  }
}

/** The terms of a log's positions, as runs of equal terms: a few numbers for a long log. */
class TermRuns {
  /** Each run lasts until the next one starts. Positions before the first are unknown. */
  #runs: { readonly from: number; readonly term: number }[];
  #last: number;

  /** Starts with one known position. */
  constructor(index: number, term: number) {
    this.#runs = [{ from: index, term }];
    this.#last = index;
  }

  get last(): number {
    return this.#last;
  }

  /** The term at a position, if known. */
  at(index: number): number | undefined {
    if (index > this.#last) return undefined;
    return this.#runs.findLast((run) => run.from <= index)?.term;
  }

  /** Adds the next position. */
  push(term: number): void {
    this.#last++;
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ from: this.#last, term });
  }

  /** Removes positions from `index` on. */
  truncateFrom(index: number): void {
    if (index > this.#last) return;
    this.#last = index - 1;
    while ((this.#runs.at(-1)?.from ?? 0) >= index) this.#runs.pop();
  }

  /** Removes runs that end before a position. */
  forgetBefore(index: number): void {
    while ((this.#runs[1]?.from ?? index + 1) <= index) this.#runs.shift();
  }
}
