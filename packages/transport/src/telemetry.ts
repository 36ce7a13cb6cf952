import type { Meter, Tracer } from "@mosaik/primitives";

/** Where one node sends its spans and metrics. If a method throws or rejects, the node logs that and carries on. */
export interface Telemetry {
  /** Records spans. Default: none, so the node neither records spans nor propagates traces. */
  readonly tracer?: Tracer | undefined;
  /** Receives the same metrics as the node's diagnostics. Default: none. */
  readonly meter?: Meter | undefined;
  /** Called once, when the node has closed. */
  close?(): void;
}

/** Creates the telemetry of a node when the node starts. `openTelemetry()` of `mosaik/opentelemetry` returns one. */
export type TelemetryFactory = () => Telemetry;
