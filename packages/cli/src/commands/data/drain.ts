import type { PeerId } from "@mosaik/primitives";
import { quoteArguments } from "@mosaik/primitives/internal";
import { DrainAction } from "@mosaik/store/internal";
import { formatCatchUp, isPlaced, type ObservedPlacement } from "mosaik/internal";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
import { choosePeer, readDisappeared, refuseShortId } from "../../network/names.ts";
import { learnNames, peerLabel } from "../../output/peer-label.ts";
import { notice, Printer } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";
import { memberLabel, readGroupViews } from "../groups/views.ts";
import { quoted, readDataNodes } from "./data-nodes.ts";
import { askPlanner } from "./planner.ts";

/** How often the progress is read, in milliseconds. */
const followEveryMs = 500;

type DrainFlags = ActFlags & { readonly undo?: boolean | undefined };

/** What a drain is doing at the moment. */
type DrainStep =
  | { readonly state: "done" }
  | { readonly state: "moving" | "blocked"; readonly text: string };

/** Excludes a data node from all spaces and waits until it is empty, or undoes the exclusion. */
export async function drain(
  environment: Environment,
  name: string,
  options: DrainFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  const isDrained = options.undo !== true;
  await withNode(environment, options, async (session) => {
    const peer = await findDataNode(environment, options, session, name);
    await askPlanner(environment, options, session, {
      send: (planner, signal) => planner.act(DrainAction, { peer, isDrained }, { signal }),
      isDone: ({ planner }) => (planner?.drains[peer] !== undefined) === isDrained,
    });
    if (isDrained) {
      notice(environment, options, "the drain has begun, and goes on even if this command ends");
      await awaitEmpty(environment, options, session, peer);
    }
    const label = peerLabel(peer);
    const text = isDrained
      ? `${label} is drained, and can be removed`
      : `${label} may hold data again`;
    printer.one({ peer, name: label, drained: isDrained }, () => [[{ text }]]);
  });
}

/** Finds a data node that runs, that is a member of a space, or that has been drained. */
async function findDataNode(
  environment: Environment,
  options: DrainFlags,
  session: NodeSession<ClientNode>,
  name: string,
): Promise<PeerId> {
  const [{ placement, silent }, groups] = await Promise.all([
    readDataNodes(environment, options, session),
    readGroupViews(environment, options, session),
    readDisappeared(environment, options, session), // for their names
  ]);
  // A member stays in its group for longer than the network remembers its tags.
  const members = groups.filter(isPlaced).flatMap((group) => group.members);
  for (const { peer, name: known } of members)
    if (known !== undefined && !session.node.discovery.catalog.value.peers.has(peer as PeerId))
      learnNames([{ peer, tags: [`name=${known}`] }]);
  const present = [...silent, ...[...placement.machines, ...members].map(({ peer }) => peer)];
  const drained = Object.keys(placement.planner?.drains ?? {});
  // A new machine may have the name of one that was drained long ago.
  const lists = (options.undo ? [drained, present] : [present, drained]) as PeerId[][]; // the sections have peer ids
  // The table of `data status` marks a member that has been replaced, because its successor may have the same name.
  const former = members.filter((member) => member.isReplaced && memberLabel(member) === name);
  const [formerPeer, ...namesakes] = new Set(former.map(({ peer }) => peer as PeerId));
  if (formerPeer !== undefined && namesakes.length === 0) return formerPeer;
  const describe = (peer: PeerId): string =>
    `${peer}, which ${placement.machines.some((one) => one.peer === peer) ? "is running" : "does not answer"}`;
  for (const peers of lists) {
    const peer = choosePeer([...new Set(peers)], name, describe);
    if (peer === undefined) continue;
    refuseShortId(name, peerLabel(peer));
    return peer;
  }
  const message = `no data node has the name or id prefix '${name}'`;
  throw new CliError("NOT_FOUND", message, { hint: "mosaik data status" });
}

/** A copy may take any time, so `--timeout` only limits how long the drain may be blocked. */
async function awaitEmpty(
  environment: Environment,
  options: DrainFlags,
  session: NodeSession<ClientNode>,
  peer: PeerId,
): Promise<void> {
  let patience: AbortSignal | undefined;
  let shown = "";
  for (;;) {
    const { placement } = await readDataNodes(environment, options, session);
    const step = drainStepOf(placement, peer);
    if (step.state === "done") return;
    if (step.state === "blocked") {
      patience ??= session.deadline;
      if (patience.aborted) {
        throw new CliError("UNHEALTHY", `${peerLabel(peer)} is not empty yet: ${step.text}`, {
          hint: `do not remove it; the drain goes on by itself once it can; to call it off, run mosaik data drain --undo ${quoteArguments(peerLabel(peer))}`,
        });
      }
    } else patience = undefined;
    const text = step.state === "blocked" ? `waiting, because ${step.text}` : step.text;
    if (text !== shown) notice(environment, options, text);
    shown = text;
    await pause(followEveryMs, session.signal);
  }
}

/** Says how far the draining of a data node has got. */
function drainStepOf({ machines, planner }: ObservedPlacement, peer: string): DrainStep {
  const blocked = (text: string): DrainStep => ({ state: "blocked", text });
  if (planner === undefined) return blocked("the default space has no leader");
  const drain = planner.drains[peer];
  if (drain === undefined) return blocked("somebody has undone the drain");
  if (drain.reason !== undefined) return blocked(drain.reason);
  if (drain.state === "done") return { state: "done" };
  const replicas = machines.flatMap(({ peer, holds }) => holds.map((one) => ({ ...one, peer })));
  const left = replicas
    .filter(({ leads }) => leads?.members.some((member) => member.peer === peer))
    .map(({ space }) => space)
    .sort();
  const obstacle = planner.obstacles.find(({ space }) => left.includes(space));
  if (obstacle !== undefined) return blocked(obstacle.message);
  const copies = replicas
    .filter(({ space, transit }) => left.includes(space) && transit === "arriving")
    .map(({ space, peer: target, progress }) => {
      const copy = `copying '${space}' to ${peerLabel(target)}`;
      return progress === undefined ? copy : `${copy}: ${formatCatchUp(progress)}`;
    });
  const rest = left.length > 0 ? `still holds ${quoted(left)}` : "is deleting its files";
  return { state: "moving", text: [`${peerLabel(peer)} ${rest}`, ...copies].join("; ") };
}
