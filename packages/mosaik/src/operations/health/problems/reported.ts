// The problems that nodes report about themselves in `node.status`. A name that this file does not know is shown too.
import { defaultSpace, parseGroupName, spaceOfMachine } from "@mosaik/store/internal";
import { doesWithout } from "../../snapshot/groups.ts";
import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import { clockAheadMs, type ObservedNode } from "../../snapshot/observed-node.ts";
import { listOf } from "../format.ts";
import { type FoundProblem, found } from "../problem.ts";

/**
 * How long a report must last, in milliseconds. The sections of the nodes arrive one by one, so the problem that
 * explains a report may be found a little later.
 */
const graceMs = 2_000;

/** A problem of a node, with its start on the reader's clock. */
type Report = NonNullable<ObservedNode["problems"]>[number] & { readonly peer: string };

/** For the reports that other checks describe better, how the ids of their problems begin. */
const explanations: ReadonlyMap<string, readonly string[]> = new Map([
  ["node.duplicate", ["key"]],
  ["clock.differs", ["clock"]],
  ["group.halted", ["halted"]],
  ["group.split", ["split"]],
  ["group.alarm", ["alarm", "halted", "starved"]],
  ["group.offline", ["stopped"]],
  ["data.split", ["split", "mixed data nodes"]],
  ["data.lost", ["data lost"]],
  ["data.full", ["data full"]],
  ["data.nearly-full", ["data nearly-full", "data full"]],
  ["stream.incompatible", ["format"]],
]);

/** Adds what the nodes report to the problems that the checks have found, unless one of those explains it. */
export function withReportedProblems(
  snapshot: NetworkSnapshot,
  checked: readonly FoundProblem[],
): FoundProblem[] {
  const reports = snapshot.nodes.flatMap(reportsOf).filter((one) => !isExpected(snapshot, one));
  // A reader that has just started need not wait to see whether a problem lasts if a node knows that it has.
  const hasLasted = (problem: FoundProblem): boolean =>
    reports.some(
      (report) =>
        explains(problem, report) &&
        Object.values(report.facts).includes(problem.subject.id) &&
        snapshot.at - report.since >= problem.graceMs,
    );
  const unexplained = reports.filter((report) => !checked.some((one) => explains(one, report)));
  const alike = Map.groupBy(unexplained, (report) => describe(snapshot, report).title);
  return [
    ...checked.map((problem) => (hasLasted(problem) ? { ...problem, graceMs: 0 } : problem)),
    ...[...alike.values()].flatMap((same) => together(snapshot, same)),
  ];
}

function reportsOf(node: ObservedNode): Report[] {
  const { peer, problems = [] } = node;
  const aheadMs = Math.round(clockAheadMs(node) ?? 0);
  return problems.map((problem) => ({ ...problem, peer, since: problem.since - aheadMs }));
}

/** A replica is offline while it arrives and after its removal, and for as long as its space is missing. */
function isExpected({ groups, missingSpaces }: NetworkSnapshot, report: Report): boolean {
  const { group: id } = report.facts;
  const group = groups.find((one) => one.id === id);
  if (report.name !== "group.offline" || group === undefined) return false;
  const isMissing = missingSpaces.some((space) => space === spaceOfMachine(group.name));
  return isMissing || doesWithout(group, report.peer);
}

function explains({ id, causedBy }: FoundProblem, report: Report): boolean {
  const { name, facts } = report;
  const { peer = "", group, space } = facts;
  if (name === "data.placement") return id === `no data node ${space}`;
  if (name === "group.offline" && id === `lag ${group} ${report.peer}`) return true;
  if (name === "peer.unreachable") return id === `dials ${peer}` || causedBy.includes(peer);
  return explanations.get(name)?.some((start) => `${id} `.startsWith(`${start} `)) ?? false;
}

/** Makes one problem of the reports that have the same title, such as those of all workers of a queue. */
function together(snapshot: NetworkSnapshot, reports: readonly Report[]): FoundProblem[] {
  const [oldest] = reports.toSorted((a, b) => a.since - b.since);
  if (oldest === undefined) return [];
  const { queue } = oldest.facts;
  const names = new Set(reports.map(({ peer }) => snapshot.nameOf(peer)));
  const description = describe(snapshot, oldest);
  return [
    found({
      ...description,
      id: `reported ${description.title}`,
      subject:
        queue === undefined ? { kind: "node", id: oldest.peer } : { kind: "queue", id: queue },
      evidence: `on ${listOf([...names].sort())}, ${oldest.message}`,
      since: Math.min(oldest.since, snapshot.at),
      graceMs,
    }),
  ];
}

function describe(
  { nameOf }: NetworkSnapshot,
  { name, peer, facts }: Report,
): Pick<FoundProblem, "severity" | "title" | "remedy"> {
  const { table, queue = "", view, stream, group, log, schedule, space } = facts;
  const remedy = "read the log of the node that reports it";
  const error = (title: string) => ({ severity: "error", title, remedy }) as const;
  const warning = (title: string) => ({ severity: "warning", title, remedy }) as const;
  switch (name) {
    case "outbox.stalled":
    case "outbox.refused":
      return error(`A relay of the outbox ${table} cannot deliver`);
    case "outbox.unattended":
      return error(`The outbox ${table} has no relay`);
    case "outbox.held":
      return warning(`The outbox ${table} has rows that cannot be delivered`);
    case "worker.stalled":
      return {
        ...warning(`${queueInTitle(queue)} waits for a handler that makes no progress`),
        remedy: "find the id in the worker's log; restarting the worker runs the handler again",
      };
    case "worker.full":
    case "thread.failed":
      return warning(`${queueInTitle(queue)} has a worker that takes no jobs`);
    case "schedule.failing":
      return warning(`The schedule ${schedule} keeps failing`);
    case "schedule.stalled":
      return warning(`The schedule ${schedule} waits for a run that does not end`);
    case "data.placement": {
      const what = space === defaultSpace ? "The key space" : `The space ${space}`;
      if (space === undefined) return warning(`${nameOf(peer)} reports ${name}`);
      return {
        ...warning(`${what} is not on the data nodes that it needs`),
        remedy: "`mosaik doctor` says what is in the way, and what to do",
      };
    }
    case "view.stopped":
      return error(`The view ${view} has stopped`);
    case "recorder.stalled":
      return error(`A recorder cannot append to ${log}`);
    case "stream.member-stuck":
    case "stream.item-failing":
    case "stream.unreadable":
      return warning(`The consumer group ${group} of ${stream} is held up by an item`);
    // A client behind a load balancer works without these connections. Other checks report what does not work.
    case "node.unreachable":
    case "peer.unreachable":
      return { severity: "notice", title: `${nameOf(peer)} reports ${name}`, remedy };
    case "data.removed":
      return {
        ...error(`The files of ${nameOf(peer)} were removed`),
        remedy:
          "restart it, and stop no other data node until it has caught up; if no other node has its data, make a backup first",
      };
    case "data.refused":
    case "data.split":
      return error(`${nameOf(peer)} reports ${name}`);
    default:
      return warning(`${nameOf(peer)} reports ${name}`);
  }
}

function queueInTitle(queue: string): string {
  const names = parseGroupName(queue);
  return names ? `The consumer group ${names.group} of ${names.log}` : `The queue ${queue}`;
}
