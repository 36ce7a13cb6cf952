// What a queue promises, stated over the journal of a seed. Nothing here looks inside the queue.
import { isDeepStrictEqual } from "node:util";
import { isCalm, overlaps } from "@mosaik/simulator";
import { checkAdding, isSuperseded } from "./adding-model.ts";
import { checkEvents } from "./event-model.ts";
import {
  isDeadlineFailure,
  isEnded,
  isFailureOrLoss,
  isPostponement,
  type Journal,
  type RunFacts,
  reasonOf,
  type Step,
} from "./journal.ts";
import { checkKeys, isStart } from "./key-model.ts";
import { mayBeDeclined, type Plan, settings } from "./plan.ts";
import { checkDeadlines, checkPauses } from "./time-model.ts";

/** The limits that the README states. */
const lossesMax = 5;
const suspectLosses = 2;
const crashMs = 3_000;
const leaseGrowth = 4;
/** How long the end of a lease may take to show in a watch. */
const expiryMs = 1_000;
const staleStartMs = 1_000;

/** All promises that were broken. */
export function checkJournal(journal: Journal, plan: Plan): string[] {
  return [
    ...journal.violations,
    ...checkSteps(journal),
    ...checkRuns(journal),
    ...checkLosses(journal),
    ...checkLongerLeases(journal),
    ...checkDeclines(journal, plan),
    ...checkLimits(journal, plan),
    ...checkAdditions(journal),
    ...checkRemovals(journal),
    ...checkAdding(journal, plan),
    ...checkOrder(journal),
    ...checkWrites(journal),
    ...checkNotices(journal),
    ...checkIdempotencyKeys(journal),
    ...checkPauses(journal),
    ...checkDeadlines(journal),
    ...checkEvents(journal),
    ...(plan.keys === undefined
      ? []
      : checkKeys(journal, plan.keys, (serial) => mayBeDeclined(plan, serial))),
  ];
}

const nameOf = ({ serial, attempt }: RunFacts): string => `attempt ${attempt} of job ${serial}`;
const endOf = (run: RunFacts): number =>
  Math.min(
    ...[run.abortedMs, run.returnedMs, run.worker.killedMs].map(
      (ms) => ms ?? Number.POSITIVE_INFINITY,
    ),
  );

/** Each failure has one notice, which the same write has added, and there are no other notices. */
function* checkNotices({ steps, notices }: Journal): Generator<string> {
  const left = new Set(notices);
  for (const { id, serial, version, before, after } of steps) {
    if (after?.state !== "failed" || before?.state === "failed") continue;
    const { key, error, at: failedAt } = after;
    const expected = { queue: "jobs", id, ...(key !== undefined && { key }), error, failedAt };
    const notice = notices.find(
      (one) => one.version === version && isDeepStrictEqual(one.value, expected),
    );
    if (notice === undefined || !left.delete(notice))
      yield `job ${serial} has failed without a notice`;
  }
  for (const { value } of left) yield `a notice about "${value?.id}" belongs to no failure`;
}

/** All runs of a job have one idempotency key, which no other job has, even with the same id. */
function* checkIdempotencyKeys({ runs }: Journal): Generator<string> {
  for (const run of runs) {
    const other = runs.find(
      ({ serial, idempotencyKey }) =>
        (serial === run.serial) !== (idempotencyKey === run.idempotencyKey),
    );
    if (other !== undefined)
      yield `${nameOf(run)} and ${nameOf(other)} have ${other.serial === run.serial ? "different idempotency keys" : "the same idempotency key"}`;
  }
}

/** Every change of a job has a cause. */
function* checkSteps(journal: Journal): Generator<string> {
  for (const step of journal.steps) {
    const problem = problemOf(step, journal);
    const change = `${step.before?.state ?? "new"} to ${step.after?.state ?? "removed"}`;
    if (problem !== undefined) yield `job ${step.serial} went from ${change}, but ${problem}`;
  }
}

function problemOf(step: Step, journal: Journal): string | undefined {
  const { serial, before, after, replacedBy } = step;
  const added = journal.additions[serial];
  if (added === undefined || (added.id ?? step.id) !== step.id) return "nobody has added it";
  if (after !== undefined && after.key !== added.key) return "it was added with another key";
  if (after === undefined) {
    if (replacedBy !== undefined)
      return journal.additions[replacedBy]?.replaces ? undefined : "a duplicate replaced it";
    return isEnded(before?.state) || journal.wasAsked("remove", step)
      ? undefined
      : "nobody has removed it";
  }
  if (before?.state === "completed") return "a completed job never changes";
  if (isEnded(before?.state))
    return journal.wasAsked("retry", step) ? undefined : "nobody has retried it";
  if (after.state === "cancelled")
    return journal.wasAsked("cancel", step) ? undefined : "nobody has cancelled it";
  // `checkDeadlines` judges the time.
  if (isDeadlineFailure(step))
    return added.totalTimeoutMs === undefined ? "it has no deadline" : undefined;
  if (
    before?.state === "delayed" &&
    after.at.getTime() < before.at.getTime() &&
    !journal.wasAsked("promote", step)
  ) {
    return "it was not due";
  }
  if (before === undefined) return undefined;
  const run = journal.runOf(serial, before.attempt, step.version);
  if (after.state === "completed") {
    const isOwn = run?.outcome === "returned" && after.result?.token === run.token;
    return isOwn ? undefined : "its result is not that of its latest run";
  }
  if (isPostponement(step)) {
    if (run?.outcome !== "postponed") return "its latest run has not asked for that";
    if (isFailureOrLoss(step)) return "its postponement has counted as a failure";
    const expected = added.behaviour === "pauses" ? "waiting" : "delayed";
    return after.state === expected ? undefined : `it should be ${expected}`;
  }
  if (after.failures <= before.failures) {
    return after.state === "failed" && after.losses !== lossesMax
      ? "it has neither failed nor lost five runs"
      : undefined;
  }
  const hasTimedOut = run?.abortCode === "TIMEOUT";
  const isUnstorable = run?.outcome === "returned" && added.behaviour === "unstorable";
  if (!hasTimedOut && !isUnstorable && run?.outcome !== "threw")
    return "its latest run has not failed";
  if (run?.outcome === "threw" && !after.error?.includes(reasonOf(serial)))
    return `its error is "${after.error}"`;
  const isFinal =
    isUnstorable ||
    (!hasTimedOut && added.behaviour === "permanent") ||
    after.failures >= added.attempts;
  return isFinal === (after.state === "failed")
    ? undefined
    : `this was failure ${after.failures} of a job that is ${added.behaviour}`;
}

/** The step that ends a run in the queue. An attempt may have several runs. */
function lastStepOf(run: RunFacts, journal: Journal): Step | undefined {
  const last = journal
    .stepsOf(run.serial)
    .find((step) => step.version > run.token && (step.after?.state !== "running" || isStart(step)));
  return isRunning(last?.before, run.attempt) ? last : undefined;
}

/** Whether a step is a failure, a loss or a retry, which are the only reasons for another attempt. */
function allowsAttempt(step: Step): boolean {
  return isFailureOrLoss(step) || (isEnded(step.before?.state) && step.after !== undefined);
}

function isRunning(job: Step["after"], attempt: number): boolean {
  return job?.state === "running" && job.attempt === attempt;
}

/** A run is exactly one run, starts only while it is wanted, and is aborted when it is not. */
function* checkRuns(journal: Journal): Generator<string> {
  const tokens = new Set<number>();
  for (const run of journal.runs) {
    if (tokens.has(run.token)) yield `the token of ${nameOf(run)} was used before`;
    tokens.add(run.token);
    const earlier = journal.runOf(run.serial, run.attempt, run.token);
    const earlierEnd = earlier && lastStepOf(earlier, journal);
    const wasPostponed = earlierEnd !== undefined && isPostponement(earlierEnd);
    if (earlier !== undefined && !earlier.worker.isClosing && !wasPostponed)
      yield `${nameOf(run)} started twice`;
    if (journal.runOf(run.serial, run.attempt + 1, run.token) !== undefined)
      yield `the token has not risen after ${nameOf(run)}`;
    const past = journal.stepsOf(run.serial).filter(({ version }) => version < run.token);
    if (run.attempt > 1 + past.filter(allowsAttempt).length)
      yield `${nameOf(run)} follows an attempt that should not have counted`;
    const lastStep = lastStepOf(run, journal);
    if (lastStep === undefined) {
      yield `${nameOf(run)} was not assigned, or has never ended`;
      continue;
    }
    if (isDeadlineFailure(lastStep) && run.abortCode === "JOB_CANCELLED")
      yield `${nameOf(run)} was told of a cancellation instead of its deadline`;
    const hasFailed = run.outcome === "threw" || run.abortCode === "TIMEOUT";
    // A job that waits for its next run is replaced in the very write that ends this one.
    if (lastStep.replacedBy !== undefined && !hasFailed && run.outcome !== "postponed")
      yield `${nameOf(run)} was replaced before it had finished`;
    const lateMs = run.startedMs - lastStep.seenMs;
    if (lateMs > staleStartMs) yield `${nameOf(run)} started ${lateMs} ms after it was taken away`;
    const { pauses } = run.worker;
    const abortByMs = lastStep.seenMs + 100;
    if (isCalm([...journal.outages, ...pauses], run.startedMs, abortByMs) && endOf(run) > abortByMs)
      yield `${nameOf(run)} was not aborted`;
    const timeoutByMs = run.startedMs + settings.timeoutMs + 10;
    if (!overlaps(pauses, run.startedMs, timeoutByMs) && endOf(run) > timeoutByMs)
      yield `${nameOf(run)} did not time out`;
  }
  for (const worker of journal.workers) {
    const thrown = journal.runs.filter((run) => run.worker === worker && run.outcome === "threw");
    if (worker.killedMs === undefined && worker.failuresLogged < thrown.length)
      yield "a failed attempt was not logged with its reason";
  }
}

/** The longest lease that the worker of a run may have: its own, or what the lost runs of some job have earned. */
function longestLeaseMs({ worker }: RunFacts, journal: Journal): number {
  const earlier = journal.steps.filter(({ seenMs }) => seenMs <= (worker.killedMs ?? 0));
  const losses = Math.max(0, ...earlier.map(({ after }) => after?.losses ?? 0));
  return losses === 0 ? worker.leaseMs : settings.longLeaseMs * leaseGrowth ** losses;
}

/** Silence is not death, a crash is noticed soon, and a job that kills its workers takes no others with it. */
function* checkLosses(journal: Journal): Generator<string> {
  const suspects: RunFacts[] = [];
  for (const run of journal.runs) {
    const { before, after, seenMs = 0 } = lastStepOf(run, journal) ?? {};
    if (before === undefined) continue;
    const { killedMs, killedBy, isClosing, leaseMs, isListening, pauses } = run.worker;
    if (before.losses >= lossesMax) yield `${nameOf(run)} started after ${before.losses} lost runs`;
    if (before.losses >= suspectLosses) suspects.push(run);
    const isLost = after !== undefined && after.losses > before.losses;
    const isAlive =
      killedMs === undefined && !isClosing && !overlaps(journal.moves, run.startedMs, seenMs);
    const isClusterCalm = journal.isCalm(run.startedMs, seenMs);
    // Only a firewall that rejects at its address would excuse this, and no fault of the simulator does that.
    if (isLost && isAlive && leaseMs === settings.longLeaseMs) {
      yield `${nameOf(run)} was taken from a living worker within its lease`;
    }
    const isUndisturbed = isClusterCalm && isCalm(pauses, run.startedMs, seenMs);
    const noticeMs = isListening ? crashMs : longestLeaseMs(run, journal) + expiryMs;
    if (isUndisturbed && killedMs !== undefined && seenMs > killedMs + noticeMs) {
      yield `${nameOf(run)} was given back ${seenMs - killedMs} ms after its worker was killed`;
    }
    const hasDiedWithWorker =
      isLost &&
      run.abortedMs === undefined &&
      run.returnedMs === undefined &&
      (killedMs ?? seenMs) < seenMs;
    if (
      hasDiedWithWorker &&
      after.state === "failed" &&
      killedBy !== undefined &&
      killedBy !== run.serial
    ) {
      const killer = journal.runs.findLast(
        (other) => other.worker === run.worker && other.serial === killedBy,
      );
      if (killer !== undefined && endOf(killer) > run.startedMs)
        yield `job ${run.serial} is a dead letter because of job ${killedBy}`;
    }
  }
  for (const [at, run] of suspects.entries()) {
    const other = suspects
      .slice(0, at)
      .find((other) => other.worker === run.worker && endOf(other) > run.startedMs);
    if (other !== undefined)
      yield `the suspects ${nameOf(other)} and ${nameOf(run)} shared a worker`;
  }
}

/** Once a job was lost with a worker that was only silent, its later runs survive a silence of the same length. */
function* checkLongerLeases(journal: Journal): Generator<string> {
  const silenced = new Set<number>();
  for (const run of journal.runs) {
    const { before, after, seenMs = 0 } = lastStepOf(run, journal) ?? {};
    const isLost = before !== undefined && after !== undefined && after.losses > before.losses;
    if (!isLost || run.worker.killedMs !== undefined || run.worker.isClosing) continue;
    if (!journal.isCalm(run.startedMs, seenMs)) continue;
    if (silenced.has(run.serial) && seenMs - run.startedMs < settings.stallMs)
      yield `${nameOf(run)} was lost after ${seenMs - run.startedMs} ms, although it had earned a longer lease`;
    silenced.add(run.serial);
  }
}

/** Only an unreadable job is declined, which costs it nothing, and it does not go back and forth between workers. */
function* checkDeclines(journal: Journal, plan: Plan): Generator<string> {
  for (const { serial, before, after } of journal.steps) {
    if (after?.state !== "declined") continue;
    if (!mayBeDeclined(plan, serial))
      yield `job ${serial} was declined, but every worker can read it`;
    if (after.failures !== before?.failures || after.losses !== before.losses)
      yield `job ${serial} has paid for being declined`;
  }
  for (const worker of journal.workers) {
    const declined = worker.declined.filter(({ atMs }) => journal.isCalm(atMs, atMs));
    for (const [id, { length }] of Map.groupBy(declined, ({ id }) => id)) {
      // Each of these may let the job wait again, after which any worker can get it.
      const jobs = journal.additions.filter((added) => (added.id ?? id) === id);
      const fresh =
        jobs.length +
        journal.changes.filter((change) => change.id === id).length +
        journal.runs.filter((run) => jobs.some(({ serial }) => serial === run.serial)).length +
        journal.disturbances +
        journal.outages.length;
      if (length > fresh) yield `a worker has declined ${id} ${length} times`;
    }
  }
}

/** No limit is ever exceeded. */
function* checkLimits(journal: Journal, plan: Plan): Generator<string> {
  const {
    rate,
    globalConcurrency = Number.POSITIVE_INFINITY,
    capacity = Number.POSITIVE_INFINITY,
  } = plan;
  for (const [at, run] of journal.runs.entries()) {
    const busy = journal.runs
      .slice(0, at)
      .filter(
        ({ worker, returnedMs = Number.POSITIVE_INFINITY }) =>
          worker === run.worker && returnedMs > run.startedMs,
      );
    if (busy.length >= run.worker.concurrency)
      yield `${nameOf(run)} started on a worker without a free slot`;
    const earlier = rate && journal.runs[at - rate.jobs];
    if (rate && earlier && run.startedMs - earlier.startedMs < rate.perMs) {
      yield `${rate.jobs + 1} runs started within ${run.startedMs - earlier.startedMs} ms`;
    }
  }
  const counts = {
    waiting: 0,
    delayed: 0,
    running: 0,
    sleeping: 0,
    declined: 0,
    completed: 0,
    failed: 0,
    cancelled: 0,
  };
  // The rules of a queue arrive with its first worker.
  let hasRules = false;
  let hasGrown = false;
  const slots = journal.workers.reduce((sum, { concurrency }) => sum + concurrency, 0);
  for (const [at, { serial, before, after, version }] of journal.steps.entries()) {
    if (before !== undefined) counts[before.state]--;
    if (after !== undefined) counts[after.state]++;
    hasRules ||= after?.state === "running";
    hasGrown ||= before === undefined && journal.additions[serial]?.replaces === false;
    hasGrown ||= isEnded(before?.state) && after !== undefined; // a retry
    if (journal.steps[at + 1]?.version === version) continue; // the changes of a write belong together
    if (counts.running > globalConcurrency) yield `${counts.running} jobs were running`;
    if (counts.running > slots) yield `${counts.running} jobs were given to ${slots} slots`;
    if (hasGrown && counts.waiting + counts.delayed + counts.running + counts.declined > capacity)
      yield "a full queue took a job";
    if (hasRules && Math.max(counts.completed, counts.failed, counts.cancelled) > plan.retainJobs) {
      yield `the queue kept too many jobs: ${JSON.stringify(counts)}`;
    }
    hasGrown = false;
  }
}

/** An acknowledged job exists, keeps its delay and ends, and whoever waits for it hears how. */
function* checkAdditions(journal: Journal): Generator<string> {
  for (const addition of journal.additions) {
    const { serial, id, isAcknowledged, notBeforeMs, waited, behaviour } = addition;
    if (!isAcknowledged) continue;
    const steps = journal.stepsOf(serial);
    const last = steps.at(-1);
    if (last === undefined && !isSuperseded(journal, addition))
      yield `the acknowledged job ${serial} was lost`;
    if (last?.after !== undefined && !isEnded(last.after.state))
      yield `job ${serial} is still ${last.after.state}`;
    const isHurried = journal.changes.some(
      (change) => change.id === id && (change.kind === "promote" || change.kind === "retry"),
    );
    const startedMs = journal.runs.find((run) => run.serial === serial)?.startedMs ?? notBeforeMs;
    // The time of the key space is a whole number of milliseconds, and the data nodes agree on it only nearly.
    if (!isHurried && startedMs < notBeforeMs - 20)
      yield `job ${serial} started before its delay had passed`;
    if (waited === undefined) yield `the wait for job ${serial} never ended`;
    const end = steps.find(({ after }) => isEnded(after?.state))?.after;
    if (end?.state !== "completed") continue;
    const expected = behaviour === "unreadable" ? "UNREADABLE_VALUE" : serial;
    // A data node that has restarted may no longer know the result of a job that is gone.
    const isForgotten =
      waited === "NOT_FOUND" && last?.after === undefined && journal.hasDataNodeRestarted;
    if (waited !== expected && !isForgotten)
      yield `the wait for the completed job ${serial} ended with ${waited}`;
  }
}

/** Whoever removes an unfinished job is told so, with the state in which it was, and is told of no other. */
function* checkRemovals({ steps, removed, perhapsRemoved }: Journal): Generator<string> {
  const reports = removed.filter(({ state }) => !isEnded(state));
  for (const { id, serial, before, after, replacedBy } of steps) {
    if (after !== undefined || replacedBy !== undefined || isEnded(before?.state)) continue;
    const at = reports.findIndex((job) => job.id === id && job.state === before?.state);
    if (at >= 0) reports.splice(at, 1);
    else if (!perhapsRemoved.has(id))
      yield `job ${serial} was removed while it was ${before?.state}, and nobody was told`;
  }
  for (const { id, state } of reports) yield `a removal has reported "${id}" as ${state} in error`;
}

/** The adds of one node are applied in the order of the calls, whether or not they share a write. */
function* checkOrder(journal: Journal): Generator<string> {
  let latest = 0;
  for (const { serial, version = latest } of journal.additions) {
    if (version < latest) yield `job ${serial} has overtaken a job that was added before it`;
    latest = version;
  }
}

/** `run.transaction` commits only while its run holds the job. */
function* checkWrites(journal: Journal): Generator<string> {
  for (const { serial, token, version } of journal.writes) {
    const run = journal.runs.find((run) => run.token === token);
    const lastStep = run && lastStepOf(run, journal);
    if (lastStep === undefined || lastStep.version < version)
      yield `a run of job ${serial} wrote after it had lost its job`;
  }
}
