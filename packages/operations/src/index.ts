/**
 * Tools for running mosaik in production: liveness and readiness probes, Prometheus metrics, graceful shutdown of an
 * HTTP server, and a verdict that says what is wrong in the network and how to fix it.
 *
 * Start with {@link serveHealth}, {@link serveMetrics} and {@link watchNetwork}. If you use the `mosaik` package, import
 * them from `mosaik/operations`.
 *
 * @module
 */
export {
  type ConnectivityCause,
  type ConnectivityCauseKind,
  type ExplainDisconnectOptions,
  explainDisconnect,
} from "./connectivity.ts";
export {
  catchUpShare,
  compareStates,
  formatCatchUp,
  formatMargin,
  type GroupHealth,
} from "./health/group-health.ts";
export { assessNetwork, type NetworkHealth, type RoleHealth } from "./health/network-health.ts";
export {
  accessAfter,
  type DisappearedNode,
  isObserver,
  type NetworkState,
  nameFrom,
  type ObservedEvent,
  type ObservedNode,
  queueCapacity,
  roleFrom,
} from "./health/network-state.ts";
export type { Problem } from "./health/problem.ts";
export {
  type NetworkWatch,
  type WatchingNode,
  type WatchNetworkOptions,
  watchNetwork,
} from "./network-watch.ts";
export { formatMetrics, metricsByArea, type NodeMetrics } from "./prometheus.ts";
export { type NodeReport, type ReadReportOptions, readReport } from "./report.ts";
export { type DrainOptions, drainOnClose } from "./serve/drain.ts";
export type { HandlerOptions, HttpHandler } from "./serve/handlers.ts";
export {
  healthHandler,
  type ProbedNode,
  type ServeHealthOptions,
  serveHealth,
} from "./serve/health.ts";
export {
  type HttpRequest,
  type HttpResponse,
  type HttpServer,
  listenOn,
  serveHttp,
} from "./serve/http.ts";
export {
  type MeasuredNode,
  metricsHandler,
  type ServeMetricsOptions,
  type ServeVerdictOptions,
  serveMetrics,
  serveVerdict,
} from "./serve/metrics.ts";
