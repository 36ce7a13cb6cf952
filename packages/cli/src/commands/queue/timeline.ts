import { inspect } from "node:util";
import {
  type JobReport,
  JobsSection,
  parseValue,
  StepsSection,
  type TimelineRow,
} from "@mosaik/store";
import type { InspectFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { type Column, factLines, formatDuration, layOut, Printer } from "../../output/printer.ts";
import type { Line, Style } from "../../terminal/text.ts";
import { openToRead } from "../data/data-nodes.ts";
import { paced, pagesOf } from "../data/paced.ts";
import { getQueue } from "./show.ts";

/** Prints one job with the timeline of its steps, waits and children. */
export async function showJob(
  environment: Environment,
  queue: string,
  id: string,
  options: InspectFlags & { readonly earlier?: true | undefined },
): Promise<void> {
  const { earlier = false } = options;
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await using dataNode = await openToRead(environment, options, session);
    await getQueue(session, dataNode, queue);
    const { jobs } = await paced(session.deadline, (signal) =>
      dataNode.read(JobsSection, { query: { queue, id }, signal }),
    );
    const [job] = jobs;
    if (job === undefined) {
      throw new CliError("NOT_FOUND", `'${queue}' has no job '${id}'`, {
        hint: `mosaik queue jobs ${queue} --state sleeping`,
      });
    }
    const steps: TimelineRow[] = [];
    const read = (start: string, signal: AbortSignal) =>
      dataNode.read(StepsSection, { query: { queue, id, earlier, start }, signal });
    let keptSignals = 0;
    let restarts = 0;
    for await (const page of pagesOf(session, read)) {
      steps.push(...page.steps);
      ({ keptSignals, restarts } = page);
    }
    printer.one({ queue, job, steps, keptSignals, restarts }, () => [
      ...jobLines(job, keptSignals, restarts),
      ...(steps.length === 0 ? [] : [[], ...layOut(steps, stepColumns, printer.columns)]),
    ]);
  });
}

const timeOf = (atMs: number): string => new Date(atMs).toISOString();
const firstLineOf = (text: string): string => text.split("\n", 1)[0] ?? "";
const nameOf = ({ queue, id }: { readonly queue: string; readonly id: string }): string =>
  `job '${id}' in '${queue}'`;

function jobLines(job: JobReport, keptSignals: number, restarts: number): Line[] {
  const { id, state, atMs, key, parent, endingAs, attempt, value, output, error } = job;
  const facts = {
    job: id,
    state: `${state} ${state === "delayed" ? "until" : "since"} ${timeOf(atMs)}`,
    reason: job.declineReason && firstLineOf(job.declineReason),
    compensating: endingAs && `it will then be ${endingAs}`,
    key,
    parent: parent && nameOf(parent),
    attempt: String(attempt),
    retry: job.mustRestart && "not possible, because its steps were undone or discarded",
    restarts: restarts > 0 && `${restarts}; --earlier lists the discarded steps`,
    signals: keptSignals > 0 && `${keptSignals} that no wait has received`,
    value: readable(value),
    [state === "completed" ? "result" : "progress"]: readable(output),
    error: firstLineOf(error),
  };
  return factLines(
    Object.entries(facts).flatMap(([name, text]) => (text ? [[name, text] as const] : [])),
  );
}

/** Shows a value that JSON cannot express, such as a `Map`, as Node prints it instead of as superjson. */
function readable(text: string | undefined): string | undefined {
  if (!text?.startsWith('{"json":')) return text;
  try {
    return inspect(parseValue(text), { depth: null, breakLength: Infinity, compact: true });
  } catch {
    return text; // it was shortened
  }
}

/** Describes what a step is waiting for, or how it ended. */
function outcomeOf(step: TimelineRow): string {
  const { name, child, signals = [], untilMs, result, shown, error } = step;
  return [
    child && nameOf(child),
    signals.some((signal) => signal !== name) && `signal '${signals.join("' or '")}'`,
    untilMs !== undefined && `until ${timeOf(untilMs)}`,
    shown === "opaque" ? "(not text)" : readable(result),
    error && firstLineOf(error),
  ]
    .filter(Boolean)
    .join(", ");
}

const stateStyles: Partial<Record<TimelineRow["state"], Style>> = {
  completed: "green",
  waiting: "yellow",
  unreceived: "yellow",
  failed: "red",
};

const stepColumns: readonly Column<TimelineRow>[] = [
  { title: "STEP", of: ({ name }) => name, style: () => "cyan" },
  { title: "KIND", of: ({ kind }) => kind },
  { title: "STATE", of: ({ state }) => state, style: ({ state }) => stateStyles[state] },
  { title: "STARTED", of: ({ startedAtMs }) => timeOf(startedAtMs) },
  {
    title: "TOOK",
    of: ({ startedAtMs, endedAtMs }) =>
      endedAtMs === undefined ? "" : formatDuration(Math.max(0, endedAtMs - startedAtMs)),
    align: "right",
  },
  {
    title: "ATTEMPTS",
    of: ({ attempts }) => (attempts > 0 ? String(attempts) : ""),
    align: "right",
  },
  { title: "OUTCOME", of: outcomeOf, style: ({ error }) => (error ? "red" : undefined) },
];
