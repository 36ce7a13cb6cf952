import { MosaikError } from "@mosaik/primitives";
import {
  ByteReader,
  ByteWriter,
  decodeTotal,
  decodeUtf8,
  encodeUtf8,
  equalBytes,
  type SharedBuffer,
} from "@mosaik/primitives/internal";
import {
  type EntryKind,
  type HardState,
  type HashRecord,
  noData,
  type RaftEntry,
  type SnapshotMeta,
} from "../raft/log.ts";
import type { Configuration } from "../raft/membership.ts";
import { writeBuffers } from "./write-buffers.ts";

/*
 * The encoding of a record: a batch, linked to all earlier records by a hash chain.
 *
 *     previous 32 | sequence 8 | head length 4 | head (JSON) | commit 8 | entries | chain 32
 *
 * 1. `chain` is the hash of all bytes before it, and `previous` is the chain of the record before:
 *    changed bytes, and missing, moved or replaced records, are detected.
 * 2. `previous` is part of the record, so that a log can be checked from any record on.
 * 3. The head of a segment's first record names the format. A later format must keep the layout of that
 *    record up to the head, and its hash, so that this release can tell the log from a damaged one.
 * 4. Most records only add entries and move the commit index. Their head is empty, or has only `results`.
 */

const logFormat = 1;

/** A SHA-256 function: 32 bytes for any input. */
export type Hash = (bytes: Uint8Array) => Uint8Array;

/** A reference to a snapshot in a record. */
export interface SnapshotRecord {
  readonly meta: SnapshotMeta;
  /** The id of its chunks in the backend. */
  readonly id: number;
  readonly chunks: number;
  readonly bytes: number;
  /** In a checkpoint, which has no chunks: the name of the files in which the machine keeps the state. */
  readonly files?: string;
}

/** The state of the log before a record, without its entries. It replaces all earlier records. */
export interface SegmentHeader {
  readonly group: string;
  /** The node that created the log. */
  readonly peer: string;
  readonly incarnation: string;
  /** The signature of the state machine. */
  readonly signature: string;
  /** The end of the log before this record. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The current snapshot before this record. */
  readonly snapshot?: SnapshotRecord | undefined;
  readonly hard?: HardState | undefined;
}

/** The changes of a record, in the order of the fields. */
export interface RecordChange {
  readonly header?: SegmentHeader | undefined;
  readonly hard?: HardState | undefined;
  /** A commit index above 0. It stands in for `hard` if the rest of the hard state is unchanged. */
  readonly commit?: number | undefined;
  /** The results of the hard state, if they have changed and `commit` stands in for it. */
  readonly results?: HashRecord | undefined;
  /** The newly installed snapshot. */
  readonly snapshot?: SnapshotRecord | undefined;
  /** True if the log is removed and continues after the installed snapshot. */
  readonly resets?: boolean | undefined;
  readonly truncateFrom?: number | undefined;
  readonly entries: readonly RaftEntry[];
}

/** A record that is complete and unchanged. */
export interface OpenedRecord {
  readonly sequence: number;
  readonly previous: Uint8Array;
  readonly chain: Uint8Array;
  readonly change: RecordChange;
}

const chainBytes = 32;
const headAt = chainBytes + 12;
const recordBytesMin = headAt + 8 + chainBytes;

/** The hash chain before the first record of a log. */
export function firstChain(group: string, hash: Hash): Uint8Array {
  return hash(encodeUtf8(`mosaik/group-log/1/${group}`));
}

/** The encoded record, which ends with its hash chain of 32 bytes, and its buffer, to be released after the write. */
export function sealRecord(
  change: RecordChange,
  sequence: number,
  previous: Uint8Array,
  hash: Hash,
): { record: Uint8Array; chain: Uint8Array; buffer: SharedBuffer } {
  const { entries, commit = 0 } = change;
  const head = encodeHead(change);
  const buffer = writeBuffers.take(recordBytesMin + head.length + entriesSize(entries));
  const writer = new ByteWriter(buffer.bytes);
  writer.raw(previous).f64(sequence).bytes(head).position(commit);
  writeEntries(writer, entries);
  const chain = hash(writer.finish());
  return { record: writer.raw(chain).finish(), chain, buffer };
}

function encodeHead(change: RecordChange): Uint8Array {
  const { header, hard, results, snapshot, resets, truncateFrom } = change;
  if (!header && !hard && !results && !snapshot && !resets && truncateFrom === undefined)
    return noData;
  const format = header && logFormat;
  return encodeUtf8(
    JSON.stringify({ format, header, hard, results, snapshot, resets, truncateFrom }),
  );
}

/**
 * Decodes a record, or returns `undefined` if it is damaged.
 *
 * @throws `INCOMPATIBLE` if the record is intact and starts a segment of another format.
 */
export function openRecord(record: Uint8Array, hash: Hash): OpenedRecord | undefined {
  if (record.byteLength < headAt + chainBytes) return undefined;
  const body = record.subarray(0, -chainBytes);
  const chain = record.slice(-chainBytes);
  if (!equalBytes(hash(body), chain)) return undefined;
  const reader = new ByteReader(body.slice()); // its entries share this copy
  const previous = reader.raw(chainBytes).slice();
  const sequence = reader.f64();
  const { format, ...head } = JSON.parse(decodeUtf8(reader.bytes()) || "{}");
  if (head.header !== undefined && !(format <= logFormat)) {
    // This must not count as damage: a damaged log is set aside, and its member starts again without data.
    const message = `the log has format ${format}, and this release reads format ${logFormat}: install the release that wrote it`;
    throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
  }
  const rest = head as Omit<RecordChange, "entries">; // its hash says that `sealRecord` wrote it
  const commit = reader.position() || undefined;
  return { sequence, previous, chain, change: { ...rest, commit, entries: readEntries(reader) } };
}

/** The position of a record's first entry, without checking the record; `undefined` if it has no entries. */
export function peekFirstIndex(record: Uint8Array): number | undefined {
  const read = (reader: ByteReader): number => {
    reader.raw(chainBytes + 8); // the previous chain and the sequence
    reader.bytes(); // the head
    reader.position(); // the commit index
    return reader.position();
  };
  return decodeTotal(record.subarray(0, -chainBytes), read, "ignored");
}

/*
 * The encoding of entries: the index of the first one, then for each
 *
 *     term 8 | kind 1 | data length 4 | data | configuration length 4 | configuration (JSON)
 */

const kinds: readonly EntryKind[] = ["command", "noop", "configuration"];
const frontBytes = 17;

function encodeConfiguration(configuration: Configuration): Uint8Array {
  return encodeUtf8(JSON.stringify(configuration));
}

/** Size of encoded entries, at most, bytes. */
function entriesSize(entries: readonly RaftEntry[]): number {
  let size = 8;
  for (const { data, configuration } of entries) {
    size += frontBytes + data.byteLength;
    if (configuration !== undefined) size += encodeConfiguration(configuration).byteLength;
  }
  return size;
}

function writeEntries(writer: ByteWriter, entries: readonly RaftEntry[]): void {
  if (entries[0]) writer.position(entries[0].index);
  for (const { term, kind, data, configuration } of entries) {
    writer.position(term).u8(kinds.indexOf(kind)).bytes(data);
    writer.bytes(configuration ? encodeConfiguration(configuration) : noData);
  }
}

function readEntries(reader: ByteReader): RaftEntry[] {
  const entries: RaftEntry[] = [];
  if (reader.left === 0) return entries;
  for (let index = reader.position(); reader.left > 0; index++) {
    entries.push({
      index,
      term: reader.position(),
      kind: reader.oneOf(kinds),
      data: reader.bytes(),
      configuration: decodeConfiguration(reader.bytes()),
    });
  }
  return entries;
}

function decodeConfiguration(bytes: Uint8Array): Configuration | undefined {
  if (bytes.byteLength === 0) return undefined;
  return JSON.parse(decodeUtf8(bytes)) as Configuration; // a checked record: we wrote it
}

/**
 * The last acknowledged record, stored apart from the records: shows that the end of a log was lost
 * or changed. May lag, never leads.
 */
export interface CommitMark {
  readonly sequence: number;
  readonly chain: Uint8Array;
}

/** Size of a commit mark. */
export const markBytes = 72;

/** Encodes a commit mark. */
export function sealMark(mark: CommitMark, hash: Hash): Uint8Array {
  const writer = new ByteWriter(markBytes).f64(mark.sequence).raw(mark.chain);
  return writer.raw(hash(writer.finish())).finish();
}

/** The latest undamaged commit mark. Never throws. */
export function latestMark(sealed: readonly Uint8Array[], hash: Hash): CommitMark | undefined {
  let latest: CommitMark | undefined;
  for (const bytes of sealed) {
    const body = bytes.slice(0, 40);
    if (bytes.byteLength !== markBytes || !equalBytes(hash(body), bytes.subarray(40))) continue;
    const sequence = new ByteReader(body).f64();
    if (sequence >= (latest?.sequence ?? 0)) latest = { sequence, chain: body.slice(8) };
  }
  return latest;
}
