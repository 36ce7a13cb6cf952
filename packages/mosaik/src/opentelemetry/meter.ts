import type { Counter, Gauge, Histogram, Meter, Metric } from "@mosaik/primitives";
import { InMemoryMeter } from "@mosaik/primitives/internal";
import * as api from "@opentelemetry/api";

/** The name of the instrumentation scope of all spans and metrics. */
export const scopeName = "mosaik";

/**
 * Passes the metrics of a node to OpenTelemetry, under the names that `serveMetrics` gives them, so that the same rules
 * and dashboards work with both.
 */
export class OpenTelemetryMeter implements Meter {
  readonly #currentProvider: () => api.MeterProvider;
  /** Gauges are read when the provider collects, because some of them change twice in every call. */
  readonly #gauges = new InMemoryMeter();
  #instruments: Instruments;

  constructor(currentProvider: () => api.MeterProvider) {
    this.#currentProvider = currentProvider;
    this.#instruments = new Instruments(currentProvider(), this.#gauges);
  }

  counter(metric: Metric, label?: string): Counter {
    const attributes = attributesOf(metric, label);
    const add = (by = 1) => this.#current().counter(metric).add(by, attributes, api.ROOT_CONTEXT);
    add(0); // Prometheus sees the first increase of a counter only if it has seen its zero.
    return { add };
  }

  gauge(metric: Metric, label?: string): Gauge {
    this.#current().observe(metric);
    return this.#gauges.gauge(metric, label);
  }

  histogram(metric: Metric, label?: string): Histogram {
    const attributes = attributesOf(metric, label);
    return {
      observe: (value) =>
        this.#current().histogram(metric).record(value, attributes, api.ROOT_CONTEXT),
    };
  }

  /** A removed gauge falls to zero. OpenTelemetry has no way to remove a series from the provider. */
  remove(metric: Metric, label: string): void {
    this.#gauges.remove(metric, label);
  }

  /** Sets the gauges to zero. The provider keeps the counters and histograms for its last export. */
  close(): void {
    this.#instruments.close();
  }

  /** An instrument that was created before the SDK had started would discard everything, and never say so. */
  #current(): Instruments {
    const provider = this.#currentProvider();
    if (provider !== this.#instruments.provider && !this.#instruments.isClosed) {
      this.#instruments.close();
      this.#instruments = new Instruments(provider, this.#gauges);
    }
    return this.#instruments;
  }
}

/** The instruments of one node at one provider. */
class Instruments {
  readonly provider: api.MeterProvider;
  isClosed = false;
  readonly #meter: api.Meter;
  readonly #gauges: InMemoryMeter;
  readonly #counters = new Map<string, api.Counter>();
  readonly #histograms = new Map<string, api.Histogram>();
  readonly #observed = new Set<string>();

  constructor(provider: api.MeterProvider, gauges: InMemoryMeter) {
    this.provider = provider;
    this.#meter = provider.getMeter(scopeName);
    this.#gauges = gauges;
    for (const { metric } of gauges.snapshots) this.observe(metric);
  }

  counter(metric: Metric): api.Counter {
    const known = this.#counters.get(metric.name);
    if (known !== undefined) return known;
    const counter = this.#meter.createCounter(metric.name, optionsOf(metric));
    this.#counters.set(metric.name, counter);
    return counter;
  }

  histogram(metric: Metric): api.Histogram {
    const known = this.#histograms.get(metric.name);
    if (known !== undefined) return known;
    // The default buckets of the SDK begin with 0, 5 and 10, which tells nothing about seconds.
    const advice = { explicitBucketBoundaries: [...(metric.buckets ?? [])] };
    const histogram = this.#meter.createHistogram(metric.name, { ...optionsOf(metric), advice });
    this.#histograms.set(metric.name, histogram);
    return histogram;
  }

  observe(metric: Metric): void {
    if (this.isClosed || this.#observed.has(metric.name)) return;
    const gauge = this.#meter.createObservableGauge(metric.name, optionsOf(metric));
    let reported: readonly string[] = [];
    const read = (result: api.ObservableResult): void => {
      const snapshot = this.#gauges.snapshots.find((each) => each.metric.name === metric.name);
      for (const [label, value] of snapshot?.numbers ?? []) {
        result.observe(this.isClosed ? 0 : value, attributesOf(metric, label));
      }
      for (const label of reported) {
        if (!snapshot?.numbers.has(label)) result.observe(0, attributesOf(metric, label));
      }
      reported = [...(snapshot?.numbers.keys() ?? [])];
      // The SDK repeats the last value of a gauge for ever, so a removed series or a closed node first reports zero, or
      // its alerts would stay.
      // In `@opentelemetry/sdk-metrics` 3.1.2, a callback that removes itself at once makes the SDK skip the next callback.
      if (this.isClosed) queueMicrotask(() => gauge.removeCallback(read));
    };
    gauge.addCallback(read);
    this.#observed.add(metric.name);
  }

  close(): void {
    this.isClosed = true;
  }
}

function attributesOf({ label: name }: Metric, label = ""): api.Attributes {
  return name === undefined || label === "" ? {} : { [name]: label };
}

/** OpenTelemetry writes units in UCUM, in which a count of things stands in braces. */
function optionsOf({ help, unit }: Metric): api.MetricOptions {
  return {
    description: help,
    unit: unit === "seconds" ? "s" : unit === "bytes" ? "By" : `{${unit}}`,
  };
}
