import {
  concatBytes,
  decodeUtf8,
  encodeUtf8,
  equalBytes,
  MosaikError,
  type SharedBuffer,
} from "@mosaik/primitives";
import type { EntryKind, HardState, RaftEntry, SnapshotMeta } from "../raft/log.ts";
import type { Configuration } from "../raft/membership.ts";
import { writeBuffers } from "../write-buffers.ts";

/*
 * The encoding of a record: a batch, linked to all earlier records by a hash chain.
 *
 *     previous 32 | sequence 8 | head length 4 | head (JSON) | entries | chain 32
 *
 * 1. `chain` is the hash of all bytes before it, and `previous` is the chain of the record before:
 *    changed bytes, and missing, moved or replaced records, are detected.
 * 2. `previous` is part of the record, so that a log can be checked from any record on.
 * 3. The head of a segment's first record names the format. A later format must keep the layout of that
 *    record up to the head, and its hash, so that this release can tell the log from a damaged one.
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

/** The hash chain before the first record of a log. */
export function firstChain(group: string, hash: Hash): Uint8Array {
  return hash(encodeUtf8(`mosaik/group-log/1/${group}`));
}

const encoder = new TextEncoder();

/** The encoded record, which ends with its hash chain of 32 bytes, and its buffer, to be released after the write. */
export function sealRecord(
  change: RecordChange,
  sequence: number,
  previous: Uint8Array,
  hash: Hash,
): { record: Uint8Array; buffer: SharedBuffer } {
  const { entries, ...fields } = change;
  const head = JSON.stringify(fields.header ? { format: logFormat, ...fields } : fields);
  const buffer = writeBuffers.take(headAt + 3 * head.length + entriesSize(entries) + chainBytes);
  const { bytes } = buffer;
  const view = new DataView(bytes.buffer);
  const { written } = encoder.encodeInto(head, bytes.subarray(headAt));
  bytes.set(previous);
  view.setFloat64(chainBytes, sequence);
  view.setUint32(chainBytes + 8, written);
  const end = writeEntries(entries, bytes, view, headAt + written);
  bytes.set(hash(bytes.subarray(0, end)), end);
  return { record: bytes.subarray(0, end + chainBytes), buffer };
}

/** The hash chain at the end of an encoded record. */
export function chainOf(record: Uint8Array): Uint8Array {
  return record.slice(-chainBytes);
}

/**
 * Decodes a record, or returns `undefined` if it is damaged.
 *
 * @throws `INCOMPATIBLE` if the record is intact and starts a segment of another format.
 */
export function openRecord(record: Uint8Array, hash: Hash): OpenedRecord | undefined {
  if (record.byteLength < headAt + chainBytes) return undefined;
  const body = record.subarray(0, -chainBytes);
  const chain = chainOf(record);
  if (!equalBytes(hash(body), chain)) return undefined;
  const view = new DataView(body.buffer, body.byteOffset, body.byteLength);
  const headEnd = headAt + view.getUint32(chainBytes + 8);
  const { format, ...head } = JSON.parse(decodeUtf8(body.subarray(headAt, headEnd)));
  if (head.header !== undefined && format !== logFormat) {
    // This must not count as damage: a damaged log is set aside, and its member starts again without data.
    const message = `the log has format ${format}, and this release reads format ${logFormat}: install the release that wrote it`;
    throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
  }
  const rest = head as Omit<RecordChange, "entries">; // its hash says that `sealRecord` wrote it
  return {
    sequence: view.getFloat64(chainBytes),
    previous: record.slice(0, chainBytes),
    chain,
    change: { ...rest, entries: decodeLogEntries(body.subarray(headEnd)) },
  };
}

/** The position of a record's first entry, without checking the record; `undefined` if it has no entries. */
export function peekFirstIndex(record: Uint8Array): number | undefined {
  if (record.byteLength < headAt + chainBytes) return undefined;
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength);
  const entriesAt = headAt + view.getUint32(chainBytes + 8);
  return entriesAt + 8 <= record.byteLength - chainBytes ? view.getFloat64(entriesAt) : undefined;
}

/*
 * The encoding of entries: the index of the first one, then for each
 *
 *     term 8 | kind 1 | data length 4 | configuration length 4 | data | configuration (JSON)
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

/** Writes consecutive entries from an offset on, and returns their end. */
function writeEntries(
  entries: readonly RaftEntry[],
  bytes: Uint8Array,
  view: DataView,
  from: number,
): number {
  const first = entries[0];
  if (first === undefined) return from;
  view.setFloat64(from, first.index);
  let at = from + 8;
  for (const { term, kind, data, configuration } of entries) {
    const encoded = configuration && encodeConfiguration(configuration);
    view.setFloat64(at, term);
    view.setUint8(at + 8, kinds.indexOf(kind));
    view.setUint32(at + 9, data.byteLength);
    view.setUint32(at + 13, encoded?.byteLength ?? 0);
    at += frontBytes;
    bytes.set(data, at);
    at += data.byteLength;
    if (encoded === undefined) continue;
    bytes.set(encoded, at);
    at += encoded.byteLength;
  }
  return at;
}

/** Decodes the output of {@link writeEntries}. */
function decodeLogEntries(bytes: Uint8Array): RaftEntry[] {
  const entries: RaftEntry[] = [];
  if (bytes.byteLength === 0) return entries;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let index = view.getFloat64(0);
  let at = 8;
  while (at < bytes.byteLength) {
    const dataAt = at + frontBytes;
    const configurationAt = dataAt + view.getUint32(at + 9);
    const end = configurationAt + view.getUint32(at + 13);
    entries.push({
      index: index++,
      term: view.getFloat64(at),
      kind: kinds[view.getUint8(at + 8)] ?? "command",
      data: bytes.slice(dataAt, configurationAt),
      configuration: decodeConfiguration(bytes.subarray(configurationAt, end)),
    });
    at = end;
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
  const sequence = new Uint8Array(8);
  new DataView(sequence.buffer).setFloat64(0, mark.sequence);
  const body = concatBytes(sequence, mark.chain);
  return concatBytes(body, hash(body));
}

/** The latest undamaged commit mark. Never throws. */
export function latestMark(sealed: readonly Uint8Array[], hash: Hash): CommitMark | undefined {
  let latest: CommitMark | undefined;
  for (const bytes of sealed) {
    const body = bytes.slice(0, 40);
    if (bytes.byteLength !== markBytes || !equalBytes(hash(body), bytes.subarray(40))) continue;
    const sequence = new DataView(body.buffer).getFloat64(0);
    if (sequence >= (latest?.sequence ?? 0)) latest = { sequence, chain: body.slice(8) };
  }
  return latest;
}
