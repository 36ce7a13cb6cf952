import {
  decodeHex,
  decodeId,
  encodeHex,
  encodeId,
  equalBytes,
  MosaikError,
  type PeerId,
  type StreamId,
} from "@mosaik/primitives";
import type { Sha256 } from "../../view/checkpoint-storage.ts";
import type { RecordHeader, StoredRecord } from "./block-storage.ts";

/*
 * A record in a segment is a header of fixed size, followed by the frames:
 *
 *     magic 4 | format 2 | version of the items 2 | producer 32 | incarnation 8 | sequence 8 | items 4
 *     | size of the frames 4 | fromMs 8 | toMs 8 | offset of the commit 4 | hash of the frames 32 | hash of the header 12
 *
 * Headers can be read without the frames, and a hash covers every byte. The hash of the header also covers the stream,
 * the segment and the offset, so a record is valid only where it was written, and not as a copy inside an item.
 * A later format must keep the magic, the format and the last hash in their places, so that this release can tell it
 * from damage.
 */

/** Size of the header of a record. */
export const headerBytes = 128;
const magic = 0x4d42_4c4b;
const framesHashAt = 84;
const headerHashAt = 116;

/** The number of the format of segments and their manifest. */
export const historyFormat = 1;

/** @throws `INCOMPATIBLE` if intact data have another format. */
export function checkFormat(stream: StreamId, format: number): void {
  if (format === historyFormat) return;
  const message = `the history of stream ${stream} has format ${format}, and this release reads format ${historyFormat}: install the release that wrote it`;
  throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
}

/** A header as it is stored. */
export interface DecodedHeader {
  readonly header: RecordHeader;
  /** Offset of the first record that was written together with this one. Everything before it was durable then. */
  readonly commitAt: number;
}

/** The encoding of records in one segment of a stream. Offsets count from the start of the segment. */
export class RecordFormat {
  readonly #stream: StreamId;
  readonly #hash: Sha256;
  /** The input of a header's hash: its fields, the stream, the segment and the offset. */
  readonly #hashed = new Uint8Array(headerHashAt + 48);
  readonly #hashedView = new DataView(this.#hashed.buffer);

  constructor(stream: StreamId, segment: number, hash: Sha256) {
    this.#stream = stream;
    this.#hash = hash;
    this.#hashed.set(encodeId(stream), headerHashAt);
    this.#hashedView.setFloat64(headerHashAt + 32, segment);
  }

  /** Encodes records that are written together at an offset. */
  encode(records: readonly StoredRecord[], commitAt: number): Uint8Array {
    const size = records.reduce((sum, { frames }) => sum + headerBytes + frames.byteLength, 0);
    const all = new Uint8Array(size);
    let at = 0;
    for (const { header, frames } of records) {
      const bytes = all.subarray(at);
      const view = new DataView(all.buffer, at);
      view.setUint32(0, magic);
      view.setUint16(4, historyFormat);
      view.setUint16(6, header.version);
      bytes.set(encodeId(header.producer), 8);
      bytes.set(decodeHex(header.incarnation), 40);
      view.setFloat64(48, header.sequence);
      view.setUint32(56, header.items);
      view.setUint32(60, frames.byteLength);
      view.setFloat64(64, header.fromMs);
      view.setFloat64(72, header.toMs);
      view.setUint32(80, commitAt);
      bytes.set(this.#hash(frames), framesHashAt);
      bytes.set(this.#headerHash(bytes, commitAt + at), headerHashAt);
      bytes.set(frames, headerBytes);
      at += headerBytes + frames.byteLength;
    }
    return all;
  }

  /**
   * Decodes the header at the start of bytes that were read at an offset; `undefined` if there is no valid one.
   *
   * @throws `INCOMPATIBLE` if it is intact and has another format.
   */
  decodeHeader(bytes: Uint8Array, at: number): DecodedHeader | undefined {
    if (bytes.byteLength < headerBytes) return undefined;
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    if (view.getUint32(0) !== magic) return undefined;
    const hash = bytes.subarray(headerHashAt, headerBytes);
    if (!equalBytes(this.#headerHash(bytes, at), hash)) return undefined;
    checkFormat(this.#stream, view.getUint16(4));
    const header = {
      producer: decodeId<PeerId>(bytes.subarray(8, 40)),
      incarnation: encodeHex(bytes.subarray(40, 48)),
      sequence: view.getFloat64(48),
      items: view.getUint32(56),
      bytes: view.getUint32(60),
      fromMs: view.getFloat64(64),
      toMs: view.getFloat64(72),
      version: view.getUint16(6),
    };
    return { header, commitAt: view.getUint32(80) };
  }

  /** Decodes the record at the start of bytes that were read at an offset; `undefined` if any of it is damaged. */
  decode(bytes: Uint8Array, at: number): StoredRecord | undefined {
    const header = this.decodeHeader(bytes, at)?.header;
    if (header === undefined) return undefined;
    const frames = bytes.subarray(headerBytes, headerBytes + header.bytes);
    const isIntact = equalBytes(this.#hash(frames), bytes.subarray(framesHashAt, headerHashAt));
    return isIntact ? { header, frames } : undefined;
  }

  /** The index of the first valid header in bytes that were read at an offset; -1 if there is none. */
  search(bytes: Uint8Array, at: number): number {
    const first = magic >>> 24;
    for (let index = bytes.indexOf(first); index >= 0; index = bytes.indexOf(first, index + 1)) {
      if (this.decodeHeader(bytes.subarray(index), at + index) !== undefined) return index;
    }
    return -1;
  }

  #headerHash(header: Uint8Array, at: number): Uint8Array {
    this.#hashed.set(header.subarray(0, headerHashAt));
    this.#hashedView.setFloat64(headerHashAt + 40, at);
    return this.#hash(this.#hashed).subarray(0, headerBytes - headerHashAt);
  }
}
