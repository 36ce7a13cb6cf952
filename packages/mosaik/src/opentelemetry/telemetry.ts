import { checkOptions, checkType, type OptionNames } from "@mosaik/primitives/internal";
import type { TelemetryFactory } from "@mosaik/transport";
import { type MeterProvider, metrics, type TracerProvider, trace } from "@opentelemetry/api";
import { OpenTelemetryMeter, scopeName } from "./meter.ts";
import { OpenTelemetryTracer } from "./tracer.ts";

/** Options of {@link openTelemetry}. */
export interface OpenTelemetryOptions {
  /**
   * The provider that receives the spans. Default: the global provider, even if it is registered
   * after the node has started.
   */
  readonly tracerProvider?: TracerProvider | undefined;
  /**
   * The provider that receives the metrics. Default: the global provider, even if it is registered
   * after the node has started. If a process has several nodes, give each node its own provider.
   * Otherwise their counters are added up, and a gauge shows the value of only one node.
   */
  readonly meterProvider?: MeterProvider | undefined;
}

const optionNames: OptionNames<OpenTelemetryOptions> = {
  tracerProvider: true,
  meterProvider: true,
};

/**
 * Connects a node to OpenTelemetry. Calls, jobs, transactions and stream items then continue the active trace on
 * whichever node handles them, and the node's metrics go to the meter provider. It needs the package
 * `@opentelemetry/api`, and records nothing until the application has started an SDK. A node without it does not load
 * OpenTelemetry, and sends and stores nothing for it. Data nodes that only store data do not need it.
 *
 * The names of spans follow version 1.45 of the semantic conventions. The SDK decides which traces are recorded, for
 * example by `OTEL_TRACES_SAMPLER=parentbased_traceidratio` and `OTEL_TRACES_SAMPLER_ARG=0.01`. A trace ends:
 *
 * - at a node without `telemetry`;
 * - at a batch of stream items, which continues the first trace among its items and links to the others;
 * - at a job or an event that adds to its own queue or log, which starts a new, linked trace. To break a loop through
 *   several queues, write `context.with(ROOT_CONTEXT, () => queue.add(value))`;
 * - in a `for await` loop over a stream, unless its body is wrapped in `consumer.process(delivery, handler)`;
 * - at `log.read()`, and at a single read or write of a collection.
 *
 * @throws `TypeError` if an option is unknown, or is not a provider.
 * @example
 * ```ts
 * import { trace } from "@opentelemetry/api";
 * import { createNode, defineFunction } from "mosaik";
 * import { openTelemetry } from "mosaik/opentelemetry";
 *
 * const node = await createNode({ network: "shop", telemetry: openTelemetry() });
 *
 * const Quote = defineFunction<string, number>("quote");
 * node.functions.serve(Quote, (sku) => {
 *   trace.getActiveSpan()?.setAttribute("shop.sku", sku); // the span of this call
 *   return 499;
 * });
 * await node.functions.call(Quote, "A1");
 * ```
 */
export function openTelemetry(options: OpenTelemetryOptions = {}): TelemetryFactory {
  checkOptions("openTelemetry()", options, optionNames);
  const { tracerProvider = trace, meterProvider } = options;
  const isTracerProvider = typeof tracerProvider?.getTracer === "function";
  checkType("tracerProvider", "a TracerProvider", tracerProvider, isTracerProvider);
  const isMeterProvider =
    meterProvider === undefined || typeof meterProvider?.getMeter === "function";
  checkType("meterProvider", "a MeterProvider", meterProvider, isMeterProvider);
  return () => {
    const meter = new OpenTelemetryMeter(() => meterProvider ?? metrics.getMeterProvider());
    const tracer = new OpenTelemetryTracer(tracerProvider.getTracer(scopeName));
    return { tracer, meter, close: () => meter.close() };
  };
}
