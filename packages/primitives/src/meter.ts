import { checkDefineArguments, type OptionNames } from "./options.ts";

/** A number that only grows. */
export interface Counter {
  /** Adds `by`, 1 unless given. */
  add(by?: number): void;
}

/** A number that goes up and down. */
export interface Gauge {
  /** Replaces the number. */
  set(value: number): void;
}

/** A distribution of numbers over buckets. */
export interface Histogram {
  /** Adds a number. */
  observe(value: number): void;
}

/** A metric. Each package declares all of its own in one place, with {@link defineMetric}. */
export interface Metric {
  readonly kind: "counter" | "gauge" | "histogram";
  /** Snake case, with the unit, and `_total` behind a counter: `mosaik_stream_items_produced_total`. */
  readonly name: string;
  /** A description: one sentence. */
  readonly help: string;
  /** The unit: `items`, `bytes`, `seconds`. */
  readonly unit: string;
  /** The name of the label, where the metric has several numbers: `stream`. */
  readonly label?: string;
  /** Upper ends of the buckets of a histogram. */
  readonly buckets?: readonly number[];
}

/** The value of a metric's label, if it has one. */
export type LabelOf<M extends Metric> = M extends { readonly label: string }
  ? [value: string]
  : [value?: undefined];

/** A registry of metrics. */
export interface Meter {
  /** The counter of a metric, created at its first use. */
  counter<M extends Metric & { readonly kind: "counter" }>(
    metric: M,
    ...label: LabelOf<M>
  ): Counter;
  /** The gauge of a metric, created at its first use. */
  gauge<M extends Metric & { readonly kind: "gauge" }>(metric: M, ...label: LabelOf<M>): Gauge;
  /** The histogram of a metric, created at its first use. */
  histogram<M extends Metric & { readonly kind: "histogram" }>(
    metric: M,
    ...label: LabelOf<M>
  ): Histogram;
}

const metricOptions: OptionNames<Omit<Metric, "name">> = {
  kind: true,
  help: true,
  unit: true,
  label: true,
  buckets: true,
};

/**
 * Declares a metric.
 *
 * @throws `RangeError` where its name does not say what it should, or a histogram has no buckets.
 * @example
 * ```ts
 * import { defineMetric } from "@mosaik/primitives";
 *
 * const hits = defineMetric("cache_hits_total", {
 *   kind: "counter",
 *   help: "Look-ups that the cache answered.",
 *   unit: "lookups",
 * });
 * console.log(hits.name); // cache_hits_total
 * ```
 */
export function defineMetric<const M extends Omit<Metric, "name">>(
  name: string,
  options: M,
): M & { readonly name: string } {
  checkDefineArguments("defineMetric", name, options, metricOptions);
  const { kind, unit, buckets = [] } = options;
  if (!/^[a-z][a-z0-9]*(_[a-z0-9]+)+$/.test(name)) {
    throw new RangeError(`invalid metric name "${name}": expected snake case, such as hits_total`);
  }
  if (name.endsWith("_total") !== (kind === "counter")) {
    throw new RangeError(`"${name}": names of counters, and only those, must end in _total`);
  }
  if (["seconds", "bytes"].includes(unit) && !name.includes(`_${unit}`)) {
    throw new RangeError(`"${name}" must contain its unit: _${unit}`);
  }
  if ((kind === "histogram") !== buckets.length > 0) {
    throw new RangeError(`"${name}": histograms, and only those, must have buckets`);
  }
  return { name, ...options };
}

/** A meter that discards everything. */
export const silentMeter: Meter = {
  counter: () => ({ add: () => {} }),
  gauge: () => ({ set: () => {} }),
  histogram: () => ({ observe: () => {} }),
};

/** A meter that passes everything on to two others. */
export function teeMeter(left: Meter, right: Meter): Meter {
  return {
    counter(...of) {
      const [one, two] = [left.counter(...of), right.counter(...of)];
      return {
        add(by) {
          one.add(by);
          two.add(by);
        },
      };
    },
    gauge(...of) {
      const [one, two] = [left.gauge(...of), right.gauge(...of)];
      return {
        set(value) {
          one.set(value);
          two.set(value);
        },
      };
    },
    histogram(...of) {
      const [one, two] = [left.histogram(...of), right.histogram(...of)];
      return {
        observe(value) {
          one.observe(value);
          two.observe(value);
        },
      };
    },
  };
}

/** The numbers of a metric, by the value of its label, which is empty where it has none. */
export interface MetricSnapshot {
  readonly metric: Metric;
  /** Of counters and gauges. */
  readonly numbers: ReadonlyMap<string, number>;
  /** Of histograms. */
  readonly distributions: ReadonlyMap<string, Distribution>;
}

/** The distribution of a histogram: count, sum, and for each bucket how many numbers were below its end. */
export interface Distribution {
  readonly count: number;
  readonly sum: number;
  /** As long as the buckets of the metric. */
  readonly atMost: readonly number[];
}

/** The number of values of one label; later values are counted under `other`. */
const labelsMax = 1_024;

/** A meter that keeps its numbers in memory. */
export class InMemoryMeter implements Meter {
  readonly #kept = new Map<string, Kept>();

  /** The numbers of all metrics so far. */
  get snapshots(): readonly MetricSnapshot[] {
    return [...this.#kept.values()].map(({ metric, cells, histograms }) => ({
      metric,
      numbers: new Map([...cells].map(([label, { value }]) => [label, value])),
      distributions: histograms,
    }));
  }

  counter(metric: Metric, label = ""): Counter {
    const cell = this.#cell(metric, label);
    return {
      add(by = 1) {
        cell.value += by;
      },
    };
  }

  gauge(metric: Metric, label = ""): Gauge {
    const cell = this.#cell(metric, label);
    return {
      set(value) {
        cell.value = value;
      },
    };
  }

  histogram(metric: Metric, label = ""): Histogram {
    const kept = this.#keep(metric);
    const { buckets = [] } = metric;
    const known = room(kept.histograms, label);
    const made = kept.histograms.get(known) ?? { count: 0, sum: 0, atMost: buckets.map(() => 0) };
    kept.histograms.set(known, made);
    return {
      observe(value) {
        made.count += 1;
        made.sum += value;
        for (let at = buckets.length - 1; at >= 0 && value <= (buckets[at] ?? 0); at--) {
          made.atMost[at] = (made.atMost[at] ?? 0) + 1;
        }
      },
    };
  }

  #cell(metric: Metric, label: string): { value: number } {
    const { cells } = this.#keep(metric);
    const known = room(cells, label);
    const cell = cells.get(known) ?? { value: 0 };
    cells.set(known, cell);
    return cell;
  }

  #keep(metric: Metric): Kept {
    const kept = this.#kept.get(metric.name);
    if (kept !== undefined) return kept;
    const made = { metric, cells: new Map(), histograms: new Map() };
    this.#kept.set(metric.name, made);
    return made;
  }
}

interface Kept {
  readonly metric: Metric;
  readonly cells: Map<string, { value: number }>;
  readonly histograms: Map<string, { count: number; sum: number; atMost: number[] }>;
}

function room(known: ReadonlyMap<string, unknown>, label: string): string {
  return known.size < labelsMax || known.has(label) ? label : "other";
}
