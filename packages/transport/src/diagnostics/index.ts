export { dialFailure } from "../connections/joining.ts";
export { transportMetrics } from "../metrics.ts";
export type { Grant } from "./access.ts";
export type { DiagnosticsClient, ReadSectionOptions } from "./client.ts";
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
