import type { LogFacts, LogLevel } from "@mosaik/primitives";
import { checkDefineArguments, checkType, type OptionNames } from "@mosaik/primitives/internal";

/** The severities of problems, the worst first. */
export const severities = ["error", "warning", "notice"] as const;

/** What a problem is about, such as `{ table: "outbox" }`. The facts tell problems of one kind apart. */
export type ProblemFacts = Readonly<Record<string, string | number>>;

/** A kind of problem that a node can report about itself, from {@link defineProblem}. */
export interface ProblemDefinition<Facts extends ProblemFacts = ProblemFacts> {
  /** Lower-case words separated by dots, such as `outbox.stalled`. */
  readonly name: string;
  /**
   * `error` if something does not work, `warning` if it works with losses or without redundancy,
   * and `notice` if it can wait. A network with only notices counts as healthy.
   */
  readonly severity: (typeof severities)[number];
  /**
   * The headline in `mosaik status`, the alerts and the inspector, where `node` appears as the name
   * of the reporting node. Problems with the same title are shown as one, even from several nodes.
   */
  title(facts: Facts, node: string): string;
  /** What an operator should do about it: a text, or a function that fills in the facts. */
  // The function is typed as a method, like `title`, so that a definition fits where any kind of problem is wanted.
  readonly remedy: string | { fill(facts: Facts): string }["fill"];
  /** The name of the affected queue, to which the inspector links. Without one, it links to the node. */
  queue?(facts: Facts): string | undefined;
  /** The level at which the problem is logged. Default: `"error"` for an error, and otherwise `"warn"`. */
  readonly logLevel?: LogLevel;
}

/** The options of {@link ProblemReporter.set}. */
export interface ProblemOptions {
  /**
   * Ends the problem after this many milliseconds, unless it is set again. Use it for a cause whose
   * end you cannot observe, such as lost items. Default: the problem lasts until it is cleared.
   */
  readonly ttlMs?: number | undefined;
}

/** Keeps a problem for five minutes after its last cause, which is long enough for an alert to fire. */
export const whileRecent: { readonly ttlMs: number } = { ttlMs: 300_000 };

/**
 * Reports the problems of one owner, such as a worker. Owners cannot clear each other's problems,
 * even if the facts are the same. Disposing of a reporter clears all its current problems.
 */
export interface ProblemReporter extends Disposable {
  /**
   * Logs a problem, and shows it in `node.status` until it is cleared. Setting it again with the same
   * facts only updates the message. A changed message is logged too, but at most once a minute.
   *
   * Every reader of the diagnostics sees the facts and the message, each cut to 512 characters, so
   * keep secrets and application data out of them.
   *
   * @param details - Further facts for the log alone, such as `{ error }`.
   * @throws `RangeError` if `ttlMs` is not a number of at least 0.
   */
  set<Facts extends ProblemFacts>(
    problem: ProblemDefinition<Facts>,
    facts: NoInfer<Facts>,
    message: string,
    details?: LogFacts,
    options?: ProblemOptions,
  ): void;
  /** Ends the problems of a kind that have these facts, or all of that kind, and logs their end as `info`. */
  clear<Facts extends ProblemFacts>(
    problem: ProblemDefinition<Facts>,
    facts?: NoInfer<Partial<Facts>>,
  ): void;
  /** True if this reporter currently has a problem of that kind. */
  has(problem: ProblemDefinition): boolean;
  /** Calls the synchronous function `check`, and then clears every problem that it has not set again. */
  replace(check: () => void): void;
}

const optionNames: OptionNames<Omit<ProblemDefinition, "name">> = {
  severity: true,
  title: true,
  remedy: true,
  queue: true,
  logLevel: true,
};

/**
 * Defines a kind of problem that a service can report. The node sends the title, the severity and
 * the remedy with each problem, so `mosaik status`, the alerts and the inspector need no definition.
 * It sends its 64 most severe problems, and the number of the rest.
 *
 * @throws `TypeError` for an unknown option, or if the severity, the title or the remedy is not valid.
 * @example
 * ```ts
 * import { defineProblem, type ServiceContext } from "mosaik/advanced";
 *
 * const FreezerWarm = defineProblem<{ freezer: string }>("freezer.warm", {
 *   severity: "error",
 *   title: ({ freezer }) => `The freezer ${freezer} is too warm`,
 *   remedy: "close its door, or move the goods",
 * });
 *
 * function createThermometer({ diagnostics }: ServiceContext, freezer: string) {
 *   const problems = diagnostics.problems();
 *   return (celsius: number) => {
 *     if (celsius > -15) problems.set(FreezerWarm, { freezer }, `it has ${celsius} °C`);
 *     else problems.clear(FreezerWarm, { freezer });
 *   };
 * }
 * ```
 */
export function defineProblem<Facts extends ProblemFacts = Record<string, never>>(
  name: string,
  options: Omit<ProblemDefinition<Facts>, "name">,
): ProblemDefinition<Facts> {
  checkDefineArguments("defineProblem", name, options, optionNames);
  const { severity, title, remedy } = options;
  checkType("severity", '"error", "warning" or "notice"', severity, severities.includes(severity));
  checkType("title", "a function", title, typeof title === "function");
  const isRemedy = typeof remedy === "string" || typeof remedy === "function";
  checkType("remedy", "a string or a function", remedy, isRemedy);
  return { name, ...options };
}

/** The remedy of a problem with these facts. */
export function remedyOf<Facts extends ProblemFacts>(
  { remedy }: ProblemDefinition<Facts>,
  facts: NoInfer<Facts>,
): string {
  return typeof remedy === "string" ? remedy : remedy(facts);
}

/** True if the facts of a problem include all the wanted facts. */
export function hasFacts(facts: ProblemFacts, wanted: Partial<ProblemFacts>): boolean {
  return Object.entries(wanted).every(([name, fact]) => facts[name] === fact);
}
