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

/** When the oldest of some problems began, or `undefined` if that is unknown. */
export function earliestStart(problems: readonly Problem[]): number | undefined {
  const starts = problems.flatMap(({ since }) => since ?? []);
  return starts.length === 0 ? undefined : Math.min(...starts);
}
