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
import { readFromAll, type UnseenNodes } from "../../network/inspect.ts";
import type { CliNode, NodeSession } from "../../network/join.ts";

import { peerLabel } from "../../output/peer-label.ts";

/** A group, as reported by its members that allow inspection. */
export interface GroupView extends ObservedGroup<PeerId> {
  /** Its problems and those of its members, errors first. */
  readonly problems: readonly Problem[];
}

/** One instance of a group. A group with two of them was bootstrapped twice (split brain). */
export interface GroupInstance extends Pick<GroupView, "reports" | "best"> {
  readonly id: string;
}

/** All groups that nodes report, sorted by name. */
export async function readGroupViews(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
): Promise<GroupView[]> {
  return (await readGroups(environment, options, session)).groups;
}

/** Like {@link readGroupViews}, and also returns the nodes whose groups are unknown. */
export async function readGroups(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
): Promise<{ readonly groups: GroupView[]; readonly unseen: UnseenNodes | undefined }> {
  const { answers, unseen } = await readFromAll(environment, options, session, GroupsSection);
  return { groups: groupViewsOf(session.node, answers, unseen?.withoutDiagnostics), unseen };
}

/** The groups in the answers of some nodes, sorted by name. */
export function groupViewsOf(
  { discovery }: CliNode,
  answers: readonly {
    readonly peer: PeerId;
    readonly value: Infer<typeof GroupsSection.value> | undefined;
  }[],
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
