import type { PeerId } from "@mosaik/primitives";
import { isNameTag, sanitizeText } from "@mosaik/primitives/internal";
import { ConnectionsSection, NodeSection } from "@mosaik/transport";
import { formatAddress } from "@mosaik/transport/internal";
import { formatDuration } from "mosaik/internal";
import { explainDisconnect, type NodeReport, readReport } from "mosaik/operations";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { inspectNodes, inspectToRead, readKeyOf, warnOfSilence } from "../../network/inspect.ts";
import { withNode } from "../../network/join.ts";
import { chooseStream, findPeer } from "../../network/names.ts";
import { completeAdvice } from "../../output/advice.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { type Column, Printer } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";

const intervalMs = 200;

/** Sends small requests to a peer and prints their round-trip times. */
export async function pingPeer(
  environment: Environment,
  digits: string,
  options: InspectFlags & { readonly count?: number | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const { node, deadline } = session;
    const peer = await findPeer(environment, options, session, digits);
    await using inspection = await inspectToRead(environment, options, session, peer);
    const times: number[] = [];
    for (let count = options.count ?? 5; count > 0; count--) {
      const from = performance.now();
      await inspection.read(NodeSection, { signal: deadline });
      times.push(performance.now() - from);
      if (count > 1) await pause(intervalMs, deadline);
    }
    const address = node.connections.value.get(peer)?.address ?? "";
    const facts = { peer, address, count: times.length, ...spread(times) };
    const { minMs, meanMs, maxMs } = facts;
    const figures = `${formatDuration(minMs)} / ${formatDuration(meanMs)} / ${formatDuration(maxMs)}`;
    printer.one(facts, () => [
      [{ text: `${peerLabel(peer)} at ${formatAddress(address)}: ${times.length} answers` }],
      [{ text: `min / mean / max: ${figures}` }],
    ]);
  });
}

function spread(times: readonly number[]) {
  const meanMs = times.reduce((sum, each) => sum + each, 0) / times.length;
  return { minMs: Math.min(...times), meanMs, maxMs: Math.max(...times) };
}

type CauseRow = {
  readonly [name: string]: unknown;
  readonly kind: string;
  readonly certainty: string;
  readonly text: string;
  readonly remedy: string;
};

const causeColumns: readonly Column<CauseRow>[] = [
  { title: "CAUSE", of: ({ kind }) => kind },
  { title: "CERTAINTY", importance: 3, of: ({ certainty }) => certainty },
  { title: "EXPLANATION", holds: "prose", of: ({ text }) => text },
  { title: "WHAT TO DO", holds: "prose", of: ({ remedy }) => remedy },
];

/** Explains why two peers are not connected, or why one does not receive a stream of the other. */
export async function why(
  environment: Environment,
  one: string,
  other: string,
  options: InspectFlags & { readonly stream?: string | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const { node, deadline } = session;
    const find = (text: string) => findPeer(environment, options, session, text);
    const peers = [await find(one), await find(other)] as const;
    const init = { readKey: await readKeyOf(environment, options), signal: deadline };
    const results = await inspectNodes(node, peers, init, (inspection) =>
      readReport(inspection, { signal: deadline }),
    );
    const reportOf = (peer: PeerId): NodeReport => {
      const result = results.get(peer);
      return result?.ok === true ? result.value : { peer };
    };
    const offered = [...node.discovery.catalog.value.peers.values()].flatMap(({ offers }) => [
      ...(offers.get("stream.producer") ?? []),
      ...(offers.get("stream.consumer") ?? []),
    ]);
    const stream = options.stream === undefined ? undefined : chooseStream(offered, options.stream);
    const causes = explainDisconnect(reportOf(peers[0]), reportOf(peers[1]), { stream });
    printer.list(
      "causes",
      causes.map(
        (cause): CauseRow => ({ ...cause, remedy: completeAdvice(environment, cause.remedy) }),
      ),
      causeColumns,
    );
  });
}

interface Vertex {
  readonly peer: string;
  readonly tags: readonly string[];
}

/** A connection between two peers, in either direction. */
interface Edge {
  readonly peers: readonly [string, string];
  readonly path: string;
}

/** Prints the connections that nodes report as a graph. */
export async function printGraph(
  environment: Environment,
  options: InspectFlags & { readonly as: "dot" | "mermaid" },
): Promise<void> {
  const printer = new Printer(environment, options, "value");
  await withNode(environment, options, async ({ node, deadline }) => {
    const { peers } = node.discovery.catalog.value;
    const init = {
      readKey: await readKeyOf(environment, options),
      signal: deadline,
      isNeeded: () => false,
    };
    const results = await inspectNodes(node, peers.keys(), init, (inspection, signal) =>
      inspection.read(ConnectionsSection, { signal }),
    );
    warnOfSilence(environment, options, results);
    const vertices = [...peers.values()].map(({ peer, tags }) => ({
      peer,
      tags: [...tags].sort(),
    }));
    const edges = new Map<string, Edge>();
    for (const [one, result] of results) {
      for (const [other, { path }] of Object.entries(result.ok ? result.value : {})) {
        const pair: [string, string] = one < other ? [one, other] : [other, one];
        if (peers.has(other as typeof one)) edges.set(pair.join(" "), { peers: pair, path });
      }
    }
    const sorted = [...edges].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, edge]) => edge);
    vertices.sort((a, b) => (a.peer < b.peer ? -1 : 1));
    const text = options.as === "dot" ? dot(vertices, sorted) : mermaid(vertices, sorted);
    printer.whole({ nodes: vertices, edges: sorted }, text);
  });
}

function dot(vertices: readonly Vertex[], edges: readonly Edge[]): string {
  const nodes = vertices.map(
    ({ peer, tags }) => `  ${quoted(name(peer))} [label=${label(peer, tags)}];`,
  );
  const lines = edges.map(({ peers: [one, other], path }) => {
    const style = path === "relay" ? " [style=dashed]" : "";
    return `  ${quoted(name(one))} -- ${quoted(name(other))}${style};`;
  });
  return ["graph mosaik {", ...nodes, ...lines, "}"].join("\n");
}

function mermaid(vertices: readonly Vertex[], edges: readonly Edge[]): string {
  const nodes = vertices.map(({ peer, tags }) => `  ${name(peer)}[${label(peer, tags)}]`);
  const lines = edges.map(({ peers: [one, other], path }) => {
    return `  ${name(one)} ${path === "relay" ? "-.-" : "---"} ${name(other)}`;
  });
  return ["flowchart LR", ...nodes, ...lines].join("\n");
}

function name(peer: string): string {
  return peer.slice(0, 8);
}

/** The label of a node. Tags are chosen by peers and must not end the quotes. */
function label(peer: string, tags: readonly string[]): string {
  const others = tags.filter((tag) => !isNameTag(tag));
  return quoted([peerLabel(peer), ...others].join(" "));
}

function quoted(text: string): string {
  return `"${sanitizeText(text).replaceAll(/["\\<>&]/g, "'")}"`;
}
