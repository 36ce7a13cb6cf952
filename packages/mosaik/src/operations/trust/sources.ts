// Whose word on the key space the tools accept. Every command, `watchNetwork` and the inspector get their reports and
// their data nodes from here, because any admitted peer can claim to have the data.

import type { Discovery, PeerEntry } from "@mosaik/discovery";
import { groupIdentity } from "@mosaik/groups/internal";
import { MosaikError, type PeerId } from "@mosaik/primitives";
import {
  dataNodesOffering,
  defaultSpace,
  keepData,
  keyspaceGroupKey,
  keyspaceMachineName,
  placementOffer,
  servedSpaces,
} from "@mosaik/store/internal";
import type { DiagnosticsClient, DiagnosticsService, InspectPeerOptions } from "@mosaik/transport";
import {
  dataNodeSections,
  filterEvent,
  filterSection,
  type Reporter,
  withoutDataOffers,
  withoutImpostors,
} from "./filter.ts";

/** The node of a tool. */
interface ToolNode {
  readonly discovery: Pick<Discovery, "catalog">;
  readonly diagnostics: DiagnosticsService;
}

/** A peer, with the tickets of its catalog entry, by which it is judged while it is not connected. */
type Source = PeerEntry | { readonly peer: PeerId };

/** True for this node, and for a peer that a client would accept as a data node. Without grants, that is every peer. */
export function isTrusted(node: ToolNode, source: Source): boolean {
  const { gate, peer } = node.diagnostics.context;
  return !gate.checksGrants || source.peer === peer || gate.allows(source, keepData);
}

/** The offers of a peer by kind, without those of a data node unless it may be one. */
export function trustedOffers(node: ToolNode, entry: PeerEntry): Record<string, string[]> {
  const offers = Object.fromEntries([...entry.offers].map(([kind, ids]) => [kind, [...ids]]));
  return isTrusted(node, entry) ? offers : withoutDataOffers(offers);
}

/** Sorts the peers that claim to be data nodes, once their tickets have been verified. */
export async function findDataNodes(
  node: ToolNode,
): Promise<{ readonly dataNodes: PeerId[]; readonly impostors: PeerId[] }> {
  const { discovery } = node;
  const { context } = node.diagnostics;
  const claims = discovery.catalog.value.offering(placementOffer.kind, placementOffer.id);
  const verdicts = await Promise.all(claims.map((entry) => context.gate.decide(entry, keepData)));
  return {
    dataNodes: dataNodesOffering(context, discovery, placementOffer),
    impostors: claims.filter((_, at) => !verdicts[at]).map(({ peer }) => peer),
  };
}

/**
 * Connects to the diagnostics of a peer. The client leaves out what concerns a key space unless both the peer and the
 * forwarder are trusted, and it closes with the first report after that has changed.
 *
 * @param entry - The peer's last catalog entry, which a forwarded connection needs.
 * @throws `NOT_ALLOWED` if an untrusted peer would forward a data node, and the errors of `diagnostics.inspect`.
 */
export async function inspectPeer(
  node: ToolNode,
  peer: PeerId,
  options: InspectPeerOptions,
  entry?: PeerEntry,
): Promise<DiagnosticsClient> {
  const { gate } = node.diagnostics.context;
  const client = await node.diagnostics.inspect(peer, options);
  if (!gate.checksGrants) return client;

  const { via = peer } = options;
  const source = (): Source => node.discovery.catalog.value.peers.get(peer) ?? entry ?? { peer };
  const route = (): Source[] => (via === peer ? [source()] : [source(), { peer: via }]);
  await Promise.all(route().map((one) => gate.decide(one, keepData)));
  const isRouteTrusted = (): boolean => route().every((one) => isTrusted(node, one));
  const wasTrusted = isRouteTrusted();
  // Without its spaces, the report of a data node would say that it is healthy and holds nothing.
  if (!wasTrusted && isTrusted(node, source()) && entry?.offers.has(placementOffer.kind)) {
    client.close();
    const message =
      'its reports would come through a node without the grant "keep:data", so use the address of a data node as the seed';
    throw new MosaikError("NOT_ALLOWED", message);
  }

  client.restrict({
    hiddenSections: wasTrusted ? [] : dataNodeSections,
    section(name, value) {
      if (isRouteTrusted() !== wasTrusted) {
        client.close();
        const message = `the node or its forwarder has ${wasTrusted ? "lost" : "just been given"} the grant "keep:data"`;
        throw new MosaikError("UNAVAILABLE", message);
      }
      return wasTrusted
        ? withoutImpostors(name, value)
        : filterSection(name, value, reporterOf(node, peer));
    },
    event: (event) => (isRouteTrusted() ? event : filterEvent(event, reporterOf(node, peer))),
  });
  return client;
}

/** The ids are hashes, so they are computed at most once for a report, however many groups it names. */
function reporterOf(node: ToolNode, peer: PeerId): Reporter {
  let ids: readonly string[] | undefined;
  return { peer, spaceGroups: () => (ids ??= spaceGroupIds(node)) };
}

/** The ids of the groups of the default space and of the spaces that real data nodes serve. */
function spaceGroupIds({ discovery, diagnostics: { context } }: ToolNode): string[] {
  const spaces = new Set([defaultSpace, ...servedSpaces(context, discovery)]);
  return [true, false].flatMap((isDurable) => {
    const key = keyspaceGroupKey(context.networkId, isDurable);
    return [...spaces].map((space) => groupIdentity({ key, name: keyspaceMachineName(space) }).id);
  });
}
