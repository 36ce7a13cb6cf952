/**
 * The building blocks that other mosaik packages and tools need from the transport: access control, diagnostics
 * sections and clients, framing, flow control, and the interface that a custom transport implements. Applications
 * rarely need them.
 *
 * @module
 */

// For code that issues or checks tickets, and for tests that give a service a context of their own.
export { NodeGate } from "./access/gate.ts";
export { checkGrants } from "./access/grants.ts";
export { checkTicketLimits } from "./access/limits.ts";
export { type Revocation, signRevocation, ticketId } from "./access/revocations.ts";
export { endOf } from "./access/rules.ts";
export { fromBase64Url } from "./base64url.ts";
// For services that let other nodes estimate their round-trip time to this node.
export {
  decodeCoordinate,
  encodeCoordinate,
  estimateRoundTripMs,
  type NetworkCoordinate,
} from "./connections/coordinates.ts";
export { dialFailure } from "./connections/joining.ts";
export { replyOf } from "./connections/reply.ts";
export { withFacts } from "./context-facts.ts";
// For services that limit the data in flight on a link.
export { framesCost, itemCost, payloadBytes, ReceiveCredit, SendCredit } from "./credit.ts";
// For services that report their state, and for tools that read it.
export type { DiagnosticsClient, ReadSectionOptions } from "./diagnostics/client.ts";
export { applyDelta, type Delta, difference, type Plain } from "./diagnostics/delta.ts";
export {
  type Action,
  type DiagnosticEvent,
  type Diagnostics,
  defineAction,
  defineSection,
  type EventFact,
  type MissedEvents,
  type NodeProblem,
  type NodeStatus,
  type Section,
} from "./diagnostics/diagnostics.ts";
export {
  ConnectionsSection,
  type DialAttempt,
  DialsSection,
  LogNamespacesAction,
  LogsSection,
  MetricsSection,
  NodeSection,
  ReachabilitySection,
  RefusalsSection,
  RelaySection,
} from "./diagnostics/sections.ts";
export type { DiagnosticsService, InspectPeerOptions } from "./diagnostics/service.ts";
export { failedDials, formatAddress, wasRefused } from "./failed-dials.ts";
// For services that send raw data beside messages: the format of data frames.
export {
  type FrameKind,
  frame,
  frameHeaderBytes,
  frameKinds,
  frameLength,
  writeFrameHeader,
} from "./framing.ts";
export { closeTimeoutOf, NodeLifecycle } from "./lifecycle.ts";
export { transportMetrics } from "./metrics.ts";
export { checkNetworkName } from "./node.ts";
// For services that distinguish a crashed peer from a silent peer.
export { PeerNames } from "./peer-names.ts";
export { libp2pKeyHead, parseSecretKey } from "./secret-key.ts";
// For a public rendezvous, whose records are derived from the secret.
export { checkSecrets, looksLikeSecret } from "./secrets.ts";
// For authors of transports: the port that they implement.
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
