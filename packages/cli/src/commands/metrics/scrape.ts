import { sanitizeJson } from "@mosaik/primitives/internal";
import { MetricsSection } from "@mosaik/transport/internal";
import { formatMetrics, type NodeMetrics } from "mosaik/internal";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectablePeers, inspectNodes, readKeyOf, unseenOf } from "../../network/inspect.ts";
import { withNode } from "../../network/join.ts";
import { findPeer } from "../../network/names.ts";
import { notice, Printer } from "../../output/printer.ts";
import { printDashboard } from "./grafana.ts";

/** Prints the metrics of the nodes in the Prometheus text format, or a dashboard for them. */
export async function scrape(
  environment: Environment,
  peer: string | undefined,
  options: InspectFlags & { readonly generate?: "grafana" | undefined },
): Promise<void> {
  if (options.generate !== undefined) return printDashboard(environment);
  const printer = new Printer(environment, options, "value");
  await withNode(environment, options, async (session) => {
    const { node } = session;
    const peers =
      peer === undefined
        ? inspectablePeers(node)
        : [await findPeer(environment, options, session, peer)];
    const init = {
      readKey: await readKeyOf(environment, options),
      signal: session.signal,
      deadlineOfEach: () => session.deadline,
    };
    const results = await inspectNodes(node, peers.sort(), init, (inspection, signal) =>
      inspection.read(MetricsSection, { signal }),
    );
    const nodes = peers.flatMap((one) => {
      const result = results.get(one);
      return result?.ok === true ? [{ peer: one, metrics: result.value }] : [];
    });
    if (nodes.length === 0) throw refused(results.values());
    const unseen = unseenOf(results, init.readKey);
    if (unseen) notice(environment, options, unseen.text);
    if (printer.format === "json" || printer.format === "ndjson") {
      printer.one({ nodes }, () => []);
    } else environment.stdout.write(sanitizeJson(textOf(nodes)));
  });
}

function textOf(
  nodes: readonly { readonly peer: string; readonly metrics: NodeMetrics }[],
): string {
  return formatMetrics(nodes.map(({ peer, metrics }) => ({ labels: { peer }, metrics })));
}

function refused(results: Iterable<{ readonly ok: boolean; readonly error?: unknown }>): unknown {
  const [first] = results;
  return (
    first?.error ??
    new CliError("NOT_FOUND", "there are no other nodes", { hint: "mosaik peers ls" })
  );
}
