import { givenName, isTool, withoutHost } from "@mosaik/primitives/internal";
import { driftMs, noticeMs } from "../config.ts";
import type { NodeReport } from "../report.ts";
import { clockAheadMs, type ObservedNode } from "./observed-node.ts";
import { isDataNode } from "./spaces.ts";

/** A node that disappeared without leaving gracefully: it crashed, froze or was cut off. */
export interface DisappearedNode extends Omit<GoneNode, "at" | "aliveAt"> {
  /** When another node first noticed it, by the reader's clock. */
  readonly at: Date;
  /** When that node last had a sign of life from it, by that node's clock. */
  readonly aliveAt?: Date;
}

/** A {@link DisappearedNode} as the nodes report it, with times in milliseconds since 1970. */
export type GoneNode = Readonly<{ peer: string } & NonNullable<NodeReport["disappeared"]>[string]>;

/** The nodes that have disappeared from a network. */
export interface Disappearances {
  /**
   * Nodes that disappeared and have neither returned nor been replaced, in the order of their
   * disappearance.
   */
  readonly gone: readonly GoneNode[];
  /** The times at which nodes disappeared, by name, or by peer id for nodes without a name. */
  readonly departures: ReadonlyMap<string, readonly number[]>;
}

/** Finds the nodes that disappeared, from what the other nodes remember of them. */
export function findGone(nodes: readonly ObservedNode[]): Disappearances {
  const present = new Set(nodes.map(({ peer }) => peer));
  const first = new Map<string, GoneNode>();
  const remembered = nodes.flatMap((node) => {
    const aheadMs = Math.round(clockAheadMs(node) ?? 0);
    return Object.entries(node.disappeared ?? {}).map(
      ([peer, one]) => [peer, { ...one, at: one.at - aheadMs }] as const,
    );
  });
  // The records of untrusted peers have lost the offers of data nodes, and must not replace or dismiss the full records.
  const dataNodes = new Set(remembered.flatMap(([peer, one]) => (isDataNode(one) ? [peer] : [])));
  const reports = remembered.filter(([peer, one]) => isDataNode(one) || !dataNodes.has(peer));
  const dismissed = new Set(reports.flatMap(([peer, one]) => (one.dismissed ? [peer] : [])));
  for (const [peer, one] of reports) {
    if (present.has(peer) || dismissed.has(peer) || isTool(one.tags)) continue;
    if (one.at < (first.get(peer)?.at ?? Number.POSITIVE_INFINITY))
      first.set(peer, { peer, ...one });
  }
  const all = [...first.values()].sort((a, b) => a.at - b.at);
  // A named node counts once, even if it was restarted several times with new keys.
  const keyOf = (one: GoneNode): string => givenName(one.tags) ?? one.peer;
  const distinct = new Map(all.map((one) => [keyOf(one), one]));
  const departures = new Map<string, number[]>();
  for (const one of all) {
    departures.set(keyOf(one), [...(departures.get(keyOf(one)) ?? []), one.at]);
  }
  const others = nodes.filter(({ tags }) => !isTool(tags));
  const aliveAt = lastSignsOfLife(nodes);
  const gone = [...distinct.values()].filter((one) => {
    // The replacement may have started before the disappearance was noticed.
    const failedAfter = Math.max(one.at - noticeMs, aliveAt.get(one.peer) ?? 0);
    const place = others.findIndex((node) => replaces(node, one, failedAfter));
    if (place >= 0) others.splice(place, 1);
    return place < 0;
  });
  return { gone, departures };
}

/** The last time at which any node knew each disappeared peer to be alive, by the reader's clock. */
function lastSignsOfLife(nodes: readonly ObservedNode[]): ReadonlyMap<string, number> {
  const times = new Map<string, number>();
  for (const { disappeared = {}, node, readAt } of nodes) {
    const aheadMs = clockAheadMs({ node, readAt }) ?? 0;
    for (const [peer, { aliveAt }] of Object.entries(disappeared)) {
      // A time in the future was read from a clock that has been set since.
      if (aliveAt === undefined || aliveAt > (node?.now ?? aliveAt) + driftMs) continue;
      times.set(peer, Math.max(times.get(peer) ?? 0, aliveAt - aheadMs));
    }
  }
  return times;
}

/**
 * True if a node has the name of the node that disappeared. If that had no given name, a replacement has the same tags and
 * started after `failedAfter`: a node that ran beside it is a sibling, and the network is still one node short.
 */
function replaces(
  { tags, node, readAt }: ObservedNode,
  gone: GoneNode,
  failedAfter: number,
): boolean {
  const name = givenName(gone.tags);
  if (name !== undefined) return tags.includes(`name=${name}`);
  if (node === undefined || readAt === undefined) return false;
  const startedAt = readAt.getTime() - (node.now - node.startedAt);
  const kindOf = (all: readonly string[]): string => all.map(withoutHost).sort().join();
  return startedAt > failedAfter && kindOf(tags) === kindOf(gone.tags);
}
