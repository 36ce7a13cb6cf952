import type { SessionsCapture } from "@mosaik/groups";
import { invariant } from "@mosaik/primitives";
import { pageEntriesMax, snapshotChunkBytes } from "../config.ts";
import { decodeData, encodeData } from "../wire.ts";
import type { Head } from "./head.ts";
import type { CollectionCatalog, Store } from "./store.ts";
import type { StoredCollection } from "./stored-collection.ts";
import { type Entry, type Key, readKey, writeKey } from "./table.ts";

// Entries are nearly all of a large snapshot, so their chunks are written without CBOR, which leaves much garbage.
// A chunk of entries: 0 u8 | entries. The other chunks are CBOR maps, which never begin with 0.
// An entry:           length of the key u16 | length of the value u32 | version f64 | expiry f64 | key | value
const entriesMark = 0;
const entryHeaderBytes = 22;

/** A chunk of a snapshot. The head comes first. The format does not depend on the engine. */
export type Chunk =
  | {
      readonly kind: "head";
      readonly head: Head;
      readonly catalog: CollectionCatalog;
      readonly horizon: number;
    }
  | { readonly kind: "collections"; readonly collections: readonly StoredCollection[] }
  | { readonly kind: "sessions"; readonly records: readonly Uint8Array[] }
  | { readonly kind: "entries"; readonly entries: readonly (readonly [Key, Entry])[] };

/** Cuts all of a captured state except its entries into chunks. */
export function* writeLeadingChunks(
  head: Head,
  sessions: SessionsCapture,
  { catalog, collections }: ReturnType<Store["capture"]>,
): Generator<Uint8Array> {
  yield encodeChunk({ kind: "head", head, catalog, horizon: sessions.horizon });
  for (let at = 0; at < collections.length; at += pageEntriesMax) {
    yield encodeChunk({
      kind: "collections",
      collections: collections.slice(at, at + pageEntriesMax),
    });
  }
  for (const records of inChunks(sessions.records, ({ byteLength }) => byteLength)) {
    yield encodeChunk({ kind: "sessions", records });
  }
}

/** All chunks of a snapshot. A chunk is valid until the next one is requested. */
export function* writeChunks(
  leading: Iterable<Uint8Array>,
  entries: Iterable<readonly [Key, Entry]>,
): Generator<Uint8Array> {
  yield* leading;
  let chunk = Uint8Array.of(entriesMark);
  let view = new DataView(chunk.buffer);
  let at = 1;
  for (const [key, { value, version, expiresAt }] of entries) {
    const end = at + entryHeaderBytes + key.length + value.byteLength;
    if (end > chunk.byteLength) {
      const larger = new Uint8Array(2 * end);
      larger.set(chunk);
      chunk = larger;
      view = new DataView(chunk.buffer);
    }
    view.setUint16(at, key.length);
    view.setUint32(at + 2, value.byteLength);
    view.setFloat64(at + 6, version);
    view.setFloat64(at + 14, expiresAt);
    writeKey(key, chunk, at + entryHeaderBytes);
    chunk.set(value, end - value.byteLength);
    at = end;
    if (at < snapshotChunkBytes) continue;
    yield chunk.subarray(0, at);
    at = 1;
  }
  if (at > 1) yield chunk.subarray(0, at);
}

/** Collects items until they fill a chunk. It reads no further ahead than that. */
function* inChunks<Item>(
  items: Iterable<Item>,
  bytesOf: (item: Item) => number,
): Generator<Item[]> {
  let part: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    part.push(item);
    bytes += bytesOf(item);
    if (bytes < snapshotChunkBytes) continue;
    yield part;
    part = [];
    bytes = 0;
  }
  if (part.length > 0) yield part;
}

/** Decodes a chunk of {@link writeChunks}. The values of its entries are views of the bytes. */
export function readChunk(bytes: Uint8Array): Chunk {
  if (bytes[0] !== entriesMark) return decodeData<Chunk>(bytes);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const entries: (readonly [Key, Entry])[] = [];
  for (let at = 1; at < bytes.byteLength; ) {
    const keyBytes = view.getUint16(at);
    const valueAt = at + entryHeaderBytes + keyBytes;
    const end = valueAt + view.getUint32(at + 2);
    invariant(end <= bytes.byteLength, "a snapshot holds well-formed entries");
    const value = bytes.subarray(valueAt, end);
    const entry = { value, version: view.getFloat64(at + 6), expiresAt: view.getFloat64(at + 14) };
    entries.push([readKey(bytes, at + entryHeaderBytes, keyBytes), entry]);
    at = end;
  }
  return { kind: "entries", entries };
}

function encodeChunk(chunk: Exclude<Chunk, { kind: "entries" }>): Uint8Array {
  return encodeData(chunk);
}
