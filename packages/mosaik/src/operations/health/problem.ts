import type { ProblemDefinition, ProblemFacts } from "@mosaik/transport";
import { type CheckedProblemId, checkedProblems } from "./checked-problems.ts";
import { formatTitle, type TitleParts } from "./titles.ts";

/**
 * Something that is wrong in a network, with its evidence and remedy. The texts may contain names
 * chosen by peers, so escape them before you display them.
 */
export interface Problem {
  /** Identifies the problem. It stays the same for as long as the problem lasts, and `mosaik explain` accepts it. */
  readonly id: string;
  /**
   * `error` if something does not work. `warning` if it works, but with losses or without
   * redundancy. `notice` if it can wait, as dead letters can: the network still counts as healthy.
   */
  readonly severity: "error" | "warning" | "notice";
  /** A short title that stays the same while the problem lasts, such as `sensor-2 disappeared`. */
  readonly title: string;
  /** What was observed, with figures that may change while the problem lasts. */
  readonly evidence: string;
  /** What to do about it. */
  readonly remedy: string;
  /** The command with which to begin the remedy. The inspector links to the `subject` instead. */
  readonly command?: string | undefined;
  /** When it began by the reader's clock, or `undefined` if that is unknown. */
  readonly since: Date | undefined;
  /** When it ended. Only the problems in `past` have ended. */
  readonly endedAt: Date | undefined;
  /**
   * What is affected. A queue and an event log have their name as `id`, and `jobs` is the state of the jobs that need
   * attention. The id of `data` is the name of the space. It is empty for the default space, and for a `node` if
   * the whole network is affected.
   */
  readonly subject:
    | { readonly kind: "node" | "group" | "stream" | "data" | "log"; readonly id: string }
    | { readonly kind: "queue"; readonly id: string; readonly jobs?: "failed" | "declined" };
  /** The peers that cause the problem. They are not reported a second time for its symptoms. */
  readonly causedBy: readonly string[];
}

/** Selects some of the problems that nodes report about themselves. */
export interface Symptom {
  readonly name: string;
  readonly facts: Partial<ProblemFacts>;
  readonly reporter: string | undefined;
}

/** Selects the problems of one kind that have these facts, on the node `reporter` or on any node. */
export function symptom<Facts extends ProblemFacts>(
  { name }: ProblemDefinition<Facts>,
  facts: NoInfer<Partial<Facts>>,
  reporter?: string,
): Symptom {
  return { name, facts, reporter };
}

/** A problem found by one assessment. It is reported once it has lasted for `graceMs`. */
export interface FoundProblem extends Omit<Problem, "since" | "endedAt"> {
  /** Both times are in milliseconds since 1970. */
  readonly since: number | undefined;
  readonly endedAt: number | undefined;
  readonly graceMs: number;
  /** True if a node is missing or data is unavailable, so that the verdict gives no all-clear during the grace period. */
  readonly isOutage: boolean;
  /** The reports of nodes that this problem describes better, and which are therefore not listed. */
  readonly explains: readonly Symptom[];
}

type Required = "title" | "evidence" | "remedy" | "subject";
type Details = Pick<FoundProblem, Required> & Partial<Omit<FoundProblem, Required | "id">>;

/** What a check has found. `about` tells the problems of one kind apart, if there can be several. */
type Finding = Omit<Details, "title"> &
  TitleParts & { readonly kind: CheckedProblemId; readonly about?: string | undefined };

/** Makes a problem of a check's finding, with the id, the title and the usual severity of its kind. */
export function found(finding: Finding): FoundProblem {
  const { prefix, severity: usual } = checkedProblems[finding.kind];
  const { kind, about, names, template, count, severity = usual, ...details } = finding;
  return withDefaults({
    id: about === undefined ? prefix : `${prefix} ${about}`,
    severity,
    title: formatTitle(checkedProblems[kind], finding),
    ...details,
  });
}

/**
 * Fills in the defaults of a problem: its start is unknown, it is reported at once, and no node is
 * to blame.
 */
export function withDefaults(init: Details & Pick<FoundProblem, "id" | "severity">): FoundProblem {
  return {
    since: undefined,
    endedAt: undefined,
    causedBy: [],
    graceMs: 0,
    isOutage: false,
    explains: [],
    ...init,
  };
}

/** The remedy of a problem with its command, for tools that have no links. */
export function formatRemedy({ remedy, command }: Problem): string {
  return command === undefined ? remedy : `${remedy}: ${command}`;
}

/** When the oldest error or warning began, or `undefined` if that is unknown. */
export function earliestStart(problems: readonly Problem[]): number | undefined {
  const starts = problems.flatMap(({ severity, since }) =>
    severity === "notice" ? [] : (since?.getTime() ?? []),
  );
  return starts.length === 0 ? undefined : Math.min(...starts);
}
