import { MosaikError } from "@mosaik/primitives";
import { entryBytes, type RaftEntry } from "../raft/log.ts";
import type { StoredLogRecord } from "./backend.ts";
import { type Hash, openRecord, peekFirstIndex } from "./records.ts";
import type { LogManifest } from "./recovery.ts";

/** A record with entries, whose hash has not been checked. */
interface SegmentRecord {
  readonly sequence: number;
  readonly firstIndex: number;
  readonly bytes: Uint8Array;
}

/** The records of a segment that no later record of the segment has replaced, in order. */
interface CachedSegment {
  readonly records: readonly SegmentRecord[];
  /** The entries of the record that was read last. A large record serves many reads. */
  opened?: { readonly record: SegmentRecord; readonly entries: readonly RaftEntry[] };
}

/** How many segments are cached, so that two members at different positions do not evict each other's. */
const cachedSegmentsMax = 2;

/**
 * Reads entries back from the segments of a write-ahead log. It needs no index of the records: it
 * loads a whole segment, and checks and decodes a record when its entries are requested.
 *
 * After a truncation, several records have an entry at the same position. The last record counts.
 */
export class LogReader {
  readonly #manifest: LogManifest;
  readonly #hash: Hash;
  readonly #recordsOf: (segment: number) => Promise<readonly StoredLogRecord[]>;
  /** Least recently used first. */
  readonly #cache = new Map<number, CachedSegment>();

  constructor(
    manifest: LogManifest,
    hash: Hash,
    recordsOf: (segment: number) => Promise<readonly StoredLogRecord[]>,
  ) {
    this.#manifest = manifest;
    this.#hash = hash;
    this.#recordsOf = recordsOf;
  }

  /** Drops the cached copy of a segment that has been appended to. */
  changed(segment: number): void {
    this.#cache.delete(segment);
  }

  /** Drops the cached copies of removed segments. */
  removedBefore(segment: number): void {
    for (const start of this.#cache.keys()) if (start < segment) this.#cache.delete(start);
  }

  /**
   * The entry at `from` and further entries of its segment, up to `to` and `maxBytes`. The result is
   * empty if the log does not have that entry. No record may be written during the call.
   *
   * @throws `STORAGE_FAILED` with the detail `corrupt` if a record has changed.
   */
  async read(from: number, to: number, maxBytes: number): Promise<RaftEntry[]> {
    const place = this.#manifest.placeOf(from);
    if (place === undefined) return [];
    const segment = await this.#load(place.segment);
    const { records } = segment;
    const entries: RaftEntry[] = [];
    let at = records.findLastIndex(({ firstIndex }) => firstIndex <= from);
    let bytes = 0;
    for (let index = from; index <= Math.min(to, place.lastIndex); index++) {
      if (records[at + 1]?.firstIndex === index) at++;
      const record = records[at];
      const entry = record && this.#entriesOf(segment, record)[index - record.firstIndex];
      if (entry?.index !== index) throw changedOnDisk(record?.sequence ?? place.segment);
      bytes += entryBytes(entry);
      if (bytes > maxBytes && index > from) break;
      entries.push(entry);
    }
    return entries;
  }

  async #load(start: number): Promise<CachedSegment> {
    const segment = this.#cache.get(start) ?? { records: validOf(await this.#recordsOf(start)) };
    this.#cache.delete(start);
    this.#cache.set(start, segment);
    for (const old of [...this.#cache.keys()].slice(0, -cachedSegmentsMax)) this.#cache.delete(old);
    return segment;
  }

  #entriesOf(segment: CachedSegment, record: SegmentRecord): readonly RaftEntry[] {
    if (segment.opened?.record === record) return segment.opened.entries;
    const opened = openRecord(record.bytes, this.#hash);
    if (opened?.sequence !== record.sequence) throw changedOnDisk(record.sequence);
    segment.opened = { record, entries: opened.change.entries };
    return opened.change.entries;
  }
}

/** The records with entries, without those whose entries were all replaced after a truncation. */
function validOf(stored: readonly StoredLogRecord[]): SegmentRecord[] {
  const records: SegmentRecord[] = [];
  for (const { sequence, bytes } of stored) {
    if (bytes === undefined) throw changedOnDisk(sequence);
    const firstIndex = peekFirstIndex(bytes);
    if (firstIndex === undefined) continue;
    while (records.length > 0 && (records.at(-1)?.firstIndex ?? 0) >= firstIndex) records.pop();
    records.push({ sequence, firstIndex, bytes });
  }
  return records;
}

/** The error for a record that was intact when it was written or recovered. */
export function changedOnDisk(sequence: number): MosaikError {
  return new MosaikError("STORAGE_FAILED", `record ${sequence} has changed on the disk`, {
    detail: "corrupt",
  });
}
