/**
 * The parts that `createNode` is made of. Use them to build a node with only the services you need,
 * to write your own services and protocols, or to use another transport or storage.
 *
 * For example, a web page that only reads streams loads much less code with `composeNode`.
 *
 * - `composeNode` never adds `diagnostics()` by itself, because that service gives other programs rights on the node.
 *   Without it, the tools cannot see the node's streams, groups and problems, so `mosaik status` does not call the
 *   network healthy.
 * - For collections, queues, transactions and locks, add `...keyspaceClient()`. For `node.schedule`, also add
 *   `schedule: schedules()`, which loads a cron parser.
 * - Such a node stores nothing by itself. To let it find its peers again without its seeds, give `discovery()` an
 *   `addressBook`, such as that of `openDataFolder()`.
 *
 * @example
 * ```ts
 * import { composeNode, diagnostics, discovery, libp2pTransport, streams } from "mosaik/advanced";
 *
 * const node = await composeNode({
 *   network: "example",
 *   transport: libp2pTransport(),
 *   services: {
 *     diagnostics: diagnostics(), // lets `mosaik status` and the inspector read this node
 *     discovery: discovery(),
 *     streams: streams(),
 *   },
 * });
 * ```
 *
 * @module
 */

export {
  type AddressBook,
  type ClockStatus,
  type DiscoveryOptions,
  type DiscoveryTuning,
  type DuplicateNode,
  discovery,
  type EntryRefusal,
} from "@mosaik/discovery";
export { type FunctionsOptions, type FunctionsTuning, functions } from "@mosaik/functions";
export {
  type Configuration,
  type EntryKind,
  type GroupLog,
  type GroupsOptions,
  type GroupTuning,
  groups,
  groupTimings,
  type HardState,
  type LogBatch,
  type LogFolder,
  type LogOpening,
  type LogStorage,
  type MachineFiles,
  type Member,
  noMachine,
  type PersistentState,
  type RaftEntry,
  renewGroupKey,
  type SavedCheckpoint,
  type SnapshotChunk,
  type SnapshotMeta,
  type SnapshotSource,
  type SnapshotStage,
  type StoredState,
} from "@mosaik/groups";
export { memoryStorage } from "@mosaik/groups/memory";
export {
  type Clock,
  type Counter,
  condition,
  type Digest,
  defineMessage,
  defineMetric,
  digest,
  type Ed25519,
  type Gauge,
  type Histogram,
  type Identity,
  InvariantError,
  type MessageDefinition,
  type Meter,
  type MeterRegistry,
  type MeterScope,
  type Metric,
  type Random,
  type Result,
  type Span,
  type SpanDescription,
  type StoredIdentity,
  type SwitchableLogger,
  type Timer,
  type TraceContext,
  type Tracer,
} from "@mosaik/primitives";
export {
  type DataEngine,
  type DataNodeOptions,
  dataNode,
  type KeyspaceFactories,
  type KeyspaceServices,
  keyspaceClient,
  type ServedSpace,
  schedules,
} from "@mosaik/store";
export { views } from "@mosaik/store/views";
export { type StreamsOptions, type StreamsTuning, streams } from "@mosaik/streams";
export { presence, type TopicsOptions, type TopicsTuning, topics } from "@mosaik/streams/topics";
export type { DiagnosticsClient, DiagnosticsService } from "@mosaik/transport";
export {
  type Action,
  type Applicant,
  type Channel,
  type ChannelListener,
  type CheckedServices,
  type CloseReason,
  type CommonReason,
  type ComposeNodeOptions,
  type ComposeNodeTuning,
  type ConfiguredGrants,
  type Connection,
  type ConnectionInfo,
  ConnectionsSection,
  type ConnectionTuning,
  composeNode,
  type DiagnosticEvent,
  type Diagnostics,
  type DiagnosticsOptions,
  type DialTarget,
  defineAction,
  defineProblem,
  defineProtocol,
  defineSection,
  diagnostics,
  formatInvite,
  type Gate,
  type InspectPeerOptions,
  type Invite,
  type Lifecycle,
  type Link,
  type LinkListener,
  type MissedEvents,
  type NodeHandle,
  NodeSection,
  type NodeWith,
  type ProblemDefinition,
  type ProblemFacts,
  type ProblemOptions,
  type ProblemReporter,
  type Protocol,
  type ProtocolTraits,
  parseInvite,
  type ReadSectionOptions,
  type ReasonTable,
  type Right,
  type Section,
  type Service,
  type ServiceContext,
  type ServiceFactories,
  type ServiceFactory,
  type ServicesOf,
  type Telemetry,
  type TelemetryFactory,
  type TicketGrants,
  type TicketLimits,
  type Transport,
  type TransportContext,
  type TransportFactory,
  type TransportListener,
} from "@mosaik/transport";
export { browserIdentity } from "@mosaik/transport/browser";
export {
  type Libp2pTransportOptions,
  type Libp2pTuning,
  libp2pLog,
  libp2pTransport,
} from "@mosaik/transport/libp2p";
export { createMemoryNetwork } from "@mosaik/transport/memory";
export { fileStorage, openDataFolder, sqliteEngine } from "#platform";
export type { DataTuning } from "./data-node.ts";
export type { NodeTuning } from "./node.ts";
export type { DataFolder, StandardServices } from "./standard-services.ts";
