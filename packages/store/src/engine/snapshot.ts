import type { SessionsCapture } from "@mosaik/groups/internal";
import { ByteReader, ByteWriter, inBatches } from "@mosaik/primitives/internal";
import { snapshotChunkBytes } from "../config.ts";
import type { Head } from "./head.ts";
import type { InventoryHead } from "./inventory.ts";
import { entryLayout, keyLayout } from "./operation.ts";
import type { Entry, Key } from "./table.ts";
import { decodeData, encodeData } from "./wire.ts";

// Entries are nearly all of a large snapshot, so their chunks are written without CBOR, which leaves much garbage.
// Such a chunk is this byte, followed by keys and entries in turn. The others are CBOR maps, which never begin with 0.
const entriesMark = 0;

/** A chunk of a snapshot. The head comes first. The format does not depend on the engine. */
export type Chunk =
  | {
      readonly kind: "head";
      readonly head: Head;
      readonly inventory: InventoryHead;
      readonly horizon: number;
    }
  | { readonly kind: "sessions"; readonly records: readonly Uint8Array[] }
  | { readonly kind: "entries"; readonly entries: readonly (readonly [Key, Entry])[] };

/** Cuts all of a captured state except its entries into chunks. */
export function* writeLeadingChunks(
  head: Head,
  sessions: SessionsCapture,
  inventory: InventoryHead,
): Generator<Uint8Array> {
  yield encodeChunk({ kind: "head", head, inventory, horizon: sessions.horizon });
  const limits = { bytesMax: snapshotChunkBytes, bytesOf: ({ length }: Uint8Array) => length };
  for (const records of inBatches(sessions.records, limits)) {
    yield encodeChunk({ kind: "sessions", records });
  }
}

/** All chunks of a snapshot. A chunk is valid until the next one is requested. */
export function* writeChunks(
  leading: Iterable<Uint8Array>,
  entries: Iterable<readonly [Key, Entry]>,
): Generator<Uint8Array> {
  yield* leading;
  const chunk = new ByteWriter().u8(entriesMark);
  for (const [key, entry] of entries) {
    keyLayout.write(chunk, key);
    entryLayout.write(chunk, entry);
    if (chunk.length < snapshotChunkBytes) continue;
    yield chunk.finish();
    chunk.truncate(1);
  }
  if (chunk.length > 1) yield chunk.finish();
}

/** Decodes a chunk of {@link writeChunks}. The values of its entries are views of the bytes. */
export function readChunk(bytes: Uint8Array): Chunk {
  if (bytes[0] !== entriesMark) return decodeData<Chunk>(bytes);
  const reader = new ByteReader(bytes.subarray(1));
  const entries: (readonly [Key, Entry])[] = [];
  while (reader.left > 0) entries.push([keyLayout.read(reader), entryLayout.read(reader)]);
  return { kind: "entries", entries };
}

function encodeChunk(chunk: Exclude<Chunk, { kind: "entries" }>): Uint8Array {
  return encodeData(chunk);
}
