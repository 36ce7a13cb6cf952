/**
 * The store replays streams for late consumers, and folds them into views. `node.streams.record`
 * appends a stream to an event log (`@mosaik/store/event-log`), and `node.views.fold` reduces that
 * log to one value per key (`@mosaik/store/views`).
 *
 * This entry point has the data nodes that keep those logs, and the collections that they also
 * keep, with TTL, watches, local replicas, transactions and locks. Job queues are in
 * `@mosaik/store/jobs`.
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

export type { ChangeStream } from "@mosaik/primitives";
export type { WaitOptions } from "./client/client.ts";
export type { CollectionDefinition } from "./client/definition.ts";
export type { Keyspace } from "./client/keyspace.ts";
export type { Lease } from "./client/leases.ts";
export type { ElectionOptions } from "./client/lock/campaigns.ts";
export type { Elections } from "./client/lock/lead.ts";
export type { Leadership, Lock, LockOptions, Locks } from "./client/lock/lock.ts";
export type { Open } from "./client/open.ts";
export type {
  Transact,
  Transaction,
  TransactionOptions,
} from "./client/transaction/transaction.ts";
export type { CollectionReplica } from "./collections/collection/local/replica.ts";
export type {
  UnreadableChange,
  WatchEvent,
  WatchOptions,
} from "./collections/collection/local/watch.ts";
export type {
  CacheLimitOptions,
  IncrementOptions,
  LimitOptions,
  RangeOptions,
  ScanOptions,
  SetOptions,
  TtlOptions,
  ValueOptions,
} from "./collections/collection/options.ts";
export { defineList, type ListHandle, type SharedList } from "./collections/list/list.ts";
export type { ListChange, ListRange, ListReplica, ListView } from "./collections/list/replica.ts";
export {
  type CellHandle,
  defineCell,
  type SharedCell,
  type TransactionCell,
} from "./collections/map/cell.ts";
export type { CellChange, CellReplica, CellView } from "./collections/map/cell-replica.ts";
export {
  defineMap,
  type MapHandle,
  type MapOptions,
  type SharedMap,
  type TransactionMap,
} from "./collections/map/map.ts";
export type { MapChange, MapReplica, MapView } from "./collections/map/map-replica.ts";
export { defineOnce, type OnceHandle, type SharedOnce } from "./collections/map/once.ts";
export { defineSet, type SetHandle, type SharedSet } from "./collections/map/set.ts";
export type { SetChange, SetReplica, SetView } from "./collections/map/set-replica.ts";
export type { UpdateOptions } from "./collections/map/update.ts";
export type { PriorityRange } from "./collections/priority-queue/operations.ts";
export {
  definePriorityQueue,
  type PriorityOptions,
  type PriorityQueueHandle,
  type PriorityQueueOptions,
  type SharedPriorityQueue,
} from "./collections/priority-queue/priority-queue.ts";
export type {
  PriorityEntry,
  PriorityQueueChange,
  PriorityQueueReplica,
  PriorityQueueView,
  PriorityRangeOptions,
} from "./collections/priority-queue/replica.ts";
export type { DataEngine } from "./engine/disk/disk-machine.ts";
export type { CollectionKey } from "./engine/encoding/key-format.ts";
export type { KeyPrefix, KeySelection, WatchedKeys } from "./engine/encoding/keys.ts";
export type { CollectionInfo, DroppedContents } from "./engine/operation.ts";
export type { SpaceOptions } from "./engine/spaces/names.ts";
export {
  type ScheduledRunOptions,
  type Schedules,
  schedules,
} from "./jobs/schedule/schedule.ts";
export type {
  CronOptions,
  ScheduleInfo,
  ScheduleTimes,
} from "./jobs/schedule/schedule-records.ts";
export type { ScheduledRun } from "./jobs/schedule/schedule-runner.ts";
export type { DataNode, DataNodeOptions, ServedSpace } from "./server/data-node/data-node-api.ts";
export { dataNode } from "./server/data-node/service.ts";
export { type KeyspaceFactories, type KeyspaceServices, keyspaceClient } from "./services.ts";
