import { quoteForShell } from "@mosaik/primitives/internal";
import type { DataNodeReport } from "@mosaik/store/internal";
import type { NetworkSnapshot } from "../../snapshot/network-snapshot.ts";
import { formatSpan, listOf } from "../format.ts";
import { type FoundProblem, found } from "../problem.ts";
import { dataOf } from "./data.ts";

/** A move is reported after this many milliseconds. The data nodes would have ended an abandoned move long before. */
const longMs = 60_000;

/** A move as one of its two spaces reports it. */
type Side = NonNullable<DataNodeReport["move"]> & { readonly ageMs: number };

/** Finds moves that have been under way for long. Their users wait, whether the copy is large or a space is down. */
export function moveProblems({ spaces }: NetworkSnapshot): FoundProblem[] {
  const moves = new Map<string, { source?: Side; target?: Side }>();
  for (const { dataNodes } of spaces) {
    const [report] = dataNodes;
    if (report?.move === undefined) continue;
    const side = { ...report.move, ageMs: report.now - report.move.startedAt };
    const id = `${side.from} ${side.id}`;
    moves.set(id, { ...moves.get(id), [side.phase === "arriving" ? "target" : "source"]: side });
  }
  return [...moves].flatMap(([id, { source, target }]) => {
    const move = source ?? target;
    if (move === undefined || move.ageMs < longMs) return [];
    const { from, to, set, phase, ageMs } = move;
    const effect = effectOf(source, target);
    const leftover = `it has left a copy in ${phase === "moved" ? from : to}, which takes up room and blocks other moves`;
    return found({
      kind: "data.move-unfinished",
      about: id,
      severity: effect === undefined ? "warning" : "error",
      subject: dataOf(from),
      names: { SPACE: from, TARGET: to },
      evidence: `it began ${formatSpan(ageMs)} ago and takes ${listOf(Object.values(set).flat())}; ${effect ?? leftover}`,
      remedy:
        phase === "moved"
          ? "it can no longer be called off, and is finished once both spaces answer"
          : "wait for its command, or call the move off",
      command: `mosaik data move --cancel --to ${quoteForShell(to)}`,
    });
  });
}

/** What does not work while a move is in this state, or `undefined` if it only has to be tidied up. */
function effectOf(source: Side | undefined, target: Side | undefined): string | undefined {
  switch (source?.phase) {
    case "finishing-jobs":
      return "none of their jobs starts";
    case "finishing-locks":
      return "none of their jobs starts, and none of their locks is granted";
    case "frozen":
      return "they cannot be written";
    case "moved":
      return target === undefined ? undefined : "they can be neither read nor written";
    case "arriving":
    case undefined:
      return undefined;
  }
}
