import type { CatchUpProgress, GroupMembership } from "@mosaik/groups";
import { keyspaceMachineName } from "@mosaik/store";
import { type NetworkSnapshot, withNames } from "../../snapshot/network-snapshot.ts";
import type { ObservedNode } from "../../snapshot/observed-node.ts";
import { countOf, type FoundProblem, found, listOf } from "../problem.ts";

/** The health of a group, as its members report it. */
export interface GroupHealth {
  /** The group's id. */
  readonly id: string;
  /** The name of its state machine. The group of the shared data is `mosaik/keyspace`. */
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
  /** False if writes have stopped. */
  readonly canCommit: boolean;
  /** Log entries committed per second. It is `undefined` until there are two reports to compare. */
  readonly commitsPerSecond: number | undefined;
}

/** A group with the reports that its health is derived from. */
export interface ObservedGroup extends GroupHealth {
  /** The members' reports, by peer id. */
  readonly reports: ReadonlyMap<string, GroupMembership>;
  readonly best: GroupMembership;
  /** The peer ids of disconnected voters and of all members that disappeared. */
  readonly missing: readonly string[];
  readonly gone: readonly string[];
}

/** Formats a group's fault tolerance, such as `survives 1 more loss`. */
export function formatMargin({
  canCommit,
  mayLose,
}: Pick<GroupHealth, "canCommit" | "mayLose">): string {
  if (!canCommit) return "writes have stopped";
  if (mayLose <= 0) return "the next loss stops writes";
  return `survives ${mayLose} more ${mayLose === 1 ? "loss" : "losses"}`;
}

const catchUpPhases: Readonly<Record<CatchUpProgress["phase"], string>> = {
  waiting: "waiting for data",
  download: "downloading a snapshot",
  restore: "restoring a snapshot",
  log: "applying the log",
};

/** Returns how much of the current catch-up phase a member has completed, from 0 to 1. */
export function catchUpShare({ done, total }: CatchUpProgress): number {
  return total === 0 ? 0 : Math.min(1, done / total);
}

/** Formats the progress of a member that is catching up: `downloading a snapshot, 45%`. */
export function formatCatchUp(progress: CatchUpProgress): string {
  const text = catchUpPhases[progress.phase];
  return progress.total === 0 ? text : `${text}, ${Math.floor(100 * catchUpShare(progress))}%`;
}

/**
 * Compares the state hashes of a group's members. The result `differ` means that a member's state
 * is corrupt.
 */
export function compareStates(
  reports: Iterable<Pick<GroupMembership, "checkpoint" | "instance">>,
): "agree" | "differ" | "not compared" {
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

/** The groups that nodes report, sorted by name. */
export function findGroups(snapshot: NetworkSnapshot): ObservedGroup[] {
  const groups = new Map<string, Map<string, GroupMembership>>();
  for (const { peer, groups: joined = {} } of snapshot.nodes) {
    for (const [id, report] of Object.entries(joined)) {
      groups.set(id, (groups.get(id) ?? new Map<string, GroupMembership>()).set(peer, report));
    }
  }
  const all = [...groups].flatMap(([id, reports]) => {
    const [best] = [...reports.values()].sort((a, b) => rank(b) - rank(a) || b.term - a.term);
    return best === undefined ? [] : [groupOf(snapshot, { id, name: best.machine, reports, best })];
  });
  return all.sort((a, b) => (a.name + a.id < b.name + b.id ? -1 : 1));
}

/**
 * Ranks how trustworthy a report is. Observers are connected to few members, and a member that is
 * cut off has outdated information.
 */
function rank({ preference, online, role }: GroupMembership): number {
  return (preference === "observer" ? 0 : 4) + (online ? 2 : 0) + (role === "leader" ? 1 : 0);
}

function groupOf(
  snapshot: NetworkSnapshot,
  group: Pick<ObservedGroup, "id" | "name" | "reports" | "best">,
): ObservedGroup {
  const { reports, best } = group;
  const members = Object.entries(best.members);
  const leader = best.leader === undefined ? undefined : best.members[best.leader]?.peer;
  const voters = members.filter(([, { voting }]) => voting);
  const isObserver = best.preference === "observer";
  const missing = voters.filter(([id, { bonded }]) => !isObserver && !bonded && id !== best.me);
  const present = voters.length - missing.length;
  const peers = new Set(members.map(([, { peer }]) => peer));
  const isWhole = snapshot.nodes.every((node) => !peers.has(node.peer) || hasAnswered(node));
  return {
    ...group,
    leader,
    leaderName: leader === undefined ? undefined : snapshot.nameOf(leader),
    voters: voters.length,
    present,
    mayLose: present - Math.floor(voters.length / 2) - 1,
    canCommit: !isWhole || [...reports.values()].some(({ online }) => online),
    commitsPerSecond: commitRate(snapshot, group.id),
    missing: missing.map(([, { peer }]) => peer),
    gone: snapshot.gone.flatMap(({ peer }) => (peers.has(peer) ? [peer] : [])),
  };
}

/** Until a node has answered or refused, missing data is not a problem. */
function hasAnswered({ access, groups }: ObservedNode): boolean {
  return access === "refused" || access === "silent" || groups !== undefined;
}

/** Returns the highest rate that any member reports, since all members apply the same log. */
function commitRate({ nodes }: NetworkSnapshot, id: string): number | undefined {
  const rates = nodes.flatMap(({ groups, groupsBefore }) => {
    const [now, then] = [groups?.[id], groupsBefore?.value[id]];
    const { elapsedMs = 0 } = groupsBefore ?? {};
    if (now === undefined || then?.instance !== now.instance || elapsedMs <= 0) return [];
    return [Math.max(0, ((now.commit - then.commit) * 1_000) / elapsedMs)];
  });
  return rates.length === 0 ? undefined : Math.max(...rates);
}

/**
 * How many log entries a member may be behind the leader, and how long it has to catch up, in
 * milliseconds.
 */
const lagMax = 1_000;
const catchUpMs = 10_000;

/** An election takes less than this, ms. */
const electionMs = 2_000;

/** How long the first members may take to find each other, in milliseconds. */
const bootstrapMs = 10_000;

/** More leader changes than this within a minute are reported. */
const leaderChangesMax = 3;
const minuteMs = 60_000;

/**
 * Finds the problems of groups. If groups have the same members and the same problem, it is
 * reported once.
 */
export function groupProblems(
  snapshot: NetworkSnapshot,
  groups: readonly ObservedGroup[],
): FoundProblem[] {
  const stopped = groups.filter(({ canCommit }) => !canCommit);
  const lost = stopped.filter(({ mayLose, voters }) => voters > 0 && mayLose < 0);
  const leaderless = stopped.filter(({ mayLose, voters }) => voters > 0 && mayLose >= 0);
  return [
    ...groups.flatMap((group) => [
      ...split(snapshot, group),
      ...diverged(group),
      ...behind(snapshot, group),
    ]),
    ...halted(snapshot, groups),
    ...alarms(snapshot, groups),
    ...alike(
      stopped.filter(({ voters }) => voters === 0),
      membersOf,
    ).map((same) => notStarted(snapshot, same)),
    ...alike(lost, ({ missing }) => missing).map((same) => withoutQuorum(snapshot, same)),
    ...alike(leaderless, membersOf).map(withoutLeader),
    ...alike(
      groups.filter((group) => changesOf(snapshot, group).count > leaderChangesMax),
      membersOf,
    ).map((same) => unstable(snapshot, same)),
    ...groups.flatMap((group) => heldBack(snapshot, group)),
  ];
}

type Groups = readonly [ObservedGroup, ...ObservedGroup[]];

/** Puts groups that have the same peers together. */
function alike(
  groups: readonly ObservedGroup[],
  peersOf: (group: ObservedGroup) => readonly string[],
): Groups[] {
  const found = new Map<string, [ObservedGroup, ...ObservedGroup[]]>();
  for (const group of groups) {
    const key = [...peersOf(group)].sort().join();
    const same = found.get(key);
    if (same === undefined) found.set(key, [group]);
    else same.push(group);
  }
  return [...found.values()];
}

function membersOf({ best }: ObservedGroup): readonly string[] {
  return Object.values(best.members).map(({ peer }) => peer);
}

function isKeyspace({ name }: ObservedGroup): boolean {
  return name === keyspaceMachineName;
}

const namesOf = (groups: Groups): string => listOf(groups.map(({ name }) => name));

/** Returns the fields that all group problems share. */
function about(kind: string, { id }: ObservedGroup, severity: "error" | "warning") {
  return { id: `${kind} ${id}`, severity, subject: { kind: "group", id } } as const;
}

function diverged(group: ObservedGroup): FoundProblem[] {
  if (compareStates(group.reports.values()) !== "differ") return [];
  return [
    found({
      ...about("states", group, "error"),
      title: `${group.name} has diverged`,
      evidence: "members have different states at the same log position",
      remedy: "make the state machine deterministic; check the disks of the members",
    }),
  ];
}

/**
 * Finds a split brain: several durable instances of one group. In-memory instances merge by
 * themselves.
 */
function split(snapshot: NetworkSnapshot, group: ObservedGroup): FoundProblem[] {
  const instances = new Map<string, { readonly peers: string[]; commit: number }>();
  const met = new Set<string>();
  for (const [peer, { durable, instance, conflicts, commit }] of group.reports) {
    if (!durable || instance === "") continue;
    const known = instances.get(instance) ?? { peers: [], commit: 0 };
    known.peers.push(snapshot.nameOf(peer));
    known.commit = Math.max(known.commit, commit);
    instances.set(instance, known);
    for (const conflict of conflicts) met.add(conflict);
  }
  const hidden = [...met].filter((id) => !instances.has(id));
  if (instances.size + hidden.length < 2) return [];
  const described = [...instances]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([id, one]) => {
      return `${id} (${countOf(one.commit, "position")}, at ${listOf(one.peers)})`;
    });
  const others = hidden.map((id) => `${id} (on nodes that do not allow inspection)`);
  return [
    found({
      ...about("split", group, "error"),
      title: `${group.name} has split in two (split brain)`,
      evidence:
        "its members bootstrapped it more than once, and each instance accepts writes that the " +
        `other never receives: ${[...described, ...others].join(" and ")}`,
      remedy:
        `choose the instance to keep: mosaik groups keep ${group.id.slice(0, 8)} INSTANCE --save ` +
        "FILE; then give all members the same `founders`, which must be more than half of all nodes that may take part",
    }),
  ];
}

/** Finds members that halted after an error. Each node is reported once, with all its groups. */
function halted(snapshot: NetworkSnapshot, groups: readonly ObservedGroup[]): FoundProblem[] {
  const peers = new Map<
    string,
    {
      readonly group: ObservedGroup;
      readonly reason: string;
      readonly haltedBy: string | undefined;
    }[]
  >();
  for (const group of groups) {
    for (const [peer, { state, reason = "unknown reason", haltedBy }] of group.reports) {
      if (state !== "halted") continue;
      peers.set(peer, [...(peers.get(peer) ?? []), { group, reason, haltedBy }]);
    }
  }
  return [...peers].flatMap(([peer, all]) => {
    const [first] = all;
    if (first === undefined) return [];
    const margins = all.map(({ group }) => `${group.name}: ${formatMargin(group)}`);
    return [
      found({
        ...about("halted", first.group, "error"),
        id: `halted ${peer}`,
        title: `${snapshot.nameOf(peer)} halted in ${listOf(all.map(({ group }) => group.name))}`,
        evidence: [withNames(snapshot, first.reason), ...margins].join("; "),
        remedy: remedyFor(first.haltedBy),
        causedBy: [peer],
      }),
    ];
  });
}

function remedyFor(haltedBy: string | undefined): string {
  if (haltedBy === "full-disk") {
    return "free up space on its disk; the node then resumes by itself";
  }
  if (haltedBy === "storage") return "check its disk; the node resumes once the disk works again";
  return "fix the cause, then restart the node";
}

/** Alarms that members raise about themselves, such as an almost full or a slow disk. */
function alarms(snapshot: NetworkSnapshot, groups: readonly ObservedGroup[]): FoundProblem[] {
  const raised = new Map<
    string,
    {
      readonly peer: string;
      readonly kind: string;
      readonly reason: string;
      readonly group: ObservedGroup;
    }
  >();
  for (const group of groups) {
    for (const [peer, { state, alarms }] of group.reports) {
      if (state !== "running") continue;
      for (const alarm of alarms) {
        const key = `${alarm.peer} ${alarm.reason}`;
        if (alarm.peer === peer && !raised.has(key)) raised.set(key, { ...alarm, group });
      }
    }
  }
  return [...raised].map(([key, { peer, kind, reason, group }]) => {
    const isDisk = kind === "low-space" || kind === "slow-disk";
    return found({
      ...about("alarm", group, "warning"),
      id: `alarm ${key}`,
      title: isDisk
        ? `The disk of ${snapshot.nameOf(peer)} needs attention`
        : `${snapshot.nameOf(peer)} raises an alarm`,
      evidence: reason,
      remedy:
        kind === "low-space"
          ? "free up disk space: the member stops when its disk is full"
          : isDisk
            ? "use a faster or dedicated disk, because writes may be waiting for it"
            : "check the node's log",
    });
  });
}

function behind(snapshot: NetworkSnapshot, group: ObservedGroup): FoundProblem[] {
  return Object.values(group.best.members).flatMap(({ peer, lag = 0, bonded }) => {
    const catchUp = group.reports.get(peer)?.catchUp;
    if (!bonded || (lag <= lagMax && catchUp === undefined)) return [];
    return [
      found({
        ...about("lag", group, "warning"),
        id: `lag ${group.id} ${peer}`,
        title: `${snapshot.nameOf(peer)} is ${catchUp ? "catching up" : "behind"} in ${group.name}`,
        evidence: catchUp ? formatCatchUp(catchUp) : `${lag} positions behind the leader`,
        remedy: catchUp
          ? "wait before you stop another member; if it makes no progress, check its disk and its connection"
          : "check its disk and its connection, unless it is catching up",
        graceMs: catchUpMs,
      }),
    ];
  });
}

function notStarted(snapshot: NetworkSnapshot, groups: Groups): FoundProblem {
  const [first] = groups;
  const { reason = "fewer nodes are present than `founders` requires" } = first.best;
  return found({
    ...about("stopped", first, "error"),
    title: `${namesOf(groups)} ${groups.length === 1 ? "has" : "have"} not started`,
    evidence: withNames(snapshot, reason),
    remedy: groups.some(isKeyspace)
      ? "start the other data nodes; a single data node needs `founders: 1` (or --founders 1)"
      : "start the others",
    graceMs: bootstrapMs,
  });
}

/** The problem of groups that have enough voters but have not elected a leader. */
function withoutLeader(groups: Groups): FoundProblem {
  const [first] = groups;
  return found({
    ...about("stopped", first, "error"),
    title: `${namesOf(groups)} ${groups.length === 1 ? "has" : "have"} no leader`,
    evidence: `${first.present} of ${first.voters} voters are present and have not elected one`,
    remedy: `check the connections between them: mosaik groups status ${first.id.slice(0, 8)}`,
    graceMs: electionMs,
  });
}

/**
 * The problem of groups that have too few voters. Some voters may have come back without their
 * data.
 */
function withoutQuorum(snapshot: NetworkSnapshot, groups: Groups): FoundProblem {
  const [first] = groups;
  const { id, voters, present, mayLose, missing, gone, reports } = first;
  const times = snapshot.gone.flatMap(({ peer, at }) => (missing.includes(peer) ? [at] : []));
  const names = listOf(missing.map(snapshot.nameOf));
  const wanted = missing.length === 1 ? "it" : `${-mayLose} of them`;
  const reset = missing.filter((peer) => reports.has(peer) && !gone.includes(peer));
  const without = `; ${listOf(reset.map(snapshot.nameOf))} is running again, but without its data`;
  const recover = groups.some(isKeyspace)
    ? "mosaik data recover"
    : `mosaik groups recover ${id.slice(0, 8)}`;
  return found({
    ...about("stopped", first, "error"),
    title: `${namesOf(groups)} cannot commit`,
    evidence:
      `${present} of ${voters} voters are present; missing: ${names}` +
      (reset.length > 0 ? without : ""),
    remedy: `start ${wanted} again with its data; if its data is permanently lost: ${recover}`,
    since: times.length === 0 ? undefined : Math.max(...times),
    causedBy: [...new Set([...missing, ...gone])],
  });
}

function changesOf(
  { at, events }: NetworkSnapshot,
  { id }: ObservedGroup,
): { readonly count: number; readonly since: number } {
  const changes = events.filter(({ name: event, at: changedAt, facts: { group } }) => {
    return event === "group.leader-changed" && group === id && changedAt > at - minuteMs;
  });
  const terms = new Set(changes.map(({ facts: { term } }) => term));
  return { count: terms.size, since: Math.min(at, ...changes.map((event) => event.at)) };
}

function unstable(snapshot: NetworkSnapshot, groups: Groups): FoundProblem {
  const [first] = groups;
  const { count, since } = changesOf(snapshot, first);
  const isOne = groups.length === 1;
  return found({
    ...about("leaders", first, "warning"),
    title: `${namesOf(groups)} ${isOne ? "keeps changing its leader" : "keep changing their leaders"}`,
    evidence: `${count} changes in the last minute; writes wait during each election`,
    remedy: "look for an overloaded machine, a slow disk or a bad connection among the members",
    since,
  });
}

/** Finds outdated members that keep a group from using the features of the latest release. */
function heldBack(snapshot: NetworkSnapshot, group: ObservedGroup): FoundProblem[] {
  const { version, me, members } = group.best;
  const latest = members[me]?.version;
  // Level 0 means that the group has not had a leader yet, which has nothing to do with releases.
  if (version === 0 || latest === undefined || version >= latest) return [];
  const waits = Object.values(members).filter((member) => (member.version ?? 0) < latest);
  if (waits.length === 0) return []; // it is about to agree
  const names = waits.map(
    ({ peer, bonded }) => `${snapshot.nameOf(peer)}${bonded ? "" : " (away)"}`,
  );
  return [
    found({
      ...about("upgrade", group, "warning"),
      title: `${group.name} uses no feature of the latest release yet`,
      evidence: `${listOf(names)} ${waits.length === 1 ? "has" : "have"} not been upgraded`,
      remedy: "upgrade these members, and start any that are down",
      graceMs: catchUpMs,
    }),
  ];
}
