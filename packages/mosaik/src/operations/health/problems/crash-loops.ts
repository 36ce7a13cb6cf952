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
    const loop = latestLoop(own, at, endedBefore);
    const [last] = loop;
    if (last === undefined) return [];
    return [
      found({
        kind: "node.crash-loop",
        about: name,
        subject: { kind: "node", id: last.peer },
        names: { PROGRAM: name },
        evidence: `${loop.length} runs disappeared one after the other, each within a minute of the last`,
        remedy: "check its log, and let scripts call node.close() before they exit",
        causedBy: loop.map(({ peer }) => peer),
      }),
    ];
  });
}

/**
 * The loop that is going on, newest crash first, or an empty list if there is none. It lasts for a minute after each
 * crash, so that it has no breaks in which an alert would end. `crashes` are in the order in which they happened.
 *
 * @param isBefore - leaves out a crash that does not belong before the next one of the loop.
 */
export function latestLoop<Crash extends { readonly at: number }>(
  crashes: readonly Crash[],
  now: number,
  isBefore: (crash: Crash, next: Crash) => boolean = () => true,
): Crash[] {
  const loop: Crash[] = [];
  for (const crash of crashes.toReversed()) {
    const next = loop.at(-1);
    if ((next?.at ?? now) - crash.at > pauseMs) break;
    if (next === undefined || isBefore(crash, next)) loop.push(crash);
  }
  return loop.length < crashesMin ? [] : loop;
}

/** True if a run had ended when the next one began. Siblings run side by side. */
function endedBefore(run: GoneNode, next: GoneNode): boolean {
  return (next.foundAt ?? 0) > (run.aliveAt ?? run.at);
}
