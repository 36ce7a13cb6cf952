import { resolve } from "node:path";
import { downloadSnapshot } from "@mosaik/groups";
import { isMemoryInstance, JoinInstanceAction } from "@mosaik/groups/internal";
import type { GroupId, PeerId } from "@mosaik/primitives";
import { formatBytes, matchName, quoteForShell } from "@mosaik/primitives/internal";
import type { DiagnosticsClient } from "@mosaik/transport";
import { type ActFlags, requireOption } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { inspectToWrite } from "../../network/inspect.ts";
import { type CliNode, type NodeSession, withNode } from "../../network/join.ts";
import { refuseShortId } from "../../network/names.ts";
import { confirm } from "../../output/confirm.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice, Printer } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";
import { keeperOf, saveFile } from "./snapshot.ts";
import {
  findGroup,
  type GroupInstance,
  type GroupView,
  groupArgument,
  instancesOf,
  readGroupViews,
} from "./views.ts";

/** How many times a state is saved again if it keeps being written to. */
const savesMax = 5;
/**
 * Members notice other instances within a few heartbeats. These are the interval in milliseconds
 * and the number of attempts to ask them.
 */
const meetEveryMs = 500;
const meetTriesMax = 40;

/** The state of an instance that was saved to a file. */
interface SavedState {
  readonly file: string;
  readonly instance: string;
  readonly bytes: number;
  /** The last position of the log that it includes. */
  readonly position: number;
}

/** A member that left its instance. */
interface MovedMember {
  readonly peer: PeerId;
  readonly instance: string;
  /** Where its storage keeps the archived log. */
  readonly archive?: string;
}

/**
 * Resolves a split brain. Saves the state of every other instance to a file, then tells their
 * members to join the instance that is kept.
 */
export async function keepInstance(
  environment: Environment,
  nameOrId: string,
  instance: string,
  options: ActFlags & { readonly save?: string | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  const file = resolve(environment.cwd, requireOption(options.save, "--save"));
  await withNode(environment, options, async (session) => {
    const group = findGroup(await readGroupViews(environment, options, session), nameOrId);
    refuseShortId(nameOrId, group.name);
    const instances = instancesOf(group);
    const kept = instanceOf(instances, instance);
    const others = instances.filter((one) => one !== kept);
    if (others.length === 0) {
      const message = `all members of ${group.name} that can be inspected belong to ${kept.id}`;
      throw new CliError("NOT_FOUND", message, { hint: "mosaik doctor" });
    }
    if (isMemoryInstance(kept.id) && others.some(({ id }) => !isMemoryInstance(id))) {
      throw new CliError("USAGE", `${kept.id} is in memory, so members with disks cannot join it`, {
        hint: `keep the instance on disks, and then run mosaik groups restore ${groupArgument(group)} ${quoteForShell(file)}`,
      });
    }
    const open: OpenDiagnostics = (peer) => inspectToWrite(environment, options, session, peer);
    for (const other of others)
      await checkAccess(environment, options, session, { group, other, open });
    const count = others.reduce((sum, { reports }) => sum + reports.size, 0);
    await confirm(
      environment,
      options,
      `replace the state of ${count} members of ${group.name} with the state of ${kept.id}?`,
    );
    const saved: SavedState[] = [];
    const moved: MovedMember[] = [];
    for (const [at, other] of others.entries()) {
      const target = at === 0 ? file : `${file}.${at + 1}`;
      const ended = await endInstance(
        environment,
        options,
        session,
        { group, other, open },
        kept.id,
        target,
      );
      saved.push(ended.saved);
      moved.push(...ended.moved);
    }
    printer.one({ group: group.id, instance: kept.id, saved, moved }, () => [
      ...saved.map((one) => [{ text: `${formatBytes(one.bytes)} saved to ${one.file}` }]),
      ...moved.map(({ peer, archive }) => [
        { text: `${peerLabel(peer)} is joining the instance that was kept` },
        { text: archive === undefined ? "" : "; its old log is archived" },
      ]),
    ]);
  });
}

type OpenDiagnostics = (peer: PeerId) => Promise<DiagnosticsClient>;

/** An instance that will be given up. */
interface DiscardedInstance {
  readonly group: GroupView;
  readonly other: GroupInstance;
  readonly open: OpenDiagnostics;
}

/** Finds an instance by its id or id prefix. */
function instanceOf(instances: readonly GroupInstance[], digits: string): GroupInstance {
  const found = matchName(instances, digits, ({ id }) => ({ id, name: undefined }));
  const [first, second] = found;
  if (first === undefined) {
    const known = instances.map(({ id }) => id).join(", ") || "none";
    const message = `unknown instance "${digits}": expected one of ${known}`;
    throw new CliError("NOT_FOUND", message, { hint: "mosaik doctor" });
  }
  refuseShortId(digits, undefined);
  if (second === undefined) return first;
  throw new CliError("USAGE", `the ids of ${found.length} instances begin with "${digits}"`, {
    hint: "use more digits of the id",
  });
}

/**
 * Checks that every running member of an instance can be told to leave it. A single member that
 * stayed would keep the split brain alive.
 */
async function checkAccess(
  environment: Environment,
  options: ActFlags,
  { node }: NodeSession<CliNode>,
  { group, other, open }: DiscardedInstance,
): Promise<void> {
  const members = Object.values(other.best.members).map(({ peer }) => peer as PeerId); // the section says so
  for (const peer of new Set([...other.reports.keys(), ...members])) {
    const isElsewhere = group.reports.has(peer) && !other.reports.has(peer);
    if (isElsewhere) continue;
    if (node.discovery.catalog.value.peers.has(peer)) await (await open(peer)).close();
    else
      notice(
        environment,
        options,
        `${peerLabel(peer)} is not running: run this again once it is back`,
      );
  }
}

/** Saves the state of an instance, and tells its members to join another instance. */
async function endInstance(
  environment: Environment,
  options: ActFlags,
  session: NodeSession<CliNode>,
  ending: DiscardedInstance,
  kept: string,
  file: string,
): Promise<{
  readonly saved: SavedState;
  readonly moved: MovedMember[];
}> {
  const { group, other, open } = ending;
  const instance = other.id;
  const moved: MovedMember[] = [];
  const move = async (client: DiagnosticsClient, position: number): Promise<boolean> => {
    const { outcome, archive } = await askToJoin(session, client, group.id, kept, position);
    if (outcome !== "moved") return false;
    moved.push({ peer: client.peer, instance, ...(archive === undefined ? {} : { archive }) });
    return true;
  };
  const keeper = keeperOf(other);
  await using source = await open(keeper);
  let saved = await saveState(environment, options, session, source, group, file, false);
  // Without the other voters nothing more is committed, so the second save is usually the last one.
  const rest = [...other.reports].filter(([peer]) => peer !== keeper);
  const isObserver = ([, { preference }]: (typeof rest)[number]): boolean =>
    preference === "observer";
  for (const [peer] of rest.filter((one) => !isObserver(one))) {
    await using client = await open(peer);
    await move(client, Number.MAX_SAFE_INTEGER);
  }
  for (let saves = 1; !(await move(source, saved.position)); saves++) {
    if (saves === savesMax) {
      const message = `${group.name} is still being written to in instance ${instance}`;
      throw new CliError("UNHEALTHY", message, {
        hint: "stop its writers, then run this again",
      });
    }
    saved = await saveState(environment, options, session, source, group, file, true);
  }
  for (const [peer] of rest.filter(isObserver)) {
    await using client = await open(peer);
    await move(client, Number.MAX_SAFE_INTEGER);
  }
  return { saved: { file, instance, ...saved }, moved };
}

/**
 * Asks a member to join another instance, and retries until it has connected to a member of that
 * instance.
 */
async function askToJoin(
  session: NodeSession<CliNode>,
  client: DiagnosticsClient,
  group: string,
  instance: string,
  position: number,
) {
  for (let tries = 0; tries < meetTriesMax; tries++) {
    const input = { group, instance, position };
    const answer = await client.act(JoinInstanceAction, input, { signal: session.deadline });
    if (answer.outcome !== "unmet") return answer;
    await pause(meetEveryMs, session.signal);
  }
  const message = `${peerLabel(client.peer)} has not connected to a member of instance ${instance}`;
  throw new CliError("TIMEOUT", message, {
    hint: `ask about a member of that instance: mosaik peers why ${quoteForShell(client.peer.slice(0, 8))} MEMBER`,
  });
}

/** Saves the state of an instance as a snapshot. */
async function saveState(
  environment: Environment,
  options: ActFlags,
  session: NodeSession<CliNode>,
  source: DiagnosticsClient,
  { id }: GroupView,
  file: string,
  replaces: boolean,
): Promise<Omit<SavedState, "file" | "instance">> {
  const download = downloadSnapshot(source, id as GroupId, { signal: session.signal });
  const { result, size } = await saveFile(environment, options, file, download, session, replaces);
  return { bytes: size, position: result.position };
}
