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
