/**
 * Tools for running mosaik in production: health checks for Kubernetes and load balancers
 * ({@link serveHealth}), Prometheus metrics ({@link serveMetrics}), draining an HTTP server at
 * shutdown ({@link drainOnClose}), and a verdict on the health of the whole network
 * ({@link watchNetwork}).
 *
 * @module
 */

export { type ConnectivityCause, explainDisconnect } from "./connectivity.ts";
export type { Problem } from "./health/problem.ts";
export type { NetworkHealth } from "./health/verdict.ts";
export { type NetworkWatch, watchNetwork } from "./network-watch.ts";
export { type NodeReport, readReport } from "./report.ts";
export { drainOnClose } from "./serve/drain.ts";
export type { HttpHandler } from "./serve/handlers.ts";
export { healthHandler, serveHealth } from "./serve/health.ts";
export type { HttpServer } from "./serve/http.ts";
export { metricsHandler, serveMetrics, serveVerdict } from "./serve/metrics.ts";
export type { GroupHealth } from "./snapshot/groups.ts";
