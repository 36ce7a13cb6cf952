import { z } from "zod";

/** The settings of this program. `optionsFromEnv()` and OpenTelemetry read their own variables. */
export const config = z
  .object({
    HOST: z.string().default("0.0.0.0"),
    PORT: z.coerce.number().int().default(3000),
    /** How long the API still accepts requests after /readyz has turned 503, in milliseconds. */
    DRAIN_MS: z.coerce.number().min(0).default(0),
    LOG_LEVEL: z.enum(["debug", "info", "warn", "error"]).default("info"),
    /** The address for /healthz and /readyz, such as 0.0.0.0:8080. */
    MOSAIK_HEALTH: z.string().optional(),
    /** The address for /metrics, such as 0.0.0.0:9464. */
    MOSAIK_METRICS: z.string().optional(),
    /** The collector of traces. Without it, tracing is off. */
    OTEL_EXPORTER_OTLP_ENDPOINT: z.url().optional(),
  })
  .parse(process.env);
