export { dialFailure } from "../connections/joining.ts";
export { transportMetrics } from "../metrics.ts";
export type { Grant } from "./access.ts";
export type { DiagnosticsClient, ReadSectionOptions } from "./client.ts";
export {
  type CatalogReport,
  type ConnectivityCause,
  type ConnectivityCauseKind,
  connectivityCauseKinds,
  explainDisconnect,
  explainNoSubscription,
  type PeerReport,
  type StreamsReport,
} from "./connectivity.ts";
export { applyDelta, type Delta, difference, type Plain } from "./delta.ts";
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
} from "./diagnostics.ts";
export { compareStates, formatMargin, type GroupHealth } from "./health/group-health.ts";
export { assessNetwork, type NetworkHealth, type RoleHealth } from "./health/network-health.ts";
export type {
  DisappearedNode,
  MemberReport,
  NetworkState,
  ObservedEvent,
  ObservedNode,
  StreamLoads,
} from "./health/network-state.ts";
export {
  accessAfter,
  isObserver,
  nameFrom,
  queueCapacity,
  roleFrom,
} from "./health/network-state.ts";
export type { Problem } from "./health/problem.ts";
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
} from "./sections.ts";
export type { DiagnosticsService, InspectPeerOptions } from "./service.ts";
