// A program without a name gets a new identity with every start. Each start ends the problem of the run before, so
// a crash loop would show only for the moments between two runs, which are too short for an alert.

import type { GoneNode } from "../../snapshot/disappeared.ts";
import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import { programNameFrom } from "../../snapshot/tags.ts";
import { type FoundProblem, found } from "../problem.ts";

/** A loop has this many crashes, with at most `pauseMs` between them and since the last. */
const crashesMin = 3;
const pauseMs = 60_000;

/** Finds the programs that keep crashing. `runs` have disappeared, in this order. */
export function crashLoops({ at }: NetworkSnapshot, runs: readonly GoneNode[]): FoundProblem[] {
  return [...Map.groupBy(runs, programNameFrom)].flatMap(([name, own]) => {
    const loop = latestLoop(own, at);
    const [last] = loop;
    if (last === undefined || loop.length < crashesMin) return [];
    return [
      found({
        id: `crash loop ${name}`,
        severity: "warning",
        subject: { kind: "node", id: last.peer },
        title: `${name} keeps crashing`,
        evidence: `${loop.length} runs disappeared one after the other, each within a minute of the last`,
        remedy: "check its log, and let scripts call node.close() before they exit",
        causedBy: loop.map(({ peer }) => peer),
      }),
    ];
  });
}

/** The latest runs of which each began after the one before had ended, newest first. Siblings run side by side. */
function latestLoop(runs: readonly GoneNode[], now: number): GoneNode[] {
  const loop: GoneNode[] = [];
  for (const run of runs.toReversed()) {
    const next = loop.at(-1);
    if ((next?.at ?? now) - run.at > pauseMs) break;
    if (next === undefined || (next.foundAt ?? 0) > (run.aliveAt ?? run.at)) loop.push(run);
  }
  return loop;
}
