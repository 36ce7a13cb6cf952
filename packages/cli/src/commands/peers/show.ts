import { CatalogEntrySection } from "@mosaik/discovery/internal";
import type { Infer, PeerId } from "@mosaik/primitives";
import { clampedDate } from "@mosaik/primitives/internal";
import { NodeSection } from "@mosaik/transport";
import { type DialAttempt, DialsSection } from "@mosaik/transport/internal";
import { formatDuration } from "mosaik/internal";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { messageOf } from "../../errors.ts";
import { inspectablePeers, inspectNodes, readKeyOf, warnOfSilence } from "../../network/inspect.ts";
import { type CliNode, type NodeSession, withNode } from "../../network/join.ts";
import { findPeer, readDisappeared } from "../../network/names.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { factLines, Printer } from "../../output/printer.ts";
import type { Line } from "../../output/text.ts";

/** The attempts of one peer to dial another, as it reports them. */
interface Dials {
  readonly by: PeerId;
  readonly attempts: readonly (Omit<DialAttempt, "at"> & { readonly at: Date })[];
}

/** Prints everything that the network knows about a peer. */
export async function showPeer(
  environment: Environment,
  digits: string,
  options: InspectFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const peer = await findPeer(environment, options, session, digits);
    const facts = await factsOf(environment, options, session, peer);
    printer.one(facts, () => linesOf(facts), peer);
  });
}

type PeerFacts = Awaited<ReturnType<typeof factsOf>>;

async function factsOf(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
  peer: PeerId,
) {
  const { node, deadline } = session;
  const entry = node.discovery.catalog.value.peers.get(peer);
  const gone = entry === undefined ? await readDisappeared(environment, options, session) : [];
  const last = gone.find((one) => one.peer === peer);
  const others = inspectablePeers(node);
  const init = {
    readKey: await readKeyOf(environment, options),
    signal: deadline,
    isNeeded: (one: PeerId) => one === peer,
  };
  const results = await inspectNodes(node, others, init, async (inspection, signal) => ({
    dials: (await inspection.read(DialsSection, { signal }))[peer] ?? [],
    entry: await inspection.read(CatalogEntrySection, { query: { peer }, signal }),
    self: inspection.peer === peer ? await inspection.read(NodeSection, { signal }) : undefined,
  }));
  warnOfSilence(environment, options, results);
  const own = results.get(peer);
  const reported = [...results].flatMap(([by, result]) =>
    result.ok ? [{ by, ...result.value }] : [],
  );
  const self = own?.ok ? own.value.self : undefined;
  return {
    peer,
    tags: [...(entry?.tags ?? last?.tags ?? [])].sort(),
    addresses: [...(entry?.addresses ?? [])],
    offers: Object.fromEntries([...(entry?.offers ?? [])].map(([kind, ids]) => [kind, [...ids]])),
    tickets: entry?.tickets.length ?? 0,
    version: entry?.version,
    signedAt: entry?.at,
    missingSince: last && clampedDate(last.at),
    /** Number of nodes that have its entry, by the result of verifying the signature again. */
    signature: tally(reported.map((one) => one.entry.signature)),
    inside: self && insideOf(self),
    refusal: own?.ok === false ? messageOf(own.error) : undefined,
    rttMs: node.connections.value.get(peer)?.rttMs,
    dials: reported.flatMap(({ by, dials }): Dials[] =>
      dials.length > 0
        ? [{ by, attempts: dials.map((one) => ({ ...one, at: clampedDate(one.at) })) }]
        : [],
    ),
  };
}

function linesOf(facts: PeerFacts): Line[] {
  const { version, signedAt } = facts;
  const rows: (readonly [string, string])[] = [
    ["name", peerLabel(facts.peer)],
    ["peer", facts.peer],
    ["tags", facts.tags.join(" ") || "-"],
    ["addresses", facts.addresses.join(" ") || "-"],
    ...Object.entries(facts.offers).map(([kind, ids]) => [kind, ids.join(" ")] as const),
    ["tickets", String(facts.tickets)],
    ["entry", version === undefined ? "-" : `${version.epoch}.${version.sequence}`],
    ["signed", signedAt?.toISOString() ?? "-"],
    [
      "signature",
      Object.entries(facts.signature)
        .map(([is, at]) => `${is} at ${at}`)
        .join(", ") || "-",
    ],
    ["rtt", formatDuration(facts.rttMs)],
    ...insideLines(facts),
    ...facts.dials.map(({ by, attempts }) => ["dialled", dialText(by, attempts)] as const),
  ];
  return factLines(rows);
}

function insideOf({
  now,
  startedAt,
  services,
  packages,
  runtime,
}: Infer<typeof NodeSection.value>) {
  const uptimeMs = now - startedAt;
  return { uptimeMs, clockAheadMs: now - Date.now(), services, packages, runtime };
}

function insideLines({ inside, refusal, missingSince }: PeerFacts): (readonly [string, string])[] {
  if (missingSince !== undefined) {
    const agoMs = Math.max(0, Date.now() - missingSince.getTime());
    return [["state", `disappeared ${formatDuration(agoMs)} ago`]];
  }
  if (refusal !== undefined) return [["inspection", `failed: ${refusal}`]];
  if (inside === undefined) return [["inspection", "not possible: it accepts no connections"]];
  const { uptimeMs, services, packages, runtime } = inside;
  return [
    ["up", formatDuration(uptimeMs)],
    ["services", services.join(" ")],
    ["runs on", runtime],
    [
      "packages",
      Object.entries(packages)
        .map((each) => each.join("@"))
        .join(" ") || "-",
    ],
  ];
}

function dialText(by: PeerId, attempts: Dials["attempts"]): string {
  const last = attempts.at(-1);
  const outcome = last?.ok ? "connected" : (last?.reason ?? "failed");
  const count = attempts.length === 1 ? "once" : `${attempts.length} times`;
  return `by ${peerLabel(by)} ${count}, last result: ${outcome}`;
}

function tally(words: readonly string[]): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const word of words) counts[word] = (counts[word] ?? 0) + 1;
  return counts;
}
