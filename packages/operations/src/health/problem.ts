/** A problem of a network. Its texts may contain names that peers chose. */
export interface Problem {
  /** Equal at each look for as long as it lasts. */
  readonly id: string;
  /** `error`: something does not work. `warning`: it works, with losses or without reserve. */
  readonly severity: "error" | "warning";
  /** The problem in one clause, without figures that change at each look: `sensor-2 disappeared`. */
  readonly title: string;
  readonly evidence: string;
  /** The action that would solve it. */
  readonly remedy: string;
  /** Its start by the clock of the reader, wall-clock milliseconds; `undefined` if it is unknown. */
  readonly since: number | undefined;
  /** Its end. It is still reported for ten seconds. */
  readonly endedAt: number | undefined;
  /** The object that it concerns; without an id, the whole network. */
  readonly subject: { readonly kind: "node" | "group" | "stream"; readonly id: string };
  /** Peers that cause it. They are not reported again. */
  readonly causedBy: readonly string[];
}

/** A problem at one look. It counts once it has lasted for `graceMs`. */
export interface FoundProblem extends Problem {
  readonly graceMs: number;
}

type Required = "id" | "severity" | "title" | "evidence" | "remedy" | "subject";

/** A problem with defaults: its start is unknown, it counts at once, and no node is to blame. */
export function found(
  init: Pick<FoundProblem, Required> & Partial<Omit<FoundProblem, Required>>,
): FoundProblem {
  return { since: undefined, endedAt: undefined, causedBy: [], graceMs: 0, ...init };
}

/** Most names in a list. */
const namesMax = 4;

/** Formats names as `a, b and c`, and many as `a, b, c, d and 5 more`. */
export function listOf(names: readonly string[]): string {
  const isLong = names.length > namesMax + 1;
  const shown = isLong ? names.slice(0, namesMax) : names.slice(0, -1);
  const last = isLong ? `${names.length - namesMax} more` : (names.at(-1) ?? "");
  return shown.length === 0 ? last : `${shown.join(", ")} and ${last}`;
}

/** Formats a number with its noun: `1 node`, `2 nodes`. */
export function countOf(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? "" : "s"}`;
}

/** Formats a number of seconds or minutes: `40 s`, `5 min`. */
export function durationOf(ms: number): string {
  const seconds = Math.round(ms / 1_000);
  return seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
}
