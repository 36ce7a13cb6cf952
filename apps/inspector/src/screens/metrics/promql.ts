import { combinerOf, type Metric } from "./series.ts";

/** A node is an `instance` if it serves its own metrics. `mosaik metrics` serves many, and labels each with its `peer`. */
const nodeLabels = "instance, peer";
/** A rate needs two scrapes, and Prometheus scrapes once a minute by default. */
const range = "5m";

/** The query for what the chart shows. There is none for a name that the exporter would not print. */
export function promqlOf(
  name: string,
  metric: Pick<Metric, "kind" | "unit">,
  quantile: number,
): string | undefined {
  if (!/^[a-zA-Z_:][\w:]*$/.test(name)) return undefined;
  switch (metric.kind) {
    case "gauge":
      return `${combinerOf(metric)} by (${nodeLabels}) (${name})`;
    case "counter":
      return `sum by (${nodeLabels}) (rate(${name}[${range}]))`;
    case "histogram":
      return `histogram_quantile(${quantile}, sum by (${nodeLabels}, le) (rate(${name}_bucket[${range}])))`;
  }
}
