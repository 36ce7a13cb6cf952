// What every process needs: logs, traces, a node, probes and a graceful shutdown.
import { createNode, type Node, optionsFromEnv } from "mosaik";
import { openTelemetry } from "mosaik/opentelemetry";
import { serveHealth, serveMetrics } from "mosaik/operations";
import { type Logger, pino } from "pino";
import { config } from "./config.ts";

/** Starts a node and runs `setUp`. The process reports that it is ready only after that. */
export async function startService(
  name: string,
  setUp: (node: Node, log: Logger) => Promise<void>,
): Promise<void> {
  const log = pino({ name, level: config.LOG_LEVEL });
  const sdk = config.OTEL_EXPORTER_OTLP_ENDPOINT ? await startTracing(name) : undefined;
  const node = await createNode({
    ...optionsFromEnv(),
    tags: [name],
    log,
    ...(sdk && { telemetry: openTelemetry() }),
    // On SIGTERM or SIGINT, finish the requests, calls and jobs, and send the last spans.
    closeOnSignals: { timeoutMs: 30_000, beforeExit: () => sdk?.shutdown() },
  });

  await setUp(node, log);
  if (config.MOSAIK_METRICS) await serveMetrics(node, { listen: config.MOSAIK_METRICS });
  if (config.MOSAIK_HEALTH) await serveHealth(node, { listen: config.MOSAIK_HEALTH });
  log.info("started");
}

async function startTracing(serviceName: string) {
  // The SDK is large, so it is loaded only if it is needed.
  const { NodeSDK } = await import("@opentelemetry/sdk-node");
  const sdk = new NodeSDK({ serviceName });
  sdk.start();
  return sdk;
}
