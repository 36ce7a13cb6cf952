import { expect, it } from "vitest";
import { type Metric, type Sample, valuesOf } from "./series.ts";

function sample(at: number, differs: Partial<Metric>): Sample {
  const empty = { help: "", unit: "seconds", numbers: {}, distributions: {} };
  return { at, metric: { kind: "counter", ...empty, ...differs } };
}

it("a counter has a rate from its second report on, also when a series is forgotten or begins anew", () => {
  const first = sample(0, { numbers: { old: 9_000, kept: 700 } });
  const second = sample(5_000, { numbers: { old: 9_000, kept: 1_200 } });
  const third = sample(10_000, { numbers: { kept: 1_700 } });
  const fourth = sample(15_000, { numbers: { kept: 500 } });
  const values = valuesOf([undefined, first, first, second, second, third, fourth], 1);
  expect(values).toEqual([undefined, undefined, undefined, 100, 100, 100, 100]);
});

it("a histogram shows quantiles of the last minute in its unit, and nothing without observations", () => {
  const histogram = (at: number, atMost: number[], count: number): Sample =>
    sample(at, {
      kind: "histogram",
      buckets: [0.01, 0.1],
      distributions: { "": { atMost, count, sum: 0 } },
    });
  const samples = [
    histogram(0, [0, 0], 1_000),
    histogram(5_000, [80, 98], 1_100),
    histogram(70_000, [80, 98], 1_100),
  ];
  expect(valuesOf(samples, 0.5)).toEqual([undefined, expect.closeTo(0.00625, 6), undefined]);
  expect(valuesOf(samples, 0.95)[1]).toBeCloseTo(0.085, 6);
  expect(valuesOf(samples, 0.99)[1]).toBe(0.1);
});

it("a gauge of durations shows its longest, and any other its sum", () => {
  const gauge = (unit: string): Sample =>
    sample(0, { kind: "gauge", unit, numbers: { a: 2, b: 3 } });
  expect(valuesOf([gauge("seconds"), gauge("jobs")], 1)).toEqual([3, 5]);
});
