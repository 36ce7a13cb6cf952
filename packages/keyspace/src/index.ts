export type { Executor, KeyspaceClient, WaitOptions, Written } from "./client/client.ts";
export type { Lease } from "./client/leases.ts";
export type { ChangeListener, SubscribeOptions } from "./client/subscriptions.ts";
export type { ElectionOptions } from "./coordination/campaigns.ts";
export type { Elections } from "./coordination/elect.ts";
export type { Leadership, Lock, LockOptions, Locks } from "./coordination/lock.ts";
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
export {
  type CollectionKey,
  decodeKey,
  decodeKeyAt,
  encodeKey,
  encodeKeyPrefix,
  isCollectionKey,
} from "./encoding/key-format.ts";
export { type KeyPrefix, type KeyRange, Keys } from "./encoding/keys.ts";
export { formatKey, formatValue, parseKey, parseValue } from "./encoding/text.ts";
export { decodeValue, encodeValue, findCodec, showValue } from "./encoding/value-format.ts";
export { type Expected, Values } from "./encoding/values.ts";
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
export {
  runTransaction,
  type Transact,
  type Transaction,
  type TransactionOptions,
} from "./transaction/transaction.ts";
export type { Change, ReadPoint } from "./wire.ts";
