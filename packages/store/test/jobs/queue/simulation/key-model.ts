// What a queue promises about keys, stated over the journal of a seed. Nothing here looks inside the queue.
import { calmAfter, isCalm, overlaps } from "@mosaik/simulator";
import type { JobStatus } from "../../../../src/jobs/index.ts";
import { isDeadlineFailure, type Journal, type Step } from "./journal.ts";
import { type KeyPlan, settings } from "./plan.ts";

/** An unfinished job. */
interface Entry {
  readonly serial: number;
  /** The version of the write that has added it. */
  readonly addedIn: number;
  readonly job: JobStatus;
  /** Whether it has started since it was added or retried. */
  readonly hasStarted: boolean;
  /** Whether only its last attempt is left, and it may avoid a worker. It may then wait for another worker, while others pass it. */
  readonly mayWait: boolean;
  /** Whether it has kept its turn from before it was declined or has waited, or may be a trial, which needs no turn. */
  readonly keepsTurn?: boolean;
}

/** The unfinished jobs between two writes, by their serial numbers. */
type Jobs = ReadonlyMap<number, Entry>;

/** A job that has lost this many runs goes first as soon as a worker suits it, and takes no part in the turns. */
const suspectLosses = 2;

/** No retry avoids a worker before that worker has had this many failures. */
const failuresToAvoidWorker = 3;

/** The circuit of a worker cannot open before it has had this many failures. */
const circuitFailures = 16;

/** How long it may take a calm cluster to hear from a worker, and to show that in a watch, in milliseconds. */
const reportMs = 200;

/** All promises about keys that were broken. */
export function* checkKeys(
  journal: Journal,
  plan: KeyPlan,
  mayBeDeclined: (serial: number) => boolean,
): Generator<string> {
  yield* checkRates(journal, plan);
  yield* checkHandlers(journal, plan);
  const addedIn = versionsOfSuccessors(journal);
  /** For each job that could start, the keys that have had their turn since. */
  const passedBy = new Map<number, Set<string | undefined>>();
  /** Until when the handlers of aborted runs may hold each key. A watch does not show when they let go. */
  const heldUntil = new Map<string | undefined, number>();
  let before: Jobs = new Map();
  for (const steps of Map.groupBy(journal.steps, ({ version }) => version).values()) {
    const after = new Map(before);
    const starts: Entry[] = [];
    for (const step of steps) {
      const { serial, version, after: job } = step;
      addedIn.set(serial, addedIn.get(serial) ?? version);
      const key = step.before?.key;
      if (key !== undefined && isAbort(step, journal))
        heldUntil.set(key, Math.max(heldUntil.get(key) ?? 0, endOfHold(step, journal)));
      const hasStarted = after.get(serial)?.hasStarted ?? false;
      after.delete(serial);
      if (job === undefined || ["completed", "failed", "cancelled"].includes(job.state)) continue;
      const isLast = job.failures > 0 && job.failures + 1 === journal.additions[serial]?.attempts;
      const mayWait = isLast && mostFailuresOfWorker(journal, version) >= failuresToAvoidWorker;
      const entry = { serial, addedIn: addedIn.get(serial) ?? version, job, hasStarted, mayWait };
      // One write can decline a job and offer it to the next worker.
      const isSameAttempt = step.before?.state === "running" && step.before.attempt === job.attempt;
      const keepsTurn =
        mayWait ||
        mayBeTrial(step, journal) ||
        step.before?.state === "declined" ||
        (isSameAttempt && mayBeDeclined(serial));
      if (isStart(step)) starts.push({ ...entry, keepsTurn });
      after.set(serial, { ...entry, hasStarted: hasStarted || isStart(step) });
    }
    yield* checkStarts(starts, before, after, plan);
    for (const [key, untilMs] of heldUntil)
      if (steps.some(({ seenMs }) => seenMs > untilMs)) heldUntil.delete(key);
    const held = new Set(heldUntil.keys());
    // The model cannot tell to the millisecond whether a rate limit holds a key back.
    if (plan.rate === undefined) yield* checkTurns(starts, before, after, plan, passedBy, held);
    // If a key has room for only one, a start shows that no handler holds it any more.
    if (plan.concurrency === 1) for (const { job } of starts) heldUntil.delete(job.key);
    before = after;
  }
}

/** Whether a step is the first start of a job without a key, at a time when the circuit of a worker may be open. */
function mayBeTrial({ after, version }: Step, journal: Journal): boolean {
  if (after?.state !== "running" || after.key !== undefined || after.attempt > 1) return false;
  return mostFailuresOfWorker(journal, version) >= circuitFailures;
}

/** The most failures that any one worker has had in the runs that were assigned before a version. */
function mostFailuresOfWorker({ runs }: Journal, version: number): number {
  const failed = runs.filter(
    (run) => run.token < version && (run.outcome === "threw" || run.abortCode === "TIMEOUT"),
  );
  const byWorker = Map.groupBy(failed, ({ worker }) => worker);
  return Math.max(0, ...[...byWorker.values()].map(({ length }) => length));
}

/** A successor has its place in the line from when it was added, although a watch shows it only when it takes over. */
function versionsOfSuccessors(journal: Journal): Map<number, number> {
  const versions = new Map<number, number>();
  let latest = 0;
  for (const { serial, version } of journal.additions) {
    const isSuccessor = journal.steps.some(
      ({ before, replacedBy }) => replacedBy === serial && before?.hasSuccessor,
    );
    // If the answer was lost, it is only known that the add has followed the one before it.
    latest = version ?? (isSuccessor ? latest : (journal.stepsOf(serial)[0]?.version ?? latest));
    if (isSuccessor) versions.set(serial, latest);
  }
  return versions;
}

/** One write can end a run and begin the next run of the same job. */
export function isStart({ before, after }: Step): boolean {
  if (after?.state !== "running") return false;
  return (
    before?.state !== "running" ||
    before.attempt !== after.attempt ||
    before.at.getTime() !== after.at.getTime()
  );
}

/** Whether a step takes a job from a run that has not ended by itself. */
function isAbort(step: Step, journal: Journal): boolean {
  const { serial, version, before, after } = step;
  if (before?.state !== "running" || (after?.state === "running" && !isStart(step))) return false;
  if (after === undefined && step.replacedBy === undefined) return true;
  if (after?.state === "cancelled" || isDeadlineFailure(step)) return true;
  if (after !== undefined && after.losses > before.losses) return true;
  const run = journal.runOf(serial, before.attempt, version);
  return run?.abortedMs !== undefined || overlaps(journal.moves, step.seenMs - 1_000, step.seenMs);
}

/** By when the key of an aborted run must be free. A fault can hold up a report or the watch, and renew a lease. */
function endOfHold(step: Step, journal: Journal): number {
  const endMs = endOfCalmHold(step, journal);
  if (journal.isCalm(step.seenMs, endMs)) return endMs;
  return Math.max(endMs, calmAfter(journal.outages) + settings.longLeaseMs);
}

/** In a calm cluster, the key is free soon after its handler has returned, or after one lease period. */
function endOfCalmHold(step: Step, journal: Journal): number {
  const { serial, version, seenMs, before, after } = step;
  const start = journal.stepsOf(serial).findLast((one) => one.version < version && isStart(one));
  const run = journal.runOf(serial, before?.attempt ?? 0, version);
  const ownRun = run !== undefined && run.token >= (start?.version ?? 0) ? run : undefined;
  const { leaseMs = settings.longLeaseMs, killedMs, pauses = [] } = ownRun?.worker ?? {};
  if ((after?.losses ?? 0) > (before?.losses ?? 0)) return seenMs + leaseMs + reportMs;
  // A worker that is dead or stands still learns of the abort only with the end of its lease.
  if (
    ownRun === undefined ||
    killedMs !== undefined ||
    !isCalm(pauses, seenMs, seenMs + leaseMs + reportMs)
  )
    return Number.POSITIVE_INFINITY;
  const returnedMs = ownRun.worker.isClosing ? undefined : ownRun.returnedMs;
  const goneMs = Math.min(returnedMs ?? Number.POSITIVE_INFINITY, seenMs + leaseMs);
  return Math.max(seenMs, goneMs) + reportMs;
}

/** No more handlers of a key run than its concurrency allows. An aborted handler counts for one lease period. */
function* checkHandlers(journal: Journal, { concurrency }: KeyPlan): Generator<string> {
  const byKey = Map.groupBy(journal.runs, (run) => journal.additions[run.serial]?.key);
  for (const [key, runs] of byKey) {
    for (const [at, { serial, startedMs }] of key === undefined ? [] : runs.entries()) {
      const others = runs.slice(0, at).filter((other) => {
        const { worker, returnedMs, abortedMs } = other;
        // A process that stands still aborts nothing.
        if (!isCalm(worker.pauses, other.startedMs, startedMs)) return false;
        // The data nodes agree on the time only nearly.
        const fencedMs = abortedMs === undefined ? undefined : abortedMs + worker.leaseMs - 20;
        const ends = [returnedMs, worker.killedMs, fencedMs];
        return ends.every((ms) => ms === undefined || ms > startedMs);
      });
      if (others.length >= concurrency)
        yield `job ${serial} has started while the handlers of [${others.map((run) => run.serial)}] had the key "${key}"`;
    }
  }
}

/** Sorts the jobs of a key: those that hold it come first, and then the order of adding counts. */
function compareInLine(a: Entry, b: Entry): number {
  return (
    Number(b.hasStarted) - Number(a.hasStarted) || a.addedIn - b.addedIn || a.serial - b.serial
  );
}

const withKey = (jobs: Jobs, key: string | undefined): Entry[] =>
  [...jobs.values()].filter(({ job }) => job.key === key);

/** The jobs of a key start in order, and no more of them hold it than its concurrency allows. */
function* checkStarts(
  starts: readonly Entry[],
  before: Jobs,
  after: Jobs,
  { concurrency }: KeyPlan,
): Generator<string> {
  for (const start of starts) {
    const { key } = start.job;
    if (key === undefined) continue;
    const line = withKey(after, key);
    const holders = line.filter(({ hasStarted }) => hasStarted).length;
    if (holders > concurrency) yield `${holders} jobs held the key "${key}"`;
    const overtaken = line.find(
      (other) =>
        other.job.state === "waiting" &&
        (before.get(other.serial) ?? other).job.state === "waiting" &&
        compareInLine(other, start) < 0,
    );
    if (overtaken !== undefined)
      yield `job ${start.serial} has overtaken job ${overtaken.serial} of the key "${key}"`;
  }
}

/** The job of each key that could start if a worker had a free slot, and the first job without a key. */
function readyJobs(jobs: Jobs, { concurrency }: KeyPlan): Entry[] {
  return [...Map.groupBy(jobs.values(), ({ job }) => job.key)].flatMap(([key, line]) => {
    const waiting = line.filter(({ job }) => job.state === "waiting");
    if (waiting.some(({ job }) => job.losses >= suspectLosses)) return [];
    if (key === undefined)
      return waiting.sort((a, b) => b.job.priority - a.job.priority).slice(0, 1);
    const hasRoom = line.filter(({ hasStarted }) => hasStarted).length < concurrency;
    return waiting
      .sort(compareInLine)
      .slice(0, 1)
      .filter(({ hasStarted }) => hasStarted || hasRoom);
  });
}

/** While a job could start, no job of a lower priority does, and no other key starts two of the same priority. */
function* checkTurns(
  starts: readonly Entry[],
  before: Jobs,
  after: Jobs,
  plan: KeyPlan,
  passedBy: Map<number, Set<string | undefined>>,
  held: ReadonlySet<string | undefined>,
): Generator<string> {
  const wasReady = new Set(readyJobs(before, plan).map(({ serial }) => serial));
  const passed = readyJobs(after, plan).filter(
    ({ serial, job, mayWait }) =>
      !mayWait &&
      wasReady.has(serial) &&
      !held.has(job.key) &&
      starts.every((start) => start.job.key !== job.key),
  );
  for (const serial of passedBy.keys())
    if (!passed.some((entry) => entry.serial === serial)) passedBy.delete(serial);
  for (const { serial, job } of passed) {
    const keys = passedBy.get(serial) ?? new Set();
    passedBy.set(serial, keys);
    for (const start of starts) {
      const { key, priority, losses } = start.job;
      if (losses >= suspectLosses || priority > job.priority) continue;
      if (priority < job.priority)
        yield `job ${start.serial} has started before job ${serial}, which has a higher priority`;
      else if (start.keepsTurn) continue;
      else if (keys.has(key))
        yield `${key ?? "the jobs without a key"} had two turns while job ${serial} could have started`;
      keys.add(key);
    }
  }
}

/** The rate limit of a key holds for the real starts of its handlers. */
function* checkRates(journal: Journal, { rate }: KeyPlan): Generator<string> {
  if (rate === undefined) return;
  for (const [key, runs] of Map.groupBy(
    journal.runs,
    (run) => journal.additions[run.serial]?.key,
  )) {
    for (const [at, { startedMs }] of key === undefined ? [] : runs.entries()) {
      const ms = startedMs - (runs[at - rate.jobs]?.startedMs ?? Number.NEGATIVE_INFINITY);
      if (ms < rate.perMs)
        yield `${rate.jobs + 1} runs of the key "${key}" started within ${ms} ms`;
    }
  }
}
