// What `queue.retry()` promises for workflows. The retries of a seed divide its history into periods. The timelines at
// the end of a period say what each workflow has to do in the next period.
import type { EndedJob, Execution, Journal, Standstill } from "./journal.ts";
import { lossesMax, reportsDoubt, stepsOf } from "./model.ts";
import { type Plan, partsOf, undoName, type Workflow } from "./plan.ts";

/**
 * What a workflow does in a period. It `starts` with no records, `continues` from the point of failure, only `undoes`
 * the steps whose compensations have failed, or `rests` and does not run at all.
 */
type Task = "starts" | "continues" | "undoes" | "rests";

/** One workflow in one period. */
interface Period {
  /** The number of retries before the period. */
  readonly number: number;
  readonly task: Task;
  /** The number of the period in which the workflow has last started. Records and keys last until the next start. */
  readonly start: number;
  readonly before: EndedJob | undefined;
  readonly after: EndedJob | undefined;
  /** Whether the run with a token belongs to the period. */
  hasRun(token: number): boolean;
}

/** All promises that were broken in a seed with retries. */
export function checkRetries(journal: Journal, plan: Plan): string[] {
  const checks = [checkTasks, checkDoubt, checkRecords, checkEnd];
  const problems = plan.workflows.flatMap((workflow) => {
    const periods = periodsOf(workflow, journal, plan);
    return checks
      .flatMap((check) => [...check(workflow, periods, journal, plan)])
      .map((problem) => `workflow ${workflow.serial} ${problem}`);
  });
  return [...problems, ...journal.violations];
}

const entryOf = (ended: EndedJob | undefined, name: string | undefined) =>
  ended?.timeline.find((entry) => entry.name === name);

/** The parent of a workflow, and the instructions with which the parent starts it and waits for it. */
function familyOf({ serial, parent }: Workflow, { workflows }: Plan) {
  const workflow = parent === undefined ? undefined : workflows[parent];
  if (workflow === undefined) return undefined;
  const parts = partsOf(workflow);
  const start = parts.find((part) => part.kind === "start" && part.child === serial)?.name;
  const isFatal = parts.some(
    (part) => part.kind === "child" && part.started === start && part.isFatal,
  );
  return { parent: workflow, start, isFatal };
}

/** The job of a workflow. A parent that has started over may have left earlier jobs of its children behind. */
function jobOf(workflow: Workflow, at: Standstill | undefined, plan: Plan): EndedJob | undefined {
  const jobs = at?.jobs.filter(({ serial }) => serial === workflow.serial) ?? [];
  const family = familyOf(workflow, plan);
  if (family === undefined) return jobs[0];
  const id = entryOf(jobOf(family.parent, at, plan), family.start)?.child?.id;
  return jobs.find(({ job }) => job.id === id);
}

/** What the guide says that a workflow does when the dead letters without parents are retried. */
function taskAfter(workflow: Workflow, at: Standstill | undefined, plan: Plan): Task {
  const ended = jobOf(workflow, at, plan);
  const family = familyOf(workflow, plan);
  if (family !== undefined) {
    const parentTask = taskAfter(family.parent, at, plan);
    if (parentTask !== "continues") return parentTask === "starts" ? "starts" : "rests";
    const hasFailed = entryOf(jobOf(family.parent, at, plan), family.start)?.state === "failed";
    if (hasFailed && !family.isFatal) return "rests";
  }
  if (ended === undefined) return "starts";
  if (ended.job.state === "completed") return "rests";
  const undoings = ended.timeline.filter(({ name }) => name.startsWith(undoName("")));
  if (undoings.length === 0) return "continues";
  return undoings.every(({ state }) => state === "completed") ? "starts" : "undoes";
}

function periodsOf(workflow: Workflow, { standstills }: Journal, plan: Plan): Period[] {
  // The token of a run is higher than the version of every earlier write, and lower than that of its job's end.
  const versionOf = (at: Standstill | undefined): number =>
    Math.max(0, ...(at?.jobs.map(({ job }) => job.version) ?? []));
  let start = 0;
  return standstills.map((end, number) => {
    const beginning = standstills[number - 1];
    const task = taskAfter(workflow, beginning, plan);
    if (task === "starts") start = number;
    const [low, high] = [versionOf(beginning), versionOf(end)];
    return {
      number,
      task,
      start,
      before: jobOf(workflow, beginning, plan),
      after: jobOf(workflow, end, plan),
      hasRun: (token) => token > low && token <= high,
    };
  });
}

/** What the runs of a workflow have done or seen in some periods. */
function during<Occasion extends { readonly serial: number; readonly token: number }>(
  occasions: readonly Occasion[],
  { serial }: Workflow,
  ...periods: readonly Period[]
): Occasion[] {
  return occasions.filter(
    (one) => one.serial === serial && periods.some((period) => period.hasRun(one.token)),
  );
}

/** A retry runs what has failed with all of its attempts, and nothing that has completed or whose failure was caught. */
function* checkTasks(
  workflow: Workflow,
  periods: readonly Period[],
  journal: Journal,
  plan: Plan,
): Generator<string> {
  for (const period of periods) {
    const { number, task, before, after } = period;
    const executions = during(journal.executions, workflow, period);
    if (task === "rests" && during(journal.observations, workflow, period).length > 0)
      yield `has run after retry ${number}, which does not concern it`;
    if (task === "starts" || before === undefined) continue;
    const isRetried = task !== "rests" && isReached(workflow, period, journal, plan);
    if (isRetried && after?.job.version === before.job.version)
      yield `was left out of retry ${number}`;
    // A child may be cancelled again before it has done anything.
    const mustRun = isRetried && (task === "undoes" || after?.job.state !== "cancelled");
    for (const { name, work } of stepsOf(workflow)) {
      const state = entryOf(before, name)?.state;
      const undoState = entryOf(before, undoName(name))?.state;
      const runs = executions.filter((one) => one.name === name);
      const undoings = executions.filter((one) => one.name === undoName(name));
      const mayRun =
        task === "undoes"
          ? state !== "completed" && undoState === "failed"
          : state !== "completed" && (state !== "failed" || work === "broken");
      if (runs.length > 0 && !mayRun)
        yield `ran the step ${name} after retry ${number}, although it was ${state ?? "not reached"}`;
      if (undoings.length > 0 && undoState === "completed")
        yield `has undone ${name} once more after retry ${number}`;
      // A transaction may fail again because of the faults.
      if (!mustRun || work === "transaction") continue;
      if (task === "continues" && work === "broken" && state === "failed" && runs[0]?.attempt !== 1)
        yield `has not given the failed step ${name} all of its attempts after retry ${number}`;
      if (undoState === "failed" && undoings.length === 0 && after?.job.losses === 0)
        yield `has not run the failed compensation of ${name} after retry ${number}`;
    }
    if (task === "undoes" && after?.job.state === "completed")
      yield `has completed after retry ${number}, although steps of it were undone`;
  }
}

/** Whether a retry has got as far as a workflow: it has no parent, or its parent has asked for it again. */
function isReached(workflow: Workflow, period: Period, journal: Journal, plan: Plan): boolean {
  const family = familyOf(workflow, plan);
  if (family === undefined) return period.before?.job.state === "failed";
  // A parent that has failed by losing its workers has not thrown the failure of its child.
  const parent = jobOf(family.parent, journal.standstills[period.number - 1], plan);
  const observations = during(journal.observations, family.parent, period);
  return (
    (parent?.job.losses ?? 0) < lossesMax && observations.some(({ name }) => name === family.start)
  );
}

/** A step with a compensation that was interrupted, and has only thrown ordinary errors since, is reported as in doubt. */
function* checkDoubt(
  workflow: Workflow,
  [first]: readonly Period[],
  journal: Journal,
): Generator<string> {
  if (first?.after === undefined || first.after.job.losses >= lossesMax) return;
  for (const { name, work, compensation } of stepsOf(workflow)) {
    if (work !== "broken" || compensation === undefined) continue;
    const attempts = during(journal.executions, workflow, first)
      .filter((one) => one.name === name)
      .map(({ attempt }) => attempt);
    if (new Set(attempts).size < attempts.length && !reportsDoubt(first.after.job.error, name))
      yield `does not say that the interrupted step ${name} was not undone`;
  }
}

/** Outcomes, idempotency keys and signals last through every retry that continues, and through none that starts over. */
function* checkRecords(
  workflow: Workflow,
  periods: readonly Period[],
  journal: Journal,
): Generator<string> {
  for (const [start, sharing] of Map.groupBy(periods, (period) => period.start)) {
    const executions = during(journal.executions, workflow, ...sharing);
    const observations = during(journal.observations, workflow, ...sharing);
    for (const [name, own] of Map.groupBy(executions, (one) => one.name)) {
      const keys = new Set(own.map(({ idempotencyKey }) => idempotencyKey));
      const sharesKey = (one: Execution) => keys.has(one.idempotencyKey) && !own.includes(one);
      if (keys.size > 1) yield `has changed the idempotency key of ${name} without starting over`;
      if (journal.executions.some(sharesKey))
        yield `shares the idempotency key of ${name} with another start or another step`;
      const commits = journal.commits.filter((number) => own.some((one) => one.number === number));
      if (commits.length > 1)
        yield `has committed the transaction of ${name} ${commits.length} times`;
    }
    for (const { kind, name } of partsOf(workflow)) {
      // A run that compensates gets nothing from a step without a record, which the handler notes as "done".
      const outcomes = new Set(
        observations
          .filter((one) => one.name === name && one.outcome !== "done")
          .map(({ outcome }) => outcome),
      );
      if (outcomes.size > 1)
        yield `got both ${[...outcomes].join(" and ")} from the ${kind} ${name}`;
      const [outcome] = outcomes;
      if (typeof outcome !== "number") continue;
      if (kind === "step" && !executions.some(({ number }) => number === outcome))
        yield `got a result from ${name} that is older than its start`;
      const startedMs = journal.standstills[start - 1]?.atMs ?? 0;
      if (kind === "signal" && (journal.signals[outcome]?.acknowledgedMs ?? startedMs) < startedMs)
        yield `got a signal in ${name} that is older than its start`;
    }
  }
}

/** The retries complete every workflow that has no parent. */
function* checkEnd({ serial, parent }: Workflow, periods: readonly Period[]): Generator<string> {
  const job = periods.at(-1)?.after?.job;
  if (parent === undefined && job?.result !== serial)
    yield `is ${job?.state ?? "unfinished"} after ${periods.length - 1} retries: ${job?.error}`;
}
