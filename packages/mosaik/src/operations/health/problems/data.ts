import { formatBytes, quoteArguments, quoteForShell } from "@mosaik/primitives/internal";
import {
  DataLost,
  defaultSpace,
  PlacementBlocked,
  SpaceFull,
  SpaceNearlyFull,
  SpaceSplit,
} from "@mosaik/store/internal";
import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import type { ObservedNode } from "../../snapshot/observed-node.ts";
import { type ObservedSpace, spacesOffered } from "../../snapshot/spaces.ts";
import { type CheckedProblemId, checkedProblems } from "../checked-problems.ts";
import { countOf, formatSpan, listOf } from "../format.ts";
import { type FoundProblem, found, symptom } from "../problem.ts";
import { describeGroupLimit } from "./group-limits.ts";

/**
 * How long a starting or restarting data node may take to appear in the catalog, in milliseconds.
 */
const startMs = 5_000;

/** How long the reports of two data nodes may disagree, in milliseconds. */
export const disagreeMs = 1_000;

/**
 * Finds problems with the shared data, in each space by itself. A lost quorum and a split brain are
 * not among them, because they are reported as problems of the group of the space.
 */
export function dataProblems(snapshot: NetworkSnapshot): FoundProblem[] {
  return [
    ...snapshot.missingSpaces.map((space) => missing(snapshot, space)),
    ...(isDefaultUnheld(snapshot) ? [unheld(snapshot)] : []),
    ...withoutDataNode(snapshot),
    ...lost(snapshot),
    ...snapshot.spaces.flatMap((space) => [
      ...mixed(snapshot, space),
      ...full(snapshot, space),
      ...unserved(snapshot, space),
      ...ofQueues(space),
      ...ofConsumerGroups(space),
    ]),
  ];
}

/** The option with which a command is told the space, in a network that needs it. */
export function spaceFlag({ namesSpaces }: NetworkSnapshot, space: string): string {
  return namesSpaces ? ` --space ${quoteForShell(space)}` : "";
}

/** Names the space in a title, in a network that needs it. */
export function spaceInTitle(
  { namesSpaces }: NetworkSnapshot,
  space: string,
): Record<string, string> {
  return namesSpaces ? { SPACE: space } : {};
}

/** The subject of a problem with a whole space. */
export function dataOf(space: string): FoundProblem["subject"] {
  return { kind: "data", id: space === defaultSpace ? "" : space };
}

const network = { kind: "node", id: "" } as const;

/** What differs between the problems of one queue or consumer group. */
type QueueFinding = Pick<FoundProblem, "subject" | "evidence" | "remedy" | "command"> &
  Partial<Pick<FoundProblem, "severity">>;

function namesOf(
  { nameOf }: NetworkSnapshot,
  nodes: readonly Pick<ObservedNode, "peer">[],
): string {
  return listOf(nodes.map(({ peer }) => nameOf(peer)).sort());
}

/** The clients that are in a state, by the space in which they are. */
function clientsIn(
  { nodes }: NetworkSnapshot,
  wanted: "served" | "waiting" | "data-lost",
): [space: string, clients: ObservedNode[]][] {
  const clients = new Map<string, ObservedNode[]>();
  for (const node of nodes) {
    const { spaces, state: only } = node.dataClient ?? {};
    for (const { space, state } of spaces ?? [{ space: defaultSpace, state: only }])
      if (state === wanted) clients.set(space, [...(clients.get(space) ?? []), node]);
  }
  return [...clients];
}

/** A space is missing even if no client waits for it, and even if its data nodes left gracefully or long ago. */
function missing(snapshot: NetworkSnapshot, space: string): FoundProblem {
  const gone = snapshot.gone.filter((node) => spacesOffered(node).includes(space));
  const holders = gone.length > 0 ? namesOf(snapshot, gone) : "the data nodes that held it";
  const retire =
    space === defaultSpace
      ? ""
      : `; if it is no longer needed: mosaik data retire ${quoteForShell(space)} --force`;
  const [, notRunning] = checkedProblems["data.missing"].titles;
  return found({
    kind: "data.missing",
    about: space,
    explains: [symptom(PlacementBlocked, { space })],
    subject: dataOf(space),
    names: spaceInTitle(snapshot, space),
    template: snapshot.namesSpaces ? undefined : notRunning,
    evidence: `it exists, but no data node that answers has a copy of it${gone.length > 0 ? `; ${holders} disappeared` : ""}`,
    remedy: `start ${holders} again; if all their disks are lost: mosaik data recreate ${quoteForShell(space)}, and restore a backup${retire}`,
    causedBy: gone.map(({ peer }) => peer),
    graceMs: disagreeMs,
    isOutage: true,
  });
}

/** True if data nodes run on disk, but none of them holds the default space, is founding it, or remembers it. */
function isDefaultUnheld({ placement, spaces, missingSpaces }: NetworkSnapshot): boolean {
  return (
    placement.machines.some(({ isDurable }) => isDurable) &&
    !spaces.some(({ name }) => name === defaultSpace) &&
    !missingSpaces.includes(defaultSpace)
  );
}

/** Nobody can tell whether such a network is new, cut off from its data, or has lost it. */
function unheld(snapshot: NetworkSnapshot): FoundProblem {
  const { machines } = snapshot.placement;
  const change = machines.some(({ spaces }) => spaces.includes(defaultSpace))
    ? "without --join-only (`joinOnly`)"
    : 'with "default" in --space (`space`)';
  return {
    ...missing(snapshot, defaultSpace),
    evidence: `no data node that answers (${namesOf(snapshot, machines)}) has a copy of it or is founding it`,
    remedy: `start the data nodes that held it, and check the seeds; only if the network is new or all their disks are lost: start the founders ${change}, and restore a backup if you have one`,
  };
}

/**
 * The clients that lack a data node, by space. An idle client does not notice that the data nodes have stopped, so it
 * counts too. That holds only for the default space, because any other may have been retired.
 */
function clientsInNeed(snapshot: NetworkSnapshot): [space: string, clients: ObservedNode[]][] {
  const clients = new Map(clientsIn(snapshot, "waiting"));
  const isOffered = snapshot.nodes.some((node) => spacesOffered(node).includes(defaultSpace));
  const idle = isOffered ? undefined : new Map(clientsIn(snapshot, "served")).get(defaultSpace);
  if (idle !== undefined)
    clients.set(defaultSpace, [...(clients.get(defaultSpace) ?? []), ...idle]);
  return [...clients];
}

function withoutDataNode(snapshot: NetworkSnapshot): FoundProblem[] {
  const served = snapshot.spaces.map(({ name }) => name);
  return clientsInNeed(snapshot).flatMap(([space, waiting]) => {
    if (served.includes(space) || snapshot.missingSpaces.includes(space)) return [];
    if (space === defaultSpace && isDefaultUnheld(snapshot)) return [];
    const gone = snapshot.gone.filter((node) => spacesOffered(node).includes(space));
    const isNamed = snapshot.namesSpaces;
    const others = served.length > 0 ? `; data nodes serve only ${listOf(served)}` : "";
    return found({
      kind: "data.missing",
      about: space,
      explains: [symptom(PlacementBlocked, { space })],
      subject: network,
      names: spaceInTitle(snapshot, space),
      evidence:
        `${namesOf(snapshot, waiting)} cannot use ${isNamed ? "its " : ""}collections, queues, locks or schedules` +
        (gone.length > 0 ? `; ${namesOf(snapshot, gone)} disappeared` : others),
      remedy:
        gone.length > 0 ? `start ${namesOf(snapshot, gone)} again` : howToStart(snapshot, space),
      causedBy: gone.map(({ peer }) => peer),
      graceMs: startMs,
      isOutage: true,
    });
  });
}

function howToStart(snapshot: NetworkSnapshot, space: string): string {
  const { namesSpaces, placement } = snapshot;
  // A client that was served proves that there is data, which a new data node would not have.
  if (space === defaultSpace && new Map(clientsIn(snapshot, "served")).has(space))
    return "start the data nodes again";
  if (!namesSpaces)
    return 'run mosaik node --dir FOLDER, or pass `dir` or `data: "memory"` to createNode in one process';
  if (placement.records.some(({ name, state }) => name === space && state === "retired"))
    return `it was retired: correct \`space\` in the application, or run mosaik data recreate ${quoteForShell(space)}`;
  if (placement.machines.some(({ spaces }) => spaces.includes(space)))
    return "data nodes list it but have not started it; to learn why, run mosaik data status";
  return `run mosaik node --dir FOLDER --space ${quoteForShell(space)}, or correct \`space\` in the application`;
}

function mixed(snapshot: NetworkSnapshot, { name, dataNodes }: ObservedSpace): FoundProblem[] {
  const onDisk = dataNodes.filter(({ durable }) => durable);
  const inMemory = dataNodes.filter(({ durable }) => !durable);
  if (onDisk.length === 0 || inMemory.length === 0) return [];
  return [
    found({
      kind: "data.mixed-storage",
      about: name,
      explains: [symptom(SpaceSplit, { space: name })],
      subject: network,
      names: spaceInTitle(snapshot, name),
      evidence: `they never share their data; on disk: ${namesOf(snapshot, onDisk)}; in memory: ${namesOf(snapshot, inMemory)}`,
      remedy: `restart ${namesOf(snapshot, inMemory)} without \`data: "memory"\``,
    }),
  ];
}

function lost(snapshot: NetworkSnapshot): FoundProblem[] {
  return clientsIn(snapshot, "data-lost").map(([space, clients]) =>
    found({
      kind: "data.lost",
      about: space,
      explains: [symptom(DataLost, { space })],
      subject: network,
      names: spaceInTitle(snapshot, space),
      evidence: `they hold a new key space instead of the key space that ${namesOf(snapshot, clients)} used`,
      remedy:
        "bring the previous data nodes back, or run mosaik data restore FILE; to continue without the data, restart these clients",
    }),
  );
}

function full(snapshot: NetworkSnapshot, { name, dataNodes }: ObservedSpace): FoundProblem[] {
  // All data nodes have the same quota, but a node that is catching up reports an outdated size.
  const [latest] = dataNodes;
  if (latest?.quota === undefined || latest.quota.level === "ok") return [];
  const { level, usedBytes, limitBytes, setBy, areJobsHeld } = latest.quota;
  const isFull = level === "full";
  const voter = snapshot.nameOf(setBy);
  const isVoterAbsent = !dataNodes.some(({ peer }) => peer === setBy);
  return [
    found({
      kind: isFull ? "data.full" : "data.nearly-full",
      about: name,
      // A data node goes on reporting a level until the data is well below it.
      explains: [SpaceFull, SpaceNearlyFull].map((problem) => symptom(problem, { space: name })),
      subject: dataOf(name),
      names: spaceInTitle(snapshot, name),
      evidence:
        `it uses ${formatBytes(usedBytes)} of ${formatBytes(limitBytes)}, its share of the quota of ${voter}` +
        (isVoterAbsent ? ", which is absent and cannot raise that share" : "") +
        (isFull ? "; writes that add data are refused" : "") +
        (areJobsHeld ? ", and no job starts, because results have used up the reserve" : ""),
      remedy: isVoterAbsent
        ? `start or replace ${voter}, and restart no other data node until then`
        : "while all data nodes are up, restart them one by one with a higher --quota or quotaBytes, or delete data from the largest collections",
      command: isVoterAbsent ? "mosaik data status" : "mosaik collections ls",
    }),
  ];
}

/** Data nodes whose group works, but which cannot serve requests for another reason. */
function unserved(snapshot: NetworkSnapshot, { name, dataNodes }: ObservedSpace): FoundProblem[] {
  const leader = dataNodes.find(({ role }) => role === "leader");
  const isWorking = snapshot.groups.some(({ id, canCommit }) => id === leader?.group && canCommit);
  if (leader?.problem === undefined || !isWorking) return [];
  if (dataNodes.some(({ problem }) => problem === undefined)) return [];
  return [
    found({
      kind: "data.unserved",
      about: name,
      subject: { kind: "group", id: leader.group },
      names: spaceInTitle(snapshot, name),
      evidence: leader.problem,
      remedy: "read the warnings in the logs of the data nodes",
      graceMs: startMs,
      isOutage: true,
    }),
  ];
}

/** Finds dead letters and stuck jobs. All data nodes of a space report the same queues, so one report is enough. */
function ofQueues({ dataNodes: [report] }: ObservedSpace): FoundProblem[] {
  const problems: FoundProblem[] = [];
  for (const trouble of report?.troubledQueues ?? []) {
    const { name, deadLetters, stuck, unserved, declined, stall, group } = trouble;
    if (group !== undefined) continue;
    const warn = (kind: CheckedProblemId, details: QueueFinding) =>
      problems.push(found({ kind, about: name, names: { QUEUE: name }, ...details }));
    if (deadLetters > 0) {
      warn("queue.dead-letters", {
        evidence: `${countOf(deadLetters, "job")} failed permanently`,
        subject: { kind: "queue", id: name, jobs: "failed" },
        remedy: "read the errors, then retry or remove the jobs",
        command: `mosaik queues jobs ${quoteArguments(name)}`,
      });
    }
    if (stall !== undefined) {
      const { kind, ...details } = stalled(name, stall);
      warn(kind, details);
    }
    if (stuck > 0) warn("queue.stuck-handlers", stuckHandlers(name, stuck));
    if (declined > 0) {
      warn("queue.declined", {
        evidence: `it has ${countOf(declined, "declined job")}, and the oldest has waited for more than a minute`,
        subject: { kind: "queue", id: name, jobs: "declined" },
        remedy: "read the reasons, then roll back or deploy a release that can run the jobs",
        command: `mosaik queues jobs --state declined ${quoteArguments(name)}`,
      });
    }
    if (unserved > 0) {
      warn("queue.no-worker", {
        evidence: `it has ${countOf(unserved, "waiting job")}, and the oldest has waited for more than 5 minutes`,
        subject: { kind: "queue", id: name },
        remedy: "start a worker, or pause the queue if this is intended",
      });
    }
  }
  return problems;
}

/** Finds the consumer groups of event logs that miss events, will soon miss some, or do not get on. */
function ofConsumerGroups({ dataNodes: [report] }: ObservedSpace): FoundProblem[] {
  const problems: FoundProblem[] = [];
  for (const trouble of report?.troubledQueues ?? []) {
    const { name, group, isAtRisk, isOutOfRoom, stuck, unserved, declined, stall } = trouble;
    if (group === undefined) continue;
    const { log, lag, oldestMs, missed, deadLetters, workers } = group;
    const add = (kind: CheckedProblemId, details: QueueFinding) => {
      const names = { NAME: group.name, LOG: log };
      problems.push(found({ kind, about: name, names, ...details }));
    };
    const backlog = `it is ${countOf(lag, "event")} behind, and the oldest was appended ${formatSpan(oldestMs)} ago`;
    const loss = `the retention has removed ${countOf(missed, "event")} before the group came to them`;
    const subject = { kind: "log", id: log } as const;
    const [catchUp, command] =
      workers === 0
        ? [
            "start a worker, or delete the group if it is no longer used",
            `mosaik event-logs delete-group ${quoteArguments(log, group.name)}`,
          ]
        : [
            "add workers or concurrency, and check that it is not paused or held up by pending events",
            `mosaik event-logs show ${quoteArguments(log)}`,
          ];
    if (group.isOvertaken) {
      const remedy = `a worker is told what is missing, so that you can make up for it; ${catchUp}`;
      add("log.events-missed", { subject, evidence: loss, remedy, command });
    } else if (isAtRisk) {
      add("log.at-risk", {
        evidence: `${backlog}; that is ${Math.floor(100 * Math.min(1, group.retentionUsed))} % of what the log retains`,
        subject,
        remedy: `raising \`retain\` of the log gains time; ${catchUp}`,
        command,
      });
    } else if (unserved > 0)
      add("log.no-worker", { subject, evidence: backlog, remedy: catchUp, command });
    if (isOutOfRoom) {
      const evidence = `${backlog}; it has pending events or dead letters, and the key space has no room for more of them`;
      const remedy =
        "a shorter retention would remove events that the group still needs, so raise quotaBytes, delete other data, or fix or remove those events";
      add("log.out-of-room", {
        subject: { kind: "queue", id: name },
        evidence,
        remedy,
        command: `mosaik queues jobs ${quoteArguments(name)}`,
      });
    }
    if (trouble.isAtLimit) {
      const { cause, remedy } = describeGroupLimit(trouble.limit);
      add("log.held-up", {
        subject: { kind: "queue", id: name },
        evidence: `${backlog}; it takes no further event, because ${cause}`,
        remedy,
        command: `mosaik queues jobs ${quoteArguments(name)}`,
      });
    }
    if (deadLetters > 0) {
      add("log.dead-letters", {
        // One of them may stand for missed events, and nothing else reports that loss any more.
        severity: missed > 0 ? "warning" : "notice",
        evidence: `it has ${countOf(deadLetters, "dead letter")}${missed > 0 ? `, and ${loss}` : ""}`,
        subject: { kind: "queue", id: name, jobs: "failed" },
        remedy: "read the errors, then retry or remove the events",
        command: `mosaik queues jobs ${quoteArguments(name)}`,
      });
    }
    if (stall !== undefined) {
      const { kind, ...details } = stalled(name, stall);
      add(kind, details);
    }
    if (stuck > 0) add("log.stuck-handlers", stuckHandlers(name, stuck));
    if (declined > 0) {
      add("log.declined", {
        evidence: `it has ${countOf(declined, "declined event")}, and the oldest has waited for more than a minute`,
        subject: { kind: "queue", id: name, jobs: "declined" },
        remedy: "read the reasons, then roll back or deploy a release that can read the events",
        command: `mosaik queues jobs --state declined ${quoteArguments(name)}`,
      });
    }
  }
  return problems;
}

function stalled(
  queue: string,
  stall: "failing" | "idle",
): QueueFinding & { readonly kind: CheckedProblemId } {
  const subject = { kind: "queue", id: queue } as const;
  switch (stall) {
    case "failing":
      return {
        kind: "queue.failing",
        subject,
        evidence:
          "its attempts have failed or been interrupted for more than 5 minutes, and nothing has completed",
        remedy:
          "read the errors in the workers' logs, and fix their cause before the attempts run out",
      };
    case "idle":
      return {
        kind: "queue.idle",
        subject,
        evidence: "it has a backlog and workers, but nothing has started for more than 5 minutes",
        remedy:
          "read the workers' logs, and check the quotas of the key space and of their tickets",
      };
  }
}

function stuckHandlers(queue: string, count: number): QueueFinding {
  return {
    subject: { kind: "queue", id: queue },
    evidence: `${countOf(count, "handler")} did not return after being aborted, and each still occupies a worker slot`,
    remedy: "restart those workers, and make the handler pass run.signal to everything it awaits",
  };
}
