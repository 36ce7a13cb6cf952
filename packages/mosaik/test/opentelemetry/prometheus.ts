import { PrometheusExporter, PrometheusSerializer } from "@opentelemetry/exporter-prometheus";
import { MeterProvider } from "@opentelemetry/sdk-metrics";

/** A meter provider with the Prometheus exporter of OpenTelemetry, and a way to read its page without a socket. */
export function prometheusProvider() {
  const exporter = new PrometheusExporter({ preventServerStart: true });
  const meterProvider = new MeterProvider({ readers: [exporter] });
  const scrape = async (): Promise<string> => {
    const { resourceMetrics, errors } = await exporter.collect();
    if (errors.length > 0) throw new AggregateError(errors);
    return new PrometheusSerializer().serialize(resourceMetrics);
  };
  return { meterProvider, scrape };
}

/** The samples of mosaik on a page, by their names and labels, without the label that the exporter adds. */
export function samplesOf(page: string): Record<string, number> {
  const lines = page.split("\n").filter((line) => line.startsWith("mosaik_"));
  const samples = lines.map((line) => {
    const at = line.lastIndexOf(" ");
    const series = line
      .slice(0, at)
      .replace(/,?otel_scope_name="mosaik"/, "")
      .replace("{,", "{")
      .replace("{}", "");
    return [series, Number(line.slice(at + 1))];
  });
  return Object.fromEntries(samples);
}
