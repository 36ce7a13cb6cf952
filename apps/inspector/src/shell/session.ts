import { type Discovery, discovery, type PeerEntry } from "@mosaik/discovery";
import { composeNode, diagnostics, type NodeHandle, parseInvite } from "@mosaik/transport";
import {
  type DiagnosticsClient,
  type DiagnosticsService,
  DialsSection,
} from "@mosaik/transport/advanced";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import type { Entry } from "../model/fact.ts";
import { inspectorTag } from "../model/identity.ts";
import type { FactQueue } from "./fact-queue.ts";
import { followCatalog } from "./follow-catalog.ts";
import { Inspections } from "./inspections.ts";
import { mixedContent, type Progress, troubleOf } from "./steps.ts";

type Joined = NodeHandle & {
  readonly discovery: Discovery;
  readonly diagnostics: DiagnosticsService;
};

/** A joined network. */
export interface Session {
  readonly network: string;
  /** The diagnostics client of a peer, if its inspection is open. */
  inspectionOf(peer: string): DiagnosticsClient | undefined;
  /** Leaves the network. Idempotent. */
  close(): Promise<void>;
}

/**
 * Joins a network as an observer, records what it sees and reports its progress. Seeds that do not
 * answer are retried until the session is closed.
 *
 * @throws `INVALID_CONFIG`.
 */
export async function openSession(
  text: string,
  facts: FactQueue,
  report: (progress: Progress) => void,
): Promise<Session> {
  const step = (number: number): void => report({ step: number, trouble: undefined, final: false });
  step(0);
  const invite = parseInvite(text);
  if (isRefusedHere(invite.seeds)) {
    report({ step: 2, trouble: mixedContent, final: true });
    throw new Error(mixedContent);
  }
  step(1);
  const node = await composeNode({
    network: invite.network,
    seeds: [text.trim()],
    tags: [inspectorTag],
    ...invite.visitor,
    transport: libp2pTransport(),
    services: { discovery: discovery(), diagnostics: diagnostics() },
  });
  facts.push({ kind: "began", network: invite.network, me: node.peer });
  const inspections = new Inspections(node.diagnostics, facts);
  follow(node, facts, inspections, report);
  return {
    network: invite.network,
    inspectionOf: (peer) => inspections.of(peer),
    async close() {
      inspections.close();
      await node.close();
    },
  };
}

/** Follows the catalog and connections of this page's node. */
function follow(
  node: Joined,
  facts: FactQueue,
  inspections: Inspections,
  report: (progress: Progress) => void,
): void {
  let isIn = false;
  const enter = (peer: PeerEntry): void =>
    facts.push({ kind: "entry", peer: peer.peer, entry: entryOf(peer) });
  const review = (): void => {
    const { peers, me } = node.discovery.catalog.value;
    inspections.follow([...peers.keys(), me.peer]);
    if (peers.size > 0) isIn = true;
    if (isIn) report({ step: 5, trouble: undefined, final: false });
    else if (node.connections.value.size > 0) report({ step: 4, trouble: undefined, final: false });
  };
  const reach = (): void => {
    facts.push({ kind: "reach", connections: node.connections.value.size });
    review();
  };
  report({ step: 2, trouble: undefined, final: false });
  void followCatalog(node, facts, enter);
  void followDials(node, (progress) => {
    if (!isIn && node.connections.value.size === 0) report(progress);
  });
  node.connections.subscribe(reach);
  node.discovery.catalog.subscribe(review);
  reach();
}

/** Reports why the latest attempt to connect failed. */
async function followDials(node: Joined, report: (progress: Progress) => void): Promise<void> {
  const own = await node.diagnostics.inspect(node.peer).catch(() => undefined);
  if (own === undefined) return; // the node was closed before
  try {
    for await (const dials of own.follow(DialsSection, { everyMs: 250 })) {
      const attempts = Object.values(dials).flat();
      const newest = attempts.reduce(
        (best, attempt) => (best === undefined || attempt.at >= best.at ? attempt : best),
        attempts[0],
      );
      if (newest !== undefined && !newest.ok) report(troubleOf(newest));
    }
  } catch {
    // the node was closed
  }
}

function entryOf({ tags, addresses, offers, at }: PeerEntry): Entry {
  return {
    tags: [...tags],
    addresses: [...addresses],
    offers: Object.fromEntries([...offers].map(([kind, ids]) => [kind, [...ids]])),
    signedAt: at,
  };
}

/** True if the browser would refuse all seeds, since the page was loaded over https. */
function isRefusedHere(seeds: readonly string[]): boolean {
  if (location.protocol !== "https:") return false;
  const isLocal = /^\/(ip4\/127\.|ip6\/::1\/|dns[46]?\/localhost\/)/;
  return seeds.every((seed) => !/\/(wss|tls\/ws)\b/.test(seed) && !isLocal.test(seed));
}
