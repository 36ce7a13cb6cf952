import { discoveryMetrics } from "@mosaik/discovery/internal";
import { functionMetrics } from "@mosaik/functions/internal";
import { groupsMetrics } from "@mosaik/groups/internal";
import type { Infer, Metric } from "@mosaik/primitives";
import { keyspaceMetrics, logMetrics, queueMetrics, viewMetrics } from "@mosaik/store/internal";
import { streamsMetrics, topicsMetrics } from "@mosaik/streams/internal";
import { type MetricsSection, severities, transportMetrics } from "@mosaik/transport/internal";
import { formatRemedy } from "./health/problem.ts";
import type { NetworkHealth } from "./health/verdict.ts";

/** Returns the definitions of all metrics that a node can have, by area. */
export function metricsByArea(): Readonly<Record<string, readonly Metric[]>> {
  return {
    Connections: Object.values(transportMetrics),
    Discovery: Object.values(discoveryMetrics),
    Streams: Object.values(streamsMetrics),
    Topics: Object.values(topicsMetrics),
    Functions: Object.values(functionMetrics),
    Groups: Object.values(groupsMetrics),
    "The store": Object.values(keyspaceMetrics),
    "Event logs": [...Object.values(logMetrics), ...Object.values(viewMetrics)],
    Queues: Object.values(queueMetrics),
  };
}

/** The metrics of a node, as in its diagnostics. */
export type NodeMetrics = Infer<typeof MetricsSection.value>;

/**
 * Formats the metrics of nodes in the Prometheus text format. The `labels` of a node are added to
 * all its samples. Metrics without values are listed too, so that rules and dashboards can use them.
 */
export function formatMetrics(
  nodes: readonly { readonly labels?: Labels; readonly metrics: NodeMetrics }[],
): string {
  const defined = Object.values(metricsByArea()).flat();
  const knownMetrics = new Map(defined.map((metric) => [metric.name, metric]));
  const measuredNames = nodes.flatMap(({ metrics }) => Object.keys(metrics));
  const names = [...new Set([...knownMetrics.keys(), ...measuredNames])].sort();
  const lines = names.flatMap((name) => {
    const [first = knownMetrics.get(name)] = nodes.flatMap(({ metrics }) => metrics[name] ?? []);
    if (first === undefined || !/^[a-zA-Z_:][\w:]*$/.test(name)) return [];
    return [
      `# HELP ${name} ${escaped(first.help)}`,
      `# TYPE ${name} ${first.kind}`,
      ...nodes.flatMap(({ labels = {}, metrics }) => samples(name, labels, metrics[name])),
    ];
  });
  return lines.map((line) => `${line}\n`).join("");
}

type Labels = Readonly<Record<string, string>>;

function samples(name: string, labels: Labels, metric: NodeMetrics[string] | undefined): string[] {
  if (metric === undefined) return [];
  const { label, buckets = [], numbers, distributions } = metric;
  const withLabel = (value: string): Labels =>
    label === undefined || value === "" ? labels : { ...labels, [label]: value };
  const numbered = Object.entries(numbers).map(([of, number]) =>
    sample(name, withLabel(of), number),
  );
  const distributed = Object.entries(distributions).flatMap(([of, { count, sum, atMost }]) => [
    ...buckets.map((end, at) =>
      sample(`${name}_bucket`, { ...withLabel(of), le: String(end) }, atMost[at] ?? 0),
    ),
    sample(`${name}_bucket`, { ...withLabel(of), le: "+Inf" }, count),
    sample(`${name}_sum`, withLabel(of), sum),
    sample(`${name}_count`, withLabel(of), count),
  ]);
  return [...numbered, ...distributed];
}

/** The metrics of the verdict on a network, which `serveVerdict` serves. */
export const verdictMetrics = {
  problem: "mosaik_problem",
  problems: "mosaik_problems",
} as const;

/**
 * Formats the verdict for Prometheus: one sample per problem, and the number of problems by
 * severity. The numbers are present even while the network is healthy.
 */
export function formatProblems({ problems }: Pick<NetworkHealth, "problems">): string {
  const { problem, problems: count } = verdictMetrics;
  const lines = [
    `# HELP ${problem} 1 for each problem of the network, as mosaik status shows it.`,
    `# TYPE ${problem} gauge`,
    ...problems.map((one) =>
      sample(problem, { severity: one.severity, title: one.title, remedy: formatRemedy(one) }, 1),
    ),
    `# HELP ${count} Number of problems of the network.`,
    `# TYPE ${count} gauge`,
    ...severities.map((severity) =>
      sample(count, { severity }, problems.filter((one) => one.severity === severity).length),
    ),
  ];
  return lines.map((line) => `${line}\n`).join("");
}

function sample(name: string, labels: Labels, number: number): string {
  const pairs = Object.entries(labels).map(([key, value]) => `${key}="${escaped(value)}"`);
  return `${name}${pairs.length === 0 ? "" : `{${pairs.join(",")}}`} ${number}`;
}

/** Escapes text chosen by peers, which must not end the line or the quotes. */
function escaped(text: string): string {
  return text
    .replaceAll("\\", "\\\\")
    .replaceAll("\n", "\\n")
    .replaceAll('"', '\\"')
    .replaceAll("\r", "");
}
