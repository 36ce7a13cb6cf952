import { GroupsSection } from "@mosaik/groups/internal";
import type { Infer, PeerId } from "@mosaik/primitives";
import { isTool, matchName, quoteForShell } from "@mosaik/primitives/internal";
import { spaceOfMachine } from "@mosaik/store/internal";
import {
  assessNetwork,
  bestReport,
  groupsOf,
  type ObservedGroup,
  type ObservedMember,
} from "mosaik/internal";
import type { Problem } from "mosaik/operations";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { formatSilence, hasOffer, readFromAll, type UnseenNodes } from "../../network/inspect.ts";
import type { CliNode, NodeSession } from "../../network/join.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice } from "../../output/printer.ts";

/** A group, as reported by its members that allow inspection. */
export interface GroupView extends ObservedGroup<PeerId> {
  /** Its problems and those of its members, errors first. */
  readonly problems: readonly Problem[];
}

/** One instance of a group. A group with two of them was bootstrapped twice (split brain). */
export interface GroupInstance extends Pick<GroupView, "reports" | "best"> {
  readonly id: string;
}

/** The groups that a node reports, or `undefined` if it has no service for groups. */
export interface GroupsAnswer {
  readonly peer: PeerId;
  readonly value: Infer<typeof GroupsSection.value> | undefined;
}

/** The latest warning of each command, so that a command which reads again and again does not repeat it. */
const warnings = new WeakMap<Environment, string | undefined>();

/**
 * All groups that nodes report, sorted by name. It warns of the nodes that it has stopped waiting for.
 *
 * @param nameOrId - the group that the command is about, if only its members need to answer.
 */
export async function readGroupViews(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
  nameOrId?: string,
): Promise<GroupView[]> {
  const { groups, unseen } = await readGroups(environment, options, session, nameOrId);
  const warning = silenceWarning(unseen);
  if (warning !== undefined && warning !== warnings.get(environment))
    notice(environment, options, warning);
  warnings.set(environment, warning);
  return groups;
}

/**
 * Reads one group, without waiting long for nodes outside it.
 *
 * @throws `NOT_FOUND` or `USAGE`.
 */
export async function readGroup(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
  nameOrId: string,
): Promise<GroupView> {
  return findGroup(await readGroupViews(environment, options, session, nameOrId), nameOrId);
}

/** The warning about silent nodes, if there are any. Such a node could hide a group that was bootstrapped twice. */
export function silenceWarning(unseen: UnseenNodes | undefined): string | undefined {
  if (unseen === undefined || unseen.silent.length === 0) return undefined;
  return `warning: ${formatSilence(unseen.silent)}, and could hide another instance of a group`;
}

/** Like {@link readGroupViews}, but returns the nodes whose groups are unknown instead of warning. */
export async function readGroups(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
  nameOrId?: string,
): Promise<{ readonly groups: GroupView[]; readonly unseen: UnseenNodes | undefined }> {
  const { node } = session;
  const { answers, unseen } = await readFromAll(
    environment,
    options,
    session,
    GroupsSection,
    (peer, soFar) => mayBeMember(node, peer, soFar, nameOrId),
  );
  return { groups: groupViewsOf(node, answers, unseen?.withoutDiagnostics), unseen };
}

/** True if a node may be a member of the named group, or of any group if none is named, as far as some answers show. */
export function mayBeMember(
  node: CliNode,
  peer: PeerId,
  answers: readonly GroupsAnswer[],
  nameOrId: string | undefined,
): boolean {
  const all = groupsOf(answers.map(({ peer, value: groups }) => ({ peer, tags: [], groups })));
  const meant = nameOrId === undefined ? all : matchName(all, nameOrId, (group) => group);
  const members = meant.flatMap(({ best }) => Object.values(best.members));
  if (members.some((member) => member.peer === peer)) return true;
  // An offer does not say which group it is for, so it counts only until the members are known.
  const areMembersKnown = nameOrId !== undefined && members.length > 0;
  return !areMembersKnown && hasOffer(node, peer, "group.member");
}

/** The groups in the answers of some nodes, sorted by name. */
export function groupViewsOf(
  { discovery }: CliNode,
  answers: readonly GroupsAnswer[],
  withoutDiagnostics: readonly PeerId[] = [],
): GroupView[] {
  const { peers } = discovery.catalog.value;
  const nodeOf = (peer: PeerId) => ({ peer, tags: [...(peers.get(peer)?.tags ?? [])], offers: {} });
  const nodes = answers.map(
    ({ peer, value: groups }) => ({ ...nodeOf(peer), access: "open", groups }) as const,
  );
  const unseen = withoutDiagnostics.map(
    (peer) => ({ ...nodeOf(peer), access: "refused", failureCode: "UNSUPPORTED" }) as const,
  );
  const { problems } = assessNetwork({ at: Date.now(), nodes: [...nodes, ...unseen] });
  return groupsOf(nodes.filter((node) => !isTool(node.tags))).map((group) => {
    const members = new Set(Object.values(group.best.members).map(({ peer }) => peer));
    const its = problems.filter(({ subject, causedBy }) => {
      return subject.id === group.id || causedBy.some((peer) => members.has(peer));
    });
    return { ...group, problems: its };
  });
}

/** The instances of a group that its members are in, sorted by the time of their bootstrap. */
export function instancesOf({ reports }: GroupView): GroupInstance[] {
  const found = Map.groupBy(reports, ([, { instance }]) => instance);
  found.delete(""); // members that have not found the group yet
  return [...found]
    .map(([id, its]) => ({ id, reports: new Map(its), best: bestReport(new Map(its)) }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** The name of a member in tables. A voter that was replaced is told apart from the node that has its name now. */
export function memberLabel({ peer, name = peerLabel(peer), isReplaced }: ObservedMember): string {
  return isReplaced ? `${name} (former)` : name;
}

/** The leader of a group, if it has one. */
export function leaderOf({ leader }: GroupView): PeerId | undefined {
  return leader as PeerId | undefined; // the reports have peer ids
}

/**
 * Finds a group by the name of its state machine, or by the start of its id.
 *
 * @throws `NOT_FOUND` or `USAGE`.
 */
export function findGroup(
  groups: readonly GroupView[],
  nameOrId: string,
  unseen?: UnseenNodes,
): GroupView {
  const found = matchName(groups, nameOrId, (group) => group);
  const [first, second] = found;
  if (first === undefined) {
    const message = `no group '${nameOrId}' on any node that allows inspection`;
    if (unseen)
      throw new CliError("NOT_FOUND", `${message}; ${unseen.text}`, { hint: unseen.hint });
    throw new CliError("NOT_FOUND", message, { hint: "mosaik groups ls" });
  }
  if (second === undefined) return first;
  const listed = found.map(({ id, name }) => `${name} (${id})`).join(", ");
  throw new CliError("USAGE", `${found.length} groups match '${nameOrId}': ${listed}`, {
    hint: "use the id of the one that you mean",
  });
}

/** The word by which a hint names a group. Its name would not do, since the groups of one machine share it. */
export function groupArgument({ id }: Pick<GroupView, "id">): string {
  return quoteForShell(id.slice(0, 8));
}

/** Like {@link findGroup}, but only among the groups of spaces, which no peer other than a data node can report. */
export function findSpaceGroup(groups: readonly GroupView[], id: string): GroupView {
  const ofSpaces = groups.filter(({ name }) => spaceOfMachine(name) !== undefined);
  return findGroup(ofSpaces, id);
}
