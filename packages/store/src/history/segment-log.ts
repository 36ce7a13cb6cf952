import {
  concatBytes,
  decodeHex,
  decodeId,
  encodeHex,
  encodeId,
  equalBytes,
  MosaikError,
  type PeerId,
  type StreamId,
} from "@mosaik/primitives";
import type { Directory, OpenFile } from "@mosaik/storage";
import { segmentBytesMax } from "../config.ts";
import type { BlockHeader, BlockLog } from "./block-storage.ts";

/*
 * A stored block is a header of fixed size, followed by the frames:
 *
 *     magic 4 | format 2 | version of the items 2 | size of the frames 4 | producer 32 | incarnation 8
 *     | number 8 | sequence 8 | items 4 | fromMs 8 | toMs 8 | hash of the frames 32
 *     | hash of all fields before it and the stream id 8
 *
 * Headers can be read without the frames, and a hash covers every byte. A later format must keep the
 * magic, the format and the last hash in their places, so that this release can tell it from damage.
 */

/** A hash function with a result of 32 bytes. */
type Sha256 = (bytes: Uint8Array) => Uint8Array;

interface StoredBlock {
  readonly segment: number;
  readonly at: number;
  readonly bytes: number;
  readonly hash: Uint8Array;
}

/** Bytes that are read at a time while a segment is searched for headers. */
const searchBytes = 4 * 1024 * 1024;

/**
 * Opens the blocks of a stream in a directory. Segments are files `blocks-N`, where N is the number of
 * their first block. An incomplete block at the end of the last segment is discarded: a crash interrupted
 * its write. All other differences count as damaged blocks. The directory is closed if opening fails.
 *
 * @throws `INCOMPATIBLE` if a block was written in another format. Nothing is changed then.
 */
export async function openSegmentLog(
  directory: Directory,
  stream: StreamId,
  hash: Sha256,
): Promise<BlockLog> {
  const log = new SegmentLog(directory, stream, hash);
  try {
    await log.load();
  } catch (cause) {
    await log.close().catch(() => {}); // report the first failure
    throw cause;
  }
  return log;
}

class SegmentLog implements BlockLog {
  readonly found: BlockHeader[] = [];
  damaged = 0;
  readonly #directory: Directory;
  readonly #stream: StreamId;
  readonly #hash: Sha256;
  readonly #blocks = new Map<number, StoredBlock>();
  readonly #files = new Map<string, Promise<OpenFile>>();
  #segments: number[] = [];
  /** The segment that is written to, and its size. */
  #last: number | undefined;
  #end = 0;
  /** The last call, which the next one waits for. */
  #previous: Promise<unknown> = Promise.resolve();

  constructor(directory: Directory, stream: StreamId, hash: Sha256) {
    this.#directory = directory;
    this.#stream = stream;
    this.#hash = hash;
  }

  async load(): Promise<void> {
    const names = await this.#directory.list();
    const numbers = names.flatMap((name) => /^blocks-(\d+)$/.exec(name)?.[1] ?? []).map(Number);
    this.#segments = numbers.sort((a, b) => a - b);
    for (const segment of this.#segments) await this.#loadSegment(segment);
    const last = this.found.at(-1);
    // A crash may have interrupted the last write.
    if (last !== undefined && (await this.#read(last.number)) === undefined) {
      this.damaged++;
      this.found.pop();
      this.#blocks.delete(last.number);
    }
  }

  append(header: BlockHeader, frames: Uint8Array): Promise<void> {
    return this.#inOrder(async () => {
      if (this.#last === undefined || this.#end >= segmentBytesMax) {
        await this.#startSegment(header.number);
      }
      const segment = this.#last ?? header.number;
      const at = this.#end;
      const encoded = encodeHeader(header, frames, this.#stream, this.#hash);
      const file = await this.#file(blocksName(segment));
      await file.write(at, concatBytes(encoded, frames));
      this.#end = at + headerBytes + frames.byteLength;
      const hash = encoded.slice(framesHashAt, headerHashAt);
      this.#blocks.set(header.number, { segment, at, bytes: frames.byteLength, hash });
    });
  }

  read(number: number): Promise<Uint8Array | undefined> {
    return this.#inOrder(() => this.#read(number));
  }

  sync(): Promise<void> {
    return this.#inOrder(async () => {
      await this.#syncSegment();
    });
  }

  dropBefore(number: number): Promise<void> {
    return this.#inOrder(async () => {
      const first = this.#segments.findLast((segment) => segment <= number) ?? 0;
      for (const segment of this.#segments) {
        if (segment >= first || segment === this.#last) continue;
        await this.#closeFile(blocksName(segment));
        await this.#directory.remove(blocksName(segment));
      }
      this.#segments = this.#segments.filter((each) => each >= first || each === this.#last);
      for (const [block, { segment }] of this.#blocks) {
        if (segment < first) this.#blocks.delete(block);
        else break;
      }
    });
  }

  async close(): Promise<void> {
    await this.sync();
    for (const name of [...this.#files.keys()]) await this.#closeFile(name);
    await this.#directory.close();
  }

  /** Finds the blocks of a segment by their headers. */
  async #loadSegment(segment: number): Promise<void> {
    const file = await this.#file(blocksName(segment));
    const size = await file.size();
    let at = 0;
    while (at + headerBytes <= size) {
      const header = decodeHeader(await file.read(at, headerBytes), this.#stream, this.#hash);
      if (header !== undefined && at + headerBytes + header.bytes <= size) {
        const { hash, ...rest } = header;
        this.#blocks.set(header.number, { segment, at, bytes: header.bytes, hash });
        this.found.push(rest);
        at += headerBytes + header.bytes;
        continue;
      }
      const isInterrupted = header !== undefined && segment === this.#segments.at(-1);
      if (isInterrupted) break;
      const next = await this.#nextHeader(file, at + 1, size);
      if (next !== undefined || segment !== this.#segments.at(-1)) this.damaged++;
      if (next === undefined) break;
      at = next;
    }
    await this.#closeFile(blocksName(segment));
  }

  async #syncSegment(): Promise<void> {
    if (this.#last === undefined) return;
    await (await this.#file(blocksName(this.#last))).sync();
  }

  /** The position of the next valid header after a damaged one. */
  async #nextHeader(file: OpenFile, from: number, size: number): Promise<number | undefined> {
    for (let start = from; start < size; start += searchBytes - headerBytes) {
      const bytes = await file.read(start, searchBytes);
      for (let at = nextMagic(bytes, 0); at >= 0; at = nextMagic(bytes, at + 1)) {
        const header = bytes.slice(at, at + headerBytes);
        if (decodeHeader(header, this.#stream, this.#hash) !== undefined) return start + at;
      }
    }
    return undefined;
  }

  async #read(number: number): Promise<Uint8Array | undefined> {
    const block = this.#blocks.get(number);
    if (block === undefined) return undefined;
    const file = await this.#file(blocksName(block.segment));
    const frames = await file.read(block.at + headerBytes, block.bytes);
    const isComplete = frames.byteLength === block.bytes;
    return isComplete && equalBytes(this.#hash(frames), block.hash) ? frames : undefined;
  }

  async #startSegment(segment: number): Promise<void> {
    await this.#syncSegment();
    this.#last = segment;
    this.#end = 0;
    if (!this.#segments.includes(segment)) this.#segments.push(segment);
    await (await this.#file(blocksName(segment))).truncate(0);
    await this.#directory.sync();
  }

  #file(name: string): Promise<OpenFile> {
    const known = this.#files.get(name);
    if (known !== undefined) return known;
    const file = this.#directory.open(name, "buffered");
    this.#files.set(name, file);
    file.catch(() => this.#files.delete(name)); // the caller, which awaits `file`, gets the error
    return file;
  }

  async #closeFile(name: string): Promise<void> {
    const file = this.#files.get(name);
    this.#files.delete(name);
    await (await file)?.close();
  }

  #inOrder<Value>(act: () => Promise<Value>): Promise<Value> {
    const next = this.#previous.then(act, act);
    this.#previous = next.catch(() => {}); // the caller, which awaits `next`, gets the error
    return next;
  }
}

function blocksName(segment: number): string {
  return `blocks-${segment}`;
}

const blockFormat = 1;
const headerBytes = 128;
const magic = 0x4d42_4c4b;
const framesHashAt = 88;
const headerHashAt = 120;

function encodeHeader(
  header: BlockHeader,
  frames: Uint8Array,
  stream: StreamId,
  hash: Sha256,
): Uint8Array {
  const bytes = new Uint8Array(headerBytes);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, magic);
  view.setUint16(4, blockFormat);
  view.setUint16(6, header.version);
  view.setUint32(8, frames.byteLength);
  bytes.set(encodeId(header.producer), 12);
  bytes.set(decodeHex(header.incarnation), 44);
  view.setFloat64(52, header.number);
  view.setFloat64(60, header.sequence);
  view.setUint32(68, header.items);
  view.setFloat64(72, header.fromMs);
  view.setFloat64(80, header.toMs);
  bytes.set(hash(frames), framesHashAt);
  bytes.set(headerHash(bytes, stream, hash), headerHashAt);
  return bytes;
}

/** Decodes a header; `undefined` if it is damaged. @throws `INCOMPATIBLE` if it is intact and of another format. */
function decodeHeader(
  bytes: Uint8Array,
  stream: StreamId,
  hash: Sha256,
): (BlockHeader & { readonly hash: Uint8Array }) | undefined {
  if (bytes.byteLength !== headerBytes) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  if (view.getUint32(0) !== magic) return undefined;
  if (!equalBytes(headerHash(bytes, stream, hash), bytes.subarray(headerHashAt))) return undefined;
  const format = view.getUint16(4);
  if (format !== blockFormat) {
    const message = `the history of stream ${stream} has format ${format}, and this release reads format ${blockFormat}: install the release that wrote it`;
    throw new MosaikError("INCOMPATIBLE", message, { detail: "format" });
  }
  return {
    version: view.getUint16(6),
    bytes: view.getUint32(8),
    producer: decodeId<PeerId>(bytes.subarray(12, 44)),
    incarnation: encodeHex(bytes.subarray(44, 52)),
    number: view.getFloat64(52),
    sequence: view.getFloat64(60),
    items: view.getUint32(68),
    fromMs: view.getFloat64(72),
    toMs: view.getFloat64(80),
    hash: bytes.slice(framesHashAt, headerHashAt),
  };
}

/** The next position at which a header may start; -1 if there is none. */
function nextMagic(bytes: Uint8Array, from: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = from; at + headerBytes <= bytes.byteLength; at++) {
    if (view.getUint32(at) === magic) return at;
  }
  return -1;
}

function headerHash(header: Uint8Array, stream: StreamId, hash: Sha256): Uint8Array {
  const hashed = new Uint8Array(headerHashAt + 32);
  hashed.set(header.subarray(0, headerHashAt));
  hashed.set(encodeId(stream), headerHashAt);
  return hash(hashed).slice(0, headerBytes - headerHashAt);
}
