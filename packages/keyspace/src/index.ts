/**
 * The replicated key space that holds a network's shared data, with transactions, TTLs, locks, leader
 * election and schedules. Applications use it through `createNode` from `mosaik`. Import this
 * package to compose a node from chosen services.
 *
 * @module
 */
export type { Executor, KeyspaceClient, WaitOptions, Written } from "./client/client.ts";
export type { Lease } from "./client/leases.ts";
export type { ChangeListener, SubscribeOptions } from "./client/subscriptions.ts";
export {
  encodedKeyBytesMax,
  pageBytesMax,
  pageEntriesMax,
  quotaBytesDefault,
  quotaBytesMin,
  readBytesMax,
  ttlMsMax,
  writeBytesMax,
} from "./config.ts";
export type { ElectionOptions } from "./coordination/campaigns.ts";
export type { Elections } from "./coordination/elect.ts";
export type { Leadership, Lock, LockOptions, Locks } from "./coordination/lock.ts";
export type { ScheduledRunOptions, Schedules } from "./coordination/schedule.ts";
export {
  type ActionSchedule,
  type CronOptions,
  listSchedules,
  putSchedule,
  removeSchedule,
  type ScheduleInfo,
} from "./coordination/schedule-records.ts";
export type { ScheduledRun } from "./coordination/schedule-runner.ts";
export {
  type DataNode,
  type DataNodeOptions,
  dataNode,
  keyspaceGroupKey,
  keyspaceMachine,
} from "./data-node/data-node.ts";
export { type Outlook, outlookOf } from "./data-node/outlook.ts";
export {
  type CollectionDefinition,
  checkCollectionName,
  type TransactionExecutor,
} from "./definition.ts";
export { type ClientReport, ClientSection } from "./diagnostics/client-section.ts";
export { keyspaceMetrics, queueMetrics } from "./diagnostics/metrics.ts";
export {
  AddJobAction,
  ChangeQueueAction,
  type CollectionReport,
  CollectionsSection,
  type DataNodeReport,
  DataNodeSection,
  DropCollectionAction,
  EditEntriesAction,
  EntriesSection,
  type EntryEdit,
  type EntryReport,
  type JobReport,
  JobsSection,
  type LockReport,
  LocksSection,
  type ScheduleReport,
  SchedulesSection,
  SignalJobAction,
  StepsSection,
  type TimelineRow,
} from "./diagnostics/sections.ts";
export type { DataEngine } from "./disk/disk-machine.ts";
export { describePlace } from "./encoding/errors.ts";
export {
  type CollectionKey,
  decodeKey,
  decodeKeyAt,
  encodeKey,
  encodeKeyPrefix,
  isCollectionKey,
} from "./encoding/key-format.ts";
export { type KeyPrefix, type KeySelection, Keys } from "./encoding/keys.ts";
export { formatKey, formatValue, parseKey, parseValue } from "./encoding/text.ts";
export {
  decodeNumberValue,
  decodeValue,
  encodeNumberValue,
  encodeValue,
  findCodec,
  showValue,
} from "./encoding/value-format.ts";
export { type Expected, Values } from "./encoding/values.ts";
export type { Keyspace } from "./keyspace.ts";
export {
  countEntries,
  exists,
  getEntry,
  type Page,
  type PageRequest,
  readPage,
} from "./kinds/common.ts";
export {
  addEntries,
  type Bound,
  type Comparison,
  deleteEntries,
  expireEntry,
  getTtl,
  getValue,
  getValues,
  hasEntry,
  incrementEntry,
  type Lifetime,
  setEntries,
  swapEntry,
} from "./kinds/keyed.ts";
export {
  changeListItem,
  insertListItems,
  readListItem,
  removeListItem,
  setListItem,
  sliceList,
  swapListItems,
  truncateList,
} from "./kinds/list.ts";
export { clearEntries, deleteEntry } from "./kinds/plain.ts";
export {
  changeRankedItem,
  countItems,
  decodeRankedItem,
  deleteRankedItems,
  deleteRankedRange,
  itemKeyBytesMax,
  itemPrefix,
  keyOfRank,
  type PriorityRange,
  popRankedItem,
  putRankedItems,
  ranksOf,
  readRankedItems,
  scanItems,
} from "./kinds/priority-queue.ts";
export type { Open } from "./open.ts";
export {
  type Call,
  type CollectionInfo,
  type CollectionLimit,
  type CollectionRef,
  call,
  type Operation,
  type ReadOperation,
} from "./operation.ts";
export { type KeyspaceFactories, type KeyspaceServices, keyspaceClient } from "./services.ts";
export {
  compareKeys,
  counterKey,
  type Entry,
  hasExpired,
  type Key,
  keyAfter,
  prefixRange,
  type Range,
  type ReadonlyTable,
} from "./table.ts";
export {
  runTransaction,
  type Transact,
  type Transaction,
  type TransactionOptions,
} from "./transaction/transaction.ts";
export { type Change, dataNodeOffer, keyspaceMachineName, type ReadPoint } from "./wire.ts";
