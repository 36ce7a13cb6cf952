import type { SessionsCapture } from "@mosaik/groups";
import { pageEntriesMax, snapshotChunkBytes } from "../config.ts";
import type { Entry, Key } from "../table.ts";
import { decodeData, encodeData } from "../wire.ts";
import type { Head } from "./machine.ts";
import type { CollectionCatalog, Store, StoredCollection } from "./store.ts";

type SavedEntry = readonly [key: Key, value: Uint8Array, version: number, expiresAt: number];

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
  | { readonly kind: "entries"; readonly entries: readonly SavedEntry[] };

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

/** All chunks of a snapshot. */
export function* writeChunks(
  leading: Iterable<Uint8Array>,
  entries: Iterable<readonly [Key, Entry]>,
): Generator<Uint8Array> {
  yield* leading;
  for (const part of inChunks(
    entries,
    ([key, { value }]) => 32 + 2 * key.length + value.byteLength,
  )) {
    const saved = part.map(
      ([key, { value, version, expiresAt }]): SavedEntry => [key, value, version, expiresAt],
    );
    yield encodeChunk({ kind: "entries", entries: saved });
  }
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

/** Decodes a chunk of {@link writeChunks}. */
export function readChunk(bytes: Uint8Array): Chunk {
  return decodeData<Chunk>(bytes);
}

function encodeChunk(chunk: Chunk): Uint8Array {
  return encodeData(chunk);
}
