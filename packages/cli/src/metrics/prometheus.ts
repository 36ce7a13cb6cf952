import { collectionsMetrics, queuesMetrics } from "@mosaik/collections";
import { discoveryMetrics } from "@mosaik/discovery/diagnostics";
import { functionMetrics } from "@mosaik/functions/diagnostics";
import { groupsMetrics } from "@mosaik/groups";
import type { NetworkHealth } from "@mosaik/operations";
import type { Infer, Metric } from "@mosaik/primitives";
import { historyMetrics } from "@mosaik/store";
import { streamsMetrics } from "@mosaik/streams/diagnostics";
import { MetricsSection, transportMetrics } from "@mosaik/transport/diagnostics";
import type { CliNode } from "../network/join.ts";
import { isForeign, type Listening, listen } from "../node/health.ts";

/** All metrics of a node, by area. */
export const allMetrics: Readonly<Record<string, readonly Metric[]>> = {
  Connections: Object.values(transportMetrics),
  Discovery: Object.values(discoveryMetrics),
  Streams: Object.values(streamsMetrics),
  Functions: Object.values(functionMetrics),
  Groups: Object.values(groupsMetrics),
  Collections: Object.values(collectionsMetrics),
  Queues: Object.values(queuesMetrics),
  Histories: Object.values(historyMetrics),
};

/** The metrics of a node, as in its diagnostics. */
export type NodeMetrics = Infer<typeof MetricsSection.value>;

/** The content type of the Prometheus text format. */
const expositionType = "text/plain; version=0.0.4; charset=utf-8";

/** All metrics by name. */
const knownMetrics = new Map(
  Object.values(allMetrics).flatMap((all) => all.map((metric) => [metric.name, metric] as const)),
);

/**
 * Formats the metrics of nodes in the Prometheus text format, each with the labels of its node.
 * Metrics without values are listed too, so that they can be used in rules and dashboards.
 */
export function exposition(
  nodes: readonly { readonly labels: Labels; readonly measured: NodeMetrics }[],
): string {
  const measuredNames = nodes.flatMap(({ measured }) => Object.keys(measured));
  const names = [...new Set([...knownMetrics.keys(), ...measuredNames])].sort();
  const lines = names.flatMap((name) => {
    const [first = knownMetrics.get(name)] = nodes.flatMap(({ measured }) => measured[name] ?? []);
    if (first === undefined || !/^[a-zA-Z_:][\w:]*$/.test(name)) return [];
    return [
      `# HELP ${name} ${escaped(first.help)}`,
      `# TYPE ${name} ${first.kind}`,
      ...nodes.flatMap(({ labels, measured }) => samples(name, labels, measured[name])),
    ];
  });
  return lines.map((line) => `${line}\n`).join("");
}

type Labels = Readonly<Record<string, string>>;

function samples(name: string, labels: Labels, metric: NodeMetrics[string] | undefined): string[] {
  if (metric === undefined) return [];
  const { label, buckets = [], numbers, distributions } = metric;
  const withLabel = (value: string): Labels =>
    label === undefined ? labels : { ...labels, [label]: value };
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

/** The metrics of the verdict on a network, which `mosaik status --metrics` serves. */
export const verdictMetrics = {
  problem: "mosaik_problem",
  problems: "mosaik_problems",
} as const;

/**
 * Formats the verdict on a network: a sample for each problem, and their number by severity, which is
 * there also while the network is healthy.
 */
export function problemSamples({ problems }: Pick<NetworkHealth, "problems">): string {
  const { problem, problems: count } = verdictMetrics;
  const current = problems.filter(({ endedAt }) => endedAt === undefined);
  const lines = [
    `# HELP ${problem} 1 for each problem of the network, as mosaik status shows it.`,
    `# TYPE ${problem} gauge`,
    ...current.map(({ severity, title, remedy }) =>
      sample(problem, { severity, title, remedy }, 1),
    ),
    `# HELP ${count} Number of problems of the network.`,
    `# TYPE ${count} gauge`,
    ...(["error", "warning"] as const).map((severity) =>
      sample(count, { severity }, current.filter((one) => one.severity === severity).length),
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

/** A node whose metrics are served. */
export type MeasuredNode = Pick<CliNode, "peer" | "diagnostics">;

/**
 * Serves the metrics of a node at `GET /metrics` for Prometheus. **There is no authentication:
 * listen where only the scraper can connect.**
 *
 * @param address - `host:port`, or `:port` for this machine only; port 0 is any free port.
 * @throws CliError with `CLI_USAGE` if it cannot listen on the address.
 */
export async function serveMetrics(address: string, node: MeasuredNode): Promise<Listening> {
  const inspection = await node.diagnostics.inspect(node.peer);
  return serveText(address, async () => {
    const measured = await inspection.read(MetricsSection);
    return exposition([{ labels: {}, measured }]);
  });
}

/**
 * Serves a text at `GET /metrics` for Prometheus, to which the same warning applies.
 *
 * @throws CliError with `CLI_USAGE` if it cannot listen on the address.
 */
export function serveText(address: string, read: () => Promise<string>): Promise<Listening> {
  return listen(address, (request, response) => {
    const answer = (code: number, type: string, text: string): void => {
      response.writeHead(code, { "content-type": type, "cache-control": "no-store" });
      response.end(text);
    };
    if (isForeign(request, address))
      return answer(403, "text/plain", "not available to web pages\n");
    if (request.method !== "GET") return answer(405, "text/plain", "GET only\n");
    if (request.url !== "/metrics") return answer(404, "text/plain", "not found\n");
    read().then(
      (metrics) => answer(200, expositionType, metrics),
      () => answer(503, "text/plain", "the node is closing\n"),
    );
  });
}
