import { MosaikError } from "@mosaik/primitives";
import { concatBytes, decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { recordReserveBytes } from "../config.ts";
import type { Hash } from "../storage/records.ts";

/*
 * The file format of a group's state: frames, each after its length in 4 bytes. The first is a
 * header in JSON, the last the hash chain of all chunks between them, which detects changed,
 * missing and moved chunks.
 */

const formatPrefix = "mosaik/snapshot/";
const formatVersion = 1;
const format = `${formatPrefix}${formatVersion}`;

/** The header of a snapshot file. */
export interface SnapshotHead {
  /** The id of the group that the snapshot was taken from. */
  readonly group: string;
  /** The name of the machine. */
  readonly machine: string;
  /** The signature of the machine. Only a machine with this signature can load the snapshot. */
  readonly signature: string;
  /** The log position of the state. */
  readonly position: number;
  /** The term in which the state was captured. */
  readonly term: number;
}

/** The initial value of the hash chain. */
export const emptyChain: Uint8Array = new Uint8Array(32);

/** The hash chain after one more chunk. It links the chunks' digests, which a storage may know already. */
export function extendChain(
  hash: Hash,
  chain: Uint8Array,
  chunk: Uint8Array,
  digest: Uint8Array = hash(chunk),
): Uint8Array {
  return hash(concatBytes(chain, digest));
}

export function encodeHead(head: SnapshotHead): Uint8Array {
  return encodeUtf8(`${JSON.stringify({ format, ...head })}\n`);
}

/**
 * The header in a first frame, or `undefined` if it is malformed.
 *
 * @throws `INCOMPATIBLE` if the file is a snapshot in another format.
 */
export function decodeHead(frame: Uint8Array): SnapshotHead | undefined {
  let head: Readonly<Record<string, unknown>>;
  try {
    head = Object(JSON.parse(decodeUtf8(frame)));
  } catch {
    return undefined; // neither text nor JSON
  }
  const { format: found, group, machine, signature, position, term } = head;
  if (typeof found !== "string" || !found.startsWith(formatPrefix)) return undefined;
  const version = Number.parseInt(found.slice(formatPrefix.length), 10);
  if (!(version <= formatVersion)) {
    const message = `the snapshot has the format ${found}, and this release reads ${format}: install the release that wrote it`;
    throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
  }
  if (!Number.isSafeInteger(position) || !Number.isSafeInteger(term)) return undefined;
  return {
    group: String(group),
    machine: String(machine),
    signature: String(signature),
    position: Number(position),
    term: Number(term),
  };
}

/** A frame: the bytes after their length. */
export function framed(bytes: Uint8Array): Uint8Array {
  return concatBytes(lengthOf(bytes), bytes);
}

/**
 * Packs records into chunks of `chunkBytes`, the last one possibly shorter, each record after its
 * length. Yields `undefined` after each record, so that the caller can pause. A record is read only
 * once the chunks before it were taken, and may be reused once the next one is requested.
 *
 * @param takeBuffer - gives the buffer for the next chunk, which has at least `chunkBytes`.
 * @throws RangeError at a record of 4 GiB or more, whose length does not fit.
 */
export function* cutRecords(
  records: Iterable<Uint8Array | undefined>,
  chunkBytes: number,
  takeBuffer: () => Uint8Array = () => new Uint8Array(chunkBytes),
): Generator<Uint8Array | undefined> {
  let chunk = takeBuffer();
  let at = 0;
  for (const record of records) {
    if (record === undefined) {
      yield undefined; // the next record is not ready yet
      continue;
    }
    if (record.byteLength >= 2 ** 32)
      throw new RangeError("a chunk of a machine's snapshot must be smaller than 4 GiB");
    for (const part of [lengthOf(record), record]) {
      for (let from = 0; from < part.byteLength; ) {
        const taken = Math.min(chunkBytes - at, part.byteLength - from);
        chunk.set(part.subarray(from, from + taken), at);
        from += taken;
        at += taken;
        if (at < chunkBytes) continue;
        yield chunk.subarray(0, at);
        chunk = takeBuffer();
        at = 0;
      }
    }
    yield undefined;
  }
  if (at > 0) yield chunk.subarray(0, at);
}

/** The four bytes that precede a frame or a record. */
export function lengthOf(record: Uint8Array): Uint8Array {
  const head = new Uint8Array(4);
  new DataView(head.buffer).setUint32(0, record.byteLength);
  return head;
}

/**
 * Restores the records from the chunks of a snapshot. It buffers
 * one incomplete record at most, and never throws.
 */
export class RecordJoiner {
  /** The length of the record that is being read, or `undefined` while that length is being read. */
  #length: number | undefined;
  #buffer = new Uint8Array(4);
  #filled = 0;

  /** True if no record is incomplete. */
  get isBetweenRecords(): boolean {
    return this.#length === undefined && this.#filled === 0;
  }

  /** The records that are complete with this chunk, copied. */
  take(chunk: Uint8Array): Uint8Array[] {
    const records: Uint8Array[] = [];
    for (let at = 0; ; ) {
      const wanted = this.#length ?? 4;
      const part = chunk.subarray(at, at + wanted - this.#filled);
      this.#append(part, wanted);
      at += part.byteLength;
      if (this.#filled < wanted) return records;
      if (this.#length === undefined) this.#length = new DataView(this.#buffer.buffer).getUint32(0);
      else {
        records.push(this.#buffer);
        this.#length = undefined;
      }
      this.#buffer = new Uint8Array(Math.min(this.#length ?? 4, recordReserveBytes));
      this.#filled = 0;
    }
  }

  #append(part: Uint8Array, wanted: number): void {
    const filled = this.#filled + part.byteLength;
    if (filled > this.#buffer.byteLength) {
      const larger = new Uint8Array(Math.min(wanted, 2 * filled));
      larger.set(this.#buffer);
      this.#buffer = larger;
    }
    this.#buffer.set(part, this.#filled);
    this.#filled = filled;
  }
}
