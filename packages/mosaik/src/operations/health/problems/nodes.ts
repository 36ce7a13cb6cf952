import { ClockDiffers, medianOf, NodeDuplicated } from "@mosaik/discovery/internal";
import { GroupAlarmRaised } from "@mosaik/groups/internal";
import { givenName, quoteForShell } from "@mosaik/primitives/internal";
import { PeerUnreachable } from "@mosaik/transport/internal";
import { driftMs, noticeMs } from "../../config.ts";
import type { GoneNode } from "../../snapshot/disappeared.ts";
import { isPlaced } from "../../snapshot/groups.ts";
import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import {
  clockAheadMs,
  isBeforeStart,
  lacksDiagnostics,
  type ObservedNode,
} from "../../snapshot/observed-node.ts";
import { spacesOffered } from "../../snapshot/spaces.ts";
import { programNameFrom } from "../../snapshot/tags.ts";
import { countOf, durationOf, formatMargin, listOf } from "../format.ts";
import { type FoundProblem, found, symptom } from "../problem.ts";
import { crashLoops, latestLoop } from "./crash-loops.ts";

/** How long it may take to replace a connection, and for a node to answer, in milliseconds. */
const reconnectMs = 1_000;
const answerMs = 5_000;

/** Nodes that disappear within this many milliseconds are assumed to share a cause. */
const togetherMs = 10_000;

const minuteMs = 60_000;

type Peers = ReadonlySet<string>;

/**
 * Reports that the reader cannot reach any node that it knows. It cannot tell whether the nodes are
 * down or it is cut off itself, so it blames none of them, even if there is only one.
 */
export function lostReader({ nodes, gone }: NetworkSnapshot): FoundProblem | undefined {
  const lost = nodes.filter(({ access }) => access === "silent").length + gone.length;
  if (lost === 0 || lost < nodes.length + gone.length) return undefined;
  return found({
    kind: "network.out-of-reach",
    subject: { kind: "node", id: "" },
    graceMs: reconnectMs,
    isOutage: true,
    evidence: `no answer from ${countOf(lost, "node")}: either this machine is cut off, or every node is down`,
    remedy: "check the network of this machine, then check that the nodes are running",
    since: gone.length === 0 ? undefined : Math.min(...gone.map(({ at }) => at)),
  });
}

/** Faults of nodes that explain problems of their groups and streams. */
export function nodeFaults(snapshot: NetworkSnapshot): FoundProblem[] {
  return [
    ...duplicates(snapshot),
    ...clocks(snapshot),
    ...starved(snapshot),
    ...flapping(snapshot),
    ...crashLoops(snapshot, snapshot.lostRuns.filter(isAnonymous)),
    ...versions(snapshot),
    ...forged(snapshot),
  ];
}

/** Finds starved members. They say so in the catalog too, because they may be too slow to be inspected. */
function starved(snapshot: NetworkSnapshot): FoundProblem[] {
  return snapshot.nodes.filter(isStarved).map(({ peer }) =>
    found({
      kind: "node.starved",
      about: peer,
      explains: [symptom(GroupAlarmRaised, {}, peer)],
      subject: { kind: "node", id: peer },
      names: { NODE: snapshot.nameOf(peer) },
      evidence: "its event loop keeps standing still, and not for writes to its log",
      remedy: "check its CPU limit, and look for swapping and for code that blocks the event loop",
      causedBy: [peer],
    }),
  );
}

function isStarved({ offers, groups = {} }: Pick<ObservedNode, "offers" | "groups">): boolean {
  const alarms = Object.values(groups).flatMap((one) =>
    one.state === "running" ? one.alarms : [],
  );
  return "group.starved" in offers || alarms.some(({ kind }) => kind === "starved");
}

/** Finds nodes that are missing or unreachable, except those already blamed for another problem. */
export function nodesAway(snapshot: NetworkSnapshot, blamed: Peers): FoundProblem[] {
  const gone = snapshot.gone.filter(({ peer }) => !blamed.has(peer));
  const known = new Set([...blamed, ...gone.map(({ peer }) => peer)]);
  const clients = undialledClients(snapshot, known);
  for (const peer of clients) known.add(peer);
  const silent = silentNodes(snapshot, known);
  for (const { peer } of silent) known.add(peer);
  const missing = new Set(snapshot.groups.flatMap((group) => group.missing));
  const absent = [...missing].filter((peer) => !known.has(peer));
  for (const peer of absent) known.add(peer);
  return [
    ...together(gone.filter((one) => !isAnonymous(one))).map((some) => disappeared(snapshot, some)),
    ...anonymousGone(snapshot, gone.filter(isAnonymous)),
    ...unanswering(snapshot, silent),
    ...absent.map((peer) => absentVoter(snapshot, peer)),
    ...dark(snapshot, known),
    ...withoutDiagnostics(snapshot),
    ...withoutAddress(snapshot, clients),
    ...unread(snapshot),
    ...unreachable(snapshot, known),
  ];
}

/** The end of the remedy for nodes that have disappeared, which may have been stopped on purpose. */
export const stopAdvice =
  "a program that is stopped with Ctrl-C needs `closeOnSignals: true` to leave gracefully";

/** True for a node that had no given name and was in no group. It may be a worker, or a script that was meant to end. */
function isAnonymous({ tags, offers }: GoneNode | ObservedNode): boolean {
  return givenName(tags) === undefined && !("group.member" in offers);
}

/**
 * The names of nodes for a title or a remedy, which are labels of alerts. An anonymous node gets a new name with each
 * start, so that each crash would notify anew. It therefore goes by the name of its program.
 */
function lastingNames(
  { nameOf }: NetworkSnapshot,
  nodes: readonly (GoneNode | ObservedNode)[],
): string[] {
  const names = nodes.map((node) =>
    isAnonymous(node) ? programNameFrom(node) : nameOf(node.peer),
  );
  return [...new Set(names)].sort();
}

/** Reports all anonymous nodes that disappeared as one problem, so that scripts do not bury the other problems. */
function anonymousGone(snapshot: NetworkSnapshot, gone: readonly GoneNode[]): FoundProblem[] {
  const [first] = gone;
  if (first === undefined) return [];
  const peers = gone.map(({ peer }) => peer);
  return [
    found({
      kind: "node.disappeared",
      about: first.peer,
      subject: { kind: "node", id: first.peer },
      names: { NODE: listOf(lastingNames(snapshot, gone)) },
      evidence: `${listOf(peers.map(snapshot.nameOf).sort())} crashed, froze, lost the connection or exited without node.close()`,
      remedy: `start again what should be running, and let scripts call node.close() before they exit; ${stopAdvice}`,
      since: Math.min(first.at, snapshot.at),
      causedBy: peers,
    }),
  ];
}

/**
 * Groups nodes that disappeared at about the same time. The input is in the order of disappearance.
 */
function together(gone: readonly GoneNode[]): (readonly GoneNode[])[] {
  const parts: GoneNode[][] = [];
  for (const one of gone) {
    const last = parts.at(-1);
    if (last?.[0] !== undefined && one.at - last[0].at < togetherMs) last.push(one);
    else parts.push([one]);
  }
  return parts;
}

function disappeared(snapshot: NetworkSnapshot, gone: readonly GoneNode[]): FoundProblem {
  const peers = gone.map(({ peer }) => peer);
  const [first = "", ...others] = peers;
  const names = listOf(peers.map(snapshot.nameOf).sort());
  const effects = snapshot.groups.flatMap((group) =>
    Object.values(group.best.members).some(({ peer }) => peers.includes(peer))
      ? [`${group.name}: ${formatMargin(group)}`]
      : [],
  );
  const starving = gone
    .filter(isStarved)
    .map(({ peer }) => `the process of ${snapshot.nameOf(peer)} was starved`);
  const isOne = others.length === 0;
  const cause = isOne
    ? "it did not leave gracefully: it crashed, froze or was cut off"
    : `${peers.length} nodes disappeared at about the same time, perhaps because their machine or network failed`;
  return found({
    kind: "node.disappeared",
    about: first,
    subject: { kind: "node", id: first },
    names: { NODE: names },
    evidence: [cause, ...starving, ...effects].join("; "),
    remedy: isOne
      ? `start ${names} again, or check its connection; ${stopAdvice}`
      : `check their machine and its network, then start them again; ${stopAdvice}`,
    since: Math.min(gone[0]?.at ?? snapshot.at, snapshot.at),
    causedBy: peers,
  });
}

/** Finds nodes that do not answer the reader and that no other node reports a connection to. */
function silentNodes({ nodes }: NetworkSnapshot, known: Peers): readonly ObservedNode[] {
  const silent = nodes.filter(({ peer, access }) => access === "silent" && !known.has(peer));
  if (silent.length === 0) return [];
  const reports = nodes.flatMap(({ access, connections }) =>
    access === "open" && connections !== undefined ? [connections] : [],
  );
  const connected = new Set(reports.flatMap((connections) => Object.keys(connections)));
  return reports.length === 0 ? [] : silent.filter(({ peer }) => !connected.has(peer));
}

function unanswering(snapshot: NetworkSnapshot, silent: readonly ObservedNode[]): FoundProblem[] {
  const [first] = silent;
  if (first === undefined) return [];
  const names = lastingNames(snapshot, silent);
  const runs = listOf(silent.map(({ peer }) => snapshot.nameOf(peer)).sort());
  const isOne = silent.length === 1;
  return [
    found({
      kind: "node.silent",
      about: first.peer,
      graceMs: reconnectMs,
      isOutage: true,
      subject: { kind: "node", id: first.peer },
      names: { NODE: listOf(names) },
      count: names.length,
      evidence: `no other node is connected to ${runs}: ${isOne ? "it" : "they"} crashed, froze or ${isOne ? "was" : "were"} cut off`,
      remedy: `start ${listOf(names)} again, or check the connection`,
      causedBy: silent.map(({ peer }) => peer),
    }),
  ];
}

/**
 * The problem of a voter that is missing from its group, whether or not it is still in the catalog.
 */
function absentVoter(snapshot: NetworkSnapshot, peer: string): FoundProblem {
  const its = snapshot.groups.filter(({ missing }) => missing.includes(peer));
  const margins = its.map((group) => {
    const { name, present, voters } = group;
    return `${name} has ${present} of ${voters} voters: ${formatMargin(group)}`;
  });
  const isReplaced = its.some(({ members }) =>
    members.some((one) => one.peer === peer && one.isReplaced),
  );
  const remedy = isReplaced
    ? "wait until its replacement has caught up and takes over its vote"
    : "start it again, or check its connection to the leader";
  return found({
    kind: "group.voter-missing",
    about: peer,
    subject: { kind: "node", id: peer },
    names: { NODE: snapshot.nameOf(peer), GROUP: listOf(its.map(({ name }) => name)) },
    evidence: margins.join("; "),
    remedy: its.some(isPlaced)
      ? `${remedy}; if it is gone for good, this replaces it at once: mosaik data drain ${quoteForShell(peer.slice(0, 8))}`
      : remedy,
    causedBy: [peer],
    graceMs: reconnectMs,
    isOutage: true,
  });
}

/** Finds nodes that cannot be inspected, except those that are known to be missing. */
function dark({ nodes, groups, nameOf }: NetworkSnapshot, known: Peers): FoundProblem[] {
  return (["refused", "silent"] as const).flatMap((kind) => {
    const failed = nodes.filter(
      (node) => node.access === kind && !known.has(node.peer) && !lacksDiagnostics(node),
    );
    const [first] = failed;
    if (first === undefined) return [];
    const { failure = "no answer" } = first;
    const isRefused = kind === "refused";
    // Without the report of a member, the margin of its group is a guess.
    const silentMs = failed.some((node) => isMember(node, groups)) ? 0 : noticeMs;
    return [
      found({
        kind: "access.failed",
        about: kind,
        subject: { kind: "node", id: first.peer },
        names: { "N of N nodes": `${failed.length} of ${countOf(nodes.length, "node")}` },
        evidence: `${listOf(failed.map(({ peer }) => nameOf(peer)))}: ${failure}`,
        remedy: isRefused
          ? "pass the nodes' read key, or give nodes on this machine that have no proxy `diagnostics: { loopback: true }` (--trust-loopback); until then, their problems cannot be detected"
          : "other nodes are connected to them, so look for a starved or frozen process there, or for overload or a bad connection here",
        causedBy: failed.map(({ peer }) => peer),
        graceMs: isRefused ? answerMs : silentMs,
      }),
    ];
  });
}

/** Finds nodes that were composed without `diagnostics()`. Their groups may have stopped unseen, so this is no notice. */
function withoutDiagnostics({ nodes, nameOf }: NetworkSnapshot): FoundProblem[] {
  const peers = nodes.filter(lacksDiagnostics).map(({ peer }) => peer);
  const [first] = peers;
  if (first === undefined) return [];
  return [
    found({
      kind: "access.no-diagnostics",
      subject: { kind: "node", id: first },
      names: { "N of N nodes": `${peers.length} of ${countOf(nodes.length, "node")}` },
      count: peers.length,
      evidence: `the streams, groups and problems of ${listOf(peers.map(nameOf))} are unknown`,
      remedy:
        "add diagnostics() to the services that composeNode() is given there, unless the node is just shutting down",
      causedBy: peers,
      // A node that closes stops serving its diagnostics before it leaves.
      graceMs: answerMs,
    }),
  ];
}

/** True for a data node, and for a member of any other group. */
function isMember(node: ObservedNode, groups: NetworkSnapshot["groups"]): boolean {
  return (
    spacesOffered(node).length > 0 ||
    groups.some(({ members }) => members.some(({ peer }) => peer === node.peer))
  );
}

/** Finds the clients that the reader cannot read because they only dial, which is no fault. */
function undialledClients({ nodes, groups }: NetworkSnapshot, known: Peers): string[] {
  return nodes
    .filter(
      ({ peer, access, hasNoAddress }) => access === "silent" && hasNoAddress && !known.has(peer),
    )
    .filter((node) => !isMember(node, groups))
    .map(({ peer }) => peer);
}

function withoutAddress({ nameOf }: NetworkSnapshot, peers: readonly string[]): FoundProblem[] {
  if (peers.length === 0) return [];
  return [
    found({
      kind: "access.no-address",
      subject: { kind: "node", id: "" },
      evidence: `the problems of ${listOf(peers.map(nameOf).sort())} are unknown`,
      remedy: "let them listen or use a relay if you want to monitor them",
    }),
  ];
}

/** Finds the nodes of a large network that the reader has not come to. */
function unread({ nodes }: NetworkSnapshot): FoundProblem[] {
  const { length } = nodes.filter(({ access }) => access === "queued");
  if (length === 0) return [];
  return [
    found({
      kind: "access.queued",
      subject: { kind: "node", id: "" },
      names: { "N of N nodes": `${length} of ${countOf(nodes.length, "node")}` },
      count: length,
      evidence: "the nodes of a large network are read in turn, so their problems are unknown",
      remedy: "allow more time, for example with --timeout",
      graceMs: noticeMs,
    }),
  ];
}

/** Finds running nodes that other nodes cannot dial. */
function unreachable(snapshot: NetworkSnapshot, known: Peers): FoundProblem[] {
  const running = snapshot.nodes.filter(
    ({ peer, access }) => access === "open" && !known.has(peer),
  );
  const failures = failedDials(snapshot, new Map(running.map((node) => [node.peer, node])));
  return [...failures].flatMap(([peer, failed]) => {
    const [first] = failed;
    if (first === undefined) return [];
    const { address, reason } = first.tried;
    return [
      found({
        kind: "node.dials-failing",
        about: peer,
        explains: [symptom(PeerUnreachable, { peer })],
        subject: { kind: "node", id: peer },
        names: {
          NODE: listOf(failed.map(({ by }) => snapshot.nameOf(by))),
          PEER: snapshot.nameOf(peer),
        },
        evidence: `${address}: ${reason}`,
        remedy: /\/(127\.[\d.]+|::1)\//.test(address)
          ? "it announces a loopback address: listen on 0.0.0.0, or set --announce"
          : "check that no firewall or NAT blocks it: open its port and set --announce, or run a relay that both can reach",
        graceMs: noticeMs,
      }),
    ];
  });
}

interface ReportedDial {
  readonly by: string;
  readonly tried: { readonly address: string; readonly reason: string };
}

/** Returns the latest failed dials that no connection has followed, by the dialled node. */
function failedDials(
  { nodes }: NetworkSnapshot,
  targets: ReadonlyMap<string, ObservedNode>,
): Map<string, ReportedDial[]> {
  const failures = new Map<string, ReportedDial[]>();
  for (const dialler of nodes) {
    const { peer: by, dials = {}, node, connections } = dialler;
    if (node === undefined) continue;
    for (const [peer, dialed] of Object.entries(dials)) {
      const target = targets.get(peer);
      const last = dialed.at(-1);
      const [tried] = last?.tried ?? [];
      if (target === undefined || last === undefined || tried === undefined) continue;
      const isConnected =
        connections?.[peer] !== undefined || target.connections?.[by] !== undefined;
      if (last.ok || isConnected || last.at <= node.now - minuteMs) continue;
      if (isBeforeStart(last.at, dialler, target)) continue;
      failures.set(peer, [...(failures.get(peer) ?? []), { by, tried }]);
    }
  }
  return failures;
}

/**
 * Finds two nodes that run with the same key. The reader may reach either of them, so both report
 * it.
 */
function duplicates({ nodes, nameOf }: NetworkSnapshot): FoundProblem[] {
  return nodes.flatMap(({ peer, node, catalog }) => {
    if (catalog?.duplicate === undefined) return [];
    const [one, other] = [node?.addresses ?? [], catalog.duplicate].map((all) => all.join(", "));
    const places = other === "" ? `one at ${one}` : `one at ${one}, the other at ${other}`;
    return [
      found({
        kind: "node.duplicate",
        about: peer,
        explains: [symptom(NodeDuplicated, {}, peer)],
        subject: { kind: "node", id: peer },
        names: { NODE: nameOf(peer) },
        evidence: `${places}: this can cause data loss in groups`,
        remedy: "stop the copy, delete its key, and start it with an empty folder",
        causedBy: [peer],
      }),
    ];
  });
}

/**
 * Compares the clock of each listening node with their median. A node with a wrong clock may not be in any
 * catalog, so the measurements of its neighbours are used as well as its own report.
 */
function clocks({ nodes, nameOf }: NetworkSnapshot): FoundProblem[] {
  const listening = nodes.filter(({ node }) => !node?.dialsOnly);
  const ahead = new Map<string, number>();
  for (const node of listening) {
    const aheadMs = clockAheadMs(node);
    if (aheadMs !== undefined) ahead.set(node.peer, aheadMs);
  }
  for (const { peer, connections = {} } of listening) {
    const own = ahead.get(peer);
    for (const [other, { clockAheadMs: measuredMs }] of Object.entries(connections)) {
      if (own === undefined || measuredMs === undefined || ahead.has(other)) continue;
      ahead.set(other, own + measuredMs);
    }
  }
  // Between two equal halves, the median is the half that is nearer to the reader's clock.
  const medianMs = medianOf([...ahead.values()]) ?? 0;
  const wrong = [...ahead].filter(([, aheadMs]) => Math.abs(aheadMs - medianMs) > driftMs);
  return wrong.map(([peer, aheadMs]) =>
    found({
      kind: "clock.wrong",
      about: peer,
      remedy: "synchronize it with NTP",
      explains: [symptom(ClockDiffers, { peer }), symptom(ClockDiffers, {}, peer)],
      subject: { kind: "node", id: peer },
      names: { NODE: nameOf(peer) },
      evidence: `${differenceOf(aheadMs - medianMs)} the others, which refuse its catalog entry`,
      causedBy: [peer],
    }),
  );
}

function differenceOf(aheadMs: number): string {
  return `${durationOf(Math.abs(aheadMs))} ${aheadMs > 0 ? "ahead of" : "behind"}`;
}

/** Finds nodes that disappeared several times in a row, whether they kept their key or not. */
function flapping(snapshot: NetworkSnapshot): FoundProblem[] {
  const { at, nodes, gone, events, nameOf } = snapshot;
  const departures = Map.groupBy(
    events
      .filter(({ name, facts }) => name === "peer.departed" && facts["reason"] !== "left")
      .sort((a, b) => a.at - b.at),
    ({ facts }) => facts["peer"],
  );
  return [...nodes, ...gone].flatMap(({ peer, tags }) => {
    const name = givenName(tags) ?? peer;
    const renewed = (snapshot.departures.get(name) ?? []).map((time) => ({ at: time }));
    // Use the median of those who saw it lately, because a single node may hear of an old entry again and again.
    const seen = [...Map.groupBy(departures.get(peer) ?? [], (event) => event.peer).values()]
      .filter((own) => own.some((event) => event.at > at - minuteMs))
      .map((own) => latestLoop(own, at).length)
      .sort((a, b) => a - b);
    const median = seen[Math.floor((seen.length - 1) / 2)] ?? 0;
    const most = Math.max(latestLoop(renewed, at).length, median);
    if (most === 0) return [];
    return [
      found({
        kind: "node.flapping",
        about: name,
        subject: { kind: "node", id: peer },
        names: { NODE: nameOf(peer) },
        evidence: `disappeared ${most} times, each within a minute of the last`,
        remedy: "check its log: the process keeps restarting, or its connection is unstable",
        causedBy: [peer],
      }),
    ];
  });
}

/** Finds an upgrade that has not reached all nodes. Each of our packages has a version of its own. */
function versions({ nodes }: NetworkSnapshot): FoundProblem[] {
  const installed = nodes.flatMap(({ peer, node }) =>
    Object.entries(node?.packages ?? {})
      .filter(([name]) => name.startsWith("@mosaik/"))
      .map(([name, version]) => ({ peer, name, release: withoutPatch(version) })),
  );
  const [mixed] = [...Map.groupBy(installed, ({ name }) => name)]
    .map(([name, all]) => ({ name, releases: [...Map.groupBy(all, ({ release }) => release)] }))
    .sort((a, b) => b.releases.length - a.releases.length || (a.name < b.name ? -1 : 1));
  if (mixed === undefined || mixed.releases.length < 2) return [];
  const { name, releases } = mixed;
  const [fewest] = releases.map(([, at]) => at).sort((a, b) => a.length - b.length);
  return [
    found({
      kind: "network.mixed-versions",
      subject: { kind: "node", id: fewest?.[0]?.peer ?? "" },
      names: { N: String(releases.length) },
      evidence: `${name} ${releases.map(([release, at]) => `${release} on ${at.length}`).join(", ")}`,
      remedy: "upgrade all nodes to the latest version: only consecutive releases are compatible",
    }),
  ];
}

/** Turns `0.4.2` into `0.4.x`. A prerelease stays as it is, because it promises no compatibility. */
function withoutPatch(version: string): string {
  return version.replace(/^(\d+\.\d+)\.\d+$/, "$1.x");
}

function forged({ nodes, nameOf }: NetworkSnapshot): FoundProblem[] {
  const receivers = nodes.filter(({ catalog }) => {
    const { forged: count = 0 } = catalog?.refused ?? {};
    return count > 0;
  });
  const [first] = receivers;
  if (first === undefined) return [];
  return [
    found({
      kind: "catalog.forged",
      subject: { kind: "node", id: first.peer },
      evidence: `${listOf(receivers.map(({ peer }) => nameOf(peer)))} refused them`,
      remedy: "check the logs of these nodes to find the faulty or hostile sender",
    }),
  ];
}
