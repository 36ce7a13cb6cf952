/**
 * The parts from which the command line and the inspector are built. They can change in any release,
 * so applications should import `mosaik/operations` instead.
 *
 * @module
 */
export type { ConnectivityCauseKind, ExplainDisconnectOptions } from "./operations/connectivity.ts";
export {
  catchUpShare,
  compareStates,
  formatCatchUp,
  formatMargin,
} from "./operations/health/problems/groups.ts";
export { assessNetwork, type RoleHealth } from "./operations/health/verdict.ts";
export type { WatchingNode, WatchNetworkOptions } from "./operations/network-watch.ts";
export { formatMetrics, metricsByArea, type NodeMetrics } from "./operations/prometheus.ts";
export type { ReadReportOptions } from "./operations/report.ts";
export type { DrainOptions } from "./operations/serve/drain.ts";
export type { HandlerOptions } from "./operations/serve/handlers.ts";
export type { ProbedNode, ServeHealthOptions } from "./operations/serve/health.ts";
export {
  type HttpRequest,
  type HttpResponse,
  listenOn,
  serveHttp,
} from "./operations/serve/http.ts";
export type {
  MeasuredNode,
  ServeMetricsOptions,
  ServeVerdictOptions,
} from "./operations/serve/metrics.ts";
export type { DisappearedNode } from "./operations/snapshot/disappeared.ts";
export type { NetworkState, ObservedEvent } from "./operations/snapshot/network-snapshot.ts";
export { accessAfter, type ObservedNode } from "./operations/snapshot/observed-node.ts";
export { queueCapacity } from "./operations/snapshot/streams.ts";
export { isObserver, nameFrom, roleFrom } from "./operations/snapshot/tags.ts";
