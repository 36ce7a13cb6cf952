import { checkDefineArguments, type OptionNames } from "../options.ts";

/** A number that only grows. */
export interface Counter {
  /** Increases the counter. `by` defaults to 1. */
  add(by?: number): void;
}

/** A number that goes up and down. */
export interface Gauge {
  /** Sets the current value. */
  set(value: number): void;
}

/** A distribution of numbers over buckets. */
export interface Histogram {
  /** Records one observation. */
  observe(value: number): void;
}

/**
 * The definition of a metric. Each package defines all its metrics in one place, with
 * `defineMetric()`.
 */
export interface Metric {
  readonly kind: "counter" | "gauge" | "histogram";
  /**
   * The name in snake case, including the unit. A counter's name ends in `_total`, as in
   * `mosaik_stream_items_produced_total`.
   */
  readonly name: string;
  /** One sentence that describes the metric. */
  readonly help: string;
  /** The unit, such as `items`, `bytes` or `seconds`. */
  readonly unit: string;
  /** The name of the label, such as `stream`, if the metric has several series. */
  readonly label?: string;
  /** The upper bounds of a histogram's buckets. */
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
  /** Forgets the series of a label value whose subject has ended. A meter that cannot do so leaves this method out. */
  remove?(metric: Metric, label: string): void;
}

/**
 * The meter of something that ends, such as a producer. It owns every series that it hands out, until it is disposed of.
 * A gauge is removed with its last owner. A counter or histogram stays for two more minutes, so that its last value is
 * scraped, unless another series needs the room.
 */
export interface MeterScope extends Omit<Meter, "remove">, Disposable {}

/** The meter of a node. Its own series last as long as the node, so use a scope for label values that come and go. */
export interface MeterRegistry extends Meter {
  /** Creates an owner of series. Dispose of it when the thing that it measures has ended. */
  scope(): MeterScope;
  /** Removes a series at once, whoever owns it, because its subject was deleted. Its instruments must not be used again. */
  remove(metric: Metric, label: string): void;
}

const metricOptions: OptionNames<Omit<Metric, "name">> = {
  kind: true,
  help: true,
  unit: true,
  label: true,
  buckets: true,
};

/**
 * Defines a metric.
 *
 * @throws `RangeError` if the name does not follow the rules of {@link Metric.name}, or a histogram
 * has no buckets.
 * @example
 * ```ts
 * import { defineMetric, type Meter } from "@mosaik/primitives";
 *
 * const hits = defineMetric("cache_hits_total", {
 *   kind: "counter",
 *   help: "Look-ups that the cache answered.",
 *   unit: "lookups",
 * });
 * // A service gets its meter as `context.meter`.
 * const countHit = (meter: Meter) => meter.counter(hits).add();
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
export const silentMeter: MeterRegistry = {
  counter: () => ({ add: () => {} }),
  gauge: () => ({ set: () => {} }),
  histogram: () => ({ observe: () => {} }),
  scope: () => ({ ...silentMeter, [Symbol.dispose]: () => {} }),
  remove: () => {},
};

/** Creates a meter that records everything in two other meters. */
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
    remove(...of) {
      left.remove?.(...of);
      right.remove?.(...of);
    },
  };
}

/**
 * The current values of a metric, by label value. A metric without a label uses the empty string.
 */
export interface MetricSnapshot {
  readonly metric: Metric;
  /** The values of a counter or a gauge. */
  readonly numbers: ReadonlyMap<string, number>;
  /** The distributions of a histogram. */
  readonly distributions: ReadonlyMap<string, Distribution>;
}

/** What a histogram has observed: the count, the sum, and a count for each bucket. */
export interface Distribution {
  readonly count: number;
  readonly sum: number;
  /** For each bucket of the metric, how many observations were at most its upper bound. */
  readonly atMost: readonly number[];
}

/** The maximum number of values of one label. Further values are counted under `other`. */
export const labelsMax = 1_024;
export const overflowLabel = "other";

/** A meter that keeps its numbers in memory. */
export class InMemoryMeter implements Meter {
  readonly #kept = new Map<string, MetricValues>();
  readonly #warn: ((message: string) => void) | undefined;

  /** `warn` is called once for each metric whose label has too many values. */
  constructor(warn?: (message: string) => void) {
    this.#warn = warn;
  }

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
    const known = this.#room(metric, kept.histograms, label);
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

  remove(metric: Metric, label: string): void {
    const kept = this.#kept.get(metric.name);
    kept?.cells.delete(label);
    kept?.histograms.delete(label);
  }

  #cell(metric: Metric, label: string): { value: number } {
    const { cells } = this.#keep(metric);
    const known = this.#room(metric, cells, label);
    const cell = cells.get(known) ?? { value: 0 };
    cells.set(known, cell);
    return cell;
  }

  #room(metric: Metric, known: ReadonlyMap<string, unknown>, label: string): string {
    if (known.size < labelsMax || known.has(label)) return label;
    if (known.size === labelsMax && known.has(overflowLabel)) return label; // that series takes no room
    const kept = this.#keep(metric);
    if (!kept.isFull) {
      kept.isFull = true;
      this.#warn?.(
        `${metric.name} has ${labelsMax} label values, so further ones count as "other"`,
      );
    }
    return overflowLabel;
  }

  #keep(metric: Metric): MetricValues {
    const kept = this.#kept.get(metric.name);
    if (kept !== undefined) return kept;
    const made = { metric, cells: new Map(), histograms: new Map() };
    this.#kept.set(metric.name, made);
    return made;
  }
}

interface MetricValues {
  isFull?: boolean;
  readonly metric: Metric;
  readonly cells: Map<string, { value: number }>;
  readonly histograms: Map<string, { count: number; sum: number; atMost: number[] }>;
}
