import type { Clock, Timer } from "../time/clock.ts";
import {
  labelsMax,
  type Meter,
  type MeterRegistry,
  type MeterScope,
  type Metric,
  overflowLabel,
  silentMeter,
} from "./meter.ts";

/** How long a counter or histogram outlives its last owner: two scrapes at the default interval of Prometheus. */
export const seriesRetentionMs = 120_000;
/** Expired series are removed together, so that thousands of them need only one timer. */
const sweepIntervalMs = 10_000;

/** The series of one metric that have or had an owner, by label value. */
interface Family {
  readonly metric: Metric;
  readonly owners: Map<string, Set<MeterScope>>;
  /** The series without an owner, the oldest first, each with the monotonic time at which it expires. */
  readonly ended: Map<string, number>;
  /** The series that found no room, and may count under the overflow label. */
  readonly overflowing: Set<string>;
}

/**
 * Tracks who owns the series of another meter, and removes those that have ended. It hands out the instruments of that
 * meter unwrapped, so recording a value costs nothing more.
 */
export class NodeMeter implements MeterRegistry, Disposable {
  readonly #target: Meter;
  readonly #clock: Clock;
  readonly #families = new Map<string, Family>();
  #sweep: Timer | undefined;
  #isClosed = false;

  constructor(target: Meter, clock: Clock) {
    this.#target = target;
    this.#clock = clock;
  }

  readonly counter: Meter["counter"] = (...of) => this.#target.counter(...of);
  readonly gauge: Meter["gauge"] = (...of) => this.#target.gauge(...of);
  readonly histogram: Meter["histogram"] = (...of) => this.#target.histogram(...of);

  scope(): MeterScope {
    const owned = new Map<Family, Set<string>>();
    let isDisposed = false;
    const meterFor = (metric: Metric, label = ""): Meter => {
      // Work that finishes after its owner still counts, but must not bring a gauge back.
      if (isDisposed && metric.kind === "gauge") return silentMeter;
      const family = this.#familyOf(metric);
      if (family.overflowing.size > 0 && family.owners.size <= labelsMax) {
        this.#endOverflow(family, label);
      }
      if (family.owners.get(label)?.has(scope)) return this.#target;
      this.#own(family, label, scope);
      if (isDisposed) this.#release(family, label, scope);
      else owned.set(family, (owned.get(family) ?? new Set<string>()).add(label));
      return this.#target;
    };
    const scope: MeterScope = {
      counter: (metric, ...label) => meterFor(metric, label[0]).counter(metric, ...label),
      gauge: (metric, ...label) => meterFor(metric, label[0]).gauge(metric, ...label),
      histogram: (metric, ...label) => meterFor(metric, label[0]).histogram(metric, ...label),
      [Symbol.dispose]: () => {
        isDisposed = true;
        for (const [family, labels] of owned) {
          for (const label of labels) this.#release(family, label, scope);
        }
        owned.clear();
      },
    };
    return scope;
  }

  remove(metric: Metric, label: string): void {
    const family = this.#familyOf(metric);
    family.owners.delete(label);
    family.ended.delete(label);
    this.#endOverflow(family, label);
    this.#target.remove?.(metric, label);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#sweep?.cancel();
  }

  #familyOf(metric: Metric): Family {
    const known = this.#families.get(metric.name);
    if (known !== undefined) return known;
    const family: Family = { metric, owners: new Map(), ended: new Map(), overflowing: new Set() };
    this.#families.set(metric.name, family);
    return family;
  }

  #own({ metric, owners, ended, overflowing }: Family, label: string, scope: MeterScope): void {
    ended.delete(label);
    const known = owners.get(label);
    owners.set(label, (known ?? new Set<MeterScope>()).add(scope));
    for (const oldest of ended.keys()) {
      if (owners.size <= labelsMax) break;
      this.remove(metric, oldest);
    }
    if (known === undefined && owners.size > labelsMax) overflowing.add(label);
  }

  #release({ metric, owners, ended }: Family, label: string, scope: MeterScope): void {
    const scopes = owners.get(label);
    if (!scopes?.delete(scope) || scopes.size > 0) return;
    if (metric.kind === "gauge") this.remove(metric, label);
    else {
      ended.set(label, this.#clock.monotonic() + seriesRetentionMs);
      this.#scheduleSweep();
    }
  }

  /** The overflow series goes with the last series that counts under it. */
  #endOverflow({ metric, owners, overflowing }: Family, label: string): void {
    const wasLast = overflowing.delete(label) && overflowing.size === 0;
    if (wasLast && !owners.has(overflowLabel)) this.#target.remove?.(metric, overflowLabel);
  }

  #scheduleSweep(): void {
    if (this.#isClosed) return;
    this.#sweep ??= this.#clock.after(sweepIntervalMs, () => this.#removeExpired());
  }

  #removeExpired(): void {
    this.#sweep = undefined;
    const nowMs = this.#clock.monotonic();
    for (const { metric, ended } of this.#families.values()) {
      for (const [label, expiryMs] of ended) {
        if (expiryMs > nowMs) break;
        this.remove(metric, label);
      }
      if (ended.size > 0) this.#scheduleSweep();
    }
  }
}
