import type { PeerId } from "@mosaik/primitives";
import { matchName } from "@mosaik/primitives/internal";
import { countLeases, endLeases, type LeaseChoice } from "@mosaik/store/internal";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
import { choosePeer, readDisappeared, refuseShortId } from "../../network/names.ts";
import { confirm } from "../../output/confirm.ts";
import { learnedName, peerLabel } from "../../output/peer-label.ts";
import { Printer, shortenId } from "../../output/printer.ts";
import {
  checkAllAnswered,
  chooseSpaces,
  connectToSpaces,
  type InspectedSpace,
  quoted,
} from "./data-nodes.ts";

/** Options of `data end-lease`. */
export type EndLeaseFlags = ActFlags & {
  readonly kind?: LeaseChoice["kind"] | undefined;
  readonly holder?: string | undefined;
  readonly space?: string | undefined;
  readonly force?: boolean | undefined;
};

/** Takes a lock, an election or a schedule from its holder, or the jobs of a queue from its workers. */
export async function endChosenLeases(
  environment: Environment,
  name: string,
  options: EndLeaseFlags,
): Promise<void> {
  const { kind = "lock", holder, force = false } = options;
  const printer = new Printer(environment, options);
  const subject = `the ${kind === "worker" ? "queue" : kind} '${name}'`;
  await withNode(environment, options, async (session) => {
    const { data } = session.node;
    const all = await connectToSpaces(environment, options, session, "act");
    const spaces = chooseSpaces(all, options);
    const leases = { kind, name, force };
    const peer =
      holder === undefined
        ? undefined
        : await findHolder(environment, options, session, { spaces, leases }, holder);
    const choice = { ...leases, ...(peer !== undefined && { peer }) };
    const space =
      all.length > 1 || options.space
        ? await findSpace(session, spaces, choice, subject)
        : undefined;
    const named = peer === undefined ? undefined : holderLabel(peer);
    const question = force
      ? `take ${subject} from ${named ?? "its holder"} now? The holder may go on working, and only fencing tokens protect its writes`
      : `end the lease ${named === undefined ? "" : `of ${named} `}on ${subject}?`;
    await confirm(environment, options, question);
    const ended = await endLeases(data, { ...choice, space }, { signal: session.deadline });
    if (ended === 0) {
      const whose = holder === undefined ? "there is" : `'${holder}' has`;
      const message = `${whose} no lease on ${subject}, so nothing has changed`;
      throw new CliError("NOT_FOUND", message, { hint: hintToList(options) });
    }
    const what = `${ended === 1 ? "the lease" : `${ended} leases`} on ${subject}`;
    const text = force
      ? `ended ${what}; until a former holder notices, only fencing tokens protect against it`
      : `revoked ${what}; a lease passes on when its holder has been told, or when its time is over`;
    printer.one({ ...choice, space, ended }, () => [[{ text }]]);
  });
}

/** Names a holder, of which only the start of the id may be known. */
function holderLabel(peer: string): string {
  const name = learnedName(peer);
  return name === undefined ? shortenId(peer) : `${name} (${shortenId(peer)})`;
}

function hintToList({ kind }: EndLeaseFlags): string {
  if (kind === "worker") return "mosaik queues ls";
  if (kind !== undefined) return "mosaik data locks";
  return "see what is held with mosaik data locks; anything but a lock needs --kind";
}

/**
 * Returns the id of the node that `--holder` means, or the start of that id. A holder that has crashed often has the name
 * of its successor, so among namesakes only those count that have such a lease.
 *
 * @throws `NOT_FOUND`, or `USAGE` if several have one.
 */
async function findHolder(
  environment: Environment,
  options: EndLeaseFlags,
  session: NodeSession<ClientNode>,
  { spaces, leases }: { readonly spaces: readonly InspectedSpace[]; readonly leases: LeaseChoice },
  text: string,
): Promise<string> {
  const present = session.node.discovery.catalog.value.peers;
  const gone = await readDisappeared(environment, options, session);
  const known = new Set([...present.keys(), ...gone.map(({ peer }) => peer)]);
  const meant = matchName(known, text, (id) => ({ id, name: peerLabel(id) }));
  const holders: PeerId[] = [];
  for (const peer of meant)
    if ((await spacesWithLeases(session, spaces, { ...leases, peer })).length > 0)
      holders.push(peer);
  const describe = (peer: PeerId): string =>
    `${peer}, which ${present.has(peer) ? "is running" : "has disappeared"}`;
  const found = choosePeer(holders, text, describe) ?? meant[0];
  refuseShortId(text, found && peerLabel(found));
  if (found !== undefined) return found;
  // A lease can outlast the network's memory of its holder, and then tables show the start of its id.
  const [, digits] = /^#?([0-9a-f]{1,64})[…~]?$/i.exec(text) ?? [];
  if (digits !== undefined) return digits.toLowerCase();
  const message = `no node has the name or id prefix '${text}', so nothing has changed`;
  throw new CliError("NOT_FOUND", message, { hint: hintToList({ ...options, kind: leases.kind }) });
}

/** The names of the spaces that answer and have such leases. */
async function spacesWithLeases(
  session: NodeSession<ClientNode>,
  spaces: readonly InspectedSpace[],
  choice: LeaseChoice,
): Promise<string[]> {
  const serving = spaces.filter(({ problem }) => problem === undefined).map(({ name }) => name);
  const wait = { signal: session.deadline };
  const counts = await Promise.all(
    serving.map((space) => countLeases(session.node.data, { ...choice, space }, wait)),
  );
  return serving.filter((_, at) => counts[at] !== 0);
}

/** The one space that has such leases. Locks of the same name in two spaces are different locks. */
async function findSpace(
  session: NodeSession<ClientNode>,
  spaces: readonly InspectedSpace[],
  choice: LeaseChoice,
  subject: string,
): Promise<string | undefined> {
  const found = await spacesWithLeases(session, spaces, choice);
  if (found.length > 1) {
    const message = `${subject} has leases in the spaces ${quoted(found)}, so nothing has changed`;
    throw new CliError("USAGE", message, { hint: "choose one with --space" });
  }
  if (found.length === 0) checkAllAnswered(spaces, `no lease on ${subject} was found`);
  return found[0] ?? spaces[0]?.name;
}
