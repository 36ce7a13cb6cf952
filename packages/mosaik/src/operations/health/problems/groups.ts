import {
  GroupAlarmRaised,
  GroupDiverged,
  GroupHalted,
  GroupOffline,
  GroupSplit,
  isMemoryInstance,
  recoveryAdvice,
} from "@mosaik/groups/internal";
import { quoteForShell } from "@mosaik/primitives/internal";
import { defaultSpace, SpaceSplit, spaceOfMachine } from "@mosaik/store/internal";
import { remedyOf } from "@mosaik/transport/internal";
import { doesWithout, type ObservedGroup } from "../../snapshot/groups.ts";
import { type NetworkSnapshot, withNames } from "../../snapshot/network-snapshot.ts";
import { type CheckedProblemId, checkedProblems } from "../checked-problems.ts";
import { countOf, formatCatchUp, formatMargin, listOf } from "../format.ts";
import { type FoundProblem, found, symptom } from "../problem.ts";
import { spaceFlag } from "./data.ts";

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
export function groupProblems(snapshot: NetworkSnapshot): FoundProblem[] {
  const { groups } = snapshot;
  const stopped = groups.filter(({ canCommit }) => !canCommit);
  const lost = stopped.filter(({ present, voters }) => voters > 0 && present * 2 <= voters);
  const leaderless = stopped.filter(({ mayLose, voters }) => voters > 0 && mayLose >= 0);
  return [
    ...groups.flatMap((group) => [
      ...split(snapshot, group),
      ...diverged(group),
      ...behind(snapshot, group),
    ]),
    ...halted(snapshot),
    ...alarms(snapshot),
    ...alike(
      stopped.filter((group) => group.voters === 0 && !awaitsMissingSpace(snapshot, group)),
      membersOf,
    ).map((same) => notStarted(snapshot, same)),
    ...[lost.filter((group) => !isOwnGroupInMemory(group)), lost.filter(isOwnGroupInMemory)]
      .flatMap((some) => alike(some, ({ missing }) => missing))
      .map((same) => withoutQuorum(snapshot, same)),
    ...alike(leaderless, membersOf).map(withoutLeader),
    ...alike(
      groups.filter((group) => changesOf(snapshot, group).count > leaderChangesMax),
      membersOf,
    ).map((same) => unstable(snapshot, same)),
    ...groups.flatMap((group) => heldBack(snapshot, group)),
  ];
}

/** A space that is missing has a problem of its own, and the advice to found it would be wrong. */
function awaitsMissingSpace({ missingSpaces }: NetworkSnapshot, group: ObservedGroup): boolean {
  const isMissing = missingSpaces.some((space) => space === spaceOfMachine(group.name));
  return isMissing && group.best.hasLostData !== true;
}

type GroupsWithSamePeers = readonly [ObservedGroup, ...ObservedGroup[]];

/** Puts groups that have the same peers together. */
function alike(
  groups: readonly ObservedGroup[],
  peersOf: (group: ObservedGroup) => readonly string[],
): GroupsWithSamePeers[] {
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

/** True for the group of the data nodes. */
export function isKeyspace({ name }: ObservedGroup): boolean {
  return spaceOfMachine(name) !== undefined;
}

function isOwnGroupInMemory(group: ObservedGroup): boolean {
  return !isKeyspace(group) && isMemoryInstance(group.best.instance);
}

const namesOf = (groups: GroupsWithSamePeers): string => listOf(groups.map(({ name }) => name));

/** Returns the fields that all group problems share. */
function about(kind: CheckedProblemId, { id }: ObservedGroup) {
  return { kind, about: id, subject: { kind: "group", id } } as const;
}

function diverged(group: ObservedGroup): FoundProblem[] {
  if (group.states !== "differ") return [];
  return [
    found({
      ...about("group.diverged", group),
      names: { GROUP: group.name },
      explains: [symptom(GroupDiverged, { group: group.id })],
      evidence: "members have different states at the same log position",
      remedy: remedyOf(GroupDiverged, { group: group.id, machine: group.name, subject: "states" }),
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
  const space = spaceOfMachine(group.name);
  const others = hidden.map((id) => `${id} (on nodes that do not allow inspection)`);
  return [
    found({
      ...about("group.split-brain", group),
      explains: [
        symptom(GroupSplit, { group: group.id }),
        ...(space === undefined ? [] : [symptom(SpaceSplit, { space })]),
      ],
      names: { GROUP: group.name },
      evidence:
        "its members bootstrapped it more than once, and each instance accepts writes that the " +
        `other never receives: ${[...described, ...others].join(" and ")}`,
      remedy:
        `choose the instance to keep: mosaik groups keep ${quoteForShell(group.id.slice(0, 8))} INSTANCE --save ` +
        "FILE; then give all members the same `founders`, which must be more than half of all nodes that may take part",
    }),
  ];
}

/** Finds members that halted after an error. Each node is reported once, with all its groups. */
function halted(snapshot: NetworkSnapshot): FoundProblem[] {
  const peers = new Map<
    string,
    {
      readonly group: ObservedGroup;
      readonly reason: string;
      readonly haltedBy: string | undefined;
    }[]
  >();
  for (const group of snapshot.groups) {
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
        ...about("group.halted", first.group),
        about: peer,
        explains: [symptom(GroupHalted, {}, peer), symptom(GroupAlarmRaised, {}, peer)],
        names: { NODE: snapshot.nameOf(peer), GROUP: listOf(all.map(({ group }) => group.name)) },
        evidence: [withNames(snapshot, first.reason), ...margins].join("; "),
        remedy: remedyFor(snapshot, first.haltedBy, first.group),
        causedBy: [peer],
      }),
    ];
  });
}

function recoverCommand(snapshot: NetworkSnapshot, group: ObservedGroup): string {
  const space = spaceOfMachine(group.name);
  if (space === undefined) return `mosaik groups recover ${quoteForShell(group.id.slice(0, 8))}`;
  return `mosaik data recover${spaceFlag(snapshot, space)}`;
}

function remedyFor(
  snapshot: NetworkSnapshot,
  haltedBy: string | undefined,
  group: ObservedGroup,
): string {
  if (haltedBy === "entry") {
    const other = group.canCommit
      ? "start it with an empty folder"
      : `stop the entry's author, and discard the entry: ${recoverCommand(snapshot, group)}`;
    return `restart the node with more memory to try the entry once more, or ${other}`;
  }
  if (haltedBy === "full-disk") {
    return "free up space on its disk; the node then resumes by itself";
  }
  if (haltedBy === "storage") return "check its disk; the node resumes once the disk works again";
  return "fix the cause, then restart the node";
}

/** The remedies for the kinds of alarms that concern a disk. */
const diskRemedies: ReadonlyMap<string, string> = new Map([
  ["low-space", "free up disk space: the member stops when its disk is full"],
  ["slow-disk", "use a faster or dedicated disk, because writes may be waiting for it"],
]);

/** Alarms that members raise about themselves, such as an almost full or a slow disk. */
function alarms(snapshot: NetworkSnapshot): FoundProblem[] {
  const raised = new Map<
    string,
    {
      readonly peer: string;
      readonly kind: string;
      readonly reason: string;
      readonly group: ObservedGroup;
    }
  >();
  for (const group of snapshot.groups) {
    for (const [peer, { state, alarms }] of group.reports) {
      if (state !== "running") continue;
      for (const alarm of alarms) {
        if (alarm.kind === "starved") continue; // It is reported with the faults of nodes.
        const key = `${alarm.peer} ${alarm.reason}`;
        if (alarm.peer === peer && !raised.has(key)) raised.set(key, { ...alarm, group });
      }
    }
  }
  return [...raised].map(([key, { peer, kind, reason, group }]) => {
    const name = snapshot.nameOf(peer);
    const common = {
      ...about("group.alarm", group),
      about: key,
      explains: [symptom(GroupAlarmRaised, {}, peer)],
      evidence: reason,
    };
    if (kind === "hung-disk") {
      return found({
        ...common,
        kind: "disk.hung",
        severity: group.canCommit ? "warning" : "error",
        names: { NODE: name },
        evidence: `${reason}; ${group.name}: ${formatMargin(group)}`,
        remedy: "repair or replace its disk, and stop no other member until then",
      });
    }
    const diskRemedy = diskRemedies.get(kind);
    return found({
      ...common,
      kind: diskRemedy ? "disk.needs-attention" : "group.alarm",
      names: { NODE: name },
      remedy: diskRemedy ?? "check the node's log",
    });
  });
}

/** The name of a group for people, who know the groups of the data nodes as key spaces. */
export function plainName({ name }: ObservedGroup): string {
  const space = spaceOfMachine(name);
  if (space === undefined) return name;
  return space === defaultSpace ? "the key space" : `the space ${space}`;
}

function behind(snapshot: NetworkSnapshot, group: ObservedGroup): FoundProblem[] {
  const [behind, catchingUp] = checkedProblems["group.member-behind"].titles;
  return Object.values(group.best.members).flatMap(({ peer, lag = 0, bonded }) => {
    const catchUp = group.reports.get(peer)?.catchUp;
    if (!bonded || (lag <= lagMax && catchUp === undefined)) return [];
    if (doesWithout(group, peer)) return [];
    return [
      found({
        ...about("group.member-behind", group),
        about: `${group.id} ${peer}`,
        explains: [symptom(GroupOffline, { group: group.id }, peer)],
        names: { NODE: snapshot.nameOf(peer), GROUP: plainName(group) },
        template: catchUp ? catchingUp : behind,
        evidence: catchUp ? formatCatchUp(catchUp) : `${lag} positions behind the leader`,
        remedy: catchUp
          ? "wait before you stop another member; if it makes no progress, check its disk and its connection"
          : "check its disk and its connection, unless it is catching up",
        graceMs: catchUpMs,
      }),
    ];
  });
}

function notStarted(snapshot: NetworkSnapshot, groups: GroupsWithSamePeers): FoundProblem {
  const [first] = groups;
  const { reason = "fewer nodes are present than `founders` requires", hasLostData } = first.best;
  const startOthers = groups.some(({ name }) => spaceOfMachine(name) === defaultSpace)
    ? "start the other data nodes; a single data node needs `founders: 1` (or --founders 1)"
    : "start the others";
  return found({
    // With the id of a stopped group, the wait for the founders would use up the grace period of the first election.
    ...about("group.not-started", first),
    explains: groups.map(({ id }) => symptom(GroupOffline, { group: id })),
    names: { GROUP: namesOf(groups) },
    count: groups.length,
    evidence: withNames(snapshot, reason),
    remedy: hasLostData
      ? "its files were damaged or removed: start the nodes that have a copy, or restore a backup if there are none"
      : startOthers,
    graceMs: bootstrapMs,
    isOutage: true,
  });
}

/** The problem of groups that have enough voters but have not elected a leader. */
function withoutLeader(groups: GroupsWithSamePeers): FoundProblem {
  const [first] = groups;
  return found({
    ...about("group.no-leader", first),
    explains: groups.map(({ id }) => symptom(GroupOffline, { group: id })),
    names: { GROUP: namesOf(groups) },
    count: groups.length,
    evidence: `${first.present} of ${first.voters} voters are present and have not elected one`,
    remedy: "check the connections between them",
    command: `mosaik groups status ${quoteForShell(first.id.slice(0, 8))}`,
    graceMs: electionMs,
    isOutage: true,
  });
}

/**
 * The problem of groups that have too few voters. Some voters may have come back without their
 * data.
 */
function withoutQuorum(snapshot: NetworkSnapshot, groups: GroupsWithSamePeers): FoundProblem {
  const [first] = groups;
  const { voters, present, mayLose, missing, reports } = first;
  const members = membersOf(first);
  const gone = snapshot.gone.flatMap(({ peer }) => (members.includes(peer) ? [peer] : []));
  const times = snapshot.gone.flatMap(({ peer, at }) => (missing.includes(peer) ? [at] : []));
  const names = listOf(missing.map(snapshot.nameOf));
  const wanted = missing.length === 1 ? "it" : `${-mayLose} of them`;
  const reset = missing.filter(
    (peer) => reports.get(peer)?.state === "running" && !gone.includes(peer),
  );
  const without = `; ${listOf(reset.map(snapshot.nameOf))} is running again, but without its data`;
  const spaces = groups.filter(isKeyspace);
  const recover = (spaces.length > 0 ? spaces : [first])
    .map((group) => recoverCommand(snapshot, group))
    .join(", and ");
  const isInMemory = isOwnGroupInMemory(first);
  const newNodes = [...reports]
    .filter(([peer, { preference }]) => preference !== "observer" && !members.includes(peer))
    .map(([peer]) => snapshot.nameOf(peer));
  const appeared = `; new nodes have appeared, but cannot vote: ${listOf(newNodes)}`;
  const forEach = groups.length > 1 ? ", and likewise for the other groups" : "";
  return found({
    ...about("group.no-quorum", first),
    explains: groups.map(({ id }) => symptom(GroupOffline, { group: id })),
    names: { GROUP: namesOf(groups) },
    evidence:
      `${present} of ${voters} voters are present; missing: ${names}` +
      (reset.length > 0 ? without : "") +
      (isInMemory && newNodes.length > 0 ? appeared : ""),
    remedy: isInMemory
      ? `if the missing voters still run, repair their connections; ${recoveryAdvice(recover + forEach)}`
      : `start ${wanted} again with its data; if its data is permanently lost: ${recover}`,
    since: times.length === 0 ? undefined : Math.max(...times),
    causedBy: [...new Set([...missing, ...gone])],
  });
}

/** Counts the recent changes of a group's leader, except those that an operator or the planner has asked for. */
function changesOf(
  { at, events }: NetworkSnapshot,
  { id }: ObservedGroup,
): { readonly count: number; readonly since: number } {
  const its = events.filter(({ facts: { group } }) => group === id);
  const requests = its.filter(
    ({ name }) => name === "group.hand-over" || name === "data.hand-over",
  );
  const changes = its.filter(({ name, at: changedAt, facts: { term, leader } }) => {
    if (name !== "group.leader-changed" || changedAt <= at - minuteMs) return false;
    // If another member has won, the transfer has failed. The planner does not say whom it has chosen.
    return !requests.some(
      ({ facts: { term: askedIn, to = leader } }) => Number(askedIn) + 1 === term && to === leader,
    );
  });
  const terms = new Set(changes.map(({ facts: { term } }) => term));
  return { count: terms.size, since: Math.min(at, ...changes.map((event) => event.at)) };
}

function unstable(snapshot: NetworkSnapshot, groups: GroupsWithSamePeers): FoundProblem {
  const [first] = groups;
  const { count, since } = changesOf(snapshot, first);
  return found({
    ...about("group.unstable", first),
    names: { GROUP: namesOf(groups) },
    count: groups.length,
    evidence: `${count} changes in the last minute; writes wait during each election`,
    remedy:
      "look for an overloaded machine, a slow disk or a bad connection among the members, and in their logs for a function of lead() that fails",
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
      ...about("group.upgrade-pending", group),
      names: { GROUP: group.name },
      evidence: `${listOf(names)} ${waits.length === 1 ? "has" : "have"} not been upgraded`,
      remedy: "upgrade these members, and start any that are down",
      graceMs: catchUpMs,
    }),
  ];
}
