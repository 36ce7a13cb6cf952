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
  drainOnClose,
  explainDisconnect,
  type GroupHealth,
  type HttpHandler,
  type HttpServer,
  healthHandler,
  metricsHandler,
  type NetworkHealth,
  type NetworkWatch,
  type NodeReport,
  type Problem,
  readReport,
  serveHealth,
  serveMetrics,
  serveVerdict,
  watchNetwork,
} from "@mosaik/operations";
