import type { Digest } from "@mosaik/primitives";
import { encodeHex, encodeUtf8, invariant, sha256 } from "@mosaik/primitives/internal";
import { type RaftLimits, settingNames } from "./limits.ts";
import type { Configuration, InstanceId, Member, MemberId } from "./membership.ts";

/** Consecutive entries of one term that are only on disk. */
interface TermRange {
  readonly firstIndex: number;
  readonly term: number;
  lastIndex: number;
  bytes: number;
}

/** The size at which a span ends, in bytes. A gigabyte of log on disk needs 4,096 spans. */
const spanBytes = 256 * 1_024;

/**
 * The log after its base, which a snapshot covers. The newest entries are in memory. Older entries
 * may have been evicted: they are only on disk, and the log knows just their terms and sizes.
 *
 * 1. Entries are contiguous: the entry after index i is i + 1, the first one base + 1.
 * 2. Terms never decrease along the log.
 * 3. Only entries that are committed and durable are evicted, so they never change.
 */
export class Log {
  #entries: RaftEntry[] = [];
  #spans: TermRange[] = [];
  #baseIndex = 0;
  #baseTerm = 0;
  #evictedIndex = 0;
  #memoryBytes = 0;

  /** The position before the first entry; covered by a snapshot, or 0. */
  get baseIndex(): number {
    return this.#baseIndex;
  }

  /** The position before the first entry in memory. It is the base if no entry is evicted. */
  get evictedIndex(): number {
    return this.#evictedIndex;
  }

  /** The size of the entries in memory, in bytes. */
  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  /** The last position; the base if the log is empty. */
  get lastIndex(): number {
    return this.#evictedIndex + this.#entries.length;
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.#spans.at(-1)?.term ?? this.#baseTerm;
  }

  /** The term at a position, if known: from the base to the end. */
  termAt(index: number): number | undefined {
    if (index > this.#evictedIndex) return this.at(index)?.term;
    if (index > this.#baseIndex) return this.#spanAt(index)?.term;
    return index === this.#baseIndex ? this.#baseTerm : undefined;
  }

  /** The entry at a position, if it is in memory. */
  at(index: number): RaftEntry | undefined {
    return this.#entries[index - this.#evictedIndex - 1];
  }

  append(entry: RaftEntry): void {
    invariant(entry.index === this.lastIndex + 1, "log entries are contiguous");
    invariant(entry.term >= this.lastTerm, "log terms never fall");
    this.#entries.push(entry);
    this.#memoryBytes += entryBytes(entry);
  }

  /** Removes all entries from a position on. */
  truncateFrom(index: number): void {
    invariant(index > this.#evictedIndex, "what is compacted or evicted is not truncated");
    this.#memoryBytes -= rangeBytes(this.#entries.splice(index - this.#evictedIndex - 1));
  }

  /** Entries from a position on: at least one if there is one, then as many as fit. */
  slice(from: number, entriesMax: number, bytesMax: number): RaftEntry[] {
    return this.range(from, this.endOf(from, entriesMax, bytesMax));
  }

  /** The position of the last of these entries; the one before `from` if there is none. */
  endOf(from: number, entriesMax: number, bytesMax: number): number {
    const last = Math.min(this.lastIndex, from + entriesMax - 1);
    let bytes = 0;
    for (let index = from; index <= last; index++) {
      const entry = this.at(index);
      bytes += entry ? entryBytes(entry) : 0;
      if (entry === undefined || (bytes > bytesMax && index > from)) return index - 1;
    }
    return Math.max(last, from - 1);
  }

  /** Entries of a range of positions in memory, both ends included. */
  range(from: number, to: number): RaftEntry[] {
    invariant(from > this.#evictedIndex, "only entries in memory are read");
    return this.#entries.slice(from - this.#evictedIndex - 1, to - this.#evictedIndex);
  }

  /**
   * Goes back from the position `to` for as many entries as fit into `bytesMax`, and returns the
   * position before them: `after` at the lowest. The sizes of evicted entries are estimates.
   */
  reachBack(after: number, to: number, bytesMax: number): number {
    const lowest = Math.max(after, this.#baseIndex);
    let left = bytesMax;
    let index = to;
    while (index > lowest) {
      const entry = this.at(index);
      const span = entry ? undefined : this.#spanAt(index);
      const each = entry ? entryBytes(entry) : span && averageBytes(span);
      invariant(each !== undefined, "a position of the log is in memory or evicted");
      const count = span ? index - Math.max(lowest, span.firstIndex - 1) : 1;
      if (count * each > left) return index - Math.floor(left / each);
      left -= count * each;
      index -= count;
    }
    return index;
  }

  /**
   * The size of the entries after a position, as far as the log has them. The sizes of evicted
   * entries are estimates.
   */
  bytesAfter(index: number): number {
    let bytes = rangeBytes(this.#entries.slice(Math.max(0, index - this.#evictedIndex)));
    for (const span of this.#spans) {
      const count = span.lastIndex - Math.max(index, this.#baseIndex, span.firstIndex - 1);
      if (count > 0) bytes += count * averageBytes(span);
    }
    return bytes;
  }

  /** Evicts the oldest entries, up to `indexMax` at most, until `bytesMax` bytes are left in memory. */
  evict(indexMax: number, bytesMax: number): void {
    let count = 0;
    for (const entry of this.#entries) {
      if (entry.index > indexMax || this.#memoryBytes <= bytesMax) break;
      const { index, term } = entry;
      const bytes = entryBytes(entry);
      const span = this.#spans.at(-1);
      if (span?.term === term && span.bytes < spanBytes) {
        span.lastIndex = index;
        span.bytes += bytes;
      } else this.#spans.push({ firstIndex: index, lastIndex: index, term, bytes });
      this.#memoryBytes -= bytes;
      count++;
    }
    this.#entries.splice(0, count);
    this.#evictedIndex += count;
  }

  /** Removes entries up to a position. */
  compactTo(index: number): void {
    const term = this.termAt(index);
    if (index <= this.#baseIndex || term === undefined) return;
    this.#spans = this.#spans.filter(({ lastIndex }) => lastIndex > index);
    if (index > this.#evictedIndex) {
      this.#memoryBytes -= rangeBytes(this.#entries.splice(0, index - this.#evictedIndex));
      this.#evictedIndex = index;
    }
    this.#baseIndex = index;
    this.#baseTerm = term;
  }

  /** Restarts the log after a snapshot. */
  reset(index: number, term: number): void {
    this.#entries = [];
    this.#spans = [];
    this.#memoryBytes = 0;
    this.#evictedIndex = index;
    this.#baseIndex = index;
    this.#baseTerm = term;
  }

  /**
   * The last position, at most `index`, whose term is at most `term`: the last one at which a log
   * with `term` at `index` can match this one.
   */
  lastNotAfter(index: number, term: number): number {
    let at = Math.min(index, this.lastIndex);
    while (at > this.#baseIndex && (this.termAt(at) ?? 0) > term) at--;
    return at;
  }

  /** The span of an evicted position, found by binary search. */
  #spanAt(index: number): TermRange | undefined {
    let [low, high] = [0, this.#spans.length - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#spans[middle]?.lastIndex ?? 0) < index) low = middle + 1;
      else high = middle;
    }
    return this.#spans[low];
  }
}

function averageBytes({ firstIndex, lastIndex, bytes }: TermRange): number {
  return bytes / (lastIndex - firstIndex + 1);
}

/**
 * The kind of a log entry: a user's command, the first entry of a new leader, or a configuration.
 */
export type EntryKind = "command" | "noop" | "configuration";

/** An immutable entry of the replicated log. */
export interface RaftEntry {
  /** Position, from 1. */
  readonly index: number;
  /** Term of the leader that created it; for the genesis entry, the first term of the group. */
  readonly term: number;
  readonly kind: EntryKind;
  /** The opaque bytes of a command; empty otherwise. */
  readonly data: Uint8Array;
  /** Set on `configuration` entries only. */
  readonly configuration: Configuration | undefined;
}

/** Size of an entry without data and members for byte limits. */
export const entryBytesMin = 32;
const memberBytes = 128;

/** Size of an entry for byte limits, including its header: the same at every member. */
export function entryBytes(entry: RaftEntry): number {
  const members = entry.configuration?.members.length ?? 0;
  return entryBytesMin + entry.data.byteLength + members * memberBytes;
}

/** Largest size of an entry for byte limits. */
export function entryBytesMax({ commandBytesMax, membersMax }: EntryLimits): number {
  return entryBytesMin + Math.max(commandBytesMax, membersMax * memberBytes);
}

type EntryLimits = Pick<RaftLimits, "commandBytesMax" | "membersMax">;

/** An empty byte array. */
export const noData: Uint8Array = new Uint8Array(0);

/** The metadata of a snapshot, which contains the state after `index`. */
export interface SnapshotMeta {
  readonly index: number;
  readonly term: number;
  /** The latest configuration at or before `index`, and the index of its entry. */
  readonly configuration: Configuration;
  readonly configurationIndex: number;
}

/** The state of a member that must be durable before any message that depends on it. */
export interface HardState {
  readonly instance: string;
  readonly term: number;
  readonly vote: string | undefined;
  /** A lower bound for the commit index; may lag. */
  readonly commit: number;
  /** Set until the group exists. */
  readonly acceptor?: Acceptor;
  /** True until it has joined: its former data was set aside, so it never bootstraps the group. */
  readonly joinsOnly?: boolean;
  /** True while the log may lack entries that were confirmed in this member's name (R19). */
  readonly mayHaveLostData?: boolean;
  /** The hash of the machine's results up to a committed entry of the log. Raft itself does not use it. */
  readonly results?: HashRecord | undefined;
  /** The outlines of the machine's versions that have been in force. Raft does not use them either. */
  readonly outlines?: readonly VersionOutline[] | undefined;
}

/** The names that one version of a state machine must keep in all releases. */
export interface VersionOutline {
  /** The version's number. */
  readonly version: number;
  /** The sorted top-level keys of `initial()`. */
  readonly fields: readonly string[];
  /** The sorted names of the commands. */
  readonly commands: readonly string[];
}

/** A hash of 53 bits, and the position in the log at which it was taken. */
export interface HashRecord {
  readonly position: number;
  readonly hash: number;
}

/** True if two hard states of a group that exists are the same apart from their commit index and results. */
export function differOnlyInCommit(one: HardState, other: HardState): boolean {
  return (
    one.instance === other.instance &&
    one.term === other.term &&
    one.vote === other.vote &&
    one.joinsOnly === other.joinsOnly &&
    one.mayHaveLostData === other.mayHaveLostData &&
    one.outlines === other.outlines &&
    one.acceptor === undefined &&
    other.acceptor === undefined
  );
}

/** The number of a proposal. A later proposal replaces an earlier proposal. */
export interface Ballot {
  readonly number: number;
  readonly proposer: MemberId;
}

/** The record that a group begins with: its name, its first voters, and the term it counts from. */
export interface Genesis {
  readonly instance: InstanceId;
  readonly term: number;
  readonly members: readonly Member[];
}

/** A genesis record and the ballot under which it was accepted. */
export interface AcceptedGenesis {
  readonly ballot: Ballot;
  readonly genesis: Genesis;
}

/** The promises and acceptances of a node before its group exists. Part of the hard state. */
export interface Acceptor {
  readonly promised: Ballot;
  readonly accepted: AcceptedGenesis | undefined;
}

/** The limits that decide when a snapshot is due. */
type SnapshotLimits = Pick<
  RaftLimits,
  "snapshotEntries" | "snapshotLogBytes" | "snapshotLogBytesMax" | "writesPerLogByte"
>;

/**
 * Decides when snapshots are due: at every multiple of `snapshotEntries`. If the last snapshot was
 * large compared with the log since, only every second, fourth, … multiple is used. If entries are
 * so large that the log would pass its limit in bytes, the multiples of a smaller power of two are
 * used. So members with the same log choose the same positions, or every second of each other's.
 */
export class SnapshotPolicy {
  #snapshotBytes = 0;
  #logBytes = 0;
  #entries = 0;
  /** True if the last requested snapshot was not taken. */
  #isOverdue = false;

  /** The size of the state at the last snapshot, in bytes. */
  get stateBytes(): number {
    return this.#snapshotBytes;
  }

  /** Counts entries that are being applied. */
  applying(entries: readonly RaftEntry[]): void {
    for (const entry of entries) this.#logBytes += entryBytes(entry);
    this.#entries += entries.length;
  }

  /** Restarts the count at a requested snapshot, which these entries follow. */
  requested(after: readonly RaftEntry[]): void {
    this.#isOverdue = false;
    this.#logBytes = 0;
    this.#entries = 0;
    this.applying(after);
  }

  /** Records the size of a snapshot. */
  saved(bytes: number): void {
    this.#snapshotBytes = bytes;
  }

  /** Records that the last requested snapshot was not taken. */
  missed(): void {
    this.#isOverdue = true;
  }

  /** The whole state. */
  describe(): readonly unknown[] {
    return [this.#snapshotBytes, this.#logBytes, this.#entries, this.#isOverdue];
  }

  /** Counts entries that are being applied, and returns the position among them at which a snapshot is due. */
  due(entries: readonly RaftEntry[], limits: SnapshotLimits): number | undefined {
    const last = entries.at(-1)?.index;
    if (last === undefined) return undefined;
    this.applying(entries);
    let at = last - (last % this.stride(limits));
    if (at <= last - entries.length) {
      // The stride rests on the average size, which lags when large entries follow many small entries.
      if (this.#logBytes <= this.#logBytesMax(limits)) return undefined;
      at = last;
    }
    this.requested(entries.filter(({ index }) => index > at));
    return at;
  }

  /** The present distance of snapshots, in entries. */
  stride(limits: SnapshotLimits): number {
    const every = limits.snapshotEntries;
    if (this.#entries === 0) return every;
    const bytesMax = this.#logBytesMax(limits);
    const average = this.#logBytes / this.#entries;
    const bytesBetween = average * every;
    // A few large entries right after a snapshot say little about the average, so they shorten nothing.
    if (bytesBetween > bytesMax && this.#logBytes >= bytesMax / 4) {
      return 2 ** Math.max(0, Math.floor(Math.log2(bytesMax / average)));
    }
    if (this.#isOverdue) return every;
    const wanted = this.#snapshotBytes / limits.writesPerLogByte;
    let stride = 1;
    while (stride * bytesBetween < wanted && 2 * stride * bytesBetween <= bytesMax) stride *= 2;
    return stride * every;
  }

  /** The most log between two snapshots, in bytes. It grows with the state, so that snapshots stay affordable. */
  #logBytesMax({
    snapshotLogBytes,
    snapshotLogBytesMax,
    writesPerLogByte,
  }: SnapshotLimits): number {
    const forState = (2 * this.#snapshotBytes) / writesPerLogByte;
    return Math.max(snapshotLogBytes, Math.min(forState, snapshotLogBytesMax));
  }
}

type Hash = (bytes: Uint8Array) => Uint8Array;

const kinds = { command: 0, noop: 1, configuration: 2 } as const;

/** Header of an encoded entry: index 8 | term 8 | kind 1 | body length 4. */
const headBytes = 21;

const domain = encodeUtf8("mosaik/groups/log-range/1/");

/**
 * The SHA-256 of a range of the log, computed over one buffer, which is several times faster than
 * updating in parts. Different ranges never have the same encoding.
 */
export function rangeDigest(entries: readonly RaftEntry[], hash: Hash = sha256): Digest {
  const bodies = entries.map(bodyOf);
  const size = bodies.reduce((sum, { byteLength }) => sum + headBytes + byteLength, 0);
  const bytes = new Uint8Array(domain.byteLength + size);
  const view = new DataView(bytes.buffer);
  bytes.set(domain);
  let at = domain.byteLength;
  for (const [number, { index, term, kind }] of entries.entries()) {
    const body = bodies[number] ?? noData;
    view.setFloat64(at, index);
    view.setFloat64(at + 8, term);
    view.setUint8(at + 16, kinds[kind]);
    view.setUint32(at + 17, body.byteLength);
    bytes.set(body, at + headBytes);
    at += headBytes + body.byteLength;
  }
  return encodeHex(hash(bytes)) as Digest; // has the length of a digest, but no domain
}

function bodyOf({ data, configuration }: RaftEntry): Uint8Array {
  if (configuration === undefined) return data;
  const { level, machineLevel, settings, members: all } = configuration;
  const members = all.map(({ id, kind, voting }) => [id, kind, voting]);
  const numbers = settings && settingNames.map((name) => settings[name]);
  return encodeUtf8(JSON.stringify({ level, machineLevel, settings: numbers, members }));
}

/** The size of a range for byte limits, and its digest. */
export interface RangeDigest {
  readonly bytes: number;
  readonly digest: Digest;
}

/** The size of entries for byte limits. */
export function rangeBytes(entries: readonly RaftEntry[]): number {
  return entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
}

/** How many digests are cached, which is enough for the longest checkpoints of a few members. */
const keptMax = 64;

/**
 * A cache of digests of ranges of the committed log, which never changes: several lagging members
 * cost one pass over the log. One range is hashed per step, since a leader is silent while it
 * hashes.
 */
export class RangeDigests {
  readonly #hashOf: Hash;
  readonly #kept = new Map<string, RangeDigest>();
  #isSpent = false;
  #isWanted = false;

  constructor(hash: Hash) {
    this.#hashOf = hash;
  }

  /** True if a range was requested in this step and postponed to the next. */
  get isWanted(): boolean {
    return this.#isWanted;
  }

  /** True if this step has already hashed a range. */
  get isSpent(): boolean {
    this.#isWanted ||= this.#isSpent;
    return this.#isSpent;
  }

  /** Starts the next step. */
  begin(): void {
    this.#isSpent = false;
    this.#isWanted = false;
  }

  /**
   * Size and digest of a range of committed positions that are in memory, both ends included;
   * `undefined` if this step has already hashed a range.
   */
  of(log: Log, from: number, to: number): RangeDigest | undefined {
    const name = `${from}-${to}`;
    const found = this.#kept.get(name) ?? this.#hash(log, from, to);
    if (found === undefined) return undefined;
    this.#kept.delete(name); // moved to the end: the least recently used is dropped first
    this.#kept.set(name, found);
    const [oldest] = this.#kept.keys();
    if (this.#kept.size > keptMax && oldest !== undefined) this.#kept.delete(oldest);
    return found;
  }

  #hash(log: Log, from: number, to: number): RangeDigest | undefined {
    this.#isWanted = this.#isSpent;
    if (this.#isSpent) return undefined;
    this.#isSpent = true;
    const entries = log.range(from, to);
    return { bytes: rangeBytes(entries), digest: rangeDigest(entries, this.#hashOf) };
  }
}
