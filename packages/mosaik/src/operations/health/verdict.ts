import { clampedDate } from "@mosaik/primitives/internal";
import { spaceOfMachine } from "@mosaik/store/internal";
import { severities } from "@mosaik/transport/internal";
import type { DisappearedNode } from "../snapshot/disappeared.ts";
import { type GroupHealth, type ObservedGroup, weakestOf } from "../snapshot/groups.ts";
import { type KnownGroup, type LostGroup, rememberGroups } from "../snapshot/lost-groups.ts";
import {
  type NetworkSnapshot,
  type NetworkState,
  snapshotOf,
} from "../snapshot/network-snapshot.ts";
import { roleFrom, type TagsAndRole } from "../snapshot/tags.ts";
import { countOf, formatMargin, listOf } from "./format.ts";
import type { FoundProblem, Problem } from "./problem.ts";
import { isKeyspace } from "./problems/groups.ts";
import { findProblems } from "./problems/index.ts";
import { nameOfLost } from "./problems/lost-groups.ts";
import { lostReader } from "./problems/nodes.ts";

/**
 * The verdict on a network: its overall state, its problems, and how many failures its groups
 * tolerate.
 */
export interface NetworkHealth {
  /**
   * `failing` if any problem is an error, `degraded` if the worst is a warning, and otherwise
   * `healthy`, even if there are notices.
   */
  readonly state: "healthy" | "degraded" | "failing";
  /**
   * A one-line summary, such as `9 nodes, 2 groups healthy, no problems; survives 1 more loss`. It says `checking` instead
   * of `no problems` while a node or data is missing, but not yet for long enough to be reported.
   */
  readonly summary: string;
  /** The current problems, the most severe first. */
  readonly problems: readonly Problem[];
  /** Up to 32 problems that ended in the last hour, newest first. */
  readonly past: readonly Problem[];
  /** The groups that the nodes report, sorted by name, and then those whose members have all disappeared. */
  readonly groups: readonly GroupHealth[];
  /**
   * Nodes that disappeared in the last hour and have not returned, been replaced or been dismissed.
   */
  readonly missing: readonly DisappearedNode[];
  /** The roles of the nodes, sorted by name. */
  readonly roles: readonly RoleHealth[];
  /** True if something looks like a problem but has not lasted long enough to be reported. */
  readonly inDoubt: boolean;
  /** @internal The state for the next call of `assessNetwork`. */
  readonly history: ProblemHistory;
}

/** The nodes of one role. */
export interface RoleHealth {
  /** The earliest tag that the nodes' program gave and that is not of the form `key=value`, or else `node`. */
  readonly role: string;
  /** The number of nodes that are present. */
  readonly now: number;
  /**
   * The number of nodes including those that disappeared in the last hour. Nodes that left
   * gracefully do not count.
   */
  readonly usual: number;
}

/**
 * The problems that have been seen, including those that have not lasted long enough to be
 * reported.
 */
interface ProblemHistory {
  /** The time of the first assessment, or 0 before it. */
  readonly from: number;
  readonly seen: readonly SeenProblem[];
  /** While the reader reaches no node, the problems that it saw before. It cannot tell whether they have ended. */
  readonly outOfSight: readonly SeenProblem[];
  /** The newest first. */
  readonly past: readonly SeenProblem[];
  readonly groups: readonly KnownGroup[];
}

/** A problem with the times of the first and the last assessment that found it. */
export interface SeenProblem extends FoundProblem {
  /** The start of its grace period. It is earlier than the first assessment if the nodes remember the cause. */
  readonly firstAt: number;
  readonly lastAt: number;
}

/** A problem that returns within this many milliseconds is the same problem, and gets no new grace period. */
const heldMs = 10_000;
/**
 * If a problem appears within this many milliseconds of the first assessment, its start time is
 * unknown.
 */
const settlingMs = 5_000;
/** How many past problems are remembered, and for how many milliseconds. */
const pastMax = 32;
const pastMs = 3_600_000;

const states = { error: "failing", warning: "degraded", notice: "healthy" } as const;

/**
 * Decides what is wrong in a network, with the evidence and the remedy of each problem. Related
 * symptoms are one problem: a dead node is not also a missing voter and a missing producer.
 *
 * This is a pure function for tools that collect the reports themselves, as the inspector does.
 * Programs use `watchNetwork`, which collects them and calls this function.
 *
 * @param before - The result of the previous call. With it, problems have a start time, and short
 * interruptions such as elections are ignored.
 * @param overdue - The ids of problems that count even if their grace period has not passed.
 */
export function assessNetwork(
  network: NetworkState,
  before?: NetworkHealth,
  overdue: readonly string[] = [],
): NetworkHealth {
  const snapshot = snapshotOf(network, before?.history.groups);
  const history = remember(snapshot, before?.history);
  const problems = history.seen
    .filter(isCurrent)
    .filter((one) => before === undefined || hasLasted(one) || overdue.includes(one.id))
    .map(problemOf)
    .sort((a, b) => severities.indexOf(a.severity) - severities.indexOf(b.severity));
  const past = [...history.seen.filter((one) => !isCurrent(one)), ...history.past]
    .sort((a, b) => b.lastAt - a.lastAt)
    .slice(0, pastMax);
  const [worst] = problems;
  return {
    state: worst === undefined ? "healthy" : states[worst.severity],
    summary: summaryOf(snapshot, problems, hasOutageInGrace(problems, history)),
    problems,
    past: past.map(problemOf),
    groups: [
      ...snapshot.groups.map((group) => healthOf(snapshot, group)),
      ...snapshot.lostGroups.map((group) => healthOfLost(snapshot, group)),
    ],
    missing: snapshot.gone.map(({ at, aliveAt, foundAt, ...node }) => ({
      ...node,
      at: clampedDate(at),
      ...(aliveAt !== undefined && { aliveAt: clampedDate(aliveAt) }),
    })),
    roles: rolesOf(snapshot),
    inDoubt: history.seen.some((one) => !hasLasted(one)),
    history,
  };
}

/**
 * True while a node is missing or data is unavailable, and that problem is still in its grace period. Screens then show
 * no green. Other doubts do not count, because a busy network nearly always has some.
 */
export function isChecking(health: NetworkHealth): boolean {
  return hasOutageInGrace(health.problems, health.history);
}

function hasOutageInGrace(problems: readonly Problem[], history: ProblemHistory): boolean {
  return history.seen.some(
    (one) => one.isOutage && isCurrent(one) && !problems.some(({ id }) => id === one.id),
  );
}

function healthOf({ nameOf }: NetworkSnapshot, group: ObservedGroup): GroupHealth {
  const { id, name, leader, voters, present, mayLose, canCommit, commitsPerSecond } = group;
  const leaderName = leader === undefined ? undefined : nameOf(leader);
  return {
    id,
    name,
    leader,
    leaderName,
    voters,
    present,
    mayLose,
    dependsOnOneHost: group.dependsOnOneHost,
    canCommit,
    commitsPerSecond,
  };
}

function healthOfLost(snapshot: NetworkSnapshot, group: LostGroup): GroupHealth {
  const { id = group.offer, voters = group.members.length } = group.known ?? {};
  return {
    id,
    name: nameOfLost(snapshot, group),
    leader: undefined,
    leaderName: undefined,
    voters,
    present: 0,
    mayLose: -Math.floor(voters / 2) - 1,
    dependsOnOneHost: false,
    canCommit: false,
    commitsPerSecond: undefined,
    isLost: true,
  };
}

function problemOf({
  firstAt,
  lastAt,
  graceMs,
  isOutage,
  explains,
  ...problem
}: SeenProblem): Problem {
  const { since, endedAt } = problem;
  return {
    ...problem,
    since: since === undefined ? undefined : clampedDate(since),
    endedAt: endedAt === undefined ? undefined : clampedDate(endedAt),
  };
}

/** False for a problem that has ended. */
export function isCurrent({ endedAt }: SeenProblem): boolean {
  return endedAt === undefined;
}

/** True once the grace period of a problem has passed. Until then, the problem is only a doubt. */
export function hasLasted({ firstAt, lastAt, graceMs }: SeenProblem): boolean {
  return lastAt - firstAt >= graceMs;
}

function remember(
  snapshot: NetworkSnapshot,
  before: ProblemHistory = { from: 0, seen: [], outOfSight: [], past: [], groups: [] },
): ProblemHistory {
  const { at } = snapshot;
  const from = before.from === 0 ? at : before.from;
  const isSettling = at - from <= settlingMs;
  const known = new Map([...before.outOfSight, ...before.seen].map((one) => [one.id, one]));
  const current = findProblems(snapshot).map((one): SeenProblem => {
    const earlier = known.get(one.id);
    known.delete(one.id);
    const starts = [one.since, earlier?.since].filter((time) => time !== undefined);
    if (starts.length === 0 && earlier === undefined && !isSettling) starts.push(at);
    const since = starts.length === 0 ? undefined : Math.min(...starts);
    // A new reader, such as a page that was reloaded, must not begin a grace period again that has long passed.
    const causedAt = isSettling ? disappearanceOf(one.causedBy, snapshot) : undefined;
    return { ...one, since, firstAt: Math.min(earlier?.firstAt ?? at, causedAt ?? at), lastAt: at };
  });
  const isLost = lostReader(snapshot) !== undefined;
  const outOfSight = isLost ? [...known.values()].filter(isCurrent).filter(hasLasted) : [];
  for (const { id } of outOfSight) known.delete(id);
  const blamed = new Set(current.flatMap(({ causedBy }) => causedBy));
  const ended = [...known.values()].flatMap((one) => {
    const isExplained = one.causedBy.length > 0 && one.causedBy.every((peer) => blamed.has(peer));
    return isExplained || !hasLasted(one) ? [] : [{ ...one, endedAt: one.endedAt ?? at }];
  });
  const isHeld = ({ lastAt }: SeenProblem): boolean => at - lastAt < heldMs;
  const over = ended.filter((one) => !isHeld(one));
  const past = [...over, ...before.past].filter(({ endedAt = at }) => at - endedAt < pastMs);
  const seen = [...current, ...ended.filter(isHeld)];
  return {
    from,
    seen,
    outOfSight,
    past: past.slice(0, pastMax),
    groups: rememberGroups(snapshot, before.groups),
  };
}

/** When the last of some peers disappeared, or `undefined` unless all of them have. */
function disappearanceOf(peers: readonly string[], { gone }: NetworkSnapshot): number | undefined {
  const times = gone.flatMap(({ peer, at }) => (peers.includes(peer) ? [at] : []));
  return times.length > 0 && times.length === peers.length ? Math.max(...times) : undefined;
}

function rolesOf({ nodes, gone }: NetworkSnapshot): RoleHealth[] {
  const roles = new Map<string, { now: number; usual: number }>();
  const count = (node: TagsAndRole, now: number): void => {
    const known = roles.get(roleFrom(node)) ?? { now: 0, usual: 0 };
    roles.set(roleFrom(node), { now: known.now + now, usual: known.usual + 1 });
  };
  for (const node of nodes) count(node, 1);
  for (const node of gone) count(node, 0);
  return [...roles]
    .map(([role, counts]) => ({ role, ...counts }))
    .sort((a, b) => (a.role < b.role ? -1 : 1));
}

function summaryOf(snapshot: NetworkSnapshot, all: readonly Problem[], isUnsure: boolean): string {
  const { nodes, groups, lostGroups, streams } = snapshot;
  if (lostReader(snapshot) !== undefined) return "State unknown: no node can be reached from here";
  if (nodes.length === 0) return "You are the only node";
  // Most applications have no group of their own, and know that of the data nodes only as their shared data.
  const own = groups.filter((group) => !isKeyspace(group));
  const ownWritable = own.filter(({ canCommit }) => canCommit).length;
  const ownCount = own.length + lostGroups.length;
  const healthy = ownWritable === ownCount ? "" : `${ownWritable} of `;
  const { spaces, namesSpaces } = snapshot;
  const stopped = [
    ...groups.flatMap(({ name, canCommit }) => (canCommit ? [] : (spaceOfMachine(name) ?? []))),
    ...snapshot.missingSpaces,
  ];
  const inMemory = spaces
    .filter(({ dataNodes }) => dataNodes.length > 0 && dataNodes.every(({ durable }) => !durable))
    .map(({ name }) => name);
  const dataOf = (names: readonly string[]): string =>
    namesSpaces ? `the ${names.length === 1 ? "space" : "spaces"} ${listOf(names)}` : "shared data";
  const active = streams.filter(({ subscriptions }) => subscriptions.length > 0).length;
  const notices = all.filter(({ severity }) => severity === "notice").length;
  const problems = all.length - notices;
  const calm = isUnsure ? "checking" : "no problems";
  const parts = [
    countOf(nodes.length, "node"),
    ...(namesSpaces ? [countOf(spaces.length, "space")] : []),
    ...(ownCount > 0 ? [`${healthy}${countOf(ownCount, "group")} healthy`] : []),
    ...(active > 0 ? [`${countOf(active, "stream")} active`] : []),
    ...(stopped.length > 0 ? [`${dataOf([...new Set(stopped)])} unavailable`] : []),
    ...new Set(
      spaces
        .flatMap(({ dataNodes }) => dataNodes[0]?.move ?? [])
        .map(({ from, to }) => `a move from ${from} to ${to} under way`),
    ),
    // Keeping data in memory is a deliberate choice. As a problem, it would raise an alert that
    // never ends.
    ...(inMemory.length > 0 ? [`${dataOf(inMemory)} in memory only`] : []),
    problems === 0 ? calm : countOf(problems, "problem"),
    ...(notices > 0 ? [countOf(notices, "notice")] : []),
  ];
  const weakest = weakestOf(groups);
  // Beside a group that has stopped, the margin of another group would read as that of the network.
  if (!weakest?.canCommit || lostGroups.length > 0) return parts.join(", ");
  const space = spaceOfMachine(weakest.name);
  const data = namesSpaces ? `the space ${space}` : "the shared data";
  const name = space === undefined ? weakest.name : data;
  const which = weakest.mayLose <= 0 && groups.length > 1 ? ` to ${name}` : "";
  return `${parts.join(", ")}; ${formatMargin(weakest)}${which}`;
}
