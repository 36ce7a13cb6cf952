import type { OpenFile } from "@mosaik/primitives/storage";
import type { RecordHeader } from "./block-storage.ts";
import { type DecodedHeader, headerBytes, type RecordFormat } from "./record-format.ts";

/** A part of a segment, from an offset up to another (exclusive). */
export type ByteRange = readonly [from: number, to: number];

/** The content of a segment. */
export interface ScannedSegment {
  readonly records: readonly { readonly header: RecordHeader; readonly at: number }[];
  /** Number of unreadable parts before `end`. */
  readonly damaged: number;
  /**
   * The offset at which the remains of an interrupted write begin, or the size of the file if there
   * are none.
   */
  readonly end: number;
  readonly size: number;
}

/** Bytes that are read for a header. Small records that follow it need no further read. */
const headerWindowBytes = 16 * 1024;

/** Bytes that are read at a time while searching for the next header after a damaged one. */
const searchBytes = 4 * 1024 * 1024;

/**
 * Finds the records of a segment by their headers, skipping the `erased` ranges, which are in order.
 *
 * The file is known to have been durable up to `syncedTo`, and up to the start of its last commit. Whatever is
 * unreadable before that is damage. After it, a crash may have kept any subset of the sectors, so the frames are
 * checked too, and the segment ends at the first record that is not intact.
 */
export async function scanSegment(
  file: OpenFile,
  format: RecordFormat,
  erased: readonly ByteRange[],
  syncedTo: number,
): Promise<ScannedSegment> {
  const size = await file.size();
  const { records, unreadable } = await findHeaders(file, format, erased, size);
  const tailAt = Math.min(size, Math.max(syncedTo, records.at(-1)?.commitAt ?? 0));
  const tail = tailAt < size ? await file.read(tailAt, size - tailAt) : new Uint8Array();
  let end = tailAt;
  while (end < size) {
    const record = format.decode(tail.subarray(end - tailAt), end);
    if (record === undefined) break;
    end += headerBytes + record.frames.byteLength;
  }
  return {
    records: records.filter(({ at }) => at < end),
    damaged: unreadable.filter((at) => at < end).length,
    end,
    size,
  };
}

async function findHeaders(
  file: OpenFile,
  format: RecordFormat,
  erased: readonly ByteRange[],
  size: number,
): Promise<{ records: (DecodedHeader & { at: number })[]; unreadable: number[] }> {
  const records: (DecodedHeader & { at: number })[] = [];
  const unreadable: number[] = [];
  let window: { at: number; bytes: Uint8Array } = { at: 0, bytes: new Uint8Array() };
  let nextErased = 0;
  for (let at = 0; at < size; ) {
    const [erasedFrom, erasedTo] = erased[nextErased] ?? [size, size];
    if (at >= erasedFrom) {
      at = Math.max(at, erasedTo);
      nextErased++;
      continue;
    }
    if (at + headerBytes > window.at + window.bytes.byteLength) {
      window = { at, bytes: await file.read(at, headerWindowBytes) };
    }
    const decoded = format.decodeHeader(window.bytes.subarray(at - window.at), at);
    if (decoded !== undefined && at + headerBytes + decoded.header.bytes <= size) {
      records.push({ ...decoded, at });
      at += headerBytes + decoded.header.bytes;
    } else {
      unreadable.push(at);
      at = await nextHeader(file, format, at + 1, Math.min(size, erasedFrom));
    }
  }
  return { records, unreadable };
}

/** The offset of the first valid header in a part of the file; `to` if there is none. */
async function nextHeader(
  file: OpenFile,
  format: RecordFormat,
  from: number,
  to: number,
): Promise<number> {
  for (let at = from; at < to; at += searchBytes - headerBytes) {
    const index = format.search(await file.read(at, Math.min(searchBytes, to - at)), at);
    if (index >= 0) return at + index;
  }
  return to;
}
