import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { formatMetrics, metricsByArea } from "mosaik/internal";
import { expect, it, onTestFinished } from "vitest";
import { promqlOf } from "./promql.ts";
import { type Metric, valuesOf } from "./series.ts";

const defined = Object.values(metricsByArea()).flat();

/** A metric after some minutes of even growth. */
function metricAt(definition: (typeof defined)[number], minute: number): Metric {
  const { kind, help, unit, label, buckets = [] } = definition;
  const labels = label === undefined ? [""] : ["a", "b"];
  const series = <Value>(value: Value) => Object.fromEntries(labels.map((each) => [each, value]));
  const atMost = buckets.map((_, at) => (at === 0 ? 0 : 60 * minute));
  return {
    ...{ kind, help, unit, label, buckets: [...buckets] },
    numbers: kind === "histogram" ? {} : series(kind === "gauge" ? 7 : 120 * minute),
    distributions: kind === "histogram" ? series({ count: 60 * minute, sum: 0, atMost }) : {},
  };
}

it("Prometheus answers the query of every metric with what the chart shows", { tags: "slow" }, ({
  skip,
}) => {
  const hasPromtool = spawnSync("promtool", ["--version"]).status === 0;
  skip(!hasPromtool, "promtool is not installed: it is in Debian's package prometheus");
  const minutes = Array.from({ length: 11 }, (_, minute) => minute);
  const peers = ["one", "two"];
  const scraped = minutes.flatMap((minute) => {
    const metrics = Object.fromEntries(defined.map((each) => [each.name, metricAt(each, minute)]));
    const page = formatMetrics(
      peers.map((peer) => ({ labels: { instance: "host", peer }, metrics })),
    );
    return page
      .split("\n")
      .filter((line) => line.startsWith("mosaik_"))
      .map((line) => line.split(" "));
  });
  const input = [...Map.groupBy(scraped, ([series]) => series)].map(([series, samples]) => ({
    series,
    values: samples.map(([, value]) => value).join(" "),
  }));
  const queries = defined.map((each) => {
    const samples = minutes.map((minute) => ({
      at: minute * 60_000,
      metric: metricAt(each, minute),
    }));
    // promtool compares exactly, so both sides are rounded to millionths.
    const value = Math.round(1e6 * (valuesOf(samples, 0.95).at(-1) ?? Number.NaN));
    return {
      expr: `round(1e6 * (${promqlOf(each.name, each, 0.95)}))`,
      eval_time: "10m",
      exp_samples: peers.map((peer) => ({ labels: `{instance="host",peer="${peer}"}`, value })),
    };
  });
  const folder = mkdtempSync(join(tmpdir(), "mosaik-promql-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const tests = [{ interval: "1m", input_series: input, promql_expr_test: queries }];
  writeFileSync(join(folder, "test.yml"), JSON.stringify({ tests }));
  const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", "test.yml"], {
    cwd: folder,
    encoding: "utf8",
  });
  expect(status, stdout + stderr).toBe(0);
});

it("there is no query for a name that a peer has made up to change its meaning", () => {
  expect(promqlOf("up) or (up", { kind: "gauge", unit: "" }, 1)).toBeUndefined();
});
