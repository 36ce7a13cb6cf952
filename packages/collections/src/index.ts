export type { KeyRange } from "@mosaik/primitives/sorted-tree";
export {
  type CellEvent,
  type CellReader,
  type CellView,
  type CellWriter,
  type CellWrites,
  defineCell,
  defineOnce,
  type OnceReader,
  type OnceWriter,
  type OnceWrites,
} from "./cell.ts";
export type {
  BulkOutcome,
  Collection,
  CollectionChange,
  CollectionConditions,
  CollectionReadOptions,
  CollectionStatus,
  Durability,
  ReadResult,
  WaitOptions,
  WatchOptions,
  WriteOptions,
  WriteOutcome,
} from "./collection.ts";
export {
  type BatchOf,
  type CollectionDefinitions,
  type CollectionsReader,
  type CollectionsWriter,
  defineCollections,
} from "./collection-group.ts";
export type {
  CollectionDefinition,
  CollectionOptions,
  KeyedInit,
  ValuesInit,
} from "./definition.ts";
export {
  type CollectionItem,
  CollectionItemsSection,
  CollectionsSection,
  collectionsMetrics,
  EditCollectionAction,
  type ReportedCollection,
} from "./diagnostics.ts";
export {
  defineList,
  type ListEvent,
  type ListReader,
  type ListView,
  type ListWriter,
  type ListWrites,
} from "./list.ts";
export {
  defineMap,
  type MapEvent,
  type MapReader,
  type MapView,
  type MapWriter,
  type MapWrites,
} from "./map.ts";
export type {
  CollectionOperation,
  ResultsOf,
  WriteArguments,
  WriteReturn,
  WriteVariant,
} from "./operations.ts";
export {
  definePriorityQueue,
  type PriorityQueueReader,
  type PriorityQueueView,
  type PriorityQueueWriter,
  type PriorityQueueWrites,
} from "./priority-queue.ts";
export type { PriorityRange, QueueEntry, QueueEvent } from "./priority-queue-machine.ts";
export {
  ChangeQueueAction,
  JobsSection,
  QueuesSection,
  queuesMetrics,
  type ReportedJob,
  type ReportedQueue,
} from "./queue/diagnostics.ts";
export type { Job, JobState } from "./queue/job.ts";
export type { JobEvent, QueueMode } from "./queue/job-machine.ts";
export type { Retention, StartRate } from "./queue/leader-duties.ts";
export {
  type AddedJob,
  defineQueue,
  type JobOptions,
  type QueueInit,
  type QueueReader,
  type QueueView,
  type QueueWriter,
  type QueueWrites,
  type ScheduleOptions,
} from "./queue/queue.ts";
export type {
  JobHandler,
  JobRetry,
  JobRun,
  JobWorker,
  WorkOptions,
} from "./queue/worker.ts";
export { type Collections, collections, type OpenOptions } from "./service.ts";
export {
  defineSet,
  type SetEvent,
  type SetReader,
  type SetView,
  type SetWriter,
  type SetWrites,
} from "./set.ts";
export type { CollectionKey, UpdateArgument, Updates } from "./values.ts";
