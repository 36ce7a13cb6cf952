import type { DataNodeReport } from "@mosaik/store";

/**
 * The reports of the data nodes among some nodes, starting with the report to rely on. Data nodes that serve requests
 * come first, among them the leader, and then those with the newest data.
 */
export function dataNodesOf<Peer extends string>(
  nodes: readonly { readonly peer: Peer; readonly dataNode?: DataNodeReport | undefined }[],
): (DataNodeReport & { readonly peer: Peer })[] {
  return nodes
    .flatMap(({ peer, dataNode }) => (dataNode === undefined ? [] : [{ ...dataNode, peer }]))
    .sort((a, b) => rank(b) - rank(a) || b.version - a.version);
}

function rank({ problem, role }: DataNodeReport): number {
  return (problem === undefined ? 2 : 0) + (role === "leader" ? 1 : 0);
}
