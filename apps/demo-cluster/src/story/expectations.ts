import type { ClusterView, LinkView, NodeView } from "../cluster-view.ts";
import { flows } from "../contract.ts";

// Expectations of the cluster. Each function lists what is missing; if the list is empty, it holds.

/** Missing peers and departed ones in the catalogs of the present nodes. */
export function missingPeers(view: ClusterView, expected: ReadonlySet<string>): string[] {
  const seen = new Set(view.present.map((node) => node.peer));
  const missing = [...expected].filter((peer) => !seen.has(peer));
  const complaints = missing.map((peer) => `the dashboard does not know ${peer.slice(0, 8)}`);
  for (const node of view.present) {
    if (!expected.has(node.peer)) {
      complaints.push(`the dashboard still knows ${node.name}`);
      continue;
    }
    const status = node.status;
    if (status === undefined) {
      // Commands and inspectors have no role, and send no status.
      if (node.role !== undefined) complaints.push(`${node.name} has said nothing yet`);
    } else {
      const known = new Set([...status.peers, node.peer]);
      const lacking = [...expected].filter((peer) => !known.has(peer)).length;
      const surplus = [...known].filter((peer) => !expected.has(peer)).length;
      if (lacking > 0) complaints.push(`${node.name} does not know ${lacking} of the others`);
      if (surplus > 0) complaints.push(`${node.name} still lists ${surplus} departed`);
    }
  }
  return complaints;
}

/** The expected subscriptions, which follow from the roles of the nodes. */
export function expectedLinks(
  nodes: readonly NodeView[],
): { readonly stream: string; readonly from: NodeView; readonly to: NodeView }[] {
  return flows.flatMap(({ stream, from, to }) => {
    const has = (node: NodeView, roles: readonly string[]): boolean =>
      node.role !== undefined && roles.includes(node.role);
    const producers = nodes.filter((node) => has(node, from));
    const consumers = nodes.filter((node) => has(node, to));
    return producers.flatMap((producer) =>
      consumers.map((consumer) => ({ stream, from: producer, to: consumer })),
    );
  });
}

/** A selection of subscriptions, and the number of items that each must have carried. */
export interface LinkQuestion {
  /** Default: all. */
  readonly where?: (link: { readonly from: NodeView; readonly to: NodeView }) => boolean;
  /** Number of items that must have arrived. Default: 0, the subscription is enough. */
  readonly itemsMin?: number;
}

/** Expected subscriptions that are not up or have not carried enough items. */
export function missingLinks(view: ClusterView, question: LinkQuestion = {}): string[] {
  const { where = () => true, itemsMin = 0 } = question;
  const links = new Map(view.links.map((link) => [keyOf(link), link]));
  return expectedLinks(view.present)
    .filter(where)
    .flatMap(({ stream, from, to }) => {
      const link = links.get(keyOf({ stream, from: from.peer, to: to.peer }));
      const what = `${stream} from ${from.name} to ${to.name}`;
      if (link === undefined) return [`no ${what}`];
      return link.items < itemsMin ? [`only ${link.items} items of ${what}`] : [];
    });
}

/** The nodes that still have a peer in their catalog. */
export function stillKnowing(view: ClusterView, peer: string): string[] {
  const here = view.nodes.get(peer)?.departed === undefined ? ["the dashboard"] : [];
  const knowing = view.present.filter(
    (node) => node.peer !== peer && node.status?.peers.includes(peer),
  );
  return [...here, ...knowing.map((node) => node.name)];
}

/** A key that identifies a subscription. */
export function keyOf(link: Pick<LinkView, "stream" | "from" | "to">): string {
  return `${link.stream} ${link.from} ${link.to}`;
}
