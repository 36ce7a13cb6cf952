import { type Codec, digest, type PeerId, superjsonCodec } from "@mosaik/primitives";
import { decodeTotal, writeBytes } from "@mosaik/primitives/binary";
import { msgpackCodec } from "@mosaik/primitives/msgpack";
import { SortedTree } from "@mosaik/primitives/sorted-tree";
import { frame, frameHeaderBytes, frameKinds, frameLength } from "@mosaik/transport/advanced";
import { viewChunkBytes, viewKeyBytesMax } from "./config.ts";
import type { Offset, Position, RunOffset } from "./position.ts";

/** The entries of a view at a version. Immutable. */
export interface ViewState<Value> {
  readonly entries: SortedTree<string, Value>;
  readonly version: Position;
  /** Number of items that are known to be missing. */
  readonly missed: number;
  /** Where the runs before those of the version were left, the oldest first. Default: there are none. */
  readonly left?: readonly RunOffset[];
}

/** Creates an empty tree of entries, sorted by key. */
export function newEntries<Value>(): SortedTree<string, Value> {
  return new SortedTree<string, Value>((a, b) => (a < b ? -1 : a > b ? 1 : 0));
}

/** A hash of all entries, which is equal for equal entries. */
export function hashEntries<Value>(
  entries: SortedTree<string, Value>,
  codec: Codec<Value>,
): string {
  const parts: (string | Uint8Array)[] = [];
  for (const [key, value] of entries.entries()) parts.push(key, codec.encode(value));
  return digest("mosaik/view/state", ...parts);
}

/** A copy of a position that later changes do not affect. */
export function copyPosition(
  position: Position,
): Map<PeerId, { -readonly [K in keyof Offset]: Offset[K] }> {
  return new Map([...position].map(([producer, offset]) => [producer, { ...offset }]));
}

/** An entry of a view. */
export interface ViewEntry<Value> {
  readonly key: string;
  readonly value: Value;
}

/** Encodes an entry as a data frame: 2 bytes key length, the key, the value. */
export function encodeEntry<Value>(
  { key, value }: ViewEntry<Value>,
  codec: Codec<Value>,
): Uint8Array {
  const payload = writeBytes((writer) => writer.text(key).raw(codec.encode(value)));
  return frame(frameKinds.data, payload);
}

/** Decodes the payload of an entry's frame; `undefined` if it is invalid. Never throws. */
export function decodeEntry<Value>(
  bytes: Uint8Array,
  codec: Codec<Value>,
): ViewEntry<Value> | undefined {
  return decodeTotal(bytes, (reader) => {
    const key = reader.text(viewKeyBytesMax);
    const rest = reader.raw(reader.left);
    // Other codecs may return views of their input. One entry would then keep its whole checkpoint in memory.
    const decoded = codec.decode(codec === superjsonCodec ? rest : new Uint8Array(rest));
    if (!decoded.ok || decoded.value === undefined) return undefined;
    return { key, value: decoded.value };
  });
}

/*
 * A checkpoint consists of frames in chunks of equal size. The first frame has the number of entries and
 * their version; the others are one entry each.
 */

const checkpointFormat = 1;

/** Encodes a state as the chunks of a checkpoint, one at a time. */
export function* encodeCheckpoint<Value>(
  state: ViewState<Value>,
  codec: Codec<Value>,
): Generator<Uint8Array> {
  let chunk = new Uint8Array(viewChunkBytes);
  let at = 0;
  for (const bytes of framesOf(state, codec)) {
    for (let from = 0; from < bytes.byteLength; ) {
      const part = bytes.subarray(from, from + viewChunkBytes - at);
      chunk.set(part, at);
      from += part.byteLength;
      at += part.byteLength;
      if (at < viewChunkBytes) continue;
      yield chunk;
      chunk = new Uint8Array(viewChunkBytes);
      at = 0;
    }
  }
  if (at > 0) yield chunk.subarray(0, at);
}

function* framesOf<Value>(
  { entries, version, missed, left = [] }: ViewState<Value>,
  codec: Codec<Value>,
): Generator<Uint8Array> {
  const offsets = [...version].map(([producer, at]) => [producer, at.incarnation, at.sequence]);
  const head = msgpackCodec.encode([checkpointFormat, entries.size, missed, offsets, left]);
  yield frame(frameKinds.data, head);
  for (const [key, value] of entries.entries()) yield encodeEntry({ key, value }, codec);
}

/**
 * Decodes a checkpoint: yields after each entry, so that the caller can pause, and returns the state;
 * `undefined` if the bytes or a value cannot be decoded.
 *
 * @throws RangeError if the checkpoint has a format that this release does not know.
 */
export function* decodeCheckpoint<Value>(
  bytes: Uint8Array,
  codec: Codec<Value>,
): Generator<undefined, ViewState<Value> | undefined> {
  let at = 0;
  const next = (): Uint8Array => {
    const from = at;
    at += frameHeaderBytes + frameLength(bytes, from);
    return bytes.subarray(from + frameHeaderBytes, at);
  };
  if (bytes.byteLength < frameHeaderBytes) return undefined;
  const head = decodeHead(next());
  if (head === undefined) return undefined;
  const entries = newEntries<Value>();
  while (at + frameHeaderBytes <= bytes.byteLength) {
    const entry = decodeEntry(next(), codec);
    if (entry === undefined) return undefined;
    entries.set(entry.key, entry.value);
    yield undefined;
  }
  if (at !== bytes.byteLength || entries.size !== head.size) return undefined;
  return { entries, version: head.version, missed: head.missed, left: head.left };
}

function decodeHead(bytes: Uint8Array) {
  const decoded = msgpackCodec.decode(bytes);
  if (!decoded.ok || !Array.isArray(decoded.value)) return undefined;
  const [format, size, missed, offsets, left = []] = decoded.value;
  if (format !== checkpointFormat) {
    throw new RangeError(
      `the checkpoint has format ${format}, and this release reads format ${checkpointFormat}`,
    );
  }
  if (!Array.isArray(offsets)) return undefined;
  // The storage verifies every byte, so the content is what this node wrote.
  const version = new Map<PeerId, Offset>(
    offsets.map(([producer, incarnation, sequence]) => [producer, { incarnation, sequence }]),
  );
  return { size: Number(size), missed: Number(missed), version, left: left as RunOffset[] };
}
