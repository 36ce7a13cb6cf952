import { DisappearedSection } from "@mosaik/discovery/internal";
import { type Infer, type PeerId, type StreamId, streamId } from "@mosaik/primitives";
import { matchName, nodeName, quoteForShell } from "@mosaik/primitives/internal";
import { isTrusted } from "mosaik/internal";
import type { InspectFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { learnedName, learnNames, peerLabel } from "../output/peer-label.ts";
import { inspectToRead, trustedFirst } from "./inspect.ts";
import type { CliNode, NodeSession } from "./join.ts";

/** A peer that disappeared, as others last knew it. */
export type DisappearedPeer = Infer<typeof DisappearedSection.value>[string] & {
  readonly peer: PeerId;
};

/**
 * Returns the peers that disappeared in the last hour and have not returned, oldest first, and learns their names. A
 * neighbour knows of those from before this command, unless it refuses the inspection.
 */
export async function readDisappeared(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
): Promise<readonly DisappearedPeer[]> {
  const ask = async (peer: PeerId) => {
    try {
      await using client = await inspectToRead(environment, options, session, peer);
      return await client.read(DisappearedSection, { signal: session.deadline });
    } catch {
      session.signal.throwIfAborted();
      return {};
    }
  };
  const [neighbour] = trustedFirst(session.node, session.node.connections.value.keys());
  // This node may notice a loss before its neighbour does. Only the neighbour knows whether a peer was dismissed.
  const [own, told] = await Promise.all([ask(session.node.peer), neighbour && ask(neighbour)]);
  const isBelieved = neighbour !== undefined && isTrusted(session.node, { peer: neighbour });
  const found = Object.entries(isBelieved ? { ...own, ...told } : { ...told, ...own });
  const peers = found.map(([peer, one]) => ({ peer: peer as PeerId, ...one })); // the section has peer ids
  learnNames(peers);
  return peers.sort((a, b) => a.at - b.at);
}

/**
 * Finds a peer by its name, id or id prefix, including peers that disappeared in the last hour.
 *
 * @throws `NOT_FOUND` or `USAGE`.
 */
export async function findPeer(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
  text: string,
): Promise<PeerId> {
  const present = choosePeer([...session.node.discovery.catalog.value.peers.keys()], text);
  if (present !== undefined) return present;
  const gone = (await readDisappeared(environment, options, session)).map(({ peer }) => peer);
  // Of several runs under one name, the last one is meant.
  const lastRuns = new Map(matches(gone, text).map((peer) => [peerLabel(peer), peer]));
  const lost = choosePeer([...lastRuns.values()], text);
  if (lost !== undefined) return lost;
  const message = `no peer has the name or id prefix '${text}'`;
  throw new CliError("NOT_FOUND", message, { hint: "mosaik peers ls" });
}

/**
 * The peer that has a name, id or id prefix, if any has.
 *
 * @param describe - what tells a peer from its namesakes. Default: its id.
 * @throws `USAGE` if several have it.
 */
export function choosePeer(
  peers: readonly PeerId[],
  text: string,
  describe: (peer: PeerId) => string = String,
): PeerId | undefined {
  const found = matches(peers, text);
  if (found.length < 2) return found[0];
  const listed = found.map((peer) => `${peerLabel(peer)} (${describe(peer)})`).join(", ");
  const message = `${found.length} peers match '${text}': ${listed}`;
  const isName = found.some((peer) => learnedName(peer) === text);
  const hint = isName ? "use the id of the one that you mean" : "use more digits of the id";
  throw new CliError("USAGE", message, { hint });
}

/**
 * Guards a command that changes something against a mistyped name, such as `DB`, that starts an id by chance.
 *
 * @param name - the name of what `text` has matched.
 * @throws `USAGE` if the text is not that name, and has fewer than four digits.
 */
export function refuseShortId(text: string, name: string | undefined): void {
  if (text === name || !/^#?[0-9a-f]{1,3}[…~]?$/i.test(text)) return;
  const message = `'${text}' is not a name, and too short for an id, so nothing has changed`;
  throw new CliError("USAGE", message, { hint: "use the name, or at least four digits of the id" });
}

function matches(peers: readonly PeerId[], text: string): readonly PeerId[] {
  return matchName(peers, text, (id) => ({ id, name: learnedName(id) }));
}

/** The options that choose among the producers of a stream, or the handlers of a function. */
export interface PeerChoice {
  readonly peer?: string | undefined;
  readonly withTag?: readonly string[] | undefined;
}

/**
 * Returns the test for `--peer` and `--with-tag`. A name also selects a node that starts later.
 *
 * @param candidates - the peers that could be meant now.
 * @throws `USAGE` if `--peer` fits several of them.
 */
export function selectPeers(
  candidates: readonly PeerId[],
  { peer: text, withTag = [] }: PeerChoice,
): (info: { readonly peer: string; readonly tags: ReadonlySet<string> }) => boolean {
  const chosen = text === undefined ? undefined : choosePeer(candidates, text);
  return ({ peer: id, tags }) => {
    if (!withTag.every((tag) => tags.has(tag))) return false;
    if (text === undefined || id === chosen) return true;
    const name = nodeName(tags, id);
    if (matchName([{ id, name }], text, (one) => one).length === 0) return false;
    // A short name, such as `db`, starts the id of some other peer by chance.
    return name === text || (chosen === undefined && isPrintedId(text));
  };
}

/** Repeats the options of a choice, as the user has typed them. */
export function formatChoice({ peer, withTag = [] }: PeerChoice): string {
  const tags = withTag.map((tag) => `--with-tag ${quoteForShell(tag)}`);
  return [...(peer === undefined ? [] : [`--peer ${quoteForShell(peer)}`]), ...tags].join(" ");
}

/** True if a text could be an id with at least the digits that a table prints. */
export function isPrintedId(text: string): boolean {
  return /^#?[0-9a-f]{8,}[…~]?$/i.test(text);
}

/**
 * Returns the things whose id starts with a text. This takes the digits that a table prints, because a shorter text is
 * more likely the name of a stream or function that no node has yet.
 */
export function matchPrintedId<Thing>(
  things: Iterable<Thing>,
  text: string,
  idOf: (thing: Thing) => string,
): Thing[] {
  if (!isPrintedId(text)) return [];
  return matchName(things, text, (thing) => ({ id: idOf(thing), name: undefined }));
}

/**
 * The id of the stream that has a name, id or id prefix. If none of `ids` fits, the text counts as a name.
 *
 * @throws `USAGE` if several fit.
 */
export function chooseStream(ids: Iterable<string>, text: string): StreamId {
  const known = new Set(ids);
  const named = streamId(text);
  const found = known.has(named) ? [] : matchPrintedId(known, text, String);
  if (found.length < 2) return (found[0] as StreamId | undefined) ?? named; // the ids are those of streams
  const message = `${found.length} streams match '${text}': ${found.join(", ")}`;
  throw new CliError("USAGE", message, { hint: "use the name of the stream" });
}

/** The peers that announce that they produce or consume a stream. */
export function peersOfStream(node: CliNode, id: string, side: "producer" | "consumer"): PeerId[] {
  return [...node.discovery.catalog.value.peers.values()]
    .filter(({ offers }) => [...(offers.get(`stream.${side}`) ?? [])].some((one) => one === id))
    .map(({ peer }) => peer);
}

/** The word by which a hint names something: its name, or its id if the name would be read as an option. */
export function argumentFor(name: string, id: string): string {
  return quoteForShell(name.startsWith("-") ? id.slice(0, 8) : name);
}
