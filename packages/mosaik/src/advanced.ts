/**
 * The parts that `createNode` is made of. Use them to build a node with only the services you need,
 * to write your own services and protocols, or to use another transport or storage. This entry
 * point also exports the types that applications rarely need to name.
 *
 * For example, a web page that only reads streams loads much less code with `composeNode`.
 *
 * @example
 * ```ts
 * import { composeNode, discovery, libp2pTransport, streams } from "mosaik/advanced";
 *
 * await using node = await composeNode({
 *   network: "example",
 *   transport: libp2pTransport(),
 *   services: { discovery: discovery(), streams: streams() },
 * });
 * ```
 *
 * @module
 */

export {
  type AddressBook,
  type Catalog,
  type DepartureReason,
  type Discovery,
  type DiscoveryEvent,
  type DiscoveryOptions,
  type DiscoveryTuning,
  type DuplicateNode,
  discovery,
  type PeerDecision,
  type PeerPredicate,
  type PeerPreference,
  type TicketHolder,
  type TicketRule,
} from "@mosaik/discovery";
export {
  type CallFunction,
  type Functions,
  type FunctionsOptions,
  type FunctionsTuning,
  functions,
  type ItemsSchema,
  type PeerResult,
} from "@mosaik/functions";
export {
  type Answered,
  type GroupConditions,
  type GroupMember,
  type GroupSettings,
  type Groups,
  type GroupTimings,
  type GroupTuning,
  groups,
  groupTimings,
  type JoinOptions,
  type LogStorage,
  type MemberId,
  noMachine,
  type Preference,
  renewGroupKey,
} from "@mosaik/groups";
export { indexedDbStorage } from "@mosaik/groups/browser";
export { memoryStorage } from "@mosaik/groups/memory";
export {
  type Clock,
  type Digest,
  defineMessage,
  type ErrorDetail,
  type GroupId,
  InvariantError,
  type LogDestination,
  type LogFacts,
  type LogLevel,
  type Meter,
  type NetworkId,
  type Random,
  type Span,
  type SpanDescription,
  type StreamId,
  type SwitchableLogger,
  type TraceContext,
  type Tracer,
} from "@mosaik/primitives";
export type {
  CellChange,
  CellHandle,
  CellReplica,
  CellView,
  ChangeStream,
  CollectionKey,
  CollectionReplica,
  ListChange,
  ListHandle,
  ListReplica,
  ListView,
  MapChange,
  MapHandle,
  MapReplica,
  MapView,
  OnceHandle,
  PriorityEntry,
  PriorityQueueChange,
  PriorityQueueHandle,
  PriorityQueueReplica,
  PriorityQueueView,
  SetChange,
  SetHandle,
  SetReplica,
  SetView,
  SharedList,
  SharedOnce,
  SharedPriorityQueue,
  WatchEvent,
} from "@mosaik/store";
export {
  type CollectionInfo,
  type DataEngine,
  type DataNode,
  type DataNodeOptions,
  dataNode,
  type ElectionOptions,
  type Elections,
  type Keyspace,
  keyspaceClient,
  type LockOptions,
  type Locks,
  type Open,
  type ScheduledRunOptions,
  type ScheduleInfo,
  type Schedules,
  type Transact,
  type TransactionOptions,
} from "@mosaik/store";
export {
  type BlockStorage,
  type CheckpointStorage,
  type Gap,
  type History,
  type HistoryConsumeOptions,
  type HistoryDelivery,
  type HistoryStart,
  type HistoryStatus,
  history,
  type Position,
  type RetainedHistory,
  type RetainOptions,
  type ViewChange,
  type Views,
  views,
} from "@mosaik/store/history";
export { indexedDbBlocks, indexedDbCheckpoints } from "@mosaik/store/history/browser";
export type {
  AddedJob,
  JobCounts,
  JobError,
  JobHandler,
  JobOptions,
  JobState,
  JobStatus,
  QueueChange,
  QueueDefinition,
  QueueEvent,
  QueueMode,
  QueueOptions,
  QueueStatus,
  TransactionQueue,
  WorkerEvent,
  WorkOptions,
} from "@mosaik/store/jobs";
export {
  type EgressOptions,
  type ItemHandler,
  type ItemRun,
  type LagChoice,
  type LagOptions,
  type SendOutcome,
  type StreamFilter,
  type StreamReason,
  type Streams,
  type StreamsOptions,
  type StreamsTuning,
  type StreamWorkOptions,
  type SubscriptionCount,
  type SubscriptionInfo,
  streams,
  type WorkerTotals,
} from "@mosaik/streams";
export {
  type Loss,
  type LossReason,
  type Presence,
  type PresenceDefinition,
  type PresenceEntry,
  type PresenceEvent,
  type PresenceOptions,
  type PresenceReadOptions,
  type PresenceWatch,
  presence,
  type TopicDefinition,
  type TopicMessage,
  type TopicOptions,
  type TopicPolicy,
  type TopicSubscribeOptions,
  type TopicSubscription,
  type Topics,
  type TopicsOptions,
  type TopicsTuning,
  type TrackedEntry,
  topics,
} from "@mosaik/streams/topics";
export {
  type CheckedServices,
  type CloseHook,
  type CloseOptions,
  type CloseReason,
  type ComposeNodeOptions,
  type ConnectionInfo,
  type ConnectionTuning,
  composeNode,
  type DiagnosticsOptions,
  defineProtocol,
  diagnostics,
  formatInvite,
  type Invite,
  type InviteOptions,
  type Lifecycle,
  type Link,
  type LinkListener,
  type NodeHandle,
  type NodeProblem,
  type NodeWith,
  type Protocol,
  parseInvite,
  type Service,
  type ServiceContext,
  type ServiceFactories,
  type ServiceFactory,
  type ServicesOf,
  type Telemetry,
  type TelemetryFactory,
  type TransportFactory,
} from "@mosaik/transport";
export type { DiagnosticsClient, DiagnosticsService } from "@mosaik/transport/advanced";
export { browserIdentity } from "@mosaik/transport/browser";
export {
  type Libp2pTransportOptions,
  type Libp2pTuning,
  libp2pLog,
  libp2pTransport,
} from "@mosaik/transport/libp2p";
export { createMemoryNetwork } from "@mosaik/transport/memory";
export { blockFiles, checkpointFiles, fileStorage, openDataFolder, sqliteEngine } from "#platform";
export type { DataTuning } from "./data-node.ts";
export type { CloseOnSignalsOptions, NodeTuning } from "./node.ts";
export type { DataFolder, StandardServices } from "./standard-services.ts";
