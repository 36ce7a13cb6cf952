import { counterKey, type Entry } from "./table.ts";

/** Every key in the engine begins with an id. The lowest ids belong to these indexes, and the others to collections. */
export const enginePrefixes = {
  /** A time, followed by the engine key of an entry that expires then. */
  expiries: counterKey(0),
  /** The name of a collection, with its record as the value. */
  collections: counterKey(1),
  /** The id of a collection, with its name as the value. */
  names: counterKey(2),
  /** The name of a job queue or an event log. */
  queues: counterKey(3),
  /** The id of a cleared or dropped collection, or of its index, whose records are still in the engine. */
  garbage: counterKey(4),
  /** The id of a cache that has to be tidied. */
  untidyCaches: counterKey(5),
  /** The engine key of a record that a peer with a quota has stored, with the peer and the size as the value. */
  charges: counterKey(6),
  /** A peer id, with the sum of its charges as the value. */
  balances: counterKey(7),
  /** The unit of something that has been moved, with its `PlaceRecord` as the value. */
  places: counterKey(8),
} as const;

/** The highest id that is set aside for indexes. */
export const lastIndexId = 15;

/** A record of an index, which needs neither a version nor an expiry. */
export function indexEntry(value: Uint8Array): Entry {
  return { value, version: 0, expiresAt: 0 };
}

/** A record of an index whose key says everything. */
export const indexMark: Entry = indexEntry(new Uint8Array());
