import type { DataNodeReport } from "@mosaik/store/internal";

/**
 * The reports of the data nodes among some nodes, one for each space that each serves. The first report of a space is
 * the one to rely on: data nodes that serve requests come first, among them the leader, and then those with the newest data.
 */
export function dataNodesOf<Peer extends string>(
  nodes: readonly {
    readonly peer: Peer;
    readonly dataNode?: readonly DataNodeReport[] | undefined;
  }[],
): (DataNodeReport & { readonly peer: Peer })[] {
  return nodes
    .flatMap(({ peer, dataNode = [] }) => dataNode.map((report) => ({ ...report, peer })))
    .sort((a, b) => rank(b) - rank(a) || b.version - a.version);
}

function rank({ problem, role }: DataNodeReport): number {
  return (problem === undefined ? 2 : 0) + (role === "leader" ? 1 : 0);
}
