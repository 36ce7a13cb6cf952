import { DisappearedSection } from "@mosaik/discovery/internal";
import type { Infer, PeerId } from "@mosaik/primitives";
import { isTrusted } from "mosaik/internal";
import type { InspectFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { learnNames, peerLabel } from "../output/peer-label.ts";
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
  const lost = matches(gone, text).at(-1); // of several runs under one name, the last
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
  throw new CliError("USAGE", message, { hint: "use more digits of the id" });
}

function matches(peers: readonly PeerId[], text: string): readonly PeerId[] {
  const wanted = text.replace(/^#|…$/g, "");
  const named = peers.filter((peer) => peerLabel(peer) === wanted);
  // A peer may call itself like the id of another. But a name as short as "db" starts some id by chance.
  if (wanted === "" || (named.length > 0 && wanted.length < 4)) return named;
  return peers.filter((peer) => peer.startsWith(wanted) || named.includes(peer));
}
