import type { WaitOptions } from "../../client/client.ts";
import { RemoteTable } from "../../collections/collection/remote-table.ts";
import { itemPrefix } from "../../collections/priority-queue/operations.ts";
import { readPage } from "../../engine/common-operations.ts";
import { type CollectionKey, encodeKey } from "../../engine/encoding/key-format.ts";
import { parseKey } from "../../engine/encoding/text.ts";
import { prefixRange } from "../../engine/table.ts";
import { readEntries } from "./entries.ts";
import type { Opened } from "./open.ts";

/** The types that a key can have. */
export const keyTypes = ["string", "number", "bigint", "boolean", "tuple"] as const;

/** One of {@link keyTypes}. */
export type KeyType = (typeof keyTypes)[number];

/** One key for each byte with which an encoded key can begin. */
const samples: readonly CollectionKey[] = ["", 0, 0n, false, true, []];

/** The type of a key. */
export function keyTypeOf(key: CollectionKey): KeyType {
  return keyTypes.find((type) => type === typeof key) ?? "tuple";
}

/**
 * The types of the keys that a collection has now, in the order of {@link keyTypes}. Keys sort by their type, so this
 * reads one entry of each. The kinds without keys have none.
 */
export async function readKeyTypes(opened: Opened, options?: WaitOptions): Promise<KeyType[]> {
  const { name, kind, codec, space, client } = opened;
  if (kind !== "map" && kind !== "set" && kind !== "priority-queue") return [];
  const table = new RemoteTable(client, { name, kind, codec, space });
  const base = kind === "priority-queue" ? itemPrefix : "";
  const found = await Promise.all(
    samples.map(async (sample) => {
      const range = prefixRange(base + encodeKey(sample).charAt(0));
      const { entries } = await table.run(readPage, { ...range, limit: 1 }, options);
      return entries.map(() => keyTypeOf(sample));
    }),
  );
  return [...new Set(found.flat())];
}

/** The first keys of a collection that are tuples, as many as one page has. */
export async function readTupleKeys(
  opened: Opened,
  options?: WaitOptions,
): Promise<CollectionKey[]> {
  const storedPrefix = encodeKey([]).charAt(0);
  const { entries } = await readEntries(opened, { storedPrefix, signal: options?.signal });
  return entries.flatMap(({ key }) => (key === undefined ? [] : [parseKey(key)]));
}
