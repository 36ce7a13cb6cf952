// A problem that a node can see by itself needs only `defineProblem`, in the package that reports it.
// For any other problem, add its kind to ../checked-problems.ts, and a function to the file of its subject.
// `mosaik status`, `top`, `doctor`, the alerts and the inspector then show it.
// Every problem needs an explanation in packages/cli/src/commands/problem-pages/.
// A problem with a `graceMs` also needs a case in ../../doubts.test.ts.
// If it needs a section that no check reads yet, add that section to ../../report.ts.
import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import type { FoundProblem } from "../problem.ts";
import { dataProblems } from "./data.ts";
import { diskProblems } from "./disks.ts";
import { failureDomainProblems } from "./failure-domains.ts";
import { groupProblems } from "./groups.ts";
import { lostGroupProblems } from "./lost-groups.ts";
import { moveProblems } from "./moves.ts";
import { lostReader, nodeFaults, nodesAway } from "./nodes.ts";
import { relayProblems } from "./relays.ts";
import { withReportedProblems } from "./reported.ts";
import { streamProblems } from "./streams.ts";

/** Finds the problems of one subject. `blamed` has the peers that earlier checks have named as causes. */
type Check = (snapshot: NetworkSnapshot, blamed: ReadonlySet<string>) => FoundProblem[];

/** `nodesAway` comes last and skips the blamed nodes, so that one cause is reported as one problem. */
const checks: readonly Check[] = [
  nodeFaults,
  groupProblems,
  lostGroupProblems,
  dataProblems,
  failureDomainProblems,
  relayProblems,
  moveProblems,
  diskProblems,
  streamProblems,
  nodesAway,
];

/** Finds everything that looks wrong at the moment, however briefly. */
export function findProblems(snapshot: NetworkSnapshot): FoundProblem[] {
  const lost = lostReader(snapshot);
  if (lost !== undefined) return [lost];
  const found: FoundProblem[] = [];
  for (const check of checks) {
    const blamed = new Set(found.flatMap(({ causedBy }) => causedBy));
    found.push(...check(snapshot, blamed));
  }
  return withReportedProblems(snapshot, found);
}
