// The problems that nodes report about themselves in `node.status`. Each arrives with its title, severity and remedy.

import { GroupOffline } from "@mosaik/groups/internal";
import { spaceOfMachine } from "@mosaik/store/internal";
import { hasFacts, PeerUnreachable, severities } from "@mosaik/transport/internal";
import { doesWithout } from "../../snapshot/groups.ts";
import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import { clockAheadMs, isBeforeStart, type ObservedNode } from "../../snapshot/observed-node.ts";
import { countOf, listOf, withoutSource } from "../format.ts";
import { type FoundProblem, found, type Symptom, symptom, withDefaults } from "../problem.ts";
import { reportedLoss } from "./stream-losses.ts";

/**
 * How long a report must last, in milliseconds. The sections of the nodes arrive one by one, so the problem that
 * explains a report may be found a little later.
 */
const graceMs = 2_000;

/** A problem of a node, with its start on the reader's clock. */
type Report = NonNullable<ObservedNode["problems"]>["listed"][number] & { readonly peer: string };

/** Adds what the nodes report to the problems that the checks have found, unless one of those explains it. */
export function withReportedProblems(
  snapshot: NetworkSnapshot,
  checked: readonly FoundProblem[],
): FoundProblem[] {
  const reports = snapshot.nodes
    .flatMap(reportsOf)
    .filter((one) => !isExpected(snapshot, one) && !isAboutCrashedPeer(snapshot, one));
  // A reader that has just started need not wait to see whether a problem lasts if a node knows that it has.
  const hasLasted = (problem: FoundProblem): boolean =>
    reports.some(
      (report) =>
        problem.explains.some((one) => matches(report, one)) &&
        Object.values(report.facts).includes(problem.subject.id) &&
        snapshot.at - report.since >= problem.graceMs,
    );
  const symptoms = checked.flatMap(({ explains, causedBy }) => [
    ...explains,
    ...causedBy.map((peer) => symptom(PeerUnreachable, { peer })),
  ]);
  const unexplained = reports.filter((report) => !symptoms.some((one) => matches(report, one)));
  const alike = Map.groupBy(unexplained, ({ title, peer }) => withoutSource(title, peer));
  return [
    ...checked.map((problem) => (hasLasted(problem) ? { ...problem, graceMs: 0 } : problem)),
    ...[...alike.values()].flatMap((same) => together(snapshot, same)),
    ...snapshot.nodes.flatMap((node) => omittedBy(snapshot, node)),
  ];
}

function reportsOf(node: ObservedNode): Report[] {
  const { peer, problems } = node;
  const aheadMs = Math.round(clockAheadMs(node) ?? 0);
  return (problems?.listed ?? []).map((problem) => ({
    ...problem,
    peer,
    since: problem.since - aheadMs,
  }));
}

/** A replica is offline while it arrives and after its removal, and for as long as its space is missing. */
function isExpected({ groups, missingSpaces }: NetworkSnapshot, report: Report): boolean {
  const group = groups.find(({ id }) => matches(report, symptom(GroupOffline, { group: id })));
  if (group === undefined) return false;
  const isMissing = missingSpaces.some((space) => space === spaceOfMachine(group.name));
  return isMissing || doesWithout(group, report.peer);
}

/**
 * Nodes keep dialling a peer that has disappeared, in case it was only cut off. Its address is not to blame, even after
 * the peer has been replaced or dismissed, or has started again since the last dial.
 */
function isAboutCrashedPeer({ nodes }: NetworkSnapshot, report: Report): boolean {
  const { name, facts } = report;
  if (name !== PeerUnreachable.name) return false;
  const peer = String(facts["peer"]);
  const target = nodes.find((node) => node.peer === peer);
  if (target === undefined)
    return nodes.some(({ disappeared = {} }) => Object.hasOwn(disappeared, peer));
  const dialler = nodes.find((node) => node.peer === report.peer);
  const last = dialler?.dials?.[peer]?.at(-1);
  return dialler !== undefined && last !== undefined && isBeforeStart(last.at, dialler, target);
}

function matches(report: Report, { name, facts, reporter = report.peer }: Symptom): boolean {
  return report.name === name && report.peer === reporter && hasFacts(report.facts, facts);
}

/** Makes one problem of the reports that have the same title, such as those of all workers of a queue. */
function together(snapshot: NetworkSnapshot, reports: readonly Report[]): FoundProblem[] {
  const rank = ({ severity }: Report): number => severities.indexOf(severity);
  const [first] = reports.toSorted((a, b) => rank(a) - rank(b) || a.since - b.since);
  if (first === undefined) return [];
  const { peer, severity, title, message, remedy, since } = first;
  const names = new Set(reports.map((report) => snapshot.nameOf(report.peer)));
  const loss = reportedLoss(snapshot, reports);
  const evidence = `on ${listOf([...names].sort())}, ${withoutRemedy(message, remedy)}`;
  return [
    withDefaults({
      id: `reported ${withoutSource(title, peer)}`,
      severity,
      title: title.replaceAll(peer, () => snapshot.nameOf(peer)),
      subject: loss?.subject ?? subjectOf(snapshot, first),
      evidence: loss === undefined ? evidence : `${loss.figures}; ${evidence}`,
      remedy,
      since: Math.min(since, snapshot.at),
      graceMs,
    }),
  ];
}

/** Some messages end with the remedy for the sake of the log. It may have been cut to fit into the section. */
function withoutRemedy(message: string, remedy: string): string {
  for (let at = message.indexOf(": "); at >= 0; at = message.indexOf(": ", at + 1)) {
    const rest = message.slice(at + 2).replace(/…$/, "");
    if (remedy.startsWith(rest)) return message.slice(0, at);
  }
  return message;
}

/** A producer reports the problems of its consumer groups, but they are those of the stream, and not its own. */
function subjectOf({ streams }: NetworkSnapshot, report: Report): FoundProblem["subject"] {
  const { peer, queue, facts } = report;
  if (queue !== undefined) return { kind: "queue", id: queue };
  const stream = streams.find(
    ({ name, producers }) => name === facts["stream"] && producers.some((one) => one.peer === peer),
  );
  if (stream !== undefined && "group" in facts) return { kind: "stream", id: stream.id };
  return { kind: "node", id: peer };
}

function omittedBy({ nameOf }: NetworkSnapshot, { peer, problems }: ObservedNode): FoundProblem[] {
  if (problems?.omitted === undefined) return [];
  const { count, severity } = problems.omitted;
  return [
    found({
      kind: "node.too-many-problems",
      about: peer,
      severity,
      names: { NODE: nameOf(peer) },
      subject: { kind: "node", id: peer },
      evidence: `it has left out ${countOf(count, "problem")} after the ${problems.listed.length} most severe`,
      remedy: "read its log or its node.status, which have all of them",
      graceMs,
    }),
  ];
}
