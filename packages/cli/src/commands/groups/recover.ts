import { existsSync, statSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename, resolve } from "node:path";
import { uploadSnapshot, verifySnapshot } from "@mosaik/groups";
import {
  compareSurvivors,
  type GroupMembership,
  GroupsSection,
  isMemoryInstance,
  RecoverAction,
  streamSnapshot,
} from "@mosaik/groups/internal";
import { type GroupId, isMosaikError, type PeerId } from "@mosaik/primitives";
import { formatBytes, quoteForShell } from "@mosaik/primitives/internal";
import { DataNodeSection, spaceOfMachine } from "@mosaik/store/internal";
import type { DiagnosticsClient } from "@mosaik/transport";
import { isPlaced, isTrusted } from "mosaik/internal";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError, messageOf } from "../../errors.ts";
import { inspectToRead, inspectToWrite } from "../../network/inspect.ts";
import { type CliNode, type NodeSession, withNode } from "../../network/join.ts";
import { refuseShortId } from "../../network/names.ts";
import { confirm } from "../../output/confirm.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice, Printer, shortenId } from "../../output/printer.ts";
import { ByteProgress } from "../../output/progress.ts";
import { pause } from "../../output/repeat.ts";
import { type ByteRange, joinSnapshots, readParts } from "../data/backup-file.ts";
import { saveFile } from "./snapshot.ts";
import { findGroup, type GroupView, groupArgument, instancesOf, readGroupViews } from "./views.ts";

/**
 * Recovers a group from the member with the longest log, after a majority of its voters was
 * permanently lost. If members have halted before an entry, it discards that entry instead.
 */
export async function recoverGroup(
  environment: Environment,
  nameOrId: string,
  options: ActFlags,
): Promise<void> {
  await withNode(environment, options, (session) =>
    recoverIn(environment, nameOrId, options, session),
  );
}

/** Does the work of {@link recoverGroup} with a node that has joined. */
export async function recoverIn(
  environment: Environment,
  nameOrId: string,
  options: ActFlags,
  session: NodeSession<CliNode>,
): Promise<void> {
  const printer = new Printer(environment, options);
  const group = findGroup(await readGroupViews(environment, options, session), nameOrId);
  refuseShortId(nameOrId, group.name);
  const halted = haltedAtEnd([...group.reports.values()]);
  if (halted) return discardUnapplied(environment, options, session, group, halted);
  const view = longestLogOf(group.name, group.reports);
  const { peer } = view;
  const voters = Object.entries(view.members).filter(([, { voting }]) => voting);
  // A node that has lost its data is still connected, but under a new member id. Its old member
  // never votes again.
  const isEmptied = (id: string, node: string): boolean =>
    [...group.reports].some(([reporter, { me }]) => reporter === node && me !== id);
  const lost = voters
    .filter(([id, one]) => one.peer !== peer && (!one.bonded || isEmptied(id, one.peer)))
    .map(([, one]) => one);
  const hasMajority = lost.length * 2 < voters.length;
  if (view.online && !hasMajority) {
    const message = `${group.name} still has a leader, which gives up within seconds of losing its majority`;
    throw new CliError("USAGE", message, { hint: "run this command again" });
  }
  if (hasMajority) {
    const there = voters.length - lost.length;
    const message = `${group.name} has a majority: ${there} of ${voters.length} voters are present`;
    throw new CliError("USAGE", message, { hint: `mosaik groups status ${groupArgument(group)}` });
  }
  const names = lost.map((one) => peerLabel(one.peer)).join(", ");
  const isInMemory = isMemoryInstance(view.instance);
  const plan = `${group.name} will continue with the log of ${peerLabel(peer)} up to position ${view.lastIndex}`;
  const question = isInMemory
    ? `have ${names} stopped? ${plan}; commands that only they had will be lost, and if they still run, the group splits in two`
    : `are the disks of ${names} permanently lost? ${plan}; commands that were only on those disks will be lost`;
  await confirm(environment, options, question);
  // Only the member can tell whether this command runs as its user, so it is asked even without an operator's rights.
  const allowsSameUser = isInMemory && spaceOfMachine(group.name) === undefined;
  const inspect = allowsSameUser ? inspectToRead : inspectToWrite;
  await using client = await inspect(environment, options, session, peer);
  const { instance, position } = await client
    .act(RecoverAction, { group: group.id }, { signal: session.deadline })
    .catch((error: unknown) => {
      const isRefused = allowsSameUser && isMosaikError(error, "NOT_ALLOWED");
      throw isRefused ? notTheSameUser(options, group.name, peer, error) : error;
    });
  await awaitService(session, client, group, instance);
  const facts = { group: group.id, peer, instance, position, lost: lost.map((one) => one.peer) };
  const next = isPlaced(group)
    ? "other data nodes now get a copy, one at a time; start new ones if too few are left"
    : "start new members, so that the group can survive another failure";
  printer.one(facts, () => [
    [{ text: `${peerLabel(peer)} continues ${group.name} from position ${position}` }],
    [{ text: next }],
  ]);
}

/** The refusal to recover a group in memory. The usual advice, to restart with an authority, would lose its state. */
function notTheSameUser(options: ActFlags, name: string, peer: PeerId, cause: unknown): CliError {
  const isIdentified = options.authorityKey !== undefined || options.ticketFile !== undefined;
  const credentials = isIdentified
    ? "use a key or a ticket that it trusts"
    : "add --authority-key or a ticket with that grant";
  const member = peerLabel(peer);
  const message = `recovering ${name} needs the grant "operate:node", or the same user on the machine of ${member}`;
  const hint =
    `run this command on that machine, as the user who runs ${member}; if that node has ` +
    `\`admit\` or \`grants\`, ${credentials}; do not restart it, because it keeps the state in memory`;
  return new CliError("NOT_ALLOWED", message, { cause, hint, detail: "diagnostics-grant" });
}

/**
 * Finds a member that has halted before an entry, unless the group has gone on without it. That entry
 * is then not what stops the group, and the end of a survivor's log may hold confirmed writes.
 */
export function haltedAtEnd<
  Report extends Pick<GroupMembership, "haltedBy" | "applied" | "lastIndex">,
>(reports: readonly Report[]): Report | undefined {
  const latest = Math.max(...reports.map(({ applied }) => applied));
  return reports.find(({ haltedBy, lastIndex }) => haltedBy === "entry" && lastIndex >= latest);
}

/**
 * Restores the latest state that any member has reached, and so discards the log after it. That is the
 * state before the fatal entry, unless a member has survived the entry.
 */
async function discardUnapplied(
  environment: Environment,
  options: ActFlags,
  session: NodeSession<CliNode>,
  group: GroupView,
  halted: GroupMembership,
): Promise<void> {
  if (group.canCommit) {
    const message = `${group.name} works without its halted members, so nothing has to be discarded`;
    throw new CliError("USAGE", message, { hint: "mosaik status" });
  }
  checkOneInstance(group);
  const keepers = [...group.reports].filter(([, report]) => canRestore(report));
  const [peer, { applied }] = keepers.reduce((a, b) => (b[1].applied > a[1].applied ? b : a));
  const last = Math.max(halted.applied + 1, ...keepers.map(([, { lastIndex }]) => lastIndex));
  const discarded = last - applied;
  const unseen = Object.values(halted.members).filter(
    (one) => one.kind === "data" && !keepers.some(([keeper]) => keeper === one.peer),
  );
  // Those members may be a working majority, whose newer state the restore would replace.
  const hidden = unseen.find(({ bonded }) => bonded);
  if (hidden) {
    const message = `${peerLabel(hidden.peer)} is running but could not be inspected, so nothing was discarded`;
    throw new CliError("UNAVAILABLE", message, { hint: "allow its inspection, or stop it" });
  }
  const plan = [
    `${group.name} has halted, because ${halted.reason}`,
    `it will continue with the state of ${peerLabel(peer)} after entry ${applied}`,
    discarded > 0
      ? `entries ${applied + 1} to ${last} will be discarded, with the writes of all clients in them`
      : "that member has applied its whole log, so none of it will be discarded",
  ];
  for (const one of unseen)
    plan.push(
      `${peerLabel(one.peer)} does not answer; any later writes that it has will be lost too`,
    );
  for (const line of plan) notice(environment, options, line);
  await confirm(environment, options, `discard everything after entry ${applied}?`);

  // The question may have been open for long, and a restarted member may have survived the entry.
  const now = findGroup(await readGroupViews(environment, options, session), group.id);
  if ([...now.reports.values()].some((report) => canRestore(report) && report.applied > applied)) {
    const message = `${group.name} has applied further entries meanwhile, so nothing was discarded`;
    throw new CliError("USAGE", message, { hint: "mosaik status" });
  }
  await using client = await inspectToWrite(environment, options, session, peer);
  const id = group.id as GroupId;
  const { signal } = session;
  const state = streamSnapshot(client, id, signal);
  const instance = await uploadSnapshot(client, id, state, { signal });
  await awaitService(session, client, group, instance);
  const behind = await awaitFollowers(environment, options, session, group, { peer, instance });
  const facts = { group: id, peer, instance, position: applied, discarded, behind };
  new Printer(environment, options).one(facts, () => [
    [{ text: `${peerLabel(peer)} continues ${group.name} with the state after entry ${applied}` }],
  ]);
}

/**
 * Waits until a member serves the instance that it has started. It first has to apply the rest of its
 * log, which may hold the very entry that has ended the other members.
 *
 * @throws `UNKNOWN_OUTCOME` if the member ends, or `--timeout` expires.
 */
async function awaitService(
  { deadline: signal }: NodeSession<CliNode>,
  client: DiagnosticsClient,
  { id, name, best }: GroupView,
  instance: string,
): Promise<void> {
  const isServing = async (): Promise<boolean> => {
    const report = (await client.read(GroupsSection, { signal }))[id];
    if (report?.instance !== instance || !report.online) return false;
    const space = spaceOfMachine(name);
    if (space === undefined) return true;
    const reports = await client.read(DataNodeSection, { signal });
    return reports.some((report) => report.space === space && report.problem === undefined);
  };
  try {
    while (!(await isServing())) await pause(followEveryMs, signal);
  } catch (cause) {
    const kept = best.durable ? "; its data is still in its folder" : "";
    const message = `${peerLabel(client.peer)} began to recover ${name}, but does not serve it${kept}`;
    const hint =
      "if its process has ended, start it again until it stays up, and then run mosaik status";
    throw new CliError("UNKNOWN_OUTCOME", message, { cause, hint });
  }
}

/**
 * The member that should continue a group, by the rule with which that member checks the choice.
 *
 * @throws `NOT_FOUND` if no member has a log, or `UNHEALTHY` if only stopped members have the longest log.
 */
export function longestLogOf<
  Report extends Pick<
    GroupMembership,
    "me" | "preference" | "state" | "haltedBy" | "durable" | "lastTerm" | "lastIndex"
  >,
>(name: string, reports: ReadonlyMap<PeerId, Report>): Report & { readonly peer: PeerId } {
  const survivors = [...reports]
    .filter(([, { preference, lastIndex }]) => preference !== "observer" && lastIndex > 0)
    .map(([peer, report]) => ({ ...report, peer, id: report.me }))
    .sort(compareSurvivors);
  const [first] = survivors;
  if (first === undefined) {
    throw new CliError("NOT_FOUND", `no member of ${name} that allows inspection has its log`);
  }
  const running = survivors.find(canRestore);
  if (running?.lastTerm === first.lastTerm && running.lastIndex === first.lastIndex) return running;
  const message = `${peerLabel(first.peer)} has the longest log of ${name} but has halted, so nothing was changed`;
  const hint = "repair and restart that node, or stop it to give up the entries that only it has";
  throw new CliError("UNHEALTHY", message, { hint });
}

/** The options of a restore. `save` is the file for the present state. */
export type RestoreFlags = ActFlags & { readonly save?: string | undefined };

/** A snapshot in a file, and the group whose state it is to replace. */
export interface Replacement {
  readonly group: GroupView;
  /** What messages call the state of the group. */
  readonly title: string;
  readonly range: ByteRange;
}

/** The result of a restore. */
export interface Restored {
  /** The member that restored the state, and the new instance of the group. */
  readonly peer: PeerId;
  readonly instance: string;
  /**
   * The running members and observers that did not have the restored state when `--timeout`
   * expired.
   */
  readonly behind: readonly PeerId[];
}

/** How often to check whether the members have the restored state, in milliseconds. */
const followEveryMs = 250;

/** Replaces the state of a group by the state in a snapshot file. */
export async function restoreGroup(
  environment: Environment,
  nameOrId: string,
  file: string,
  options: RestoreFlags & { readonly fromOtherGroup?: boolean | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  const path = resolve(environment.cwd, file);
  const head = await verifyFile(environment, options, path, (progress) =>
    verifySnapshot(readParts(path, {}, progress)),
  );
  await withNode(environment, options, async (session) => {
    const groups = await readGroupViews(environment, options, session);
    const group = findGroup(groups, nameOrId);
    refuseShortId(nameOrId, group.name);
    if (head.machine !== group.name) {
      const message = `${path} is a snapshot of '${head.machine}', not '${group.name}'`;
      throw new CliError("USAGE", message, { hint: "mosaik groups ls" });
    }
    const isSpace = ({ name }: GroupView): boolean => spaceOfMachine(name) !== undefined;
    if (isSpace(group) && groups.filter(isSpace).length > 1) {
      const message = `${group.name} is one of several spaces, and its snapshot may not fit the others`;
      throw new CliError("USAGE", message, { hint: `mosaik data restore ${quoteForShell(path)}` });
    }
    if (head.group !== group.id && !options.fromOtherGroup) {
      const message = `${path} is a snapshot of the group ${shortenId(head.group)}, not ${shortenId(group.id)}, so nothing was restored`;
      const hint = "check the group and the file, or pass --from-other-group to copy that state";
      throw new CliError("USAGE", message, { hint });
    }
    const replacement = { group, title: `the state of ${group.name}`, range: {} };
    const { restored, saved } = await restoreSnapshots(environment, options, session, path, [
      replacement,
    ]);
    const { behind, ...place } = restored[0] ?? {};
    const facts = { group: group.id, ...place, ...(saved && { saved: saved.file }), behind };
    printer.one(facts, () => [
      ...(saved ? [[{ text: `${formatBytes(saved.bytes)} saved to ${saved.file}` }]] : []),
      [{ text: `${group.name} continues with the state of ${path}` }],
    ]);
  });
}

/**
 * Runs `verify`, which reads a file to its end, and names the file in its errors.
 *
 * @throws `FILE_ERROR` or `CORRUPT_DATA`.
 */
export async function verifyFile<Result>(
  environment: Environment,
  options: ActFlags,
  path: string,
  verify: (progress: ByteProgress) => Promise<Result>,
): Promise<Result> {
  if (!existsSync(path)) throw new CliError("FILE_ERROR", `${path} does not exist`);
  const step = `checking ${basename(path)}`;
  using progress = new ByteProgress(environment, options, step, statSync(path).size);
  try {
    return await verify(progress);
  } catch (cause) {
    if (cause instanceof CliError) throw cause;
    const message = `${path} cannot be restored: ${messageOf(cause)}`;
    throw new CliError(isMosaikError(cause) ? cause.code : "FILE_ERROR", message, { cause });
  }
}

/**
 * Asks for confirmation, saves the current states of groups to one file, restores them one after another, and waits
 * for the other members to catch up. After any error except `UNKNOWN_OUTCOME`, all groups are unchanged and no file is
 * left behind. `saved` is absent if no group had a state.
 */
export async function restoreSnapshots(
  environment: Environment,
  options: RestoreFlags,
  session: NodeSession<CliNode>,
  path: string,
  replacements: readonly Replacement[],
): Promise<{
  readonly restored: readonly Restored[];
  readonly saved: { readonly file: string; readonly bytes: number } | undefined;
}> {
  const targets: (Replacement & { readonly peer: PeerId })[] = [];
  for (const one of replacements) {
    checkOneInstance(one.group);
    await using keeper = await openKeeper(environment, options, session, one.group);
    targets.push({ ...one, peer: keeper.peer });
  }
  const titlesOf = (some: readonly Replacement[]) => some.map(({ title }) => title).join(" and ");
  const begun = targets.filter(({ group, peer }) => group.reports.get(peer)?.instance !== "");
  const file = options.save ? resolve(environment.cwd, options.save) : freeName(`${path}.before`);
  const saving = begun.length === 0 ? "" : `, and save the current state to ${file}`;
  const { peers } = session.node.discovery.catalog.value;
  const hasTickets = [...peers.values()].some(({ tickets }) => tickets.length > 0);
  for (const { group, peer } of targets) {
    // Any peer can claim to be in a group of the application, and can choose its own name.
    const sending = `the snapshot will be sent to ${peerLabel(peer)} (${peer})`;
    if (spaceOfMachine(group.name) === undefined) notice(environment, {}, sending);
    else if (hasTickets && options.admit === undefined)
      notice(environment, {}, `warning: ${sending}, whose tickets are checked only with --admit`);
  }
  await confirm(environment, options, `replace ${titlesOf(targets)} with ${path}${saving}?`);

  const { signal } = session;
  const downloads = begun.map(async function* ({ group, peer }) {
    await using client = await inspectToWrite(environment, options, session, peer);
    return yield* streamSnapshot(client, group.id as GroupId, signal);
  });
  const saved =
    begun.length === 0
      ? undefined
      : {
          file,
          bytes: (await saveFile(environment, options, file, joinSnapshots(downloads), session))
            .size,
        };

  const done: ((typeof targets)[number] & { readonly instance: string })[] = [];
  for (const target of targets) {
    const { group, peer, range, title } = target;
    const upload = async (): Promise<void> => {
      await using client = await inspectToWrite(environment, options, session, peer);
      // The question may have been open for long.
      if (spaceOfMachine(group.name) !== undefined && !isTrusted(session.node, { peer }))
        throw new CliError("NOT_ALLOWED", `${peerLabel(peer)} has lost the grant "keep:data"`);
      const { start = 0, end = statSync(path).size - 1 } = range;
      const step = `restoring ${basename(path)}`;
      using progress = new ByteProgress(environment, options, step, end + 1 - start);
      const bytes = readParts(path, range, progress);
      const instance = await uploadSnapshot(client, group.id as GroupId, bytes, { signal });
      done.push({ ...target, instance });
    };
    try {
      await upload();
    } catch (cause) {
      const isUnknown = isMosaikError(cause, "UNKNOWN_OUTCOME");
      if (!isUnknown && done.length === 0) {
        if (saved) await rm(file, { force: true });
        throw cause;
      }
      const message = [
        ...(done.length > 0 ? [`only ${titlesOf(done)} was replaced for certain`] : []),
        `${title} ${isUnknown ? "may have been" : "was not"} replaced: ${messageOf(cause)}`,
        ...(saved ? [`the previous state was saved to ${file}`] : []),
      ].join("; ");
      // An interrupted command prints no error, but this one must be heard.
      if (signal.aborted) notice(environment, {}, `warning: ${message}`);
      throw new CliError("UNKNOWN_OUTCOME", message, { cause, hint: "run this command again" });
    }
  }

  const restored: Restored[] = [];
  for (const { group, peer, instance } of done) {
    const behind = await awaitFollowers(environment, options, session, group, { peer, instance });
    restored.push({ peer, instance, behind });
  }
  return { restored, saved };
}

function checkOneInstance(group: GroupView): void {
  if (instancesOf(group).length <= 1) return;
  const message = `${group.name} has several instances, and a restore replaces only one`;
  throw new CliError("UNHEALTHY", message, {
    hint: `choose one: mosaik groups keep ${groupArgument(group)} INSTANCE --save FILE`,
  });
}

/** True if a member can save and replace its state. */
function canRestore({
  preference,
  state,
  haltedBy,
}: Pick<GroupMembership, "preference" | "state" | "haltedBy">): boolean {
  if (preference === "observer") return false;
  return state === "running" || haltedBy === "entry";
}

/** Connects to a member that has the state and grants write access, preferably the leader. */
async function openKeeper(
  environment: Environment,
  options: ActFlags,
  session: NodeSession<CliNode>,
  { reports, best, name }: GroupView,
): Promise<DiagnosticsClient> {
  let refusal: unknown;
  for (const [peer, view] of new Map<PeerId, GroupMembership>([[best.peer, best], ...reports])) {
    if (!canRestore(view) || view.instance !== best.instance) continue;
    try {
      return await inspectToWrite(environment, options, session, peer);
    } catch (error) {
      session.signal.throwIfAborted();
      refusal ??= error;
    }
  }
  const message = `no running member of ${name} that allows inspection has its state`;
  throw refusal ?? new CliError("NOT_FOUND", message);
}

/**
 * Adds a number to the name if the file exists, so that an earlier restore does not block this
 * restore.
 */
function freeName(name: string): string {
  let free = name;
  for (let number = 2; existsSync(free); number++) free = `${name}.${number}`;
  return free;
}

/**
 * Waits until the nodes of a group are online in its new instance, and names those that are not. It
 * never fails, because the state has been replaced already. The planner gives a space back its replicas
 * one at a time, and may choose other data nodes, so there only their number counts.
 */
async function awaitFollowers(
  environment: Environment,
  options: ActFlags,
  session: NodeSession<CliNode>,
  group: GroupView,
  { peer, instance }: Pick<Restored, "peer" | "instance">,
): Promise<PeerId[]> {
  let behind = [...group.reports.keys()].filter((other) => other !== peer);
  const replicas = Math.min(group.reports.size, group.best.settings?.maxVoters ?? 1);
  const limited = { ...session, deadline: session.deadline }; // one deadline for all attempts
  try {
    while (behind.length > 0) {
      await pause(followEveryMs, limited.deadline);
      limited.deadline.throwIfAborted();
      const { reports } = findGroup(await readGroupViews(environment, options, limited), group.id);
      const following = [...reports]
        .filter(([, view]) => view.instance === instance && view.online)
        .map(([other]) => other);
      if (isPlaced(group) && following.length >= replicas) return [];
      behind = behind.filter((other) => !following.includes(other));
    }
  } catch {
    // The time is over, or the nodes cannot be asked.
  }
  const outlook = isPlaced(group)
    ? "; data nodes get it one at a time (see mosaik data status)"
    : `, and will get it once it reaches ${peerLabel(peer)}`;
  for (const other of behind)
    notice(
      environment,
      options,
      `${peerLabel(other)} does not have the restored state yet${outlook}`,
    );
  return behind;
}
