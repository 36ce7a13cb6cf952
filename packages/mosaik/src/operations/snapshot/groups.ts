import type { GroupMembership } from "@mosaik/groups/internal";
import { invariant } from "@mosaik/primitives/internal";
import { spaceOfMachine } from "@mosaik/store/internal";
import { counterOf, flowRate } from "./flow-rate.ts";
import type { ObservedNode } from "./observed-node.ts";

/** The health of a group, as its members report it. */
export interface GroupHealth {
  /** The group's id. */
  readonly id: string;
  /** The name of its state machine. The group of the shared data is `mosaik/keyspace`, or `mosaik/keyspace/SPACE`. */
  readonly name: string;
  /** The peer id of the leader, or `undefined` if there is none. */
  readonly leader: string | undefined;
  /** The leader's name, or the start of its id if it has no name. */
  readonly leaderName: string | undefined;
  /** The number of voters. */
  readonly voters: number;
  /** The number of voters that are connected. */
  readonly present: number;
  /**
   * How many more voters can fail before writes stop. It is negative if writes have already
   * stopped.
   */
  readonly mayLose: number;
  /** True if writes would survive the loss of a voter, but not of a host that several voters share. */
  readonly dependsOnOneHost: boolean;
  /** False if writes have stopped. */
  readonly canCommit: boolean;
  /** Log entries committed per second. It is `undefined` until the group has been watched for long enough to tell. */
  readonly commitsPerSecond: number | undefined;
  /**
   * True if all its members have disappeared. If the reader has never seen the group, `name` describes it by its members,
   * and `id` is not the group's own.
   */
  readonly isLost?: boolean;
}

/** True if a group accepts writes, and would still do so after losing another voter. */
export function hasMargin({
  canCommit,
  mayLose,
}: Pick<GroupHealth, "canCommit" | "mayLose">): boolean {
  return canCommit && mayLose > 0;
}

/** The group that is closest to stopping, or has stopped. The loss of a host counts as one loss. */
export function weakestOf<
  Group extends Pick<GroupHealth, "canCommit" | "mayLose" | "dependsOnOneHost">,
>(groups: readonly Group[]): Group | undefined {
  const hostLossesOf = ({ mayLose, dependsOnOneHost }: Group) => (dependsOnOneHost ? 0 : mayLose);
  return groups.toSorted(
    (a, b) =>
      Number(a.canCommit) - Number(b.canCommit) ||
      hostLossesOf(a) - hostLossesOf(b) ||
      a.mayLose - b.mayLose,
  )[0];
}

/** True if a member says that its disk hangs. It is connected, but confirms no write. */
export function hasHungDisk({ state, alarms }: GroupMembership): boolean {
  return state === "running" && alarms.some(({ kind }) => kind === "hung-disk");
}

/** True for the group of a space on disk, whose members the planner chooses. */
export function isPlaced({ name, best }: Pick<ObservedGroup, "name" | "best">): boolean {
  return best.durable && spaceOfMachine(name) !== undefined;
}

/**
 * True if a space has all its voters without a data node, as it does while a planned copy arrives there or leaves. The
 * planner itself reports a copy that makes no progress.
 */
export function doesWithout(group: ObservedGroup, peer: string): boolean {
  const votes = Object.values(group.best.members).some((one) => one.voting && one.peer === peer);
  return isPlaced(group) && group.best.online && group.missing.length === 0 && !votes;
}

/** A group, as the reports of its members describe it. `Peer` is the type of the reporters' ids. */
export interface ObservedGroup<Peer extends string = string>
  extends Omit<GroupHealth, "leaderName" | "isLost"> {
  /** The members' reports, by peer id. */
  readonly reports: ReadonlyMap<Peer, GroupMembership>;
  /** The report that counts if the members disagree, and the peer that gave it. */
  readonly best: GroupMembership & { readonly peer: Peer };
  /**
   * The voters, followed by the learners and the observers that have reported. A member that was replaced is left out
   * once it has lost its vote, although the group keeps it as a learner for a day.
   */
  readonly members: readonly ObservedMember[];
  /** The peer ids of the voters that are disconnected. */
  readonly missing: readonly string[];
  /** The number of observers that receive committed entries from the reporting members. */
  readonly observers: number;
  /** The result of comparing state hashes. `differ` means that a member's state is corrupt. */
  readonly states: "agree" | "differ" | "not compared";
}

/** A member or an observer of a group. */
export interface ObservedMember
  extends Pick<GroupMembership["members"][string], "peer" | "kind" | "voting" | "bonded"> {
  /** The id of the member. A node that loses its data comes back with a new member id. */
  readonly id: string;
  /** Its one role, such as `leader`, `follower`, `learner` or `observer`. A voter that has not reported is a `voter`. */
  readonly role: string;
  /** How many entries its log is behind the leader's log. It agrees with the positions in their own reports. */
  readonly lag?: number | undefined;
  /** The member's own report, if it can be inspected. */
  readonly own: GroupMembership | undefined;
  /** The name of its node, if any member knows it. */
  readonly name?: string | undefined;
  /** True if it is disconnected, and a connected member has its name. It is still listed because it still votes. */
  readonly isReplaced?: boolean;
}

type NodeWithGroups<Peer extends string = string> = { readonly peer: Peer } & Partial<
  Pick<ObservedNode, "groups" | "earlier" | "access">
>;

/** The groups that nodes report, sorted by name. */
export function groupsOf<Peer extends string>(
  nodes: readonly NodeWithGroups<Peer>[],
): ObservedGroup<Peer>[] {
  const groups = new Map<string, Map<Peer, GroupMembership>>();
  for (const { peer, groups: joined = {} } of nodes) {
    for (const [id, report] of Object.entries(joined)) {
      groups.set(id, (groups.get(id) ?? new Map<Peer, GroupMembership>()).set(peer, report));
    }
  }
  const all = [...groups].map(([id, reports]) => {
    // Only data nodes can report the group of a space, but any peer can use its id with another machine.
    const ofSpace = [...reports].filter(([, { machine }]) => spaceOfMachine(machine) !== undefined);
    return groupOf(nodes, id, ofSpace.length > 0 ? new Map(ofSpace) : reports);
  });
  return all.sort((a, b) => (a.name + a.id < b.name + b.id ? -1 : 1));
}

/** Chooses the most trustworthy of one or more reports of a group. */
export function bestReport<Peer extends string>(
  reports: ReadonlyMap<Peer, GroupMembership>,
): ObservedGroup<Peer>["best"] {
  // A member that was removed has a shorter log than those that stayed, and an outdated list of members.
  const [best] = [...reports].sort(
    ([, a], [, b]) => rank(b) - rank(a) || b.term - a.term || b.lastIndex - a.lastIndex,
  );
  invariant(best !== undefined, "a group has at least one report");
  const [peer, report] = best;
  return { ...report, peer };
}

/**
 * Ranks how trustworthy a report is. Observers are connected to few members, and a member that is
 * cut off has outdated information.
 */
function rank({ preference, online, role }: GroupMembership): number {
  return (preference === "observer" ? 0 : 4) + (online ? 2 : 0) + (role === "leader" ? 1 : 0);
}

function groupOf<Peer extends string>(
  nodes: readonly NodeWithGroups[],
  id: string,
  reports: ReadonlyMap<Peer, GroupMembership>,
): ObservedGroup<Peer> {
  const best = bestReport(reports);
  const all = [...reports.values()];
  const members = Object.entries(best.members);
  const voters = members.filter(([, { voting }]) => voting);
  const isObserver = best.preference === "observer";
  // A member that has halted before an entry keeps its bonds, but does not vote.
  const blocked = all.filter(({ haltedBy }) => haltedBy === "entry").map(({ me }) => me);
  const hung = all.filter(hasHungDisk).map(({ me }) => me);
  const missing = voters.filter(
    ([id, { bonded }]) => blocked.includes(id) || (!isObserver && !bonded && id !== best.me),
  );
  const present = voters.length - missing.length;
  const working = voters.filter((voter) => !missing.includes(voter) && !hung.includes(voter[0]));
  const mayLose = working.length - Math.floor(voters.length / 2) - 1;
  // Members whose disks hang still answer their leader, so the group looks online.
  const isStuck = hung.length > 0 && mayLose < 0;
  const hosts = working.flatMap(([, { peer }]) => reports.get(peer as Peer)?.host ?? []); // any other id is not found
  const isVital = (host: string): boolean => hosts.filter((one) => one === host).length > mayLose;
  const peers = new Set(members.map(([, { peer }]) => peer));
  const isWhole = nodes.every((node) => !peers.has(node.peer) || hasAnswered(node));
  return {
    id,
    name: best.machine,
    leader: best.leader === undefined ? undefined : best.members[best.leader]?.peer,
    voters: voters.length,
    present,
    mayLose,
    dependsOnOneHost: mayLose > 0 && hosts.some(isVital),
    canCommit: !isStuck && (!isWhole || all.some(({ online }) => online)),
    commitsPerSecond: commitRate(nodes, id),
    reports,
    best,
    members: membersOf(reports, best),
    missing: missing.map(([, { peer }]) => peer),
    observers: all.reduce((sum, { observers }) => sum + observers, 0),
    states: compareStates(all),
  };
}

/** Until a node has answered or refused, missing data is not a problem. */
function hasAnswered({ access, groups }: NodeWithGroups): boolean {
  return access === "refused" || access === "silent" || groups !== undefined;
}

/** Returns the highest rate that any member reports, since all members apply the same log. */
function commitRate(nodes: readonly NodeWithGroups[], id: string): number | undefined {
  const rates = nodes.flatMap(({ groups, earlier }) => {
    const now = groups?.[id];
    if (now === undefined) return [];
    const rate = flowRate(
      counterOf(now.commit, earlier?.groups, ({ [id]: then }) =>
        then?.instance === now.instance ? then.commit : undefined,
      ),
    );
    return rate ?? [];
  });
  return rates.length === 0 ? undefined : Math.max(...rates);
}

function membersOf(
  reports: ReadonlyMap<string, GroupMembership>,
  best: GroupMembership,
): ObservedMember[] {
  const members = new Map<string, Omit<ObservedMember, "role">>();
  for (const [id, member] of Object.entries(best.members)) {
    const report = reports.get(member.peer);
    members.set(id, { ...member, id, own: report?.me === id ? report : undefined });
  }
  for (const [peer, own] of reports) {
    const { me: id, preference, source, lag } = own;
    const listed = own.members[id];
    if (preference === "observer") {
      const bonded = source !== undefined;
      members.set(id, { id, peer, kind: "observer", voting: false, bonded, lag, own });
    } else if (listed !== undefined && !members.has(id)) {
      // The best report does not know this member, for example because of a split brain.
      members.set(id, { id, peer, kind: listed.kind, voting: listed.voting, bonded: false, own });
    }
  }
  const described = [...members.values()].map((member) => ({
    ...member,
    role: roleOf(member, best),
    lag: lagOf(member, best),
  }));
  return withoutReplaced(described, reports).sort(
    (a, b) => Number(b.voting) - Number(a.voting) || (a.peer < b.peer ? -1 : 1),
  );
}

function roleOf(
  { id, kind, voting, own }: Omit<ObservedMember, "role">,
  best: GroupMembership,
): string {
  if (kind === "observer") return kind;
  if (own === undefined ? id === best.leader : own.role === "leader") return "leader";
  return voting ? (own?.role ?? "voter") : "learner";
}

/**
 * The reports are from different moments, so the lag that the leader has reported could stand beside a position that is
 * ahead of the leader's. It is used only if the two logs cannot be compared.
 */
function lagOf(
  { own, lag }: Pick<ObservedMember, "own" | "lag">,
  best: GroupMembership,
): number | undefined {
  const isComparable =
    best.role === "leader" && own?.instance === best.instance && own.term === best.term;
  return isComparable ? Math.max(0, best.lastIndex - own.lastIndex) : lag;
}

/** Names the members, and leaves out those that were replaced under their name and no longer count for the majority. */
function withoutReplaced(
  members: readonly ObservedMember[],
  reports: ReadonlyMap<string, GroupMembership>,
): ObservedMember[] {
  const names = new Map<string, string>();
  for (const report of reports.values()) {
    for (const { peer, name } of Object.values(report.members)) if (name) names.set(peer, name);
  }
  const connected = members.filter(({ bonded, kind }) => bonded && kind !== "observer");
  const taken = new Set(connected.flatMap(({ peer }) => names.get(peer) ?? []));
  return members.flatMap((member) => {
    const name = names.get(member.peer);
    // A member that answers for itself is alive, whatever it is called.
    const isAway = !member.bonded && !reports.has(member.peer);
    const isReplaced = isAway && name !== undefined && taken.has(name);
    return isReplaced && !member.voting ? [] : [{ ...member, name, isReplaced }];
  });
}

/** The number of voters and learners of a group. */
export function memberCountOf({ members, best }: Pick<ObservedGroup, "members" | "best">): number {
  return members.filter(({ id }) => id in best.members).length;
}

function compareStates(reports: readonly GroupMembership[]): ObservedGroup["states"] {
  const hashes = new Map<string, string>();
  for (const { checkpoint, instance } of reports) {
    if (checkpoint === undefined) continue;
    const place = `${instance} ${checkpoint.position}`;
    const known = hashes.get(place);
    if (known !== undefined && known !== checkpoint.hash) return "differ";
    hashes.set(place, checkpoint.hash);
  }
  return hashes.size > 0 ? "agree" : "not compared";
}
