import type { BoundName, Bounds, CollectionLimit } from "./bounds.ts";
import type { EngineRef } from "./operation.ts";
import { counterKey, type Key } from "./table.ts";

/**
 * A collection in the inventory of the store. Clearing a collection replaces this record with a
 * record that has a new `id`.
 */
export interface StoredCollection extends EngineRef {
  /** The number with which the keys of its entries begin in the engine. */
  readonly id: number;
  readonly prefix: Key;
  entries: number;
  bytes: number;
  /** The number of its entries that have a TTL. */
  expiring: number;
  /** The number and the size of its records in the engine: its entries, and their places in the store's indexes. */
  records: number;
  recordBytes: number;
  /**
   * It is absent while no definition has reached the collection. That is true only of an event log that a consumer group
   * has created, and ends with the first append at the latest.
   */
  bounds?: Bounds | undefined;
  configured: readonly BoundName[];
  /** The size limit among its bounds, which every write looks at. */
  limit?: CollectionLimit | undefined;
  /** Present if it evicts entries. */
  ages?: AgeIndex | undefined;
  /** Whether it is listed as a cache that is larger than its limit, or whose index is incomplete. */
  isUntidy: boolean;
  /**
   * The units that have been used in one write with this collection, so that a move notices if it would separate them.
   */
  affinities: readonly string[];
}

/** The number and the size of some records, from which the quota computes what they count. */
export type Footprint = Readonly<Pick<StoredCollection, "records" | "recordBytes">>;

/** The index of a cache that sorts its entries by their last write. Its keys are a version, followed by the key. */
export interface AgeIndex {
  /** The number with which its keys begin in the engine. */
  readonly id: number;
  /**
   * The entries from this key on are not indexed yet, because the collection is older than its
   * index. Chores add them.
   */
  readonly missingFrom?: Key | undefined;
}

/** Queues and event logs have an index of their own in the inventory, because data nodes keep examining them. */
export function isQueueOrLog({ kind }: Pick<EngineRef, "kind">): boolean {
  return kind === "queue" || kind === "event-log";
}

/** The records of a collection in the inventory. They count too, or empty collections could fill a data node. */
export function inventoryFootprint({ name, kind, codec }: EngineRef): Footprint {
  const records = isQueueOrLog({ kind }) ? 3 : 2;
  return { records, recordBytes: records * name.length + codec.length };
}

const nothing: readonly never[] = [];

/** The record of a new collection without bounds. */
export function emptyCollection(ref: EngineRef, id: number): StoredCollection {
  const { name, kind, codec } = ref;
  const { records, recordBytes } = inventoryFootprint(ref);
  return {
    name,
    kind,
    codec,
    id,
    prefix: counterKey(id),
    entries: 0,
    bytes: 0,
    expiring: 0,
    records,
    recordBytes,
    bounds: undefined,
    configured: nothing,
    limit: undefined,
    ages: undefined,
    isUntidy: false,
    affinities: nothing,
  };
}

/** Whether a collection has more entries or bytes than its limit allows. */
export function isOverLimit({ entries, bytes, limit }: StoredCollection): boolean {
  return entries > (limit?.entries ?? entries) || bytes > (limit?.bytes ?? bytes);
}
