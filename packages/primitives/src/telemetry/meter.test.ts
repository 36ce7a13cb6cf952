import { describe, expect, it } from "vitest";
import { defineMetric, InMemoryMeter, silentMeter, teeMeter } from "./meter.ts";

const items = defineMetric("test_items_total", {
  kind: "counter",
  help: "Items.",
  unit: "items",
  label: "stream",
});
const backlog = defineMetric("test_backlog_bytes", {
  kind: "gauge",
  help: "Backlog.",
  unit: "bytes",
});
const took = defineMetric("test_took_seconds", {
  kind: "histogram",
  help: "Time.",
  unit: "seconds",
  buckets: [0.1, 1],
});

describe("a metric", () => {
  it("has a name that says what it is", () => {
    const gauge = { kind: "gauge", help: "x", unit: "things" } as const;
    for (const name of ["Things", "things", "a-b", "things_total", ""]) {
      expect(() => defineMetric(name, gauge)).toThrow(RangeError);
    }
    expect(() => defineMetric("a_things", { ...gauge, kind: "counter" })).toThrow(RangeError);
    expect(() => defineMetric("a_size", { ...gauge, unit: "bytes" })).toThrow(RangeError);
    expect(() => defineMetric("a_b", { ...gauge, kind: "histogram" })).toThrow(RangeError);
  });
});

describe("a meter", () => {
  it("keeps nothing where it is silent", () => {
    expect(silentMeter.counter(items, "a").add(2)).toBeUndefined();
    expect(silentMeter.gauge(backlog).set(1)).toBeUndefined();
    expect(silentMeter.histogram(took).observe(1)).toBeUndefined();
  });

  it("tells two others, who remember", () => {
    const [left, right] = [new InMemoryMeter(), new InMemoryMeter()];
    const meter = teeMeter(left, right);
    meter.counter(items, "a").add();
    meter.counter(items, "a").add(2);
    meter.counter(items, "b").add(5);
    meter.gauge(backlog).set(7);
    meter.gauge(backlog).set(3);
    for (const value of [0.05, 0.5, 0.5, 9]) meter.histogram(took).observe(value);
    expect(left.snapshots).toEqual(right.snapshots);
    expect(left.snapshots).toEqual([
      {
        metric: items,
        numbers: new Map([
          ["a", 3],
          ["b", 5],
        ]),
        distributions: new Map(),
      },
      { metric: backlog, numbers: new Map([["", 3]]), distributions: new Map() },
      {
        metric: took,
        numbers: new Map(),
        distributions: new Map([["", { count: 4, sum: 10.05, atMost: [1, 3] }]]),
      },
    ]);
  });

  it("tells so many labels apart, and the rest as others, with one warning", () => {
    const warnings: string[] = [];
    const meter = new InMemoryMeter((message) => warnings.push(message));
    for (let count = 0; count < 1_100; count++) meter.counter(items, `stream ${count}`).add();
    const [tally] = meter.snapshots;
    expect(tally?.numbers.size).toBe(1_025);
    expect(tally?.numbers.get("other")).toBe(1_100 - 1_024);
    expect(warnings).toEqual([expect.stringContaining(`${items.name} has 1024 label values`)]);
  });
});
