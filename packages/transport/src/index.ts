/**
 * Starts nodes and connects them. {@link composeNode} builds a node from a transport and a set of services, and
 * {@link defineProtocol} lets a service of your own exchange typed messages with its peers over encrypted,
 * authenticated connections.
 *
 * Most applications call `createNode` from `mosaik` instead.
 *
 * @module
 */

export type { Applicant, ConfiguredGrants, Gate, Right } from "./access/gate.ts";
export { grant } from "./access/grant-tag.ts";
export { type Grant, missingGrant } from "./access/grants.ts";
export type { TicketLimits } from "./access/limits.ts";
export type {
  AsyncTicketRule,
  PeerDecision,
  TicketGrants,
  TicketHolder,
  TicketRule,
} from "./access/rules.ts";
export type { ConnectionTuning } from "./config.ts";
export type { DiagnosticsClient, ReadSectionOptions } from "./diagnostics/client.ts";
export {
  type Action,
  type DiagnosticEvent,
  type Diagnostics,
  defineAction,
  defineSection,
  type MissedEvents,
  type NodeProblem,
  type NodeStatus,
  type Section,
} from "./diagnostics/diagnostics.ts";
export {
  defineProblem,
  type ProblemDefinition,
  type ProblemFacts,
  type ProblemOptions,
  type ProblemReporter,
} from "./diagnostics/problem.ts";
export { ConnectionsSection, NodeSection } from "./diagnostics/sections.ts";
export {
  type DiagnosticsOptions,
  type DiagnosticsService,
  diagnostics,
  type InspectPeerOptions,
} from "./diagnostics/service.ts";
export { formatInvite, type Invite, parseInvite } from "./invite.ts";
export type { CloseHook, CloseOptions, Lifecycle } from "./lifecycle.ts";
export {
  type ComposeNodeOptions,
  type ComposeNodeTuning,
  composeNode,
  type InviteOptions,
  type NodeHandle,
  type NodeWith,
} from "./node.ts";
export {
  type CloseReason,
  type CommonReason,
  commonReasons,
  defineProtocol,
  type Link,
  type LinkListener,
  type Protocol,
  type ReasonTable,
} from "./protocol.ts";
export type {
  CheckedServices,
  ConnectionInfo,
  Service,
  ServiceContext,
  ServiceFactories,
  ServiceFactory,
  ServicesOf,
} from "./service.ts";
export type { Telemetry, TelemetryFactory } from "./telemetry.ts";
export type {
  Channel,
  ChannelListener,
  Connection,
  DialTarget,
  ProtocolTraits,
  Transport,
  TransportContext,
  TransportFactory,
  TransportListener,
} from "./transport.ts";
