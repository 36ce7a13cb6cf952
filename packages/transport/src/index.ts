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
export { type Grant, missingGrant } from "./access/grants.ts";
export type { TicketLimits } from "./access/limits.ts";
export type { PeerDecision, TicketGrants, TicketHolder, TicketRule } from "./access/rules.ts";
export type { ConnectionTuning } from "./config.ts";
export type { NodeProblem, NodeStatus } from "./diagnostics/diagnostics.ts";
export { type DiagnosticsOptions, diagnostics } from "./diagnostics/service.ts";
export { formatInvite, type Invite, isInvite, parseInvite } from "./invite.ts";
export type { CloseHook, CloseOptions, Lifecycle } from "./lifecycle.ts";
export {
  type ComposeNodeOptions,
  type ComposeNodeTuning,
  composeNode,
  composeWiredNode,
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
  Coordinates,
  Service,
  ServiceContext,
  ServiceFactories,
  ServiceFactory,
  ServicesOf,
} from "./service.ts";
export type { Telemetry, TelemetryFactory } from "./telemetry.ts";
export type { TransportFactory } from "./transport.ts";
