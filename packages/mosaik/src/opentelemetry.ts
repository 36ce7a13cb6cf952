/**
 * Sends a node's traces and metrics to OpenTelemetry. Install `@opentelemetry/api`, and pass
 * {@link openTelemetry} to `createNode` as `telemetry: openTelemetry()`.
 *
 * @module
 */

export { type OpenTelemetryOptions, openTelemetry } from "./opentelemetry/telemetry.ts";
