import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { stringify } from "yaml";
import { root } from "../src/workspace.ts";
import { startDaemon } from "./engines.ts";

type Labels = Readonly<Record<string, string>>;

/** Starts Prometheus with our alert rules. `discovery` is the part of a scrape config that finds the targets. */
export function startPrometheus(discovery: object): void {
  const config = {
    global: { scrape_interval: "5s", evaluation_interval: "5s" },
    rule_files: [join(root, "docs/operations/alerts.yml")],
    scrape_configs: [{ job_name: "mosaik", ...discovery }],
  };
  writeFileSync("/var/prometheus.yml", stringify(config));
  startDaemon("prometheus", "prometheus --config.file=prometheus.yml");
}

/** Returns the labels of each series that a PromQL expression selects. */
export async function query(expression: string): Promise<Labels[]> {
  const search = new URLSearchParams({ query: expression });
  const response = await fetch(`http://127.0.0.1:9090/api/v1/query?${search}`);
  const { data } = JSON.parse(await response.text());
  return data.result.map(({ metric }: { metric: Labels }) => metric);
}

/** Waits until Prometheus has a verdict without problems, and no alert is pending or firing. */
export async function expectNoAlert(): Promise<void> {
  await expect.poll(() => query("mosaik_problems")).not.toEqual([]);
  await expect.poll(() => query("mosaik_problem == 1 or ALERTS")).toEqual([]);
}

/** Waits until an alert fires that names a node. */
export async function expectAlert(node: string): Promise<void> {
  const alert = { alertstate: "firing", title: expect.stringContaining(node) };
  await expect.poll(() => query("ALERTS")).toContainEqual(expect.objectContaining(alert));
}
