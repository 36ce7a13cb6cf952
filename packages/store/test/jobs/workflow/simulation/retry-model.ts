// What `queue.retry()` and `queue.restart()` promise for workflows. These calls divide the history of a seed into
// periods. The timelines at the end of a period say what each workflow has to do in the next period.
import type { EndedJob, Execution, Journal, Standstill } from "./journal.ts";
import { lossesMax, reportsDoubt, stepsOf } from "./model.ts";
import { type Plan, partsOf, undoName, type Workflow } from "./plan.ts";

/**
 * What a workflow does in a period. It `starts` as a new job, `continues` with the records that it has kept, only
 * `undoes` the steps whose compensations have failed, or `rests` and does not run at all.
 */
type Task = "starts" | "continues" | "undoes" | "rests";

/** One workflow in one period. */
interface Period {
  /** The number of retries before the period. */
  readonly number: number;
  readonly task: Task;
  /** The names of the records that a restart has discarded before the period. */
  readonly discarded: readonly string[];
  /** The job before the period, without the discarded records, and after it. */
  readonly before: EndedJob | undefined;
  readonly after: EndedJob | undefined;
  /** Whether the run with a token belongs to the period. */
  hasRun(token: number): boolean;
}

/** All promises that were broken in a seed with retries. */
export function checkRetries(journal: Journal, plan: Plan): string[] {
  const checks = [checkTasks, checkDoubt, checkRestarts, checkRecords, checkEnd];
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

/** How the compensations of a job have ended. */
export function undoingOf({ timeline }: EndedJob): "none" | "completed" | "failed" {
  const undoings = timeline.filter(({ name }) => name.startsWith(undoName("")));
  if (undoings.length === 0) return "none";
  return undoings.every(({ state }) => state === "completed") ? "completed" : "failed";
}

/** The records that a restart has to discard: that of `fromStep` and those after it, or all of them. */
function discardedAfter(workflow: Workflow, at: Standstill | undefined, plan: Plan): string[] {
  const remedy = at?.remedies.get(workflow.serial);
  if (remedy?.kind !== "restart") return [];
  const { timeline = [] } = jobOf(workflow, at, plan) ?? {};
  const names = timeline.filter(({ state }) => state !== "unreceived").map(({ name }) => name);
  return names.slice(remedy.fromStep === undefined ? 0 : names.indexOf(remedy.fromStep));
}

/** What the guide says that a workflow does when the dead letters without parents are retried or restarted. */
function taskAfter(workflow: Workflow, at: Standstill | undefined, plan: Plan): Task {
  const ended = jobOf(workflow, at, plan);
  const family = familyOf(workflow, plan);
  if (family !== undefined) {
    const parentTask = taskAfter(family.parent, at, plan);
    if (parentTask !== "continues") return parentTask === "starts" ? "starts" : "rests";
    if (discardedAfter(family.parent, at, plan).some((name) => name === family.start))
      return "starts";
    const hasFailed = entryOf(jobOf(family.parent, at, plan), family.start)?.state === "failed";
    if (hasFailed && !family.isFatal && hasMovedOn(family.parent, family.start, at, plan))
      return "rests";
  }
  if (ended === undefined) return "starts";
  if (ended.job.state === "completed") return "rests";
  if (at?.remedies.get(workflow.serial)?.kind === "restart") return "continues";
  // A child whose steps were undone is replaced by a new job.
  return ({ none: "continues", completed: "starts", failed: "undoes" } as const)[undoingOf(ended)];
}

/**
 * Whether a workflow has moved on from a failure that it has caught: a later instruction has completed a step,
 * received a signal or started a child.
 */
function hasMovedOn(
  workflow: Workflow,
  failed: string | undefined,
  at: Standstill | undefined,
  plan: Plan,
): boolean {
  const parts = partsOf(workflow);
  const caughtAt = parts.findLastIndex(
    (part) => part.name === failed || (part.kind === "child" && part.started === failed),
  );
  return parts.slice(caughtAt + 1).some(({ kind, name }) => {
    const entry = entryOf(jobOf(workflow, at, plan), name);
    if (kind === "start") return entry?.child !== undefined;
    return (kind === "step" || kind === "signal") && entry?.state === "completed";
  });
}

function periodsOf(workflow: Workflow, { standstills }: Journal, plan: Plan): Period[] {
  // The token of a run is higher than the version of every earlier write, and lower than that of its job's end.
  const versionOf = (at: Standstill | undefined): number =>
    Math.max(0, ...(at?.jobs.map(({ job }) => job.version) ?? []));
  return standstills.map((end, number) => {
    const beginning = standstills[number - 1];
    const task = taskAfter(workflow, beginning, plan);
    const discarded = discardedAfter(workflow, beginning, plan);
    const ended = jobOf(workflow, beginning, plan);
    const kept = ended?.timeline.filter(({ name }) => !discarded.includes(name)) ?? [];
    const [low, high] = [versionOf(beginning), versionOf(end)];
    return {
      number,
      task,
      discarded,
      before: ended && { ...ended, timeline: kept },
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

/** A retry runs what has failed with all of its attempts, and nothing that has completed or that the handler has moved on from. */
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
          : state !== "completed" &&
            (state !== "failed" ||
              work === "broken" ||
              !hasMovedOn(workflow, name, journal.standstills[number - 1], plan));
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

/** A restart says what it has discarded, keeps that as the earlier timeline, and gives the signals to the same waits again. */
function* checkRestarts(
  { serial }: Workflow,
  periods: readonly Period[],
  journal: Journal,
): Generator<string> {
  for (const { number, discarded, after } of periods) {
    const { remedies, jobs = [] } = journal.standstills[number - 1] ?? {};
    const remedy = remedies?.get(serial);
    if (remedy?.kind !== "restart" || after === undefined) continue;
    if (String(remedy.discarded ?? discarded) !== String(discarded))
      yield `says that restart ${number} has discarded ${remedy.discarded}, and not ${discarded}`;
    const before = jobs.find((ended) => ended.serial === serial);
    for (const name of discarded) {
      const { kind, state, result } = entryOf(before, name) ?? {};
      const listed = after.earlier.findLast((entry) => entry.name === name);
      if (listed?.state !== state || listed?.result !== result)
        yield `has lost the earlier timeline of ${name} in restart ${number}`;
      const isKept = after.timeline.some((entry) => entry.kind === kind && entry.result === result);
      const wasUndone = before !== undefined && undoingOf(before) === "completed";
      if (kind === "signal" && state === "completed" && !wasUndone && !isKept)
        yield `has lost the signal of ${name} in restart ${number}`;
    }
  }
}

/** Divides the periods into the lives of a record. It begins anew with each new job, and with each restart that does not keep it. */
function livesOf(name: string, periods: readonly Period[]): Period[][] {
  const lives: Period[][] = [];
  for (const period of periods) {
    const isDiscarded = period.discarded.length > 0 && entryOf(period.before, name) === undefined;
    if (period.task === "starts" || isDiscarded) lives.push([]);
    lives.at(-1)?.push(period);
  }
  return lives;
}

/** The outcome and the idempotency key of a record last for as long as it does, and no longer. */
function* checkRecords(
  workflow: Workflow,
  periods: readonly Period[],
  journal: Journal,
): Generator<string> {
  const undoings = stepsOf(workflow).map(({ name }) => ({ kind: "undo", name: undoName(name) }));
  for (const part of [...partsOf(workflow), ...undoings]) {
    const { kind, name } = part;
    for (const life of livesOf("started" in part ? part.started : name, periods)) {
      const own = during(journal.executions, workflow, ...life).filter((one) => one.name === name);
      const keys = new Set(own.map(({ idempotencyKey }) => idempotencyKey));
      const sharesKey = (one: Execution) => keys.has(one.idempotencyKey) && !own.includes(one);
      if (keys.size > 1) yield `has changed the idempotency key of ${name} without discarding it`;
      if (journal.executions.some(sharesKey))
        yield `shares the idempotency key of ${name} with a discarded step or another step`;
      const commits = journal.commits.filter((number) => own.some((one) => one.number === number));
      if (commits.length > 1)
        yield `has committed the transaction of ${name} ${commits.length} times`;
      // A run that compensates gets nothing from a step without a record, which the handler notes as "done".
      const outcomes = new Set(
        during(journal.observations, workflow, ...life)
          .filter((one) => one.name === name && one.outcome !== "done")
          .map(({ outcome }) => outcome),
      );
      if (outcomes.size > 1)
        yield `got both ${[...outcomes].join(" and ")} from the ${kind} ${name}`;
      const [outcome] = outcomes;
      if (typeof outcome !== "number") continue;
      if (kind === "step" && !own.some(({ number }) => number === outcome))
        yield `got a result from ${name} that was discarded`;
      const start = periods.findLast(
        ({ task, number }) => task === "starts" && number <= (life[0]?.number ?? 0),
      );
      const startedMs = journal.standstills[(start?.number ?? 0) - 1]?.atMs ?? 0;
      if (kind === "signal" && (journal.signals[outcome]?.acknowledgedMs ?? startedMs) < startedMs)
        yield `got a signal in ${name} that is older than its job`;
    }
  }
}

/** The retries complete every workflow that has no parent. */
function* checkEnd({ serial, parent }: Workflow, periods: readonly Period[]): Generator<string> {
  const job = periods.at(-1)?.after?.job;
  if (parent === undefined && job?.result !== serial)
    yield `is ${job?.state ?? "unfinished"} after ${periods.length - 1} retries: ${job?.error}`;
}
