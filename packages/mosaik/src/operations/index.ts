/**
 * Tools for running mosaik in production: health checks for Kubernetes and load balancers
 * ({@link serveHealth}), Prometheus metrics ({@link serveMetrics}), draining an HTTP server at
 * shutdown ({@link drainOnClose}), and a verdict on the health of the whole network
 * ({@link watchNetwork}).
 *
 * @module
 */

export {
  type ConnectivityCause,
  type ConnectivityCauseKind,
  type ExplainDisconnectOptions,
  explainDisconnect,
} from "./connectivity.ts";
export type { Problem } from "./health/problem.ts";
export type { NetworkHealth, RoleHealth } from "./health/verdict.ts";
export { type NetworkWatch, type WatchNetworkOptions, watchNetwork } from "./network-watch.ts";
export { type NodeReport, type ReadReportOptions, readReport } from "./report.ts";
export { type DrainOptions, drainOnClose } from "./serve/drain.ts";
export type { HandlerOptions, HttpHandler } from "./serve/handlers.ts";
export { healthHandler, type ServeHealthOptions, serveHealth } from "./serve/health.ts";
export type { HttpServer } from "./serve/http.ts";
export {
  metricsHandler,
  type ServeMetricsOptions,
  type ServeVerdictOptions,
  serveMetrics,
  serveVerdict,
} from "./serve/metrics.ts";
export type { DisappearedNode } from "./snapshot/disappeared.ts";
export type { GroupHealth } from "./snapshot/groups.ts";
