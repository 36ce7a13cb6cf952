import type { SessionsCapture } from "@mosaik/groups";
import { pageEntriesMax, snapshotChunkBytes } from "../config.ts";
import type { Key } from "../table.ts";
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
  | { readonly kind: "session"; readonly record: Uint8Array }
  | { readonly kind: "entries"; readonly entries: readonly SavedEntry[] };

/** Cuts a captured state into chunks. */
export function* writeChunks(
  head: Head,
  sessions: SessionsCapture,
  { catalog, collections, entries }: ReturnType<Store["capture"]>,
): Generator<Uint8Array> {
  yield encodeChunk({ kind: "head", head, catalog, horizon: sessions.horizon });
  for (let at = 0; at < collections.length; at += pageEntriesMax) {
    yield encodeChunk({
      kind: "collections",
      collections: collections.slice(at, at + pageEntriesMax),
    });
  }
  for (const record of sessions.records) yield encodeChunk({ kind: "session", record });
  let saved: SavedEntry[] = [];
  let bytes = 0;
  for (const [key, { value, version, expiresAt }] of entries) {
    saved.push([key, value, version, expiresAt]);
    bytes += 32 + 2 * key.length + value.byteLength;
    if (bytes < snapshotChunkBytes) continue;
    yield encodeChunk({ kind: "entries", entries: saved });
    saved = [];
    bytes = 0;
  }
  if (saved.length > 0) yield encodeChunk({ kind: "entries", entries: saved });
}

/** Decodes a chunk of {@link writeChunks}. */
export function readChunk(bytes: Uint8Array): Chunk {
  return decodeData<Chunk>(bytes);
}

function encodeChunk(chunk: Chunk): Uint8Array {
  return encodeData(chunk);
}
