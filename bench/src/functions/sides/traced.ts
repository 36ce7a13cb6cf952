import { context } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { MeterProvider, MetricReader } from "@opentelemetry/sdk-metrics";
import { AlwaysOffSampler, ParentBasedSampler, TracerProvider } from "@opentelemetry/sdk-trace";
import { openTelemetry } from "mosaik/opentelemetry";
import type { CallSide } from "../calls.ts";
import { ourSide } from "./ours.ts";

/** Makes the SDK aggregate the metrics, as it does between two scrapes. */
class IdleReader extends MetricReader {
  protected async onForceFlush(): Promise<void> {}
  protected async onShutdown(): Promise<void> {}
}

/** Our side with the OpenTelemetry SDK, whose sampler records no trace. Each call begins a trace of its own. */
export function tracedSide({ hasMetrics }: { readonly hasMetrics: boolean }): CallSide {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  const sampler = new ParentBasedSampler({ root: new AlwaysOffSampler() });
  return ourSide(
    openTelemetry({
      tracerProvider: new TracerProvider({ sampler }),
      meterProvider: hasMetrics ? new MeterProvider({ readers: [new IdleReader()] }) : undefined,
    }),
  );
}
