/**
 * Something that is wrong in a network, with its evidence and remedy. The texts may contain names
 * chosen by peers, so escape them before you display them.
 */
export interface Problem {
  /** Identifies the problem. It stays the same for as long as the problem lasts. */
  readonly id: string;
  /**
   * `error` if something does not work. `warning` if it works, but with losses or without
   * redundancy.
   */
  readonly severity: "error" | "warning";
  /** A short title that stays the same while the problem lasts, such as `sensor-2 disappeared`. */
  readonly title: string;
  /** What was observed, with figures that may change while the problem lasts. */
  readonly evidence: string;
  /** What to do about it. */
  readonly remedy: string;
  /**
   * When it began, in milliseconds since 1970 on the reader's clock, or `undefined` if that is
   * unknown.
   */
  readonly since: number | undefined;
  /**
   * When it ended, or `undefined` while it lasts. A problem stays listed for ten seconds after it
   * ends.
   */
  readonly endedAt: number | undefined;
  /** The node, group or stream that is affected. An empty id means the whole network. */
  readonly subject: { readonly kind: "node" | "group" | "stream"; readonly id: string };
  /** The peers that cause the problem. They are not reported a second time for its symptoms. */
  readonly causedBy: readonly string[];
}

/** A problem found by one assessment. It is reported once it has lasted for `graceMs`. */
export interface FoundProblem extends Problem {
  readonly graceMs: number;
}

type Required = "id" | "severity" | "title" | "evidence" | "remedy" | "subject";

/**
 * Fills in the defaults of a problem: its start is unknown, it is reported at once, and no node is
 * to blame.
 */
export function found(
  init: Pick<FoundProblem, Required> & Partial<Omit<FoundProblem, Required>>,
): FoundProblem {
  return { since: undefined, endedAt: undefined, causedBy: [], graceMs: 0, ...init };
}

/** The maximum number of names in a list. */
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
