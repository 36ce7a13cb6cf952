import { quoteArguments } from "@mosaik/primitives/internal";
import type { JobSignal } from "@mosaik/store/internal";
import { errorTitles, signalsOf } from "@mosaik/store/internal";
import type { JobAttempt, JobLog, JobStep } from "@mosaik/store/jobs";
import { formatDuration } from "mosaik/internal";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { type Column, factLines, Printer } from "../../output/printer.ts";
import { firstLineOf, type Line, type Style } from "../../output/text.ts";
import { printedValue, valueField } from "../../output/values.ts";
import { type AnyJob, jobFacts, reachQueue, withStack } from "./show.ts";

/** Prints one job with its attempts, its signals, the timeline of its steps, its log and its last error. */
export async function showJob(
  environment: Environment,
  name: string,
  id: string,
  options: InspectFlags & { readonly earlier?: true | undefined },
): Promise<void> {
  const { earlier = false } = options;
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const queue = await reachQueue(environment, options, session, name, "read");
    const wait = { signal: session.deadline };
    const [job, attempts, steps, log] = await Promise.all([
      queue.get(id, wait),
      queue.attempts(id, wait).then((all) => all.map(withStack)),
      queue.steps(id, { earlier, ...wait }).then((all) => all.map(withStack)),
      queue.logs(id, wait),
    ]);
    if (job === undefined) {
      throw new CliError("NOT_FOUND", `'${name}' has no job '${id}'`, {
        hint: `mosaik queues jobs --state STATE ${quoteArguments(name)}`,
      });
    }
    const signals = signalsOf(steps);
    const facts = {
      queue: name,
      job: jobFacts(job),
      attempts,
      signals: signals.map(({ value, ...signal }) => ({
        ...signal,
        ...valueField("value", value),
      })),
      steps: steps.map(({ result, ...step }) => ({ ...step, ...valueField("result", result) })),
      log,
    };
    const parts = () => [
      jobLines(job, signals),
      attempts.length > 0 ? printer.table(attempts, attemptColumns) : [],
      steps.length > 0 ? printer.table(steps, stepColumnsFor(steps)) : [],
      logLines(log),
      errorLines(job.errorStack),
    ];
    printer.one(facts, () =>
      parts().flatMap((part, at) => (at === 0 || part.length === 0 ? part : [[], ...part])),
    );
  });
}

const timeOf = (at: Date | undefined): string => at?.toISOString() ?? "";
const tookOf = (from: Date | undefined, to: Date | undefined): string =>
  from && to ? formatDuration(Math.max(0, to.getTime() - from.getTime())) : "";
const nameOf = ({ queue, id }: { readonly queue: string; readonly id: string }): string =>
  `job '${id}' in '${queue}'`;

function jobLines(job: AnyJob, signals: readonly JobSignal[]): Line[] {
  const { id, state, at, key, parent, endingAs, restarts } = job;
  const facts = {
    job: id,
    state: `${state} ${state === "delayed" ? "until" : "since"} ${timeOf(at)}`,
    added: timeOf(job.addedAt),
    reason: firstLineOf(job.declineReason),
    compensating: endingAs && `it will then be ${endingAs}`,
    key,
    parent: parent && nameOf(parent),
    retry: job.mustRestart && "not possible, because its steps were undone or discarded",
    restarts: restarts && `${restarts}; --earlier lists the discarded steps`,
    signals: describeSignals(signals),
    value: readable(job.value),
    progress: readable(job.progress),
    result: readable(job.result),
    unreadable: job.unreadable,
  };
  return factLines(
    Object.entries(facts).flatMap(([name, text]) => (text ? [[name, text] as const] : [])),
  );
}

/** Returns a text such as `waits for 'approval'; has kept 'aproval' (2 times)`. */
function describeSignals(signals: readonly JobSignal[]): string {
  const verbs = {
    awaited: "waits for",
    kept: "keeps for a later wait",
    received: "has received",
    dropped: "has dropped",
    missed: "has waited in vain for",
  };
  return Object.entries(verbs)
    .flatMap(([state, verb]) => {
      const matching = signals.filter((signal) => signal.state === state);
      const names = [...Map.groupBy(matching, ({ name }) => name)].map(
        ([name, { length }]) => `'${name}'${length > 1 ? ` (${length} times)` : ""}`,
      );
      return names.length > 0 ? [`${verb} ${names.join(", ")}`] : [];
    })
    .join("; ");
}

/** The most characters of a value, so that it does not push the rest off the screen. */
const valueLengthMax = 2_000;

/** The text of a value, which is cut if it is long. */
function readable(value: unknown): string {
  const text = printedValue(value);
  if (text.length <= valueLengthMax) return text;
  return `${text.slice(0, valueLengthMax).toWellFormed()}… (--json prints all of it)`;
}

function logLines({ lines, dropped }: JobLog): Line[] {
  if (lines.length === 0) return [];
  const title = dropped > 0 ? `LOG (${dropped} earlier lines were dropped)` : "LOG";
  const texts = lines.map(({ at, attempt, text }) => `${timeOf(at)}  #${attempt}  ${text}`);
  return [
    [{ text: title, style: "bold" }],
    ...texts.flatMap((text) => text.split("\n")).map((text) => [{ text }]),
  ];
}

/** The last error of a job. It comes last, so that it stays on the screen. */
export function errorLines(error: string | undefined): Line[] {
  if (error === undefined) return [];
  const lines = error.split("\n").map((text): Line => {
    // Beside a long path, the "at" of a stack frame would be wrapped onto a line of its own.
    const frame = text.replace(/^ +at /, "    ");
    return frame === text ? [{ text, style: "red" }] : [{ text: frame, style: "dim" }];
  });
  return [[{ text: "LAST ERROR", style: "bold" }], ...lines];
}

/** Returns an error and its root cause on one line. */
function summaryOf(text: string | undefined): string {
  const titles = errorTitles(text ?? "");
  const first = firstLineOf(titles.error);
  const cause = firstLineOf(titles.cause);
  return first.includes(cause) ? first : `${first}, caused by ${cause}`;
}

/** Describes what a step is waiting for, or why it has failed. */
function outcomeOf(step: JobStep): string {
  const { name, child, signals = [], dueAt, error } = step;
  return [
    child && nameOf(child),
    signals.some((signal) => signal !== name) && `signal '${signals.join("' or '")}'`,
    dueAt !== undefined && `until ${timeOf(dueAt)}`,
    summaryOf(error),
  ]
    .filter(Boolean)
    .join(", ");
}

const styles: Partial<Record<JobStep["state"] | JobAttempt["outcome"], Style>> = {
  completed: "green",
  waiting: "yellow",
  unfinished: "yellow",
  unreceived: "yellow",
  failed: "red",
  lost: "red",
  aborted: "yellow",
};

const attemptColumns: readonly Column<JobAttempt>[] = [
  { title: "ATTEMPT", of: ({ attempt }) => String(attempt), align: "right" },
  { title: "OUTCOME", of: ({ outcome }) => outcome, style: ({ outcome }) => styles[outcome] },
  { title: "WORKER", importance: 3, of: ({ worker = "" }) => worker, style: () => "cyan" },
  { title: "STARTED", importance: 1, of: ({ startedAt }) => timeOf(startedAt) },
  { title: "TOOK", importance: 2, of: (row) => tookOf(row.startedAt, row.endedAt), align: "right" },
  { title: "ERROR", holds: "prose", of: ({ error }) => summaryOf(error), style: () => "red" },
];

const stepColumns: readonly Column<JobStep>[] = [
  { title: "STEP", of: ({ name }) => name, style: () => "cyan" },
  { title: "KIND", importance: 2, of: ({ kind }) => kind },
  { title: "STATE", of: ({ state }) => state, style: ({ state }) => styles[state] },
  { title: "STARTED", importance: 1, of: ({ startedAt }) => timeOf(startedAt) },
  {
    title: "TOOK",
    importance: 2,
    of: ({ startedAt, endedAt }) => tookOf(startedAt, endedAt),
    align: "right",
  },
  {
    title: "ATTEMPTS",
    importance: 2,
    of: ({ attempts }) => (attempts > 0 ? String(attempts) : ""),
    align: "right",
  },
  {
    title: "OUTCOME",
    holds: "prose",
    of: outcomeOf,
    style: ({ error }) => (error ? "red" : undefined),
  },
];

const resultColumn: Column<JobStep> = {
  title: "RESULT",
  importance: 2,
  holds: "preview",
  of: ({ result, unreadable }) => (unreadable === undefined ? readable(result) : "(unreadable)"),
};

/** Many workflows return nothing from their steps, and have no use for a column of results. */
function stepColumnsFor(steps: readonly JobStep[]): readonly Column<JobStep>[] {
  const hasResults = steps.some((step) => resultColumn.of(step) !== "");
  return hasResults ? stepColumns.toSpliced(-1, 0, resultColumn) : stepColumns;
}
