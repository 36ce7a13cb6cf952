import { defaultLogger } from "@libp2p/logger";
import type { Meter, Metric } from "@mosaik/primitives";
import { version } from "../version.ts";

/** A logger of libp2p. */
interface LibLogger {
  (format: unknown, ...values: unknown[]): void;
  error(format: unknown, ...values: unknown[]): void;
  trace(format: unknown, ...values: unknown[]): void;
  enabled: boolean;
  newScope(name: string): LibLogger;
}

/** How libp2p registers a metric, or a group of them that a label tells apart. */
type Register<Method extends string, Value> = (
  name: string,
  options: { label?: string; help?: string },
) => { readonly [M in Method]: (value: Value) => void };

/** The metrics of libp2p, as far as they are used. */
interface Metrics {
  readonly registerCounter: Register<"increment", number>;
  readonly registerCounterGroup: Register<"increment", Record<string, number>>;
  readonly registerMetric: Register<"update", number>;
  readonly registerMetricGroup: Register<"update", Record<string, number>>;
  readonly registerHistogram: Register<"observe", number>;
  readonly registerHistogramGroup: Register<"observe", Record<string, number>>;
}

/** The components that factories of libp2p's metrics get. */
type Components = {
  readonly logger: { forComponent(name: string): LibLogger };
  readonly nodeInfo: {
    readonly name: string;
    readonly version: string;
    readonly userAgent: string;
  };
};

/**
 * A meter over the metrics of libp2p: `prometheusMetrics()` of `@libp2p/prometheus-metrics`,
 * `openTelemetryMetrics()` of `@libp2p/opentelemetry-metrics`, or any other.
 *
 * @example
 * ```ts
 * import { prometheusMetrics } from "@libp2p/prometheus-metrics";
 * import { composeNode } from "@mosaik/transport";
 * import { libp2pTransport, libp2pMeter } from "@mosaik/transport/libp2p";
 * import { Registry } from "prom-client";
 *
 * const registry = new Registry();
 * const node = await composeNode({
 *   network: "example",
 *   transport: libp2pTransport({ listen: ["127.0.0.1:0"] }),
 *   services: {},
 *   meter: libp2pMeter(prometheusMetrics({ registry })),
 * });
 * console.log((await registry.metrics()).length > 0); // true
 * await node.close();
 * ```
 */
export function libp2pMeter(create: (components: Components) => Metrics): Meter {
  const nodeInfo = { name: "mosaik", version, userAgent: `mosaik/${version}` };
  const metrics = create({ logger: defaultLogger(), nodeInfo });
  const counters = once((metric) =>
    metric.label === undefined
      ? numbered(metrics.registerCounter(metric.name, metric), "increment")
      : labelled(metrics.registerCounterGroup(metric.name, metric), "increment"),
  );
  const gauges = once((metric) =>
    metric.label === undefined
      ? numbered(metrics.registerMetric(metric.name, metric), "update")
      : labelled(metrics.registerMetricGroup(metric.name, metric), "update"),
  );
  const histograms = once((metric) => {
    const { name, help, label, buckets = [] } = metric;
    const options = { help, buckets: [...buckets] };
    return label === undefined
      ? numbered(metrics.registerHistogram(name, options), "observe")
      : labelled(metrics.registerHistogramGroup(name, { ...options, label }), "observe");
  });
  return {
    counter(metric, ...[label]) {
      const tell = counters(metric);
      return { add: (by = 1) => tell(label ?? "", by) };
    },
    gauge(metric, ...[label]) {
      const tell = gauges(metric);
      return { set: (value) => tell(label ?? "", value) };
    },
    histogram(metric, ...[label]) {
      const tell = histograms(metric);
      return { observe: (value) => tell(label ?? "", value) };
    },
  };
}

/** Sets a number of a metric, under the value of its label if it has one. */
type Tell = (label: string, value: number) => void;

/** Registers each metric once, as libp2p requires. */
function once(register: (metric: Metric) => Tell): (metric: Metric) => Tell {
  const known = new Map<string, Tell>();
  return (metric) => {
    const tell = known.get(metric.name) ?? register(metric);
    known.set(metric.name, tell);
    return tell;
  };
}

function numbered<Name extends string>(
  target: { readonly [N in Name]: (value: number) => unknown },
  name: Name,
): Tell {
  return (_label, value) => void target[name](value);
}

function labelled<Name extends string>(
  target: { readonly [N in Name]: (values: Record<string, number>) => unknown },
  name: Name,
): Tell {
  return (label, value) => void target[name]({ [label]: value });
}
