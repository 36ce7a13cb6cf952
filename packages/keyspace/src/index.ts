export type { Executor, KeyspaceClient, WaitOptions, Written } from "./client/client.ts";
export type { Lease } from "./client/leases.ts";
export type { ChangeListener, SubscribeOptions } from "./client/subscriptions.ts";
export {
  type DataNode,
  type DataNodeOptions,
  dataNode,
  keyspaceGroupKey,
  keyspaceMachine,
} from "./data-node/data-node.ts";
export {
  type CollectionDefinition,
  checkCollectionName,
  type TransactionExecutor,
} from "./definition.ts";
export type { Keyspace } from "./keyspace.ts";
export { countEntries, getEntry, type Page, readPage } from "./kinds/common.ts";
export type { Open } from "./open.ts";
export {
  type Call,
  type CollectionInfo,
  type CollectionRef,
  call,
  type Operation,
} from "./operation.ts";
export { type KeyspaceFactories, type KeyspaceServices, keyspaceClient } from "./services.ts";
export {
  type Entry,
  type Key,
  keyAfter,
  prefixRange,
  type Range,
  type ReadonlyTable,
} from "./table.ts";
export type { Change, ReadPoint } from "./wire.ts";
