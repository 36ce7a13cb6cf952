import type { Period } from "@mosaik/simulator";
import { isMosaikError } from "mosaik";
import {
  describeRun,
  type Episode,
  type Journal,
  type Run,
  type Standstill,
  type Task,
} from "./journal.ts";

/** The longest pause of the work in a planned hand-over, at round trips of 2 ms. */
const handOverMsMax = 500;
/** How long after the start of a lost leader's successor a call may still be waiting. */
const followMsMax = 1_000;
/** How long a member leads while its earlier run hangs, and then the time for a hand-over. */
const blockedMsMax = 5_000 + handOverMsMax;
/** Each of the three members gives way once, and then not for five minutes, which is longer than a standstill. */
const standstillTermsMax = 3;

/** Describes each promise about the work of a leader that a seed has broken. */
export function* judge(journal: Journal): Generator<string> {
  yield* checkFence(journal);
  yield* checkJobs(journal);
  yield* checkStops(journal);
  yield* checkRunsOfNodes(journal);
  for (const standstill of journal.standstills) yield* checkStandstill(journal, standstill);
  for (const episode of journal.episodes) {
    if (episode.to === Infinity) continue; // the seed has ended early
    for (const violation of judgeEpisode(journal, episode))
      yield `in the ${episode.name} at ${Math.round(episode.from)} ms, ${violation}`;
  }
}

function* judgeEpisode(journal: Journal, episode: Episode): Generator<string> {
  const changes = changesOf(journal, episode);
  if (changes.length === 0) yield "the leader has not changed";
  for (const { successor } of changes) yield* checkReturn(successor);
  switch (episode.name) {
    case "deploy":
    case "withdrawal":
    case "leave":
    case "transfer":
      for (const change of changes) {
        yield* checkExclusion(journal, change);
        yield* checkPause(journal, change);
      }
      return yield* checkNothingFails(journal, episode);
    case "crash":
      for (const change of changes) yield* checkExclusion(journal, change);
      return;
    case "pause":
    case "partition":
      for (const change of changes.slice(0, 1)) yield* checkCallers(journal, episode, change);
      return;
    case "hang":
      return yield* checkGivingWay(journal, episode);
    case "standstill":
      return; // the journal has its own record of it
  }
}

/** Under all faults, no fenced commit follows one of a later leader, even if its code has outlived the function. */
function* checkFence({ log }: Journal): Generator<string> {
  let highest = 0;
  for (const { token, term = token } of log.filter(({ isFenced }) => isFenced)) {
    if (token < highest) return yield `a commit of the token ${token} follows one of ${highest}`;
    if (term !== token) return yield `a commit of the token ${token} was made in the term ${term}`;
    highest = token;
  }
}

/** Under all faults, a group takes the commit of a job whose node no longer leads, because the job has its own lease. */
function* checkJobs({ tasks }: Journal): Generator<string> {
  const refused = tasks.find(
    ({ kind, run, to, error }) =>
      kind === "job" && to < run.withdrawnAt && isMosaikError(error, "CLOSED"),
  );
  if (refused) yield `a job of ${describeRun(refused.run)} was refused: ${refused.error}`;
}

/** Under all faults, the workers and the served function of a run take nothing new once it must stop. */
function* checkStops({ tasks }: Journal): Generator<string> {
  const late = tasks.find(({ kind, from, run }) => kind !== "block" && from > run.abortedAt);
  if (late === undefined) return;
  const lateMs = Math.round(late.from - late.run.abortedAt);
  yield `${describeRun(late.run)} has begun a ${late.kind} ${lateMs} ms after it had to stop`;
}

/** Under all faults, a node does not start its function while an earlier run of it lasts. */
function* checkRunsOfNodes({ runs }: Journal): Generator<string> {
  const latest = new Map<Run["process"], Run>();
  for (const run of runs) {
    const earlier = latest.get(run.process);
    if (earlier !== undefined && earlier.endedAt > run.startedAt)
      return yield `${describeRun(run)} has started before its node's earlier run had ended`;
    latest.set(run.process, run);
  }
}

/** A function that hangs everywhere is reported everywhere, moves the leadership only once around, and then recovers. */
function* checkStandstill({ runs }: Journal, { to, terms, silent }: Standstill): Generator<string> {
  if (terms > standstillTermsMax) yield `the leadership has circled through ${terms} terms`;
  if (silent.length > 0) yield `no hung run was reported by ${silent.join(" and ")}`;
  if (!runs.some(({ startedAt }) => isWithin({ from: to, to: to + handOverMsMax }, startedAt)))
    yield "no run has started in time after the hung runs had ended";
}

/** A leadership goes on when its function returns. */
function* checkReturn(run: Run): Generator<string> {
  if (run.shape === "timer" && run.abortedAt <= run.returnedAt)
    yield `the leadership of ${describeRun(run)} has ended when its function returned`;
}

interface Change {
  readonly former: Run;
  readonly successor: Run;
}

function changesOf({ runs }: Journal, period: Period): Change[] {
  return runs.flatMap((successor, at) => {
    const former = runs[at - 1];
    return former && isWithin(period, successor.startedAt) ? [{ former, successor }] : [];
  });
}

function* checkExclusion(journal: Journal, { former, successor }: Change): Generator<string> {
  if (endOfWork(journal, former) > successor.startedAt)
    yield `${describeRun(former)} has worked beside ${describeRun(successor)}`;
}

/** Blocks, calls and jobs each go on soon after the former leader's work has ended. */
function* checkPause(journal: Journal, { former, successor }: Change): Generator<string> {
  const endedAt = endOfWork(journal, former);
  for (const kind of ["block", "call", "job"] as const) {
    const next = journal.tasks.find(
      (task) => task.kind === kind && task.run.startedAt >= successor.startedAt,
    );
    const pauseMs = Math.round((next?.from ?? Infinity) - endedAt);
    if (pauseMs > handOverMsMax)
      yield `the ${kind}s have paused for ${pauseMs} ms after the work of ${describeRun(former)}`;
  }
}

/** In a planned hand-over, all work that it waits for finishes where it is, and commits. */
function* checkNothingFails({ tasks, calls }: Journal, episode: Episode): Generator<string> {
  const task = tasks
    .filter(isAwaited)
    .find(({ from, error }) => isWithin(episode, from) && error !== undefined);
  if (task) yield `a ${task.kind} of ${describeRun(task.run)} could not commit: ${task.error}`;
  const own = calls.filter(({ from }) => isWithin(episode, from));
  const failed = own.find(({ error }) => error !== undefined);
  if (failed) yield `a call has failed: ${failed.error}`;
  if (own.some(({ attempts }) => attempts > 1)) yield "a call has not finished where it had begun";
}

/** The calls that wait at a lost leader go to its successor, and so do all later calls. */
function* checkCallers(journal: Journal, episode: Episode, change: Change): Generator<string> {
  const { startedAt } = change.successor;
  for (const { from, to, error } of journal.calls) {
    if (!isWithin(episode, from)) continue;
    if (error !== undefined) return yield `a call has failed: ${error}`;
    const waitedMs = Math.round(to - Math.max(from, startedAt));
    if (waitedMs > followMsMax)
      return yield `a call has waited for ${waitedMs} ms although the successor had started`;
  }
}

/** A node whose earlier run hangs keeps the others from working for a limited time only. */
function* checkGivingWay(journal: Journal, episode: Episode): Generator<string> {
  // The first change replaces the run that hangs.
  const [, change] = changesOf(journal, episode);
  const idleMs = change && change.successor.startedAt - endOfWork(journal, change.former);
  if (idleMs === undefined || idleMs > blockedMsMax)
    yield "a node whose earlier run hangs has not given way in time";
}

/** A hand-over waits for the function and the handlers, but not for a timer or a loop that has outlived the function. */
function isAwaited({ kind, run }: Task): boolean {
  return kind !== "block" || run.shape === "loop";
}

/** When a run had been told to stop, and its function and all its handlers had ended. */
function endOfWork({ tasks }: Journal, run: Run): number {
  return tasks.reduce(
    (end, task) => (task.run === run && isAwaited(task) ? Math.max(end, task.to) : end),
    run.endedAt,
  );
}

function isWithin({ from, to }: Period, at: number): boolean {
  return from <= at && at <= to;
}
