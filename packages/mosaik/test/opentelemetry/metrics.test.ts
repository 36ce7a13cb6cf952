import type { Meter } from "@mosaik/primitives";
import { InMemoryMeter, teeMeter } from "@mosaik/primitives/internal";
import { metrics } from "@opentelemetry/api";
import { afterEach, expect, it } from "vitest";
import { createNode } from "../../src/index.ts";
import { openTelemetry } from "../../src/opentelemetry.ts";
import { formatMetrics, metricsByArea } from "../../src/operations/prometheus.ts";
import { prometheusProvider, samplesOf } from "./prometheus.ts";

afterEach(() => metrics.disable());

const all = Object.values(metricsByArea()).flat();

/** Gives every metric a value, and returns a function that records the next ones. */
function measureAll(meter: Meter): () => void {
  const records = all.map((metric) => {
    const label = (metric.label === undefined ? undefined : "some") as undefined;
    if (metric.kind === "counter") return meter.counter({ ...metric, kind: "counter" }, label).add;
    if (metric.kind === "gauge") return meter.gauge({ ...metric, kind: "gauge" }, label).set;
    return meter.histogram({ ...metric, kind: "histogram" }, label).observe;
  });
  const record = () => {
    for (const each of records) each(0.25);
  };
  record();
  return record;
}

/** What `serveMetrics` prints for the numbers of a meter. */
function ownPage(meter: InMemoryMeter): string {
  const entries = meter.snapshots.map(({ metric, numbers, distributions }) => [
    metric.name,
    {
      ...metric,
      numbers: Object.fromEntries(numbers),
      distributions: Object.fromEntries(distributions),
    },
  ]);
  return formatMetrics([{ metrics: Object.fromEntries(entries) }]);
}

it("the Prometheus exporter prints every metric with the names, labels, buckets and values of serveMetrics", async () => {
  const { meterProvider, scrape } = prometheusProvider();
  const own = new InMemoryMeter();
  measureAll(teeMeter(own, openTelemetry({ meterProvider })().meter as Meter));
  const expected = samplesOf(ownPage(own));
  expect(Object.keys(expected).length).toBeGreaterThan(all.length);
  expect(samplesOf(await scrape())).toEqual(expected);
});

it("a global provider that is registered after the node has started gets its metrics from then on", async () => {
  const record = measureAll(openTelemetry()().meter as Meter);
  const { meterProvider, scrape } = prometheusProvider();
  metrics.setGlobalMeterProvider(meterProvider);
  record();
  const own = new InMemoryMeter();
  measureAll(own);
  expect(samplesOf(await scrape())).toEqual(samplesOf(ownPage(own)));
});

it("a node that has closed keeps its counters, and its gauges fall to zero", async () => {
  const { meterProvider, scrape } = prometheusProvider();
  const { meter, close } = openTelemetry({ meterProvider })();
  measureAll(meter as Meter);
  expect(samplesOf(await scrape())).toHaveProperty("mosaik_connections", 0.25);
  close?.();
  const samples = samplesOf(await scrape());
  expect(samples).toHaveProperty("mosaik_connections", 0);
  expect(samples['mosaik_queue_failures_total{queue="some"}']).toBe(0.25);
});

it("a gauge whose series was removed falls to zero", async () => {
  const { meterProvider, scrape } = prometheusProvider();
  const meter = openTelemetry({ meterProvider })().meter as Meter;
  measureAll(meter);
  const series = 'mosaik_group_offline{group="some"}';
  expect(samplesOf(await scrape())[series]).toBe(0.25);
  for (const metric of all) meter.remove?.(metric, "some");
  expect(samplesOf(await scrape())[series]).toBe(0);
});

it("a node that replaces a closed one is not overwritten by it", async () => {
  const { meterProvider, scrape } = prometheusProvider();
  const telemetry = openTelemetry({ meterProvider });
  const closed = telemetry();
  measureAll(closed.meter as Meter);
  closed.close?.();
  measureAll(telemetry().meter as Meter);
  for (const page of [await scrape(), await scrape()]) {
    expect(samplesOf(page)).toHaveProperty("mosaik_connections", 0.25);
  }
});

it("wrong arguments are refused with the name of the option", async () => {
  expect(() => openTelemetry({ tracer: {} } as never)).toThrow(
    'openTelemetry() has no option "tracer"',
  );
  expect(() => openTelemetry({ meterProvider: {} as never })).toThrow(
    /meterProvider.*a MeterProvider/,
  );
  await expect(createNode({ network: "shop", telemetry: true as never })).rejects.toThrow(
    /telemetry.*openTelemetry\(\)/,
  );
  await expect(createNode({ network: "shop", telemetry: openTelemetry as never })).rejects.toThrow(
    /telemetry.*openTelemetry\(\)/,
  );
});
