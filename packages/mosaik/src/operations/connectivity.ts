import { checkOptions, nodeName, type OptionNames } from "@mosaik/primitives/internal";
import type { ProducedStream } from "@mosaik/streams/internal";
import type { DialAttempt } from "@mosaik/transport/internal";
import { driftMs } from "./config.ts";
import { durationOf } from "./health/format.ts";
import type { NodeReport } from "./report.ts";
import { clockAheadMs, isBeforeStart } from "./snapshot/observed-node.ts";

/** A reason why two nodes are not connected, or do not exchange items. */
export interface ConnectivityCause {
  /** Identifies the cause, for programs. */
  readonly kind: ConnectivityCauseKind;
  /**
   * `certain` if a node reports the cause as a fact, `likely` if it is inferred from the nodes'
   * reports.
   */
  readonly certainty: "certain" | "likely";
  /**
   * The cause in one sentence. It may contain text chosen by peers, so escape it before you display
   * it.
   */
  readonly text: string;
  /** What to do about it. */
  readonly remedy: string;
}

/** The kinds of causes, from the most to the least specific. */
export const connectivityCauseKinds = [
  "connected",
  "disappeared",
  "different-network",
  "wrong-secret",
  "not-admitted",
  "incompatible",
  "clock",
  "refused-by-predicate",
  "incompatible-stream",
  "no-capacity",
  "too-slow",
  "state-failed",
  "behind-nat",
  "unreachable",
  "no-address",
  "unknown-peer",
  "connection-lost",
  "nothing-wanted",
  "cannot-look",
] as const;

/** The kind of a {@link ConnectivityCause}, such as `disappeared` or `connected`. */
export type ConnectivityCauseKind = (typeof connectivityCauseKinds)[number];

/** Options of {@link explainDisconnect}. */
export interface ExplainDisconnectOptions {
  /** The id of the stream that should flow between the nodes. Default: any stream. */
  readonly stream?: string | undefined;
}

const optionNames: OptionNames<ExplainDisconnectOptions> = { stream: true };

/**
 * Explains why two nodes are not connected, or why they are connected but exchange no items. This
 * is what `mosaik peers why` prints.
 *
 * Pass the reports of both nodes, from `readReport`. For a node that does not answer, pass
 * `{ peer }`: the report of the other node is often enough.
 *
 * @returns At least one cause, the most specific first. If the nodes are connected, the last cause
 * has the kind `connected`.
 * @example
 * ```ts
 * import { createNode } from "mosaik";
 * import { explainDisconnect, readReport } from "mosaik/operations";
 *
 * const one = await createNode({ network: "weather" });
 * const two = await createNode({ network: "whether" });
 *
 * const first = await one.diagnostics.inspect(one.peer);
 * const second = await two.diagnostics.inspect(two.peer);
 * const [cause] = explainDisconnect(await readReport(first), await readReport(second));
 * console.log(cause?.remedy); // start both nodes with the same network name
 * ```
 */
export function explainDisconnect(
  one: NodeReport,
  two: NodeReport,
  options?: ExplainDisconnectOptions,
): readonly ConnectivityCause[] {
  checkOptions("explainDisconnect()", options, optionNames);
  const stream = options?.stream;
  const connected = connectionBetween(one, two);
  const bothWays = (find: (from: NodeReport, to: NodeReport) => ConnectivityCause[]) => [
    ...find(one, two),
    ...find(two, one),
  ];
  const ofStreams = bothWays((from, to) => explainNoSubscription(from, to, stream));
  const found =
    connected === undefined
      ? [...bothWays(absence), ...bothWays(admission), ...ofStreams, ...bothWays(reachability)]
      : [...bothWays(connectedClocks), ...ofStreams];
  const last = connected ?? lostConnection(one, two) ?? noOtherCause(one, two);
  const all = found.length === 0 || connected !== undefined ? [...found, last] : found;
  const distinct = new Map(all.map((cause) => [`${cause.kind} ${cause.text}`, cause]));
  return [...distinct.values()].sort((left, right) => rank(left) - rank(right));
}

/** Certain causes come first, then likely ones; an existing connection comes last. */
function rank({ kind, certainty }: ConnectivityCause): number {
  const index = kind === "connected" ? 200 : connectivityCauseKinds.indexOf(kind);
  return index + (certainty === "certain" ? 0 : 100);
}

/**
 * Explains why a consumer is not subscribed to a producer. These are the causes of
 * {@link explainDisconnect} that concern streams.
 *
 * @param stream - The id of the stream. Default: any stream.
 */
export function explainNoSubscription(
  consumer: Pick<NodeReport, "peer" | "streams">,
  producer: Pick<NodeReport, "peer" | "streams">,
  stream?: string,
): ConnectivityCause[] {
  const causes: ConnectivityCause[] = [];
  for (const consumed of Object.values(consumer.streams?.consumed ?? {})) {
    if (stream !== undefined && consumed.stream !== stream) continue;
    const produced = producer.streams?.produced[consumed.stream];
    const reason =
      consumed.refusals[producer.peer] ?? produced?.refused[consumer.peer]?.reason ?? "";
    const differs = produced !== undefined && formatOf(produced) !== formatOf(consumed);
    // Different versions alone are not a cause, because one side may convert between them.
    if (differs && (reason === "incompatible" || produced.codec !== consumed.codec)) {
      const [theirs, ours] = [formatOf(produced), formatOf(consumed)];
      causes.push({
        kind: "incompatible-stream",
        certainty: "certain",
        text: `"${consumed.name}": the consumer expects ${ours}, the producer sends ${theirs}`,
        remedy: "define the stream with the same codec and version on both nodes",
      });
      continue;
    }
    const cause = subscriptionCauses.get(reason);
    if (cause !== undefined) causes.push({ ...cause, text: `"${consumed.name}": ${cause.text}` });
  }
  return causes;
}

function formatOf({ codec, version }: Pick<ProducedStream, "codec" | "version">): string {
  return `${codec} in version ${version}`;
}

/** The cause for each reason with which a subscription can be refused. */
const subscriptionCauses: ReadonlyMap<string, ConnectivityCause> = new Map(
  Object.entries<ConnectivityCause>({
    "not-allowed": {
      kind: "refused-by-predicate",
      certainty: "certain",
      text: "the producer's `allow` rule rejects the consumer",
      remedy: "check what `allow` requires: tags, tickets or round-trip time",
    },
    "not-wanted": {
      kind: "refused-by-predicate",
      certainty: "certain",
      text: "the consumer's `peers` rule rejects the producer",
      remedy: "check what `peers` requires: tags, tickets or round-trip time",
    },
    "no-capacity": {
      kind: "no-capacity",
      certainty: "certain",
      text: "the producer or the consumer has reached its maximum number of subscriptions",
      remedy: "increase maxConsumers or maxConsumersPerPeer, or consume from other producers",
    },
    overloaded: {
      kind: "no-capacity",
      certainty: "certain",
      text: "the producer is busy with other subscriptions, and the consumer keeps trying",
      remedy:
        "if this lasts, look for a full connection, or for consumers that do not read their recent items",
    },
    "too-slow": {
      kind: "too-slow",
      certainty: "certain",
      text: "the consumer fell further behind than the producer's lag policy allows",
      remedy: "read faster, increase tuning.windowBytes, or use another lag policy",
    },
    "state-failed": {
      kind: "state-failed",
      certainty: "certain",
      text: "the consumer asks for an initial state that the producer cannot provide",
      remedy: "look for the error of `initialState` in the producer's log",
    },
    incompatible: {
      kind: "incompatible-stream",
      certainty: "certain",
      text: "codec, version or schema differ",
      remedy: "define the stream with the same codec, version and schema on both nodes",
    },
  }),
);

/** Returns a cause if the first node remembers that the second node disappeared. */
function absence({ node, disappeared }: NodeReport, to: NodeReport): ConnectivityCause[] {
  const gone = to.node === undefined ? disappeared?.[to.peer] : undefined;
  if (gone === undefined || node === undefined) return [];
  const ago = durationOf(Math.max(0, node.now - gone.at));
  const name = nodeName(gone.tags, to.peer) ?? to.peer.slice(0, 8);
  return [
    {
      kind: "disappeared",
      certainty: "certain",
      text: `${name} disappeared ${ago} ago without leaving gracefully: it crashed, froze or was cut off`,
      remedy:
        "start it again, or check its connection; if it was stopped with Ctrl-C, pass `closeOnSignals: true` to createNode",
    },
  ];
}

/**
 * Finds connections that were refused because of the network name, the secret, the version or a
 * limit.
 */
function admission(from: NodeReport, to: NodeReport): ConnectivityCause[] {
  const [ours, theirs] = [from.node?.network, to.node?.network];
  if (ours !== undefined && theirs !== undefined && ours !== theirs) {
    const text = `one node is in the network "${ours}", the other in "${theirs}"`;
    return [{ ...admissionCauses["different-network"], text }];
  }
  const dial = lastFailedDial(from, to);
  const refusal = to.refusals?.filter(({ peer }) => peer === from.peer).at(-1);
  const kinds = [kindByDetail.get(dial?.detail ?? ""), kindByReason.get(refusal?.reason ?? "")];
  return kinds.flatMap((kind) => (kind === undefined ? [] : [admissionCauses[kind]]));
}

type AdmissionKind =
  | "different-network"
  | "wrong-secret"
  | "not-admitted"
  | "incompatible"
  | "no-capacity";

const kindByDetail: ReadonlyMap<string, AdmissionKind> = new Map(
  Object.entries<AdmissionKind>({
    "different-network": "different-network",
    "wrong-secret": "wrong-secret",
    "not-admitted": "not-admitted",
    "peer-version": "incompatible",
    "no-capacity": "no-capacity",
  }),
);

const kindByReason: ReadonlyMap<string, AdmissionKind> = new Map(
  Object.entries<AdmissionKind>({
    "different-network": "different-network",
    "wrong-secret": "wrong-secret",
    "not-admitted": "not-admitted",
    incompatible: "incompatible",
    overloaded: "no-capacity",
  }),
);

const admissionCauses: { readonly [Kind in AdmissionKind]: ConnectivityCause } = {
  "different-network": {
    kind: "different-network",
    certainty: "certain",
    text: "the nodes belong to networks with different names",
    remedy: "start both nodes with the same network name",
  },
  "wrong-secret": {
    kind: "wrong-secret",
    certainty: "certain",
    text: "the nodes have different network secrets",
    remedy: "start both nodes with the same secret, or with an invite that contains it",
  },
  "not-admitted": {
    kind: "not-admitted",
    certainty: "certain",
    text: "one node does not admit the other: it is banned, or has no valid ticket",
    remedy:
      "give the node a valid ticket: mosaik tickets issue --issuer-key FILE --network NAME --sub PEER",
  },
  incompatible: {
    kind: "incompatible",
    certainty: "certain",
    text: "the nodes speak different versions of the control protocol",
    remedy: "install the same major version of @mosaik/transport on both nodes",
  },
  "no-capacity": {
    kind: "no-capacity",
    certainty: "certain",
    text: "one of the nodes has reached its maximum number of connections",
    remedy: "increase maxConnections on that node, or close connections that are not needed",
  },
};

/** Finds the reasons why one node cannot discover or dial the other. */
function reachability(from: NodeReport, to: NodeReport): ConnectivityCause[] {
  const causes = [
    differentClocks(from, to),
    behindNat(from, to),
    unreachable(from, to),
    noAddress(from, to),
    unknownPeer(from, to),
  ];
  return causes.filter((cause) => cause !== undefined);
}

function differentClocks(from: NodeReport, to: NodeReport): ConnectivityCause | undefined {
  if (from.node?.dialsOnly || to.node?.dialsOnly) return undefined;
  const [ours, theirs] = [clockAheadMs(from), clockAheadMs(to)];
  const differenceMs = ours === undefined || theirs === undefined ? 0 : Math.abs(theirs - ours);
  // An expired entry proves nothing, because peers also pass on the entries of nodes that stopped long ago.
  const { future = 0 } = from.catalog?.refused ?? {};
  const remedy = "synchronize the clocks (NTP)";
  if (differenceMs > driftMs) {
    const seconds = Math.round(differenceMs / 1_000);
    return {
      kind: "clock",
      certainty: mayKnow(from, to) && mayKnow(to, from) ? "likely" : "certain",
      text: `their clocks differ by ${seconds} s, so each refuses catalog entries of the other`,
      remedy,
    };
  }
  if (future === 0 || from.catalog?.peers[to.peer] !== undefined) return undefined;
  const text = `one node refused ${future} catalog entries because of their timestamps: a clock is wrong`;
  return { kind: "clock", certainty: "likely", text, remedy };
}

/**
 * Finds connected nodes whose clocks differ so much that neither accepts the other's catalog entry.
 */
function connectedClocks(from: NodeReport, to: NodeReport): ConnectivityCause[] {
  const aheadMs = from.connections?.[to.peer]?.clockAheadMs ?? 0;
  if (from.node?.dialsOnly || Math.abs(aheadMs) <= driftMs) return [];
  const seconds = Math.round(Math.abs(aheadMs) / 1_000);
  const text = `their clocks differ by ${seconds} s, so one refuses the catalog entry of the other`;
  return [{ kind: "clock", certainty: "certain", text, remedy: "synchronize the clocks (NTP)" }];
}

/** False only if a node's catalog should contain the other node and is known not to. */
function mayKnow({ catalog }: NodeReport, other: NodeReport): boolean {
  return catalog === undefined || catalog.partial === true || other.peer in catalog.peers;
}

function behindNat(from: NodeReport, to: NodeReport): ConnectivityCause | undefined {
  const { state, viaRelays = false } = to.reachability ?? {};
  if (state !== "hidden" || (viaRelays && lastFailedDial(from, to) === undefined)) return undefined;
  return {
    kind: "behind-nat",
    certainty: "certain",
    text: viaRelays
      ? "one node is behind a NAT or a firewall, and the other cannot reach the relay that it uses"
      : "one node is behind a NAT or a firewall, and knows no relay",
    remedy:
      "run a node with `relay: true` that both can reach, or open its port and set `announce` to its public address",
  };
}

/** True if a node only has addresses that other machines cannot dial. */
function isForThisMachine(addresses: readonly string[]): boolean {
  return addresses.length > 0 && addresses.every((one) => /^\/(ip4\/127\.|ip6\/::1\/)/.test(one));
}

function unreachable(from: NodeReport, to: NodeReport): ConnectivityCause | undefined {
  const dial = lastFailedDial(from, to);
  if (dial === undefined || kindByDetail.has(dial.detail ?? "")) return undefined;
  const tried = (dial.tried ?? []).map(({ address, reason }) => `${address}: ${reason}`).join("; ");
  return {
    kind: "unreachable",
    certainty: "certain",
    text: `a dial failed: ${tried || (dial.reason ?? "no reason was reported")}`,
    remedy: isForThisMachine(addressesOf(to, from))
      ? "check that the node is running; to connect from other machines, give all nodes the same `secret`, or set `listen`"
      : "check that the node is running, that its address is right, and that no firewall blocks it",
  };
}

function noAddress(from: NodeReport, to: NodeReport): ConnectivityCause | undefined {
  const isKnown = ({ node, peer }: NodeReport, by: NodeReport): boolean =>
    node !== undefined || by.catalog?.peers[peer] !== undefined;
  if (!isKnown(from, to) || !isKnown(to, from)) return undefined;
  if (addressesOf(from, to).length > 0 || addressesOf(to, from).length > 0) return undefined;
  return {
    kind: "no-address",
    certainty: "certain",
    text: "neither node accepts connections, so neither can dial the other",
    remedy: "let one of them listen, or run a relay",
  };
}

function unknownPeer({ catalog, node }: NodeReport, to: NodeReport): ConnectivityCause | undefined {
  if (catalog === undefined || catalog.peers[to.peer] !== undefined) return undefined;
  const isAlone = catalog.size === 0 && Object.keys(catalog.refused).length === 0;
  if (catalog.partial === true && !isAlone) return undefined;
  return {
    kind: "unknown-peer",
    certainty: isAlone ? "certain" : "likely",
    text: isAlone
      ? "one node has found no other node at all"
      : "one node has no catalog entry of the other: it has not arrived, or was refused",
    remedy:
      isAlone && (node?.seeds ?? []).length === 0
        ? "give it a seed: the address or an invite of a running node"
        : "make sure that the two nodes are connected through other nodes",
  };
}

function connectionBetween(one: NodeReport, two: NodeReport): ConnectivityCause | undefined {
  const connection = one.connections?.[two.peer] ?? two.connections?.[one.peer];
  if (connection === undefined) return undefined;
  const isRelayed = connection.path === "relay";
  const path = isRelayed ? "through a relay" : "directly";
  const text = `the nodes are connected ${path}, with a round-trip time of ${Math.round(connection.rttMs)} ms`;
  const remedy = isRelayed
    ? "wait for a direct connection; if none comes, open the port of one of them and set `announce` to its public address"
    : "nothing";
  return { kind: "connected", certainty: "certain", text, remedy };
}

function lostConnection(one: NodeReport, two: NodeReport): ConnectivityCause | undefined {
  const dials = one.dials?.[two.peer] ?? two.dials?.[one.peer];
  if (dials?.at(-1)?.ok !== true) return undefined;
  return {
    kind: "connection-lost",
    certainty: "likely",
    text: "the nodes were connected before: the connection was idle and closed, or it was lost",
    remedy:
      "nothing, unless one node needs the other; in that case, look at the events of both nodes",
  };
}

function noOtherCause(one: NodeReport, two: NodeReport): ConnectivityCause {
  if (one.catalog !== undefined && two.catalog !== undefined) {
    return {
      kind: "nothing-wanted",
      certainty: "likely",
      text: "the nodes know each other but have no stream, group or collection in common",
      remedy: "nothing: a connection is opened when it is needed",
    };
  }
  return {
    kind: "cannot-look",
    certainty: "likely",
    text: "at least one of the nodes cannot be inspected, and the other reports no cause",
    remedy:
      "add diagnostics() to that node if it was composed without it; otherwise pass the read key, or run this as its user on its machine",
  };
}

/** The last dial from one node to the present run of another, if it failed. */
function lastFailedDial(from: NodeReport, to: NodeReport): DialAttempt | undefined {
  const targets = new Set([to.peer, ...addressesOf(to, from)].map(hostAndPort));
  const attempts = Object.entries(from.dials ?? {})
    .filter(([target]) => targets.has(hostAndPort(target)))
    .flatMap(([, all]) => all)
    .sort((left, right) => left.at - right.at);
  const last = attempts.at(-1);
  return last?.ok === false && !isBeforeStart(last.at, from, to) ? last : undefined;
}

/** The addresses of a node: as it reports them, or as the other node's catalog has them. */
function addressesOf(of: NodeReport, knownBy: NodeReport): readonly string[] {
  return of.node?.addresses ?? knownBy.catalog?.peers[of.peer]?.addresses ?? [];
}

/** Normalizes an address: it may be a multiaddr, with or without the peer id, or `host:port`. */
function hostAndPort(address: string): string {
  const [, host, port] = /^\/(?:ip4|ip6|dns4?|dns6)\/([^/]+)\/tcp\/(\d+)/.exec(address) ?? [];
  return host === undefined ? address.replace(/^wss?:\/\//, "") : `${host}:${port}`;
}
