/**
 * Maps, sets, lists, cells and priority queues that all nodes of a network share, with TTL, watches
 * and local replicas.
 *
 * Define a collection with {@link defineMap}, {@link defineSet}, {@link defineList},
 * {@link defineCell}, {@link defineOnce} or {@link definePriorityQueue}. Then open it with
 * `node.open`, or with `tx.open` in a transaction. The data nodes store the entries, so the same
 * calls work in every process. Most applications import these functions from `mosaik`.
 *
 * @example
 * ```ts
 * const prices = await node.open(defineMap("prices", { schema: z.number() }));
 * await prices.set("nail", 3, { ttlMs: 60_000 });
 * console.log(await prices.get("nail")); // 3
 * ```
 *
 * @module
 */

export type {
  CollectionDefinition,
  CollectionKey,
  KeyPrefix,
  KeySelection,
  PriorityRange,
} from "@mosaik/keyspace";
export { type CellHandle, defineCell, type SharedCell } from "./cell/cell.ts";
export type { CellChange, CellReplica, CellView } from "./cell/replica.ts";
export { defineList, type ListHandle, type SharedList } from "./list/list.ts";
export type { ListChange, ListReplica, ListView } from "./list/replica.ts";
export type { ChangeStream } from "./local/feed.ts";
export type { CollectionReplica } from "./local/replica.ts";
export type { UnreadableChange, WatchEvent, WatchOptions } from "./local/watch.ts";
export { defineMap, type MapHandle, type MapOptions, type SharedMap } from "./map/map.ts";
export type { MapChange, MapReplica, MapView } from "./map/replica.ts";
export { defineOnce, type OnceHandle, type SharedOnce } from "./once/once.ts";
export type {
  CacheLimitOptions,
  IncrementOptions,
  LimitOptions,
  RangeOptions,
  ScanOptions,
  SetOptions,
  TtlOptions,
  ValueOptions,
} from "./options.ts";
export {
  definePriorityQueue,
  type PriorityQueueHandle,
  type PriorityQueueOptions,
  type SharedPriorityQueue,
} from "./priority-queue/priority-queue.ts";
export type {
  PriorityEntry,
  PriorityQueueChange,
  PriorityQueueReplica,
  PriorityQueueView,
  PriorityRangeOptions,
} from "./priority-queue/replica.ts";
export type { SetChange, SetReplica, SetView } from "./set/replica.ts";
export { defineSet, type SetHandle, type SharedSet } from "./set/set.ts";
