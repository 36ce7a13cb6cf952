import type { Infer } from "@mosaik/primitives";
import type { MetricsSection } from "@mosaik/transport/internal";
import { counterOf, flowRate, recentValues } from "mosaik/internal";

/** A metric with all its series. */
export type Metric = Infer<typeof MetricsSection.value>[string];

/** A metric as one node reported it, with the time of that report in milliseconds. */
export interface Sample {
  readonly at: number;
  readonly metric: Metric;
}

/** The samples of one node, oldest first. A report is repeated until the next one arrives. */
export type Samples = readonly (Sample | undefined)[];

/**
 * What a chart shows for each sample: the value of a gauge, the rate of a counter, or a quantile of the observations
 * that a histogram has made in the last minute.
 */
export function valuesOf(samples: Samples, quantile: number): (number | undefined)[] {
  const totals: { readonly at: number; readonly counts: readonly number[] }[] = [];
  let last: Sample | undefined;
  let shown: number | undefined;
  return samples.map((sample) => {
    if (sample === undefined) return undefined;
    const { at, metric } = sample;
    if (metric.kind === "gauge") return gaugeValue(metric);
    if (last !== undefined && at <= last.at) return shown;
    const history = totals.map((total) => ({ value: total.counts, elapsedMs: at - total.at }));
    const earlier = history[0] && { ...history[0], history };
    const counts = add(totals.at(-1)?.counts ?? [], growthOf(metric, last?.metric));
    totals.push({ at, counts });
    last = sample;
    if (metric.kind === "counter") {
      shown = flowRate(counterOf(counts[0] ?? 0, earlier, ([count = 0]) => count));
    } else {
      const [start] = recentValues(earlier);
      shown = start && quantileOf(quantile, metric.buckets ?? [], add(counts, start.value, -1));
    }
    return shown;
  });
}

/** How the series of a gauge are combined. The sum of several durations, such as ages, would mean nothing. */
export function combinerOf({ unit }: Pick<Metric, "unit">): "max" | "sum" {
  return unit === "seconds" ? "max" : "sum";
}

function gaugeValue(metric: Metric): number | undefined {
  const numbers = Object.values(metric.numbers);
  if (combinerOf(metric) === "sum") return numbers.reduce((sum, number) => sum + number, 0);
  return numbers.length === 0 ? undefined : Math.max(...numbers);
}

/** The counts of each series: that of a counter, or those of a histogram's buckets, followed by its total. */
function countsOf({ kind, numbers, distributions }: Metric): Map<string, readonly number[]> {
  return new Map(
    kind === "histogram"
      ? Object.entries(distributions).map(([label, { atMost, count }]) => [
          label,
          [...atMost, count],
        ])
      : Object.entries(numbers).map(([label, number]) => [label, [number]]),
  );
}

/** The growth of all series together. Each is compared on its own, because a node forgets series and begins them anew. */
function growthOf(metric: Metric, before: Metric | undefined): readonly number[] {
  const earlier = before && countsOf(before);
  let growth: readonly number[] = [];
  for (const [label, counts] of countsOf(metric)) {
    const grown = add(counts, earlier?.get(label) ?? [], -1);
    growth = add(growth, grown.some((count) => count < 0) ? counts : grown);
  }
  return growth;
}

function add(a: readonly number[], b: readonly number[], sign = 1): number[] {
  const length = Math.max(a.length, b.length);
  return Array.from({ length }, (_, at) => (a[at] ?? 0) + sign * (b[at] ?? 0));
}

/** Estimates a quantile as Prometheus does: evenly within its bucket, and never above the highest bound. */
function quantileOf(
  quantile: number,
  bounds: readonly number[],
  counts: readonly number[],
): number | undefined {
  const rank = quantile * (counts.at(-1) ?? 0);
  if (rank <= 0) return undefined;
  const at = counts.findIndex((count) => count >= rank);
  const upper = bounds[at];
  if (upper === undefined) return bounds.at(-1);
  const [lower, below] = [bounds[at - 1] ?? 0, counts[at - 1] ?? 0];
  return lower + ((upper - lower) * (rank - below)) / ((counts[at] ?? rank) - below);
}
