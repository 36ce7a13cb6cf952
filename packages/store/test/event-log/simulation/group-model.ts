// What a consumer group promises, stated over the journal of a seed.
import { isCalm, overlaps, type Period } from "@mosaik/simulator";
import { queueLimits } from "../../../src/jobs/queue/operations/limits.ts";
import type { EventGap } from "../../../src/replay/event-log/index.ts";
import { range } from "../setup.ts";
import {
  type EventFacts,
  type GroupFacts,
  isOldFormat,
  type Journal,
  type RunFacts,
  type Stage,
} from "./journal.ts";
import { type Behaviour, type GroupName, settings } from "./plan.ts";

/** The behaviours with which an event earns its dead letter. */
const guilty: readonly Behaviour[] = ["throws", "permanent", "kills"];
/** How long an event may lie with workers that have no slot for it, in milliseconds. It is less than a handler hangs. */
const heldUpMsMax = 2_500;

/** What is known once all groups have done their work. */
export interface Ending {
  readonly nextOffset: number;
  /** The entries of the map `Effects`. */
  readonly effects: ReadonlyMap<string, number>;
  /** What has disturbed the workers, apart from deploys and the events that kill them. */
  readonly faults: readonly Period[];
}

/** All broken promises. */
export function* checkGroup(
  stage: Stage<unknown>,
  name: GroupName,
  ending: Ending,
): Generator<string> {
  const { journal } = stage;
  const group = journal.groups[name];
  const { move } = group;
  // A move begins everything anew, and it is not known to which side of it the runs belong that start meanwhile.
  const eras = [
    (at: number) => move === undefined || at < move.from,
    (at: number) => move !== undefined && at > move.to,
  ];
  for (const [era, isInEra] of eras.entries()) {
    const runs = group.runs.filter(({ startedAt }) => isInEra(startedAt));
    yield* checkRuns(runs, name !== "audit");
    const gaps = distinct(group.gaps.filter(({ reportedAt }) => isInEra(reportedAt)));
    yield* checkGaps(
      journal,
      gaps,
      runs,
      (offset) => era === 0 || !mayBeCarriedOver(offset, group),
    );
  }
  yield* checkHandlers(group.runs);
  if (move === undefined) yield* checkRepeats(group);
  yield* checkOutcomes(stage, name, ending);
  for (const [offset, { error, seenAt }] of group.errors) {
    const { behaviour = "quick", beganAt = 0 } = journal.log.get(offset) ?? {};
    const isEarned = guilty.includes(behaviour) || hasUsedUpAttempts(offset, group);
    if (!isEarned && isCalm(ending.faults, beganAt, seenAt))
      yield `${offset} is ${behaviour}, but a dead letter: ${error}`;
  }
  const hasCrashes = journal.events.some(({ behaviour }) => behaviour.endsWith("kills"));
  if (!hasCrashes && move === undefined) yield* checkPrefetching(group, ending);
}

/** Whether an event has really failed as often as it may, because it has run on a failing machine. */
function hasUsedUpAttempts(offset: number, { runs }: GroupFacts): boolean {
  const failsByItself = ({ event, attempt }: RunFacts): boolean =>
    attempt === 1 && (event.behaviour === "flaky" || event.behaviour === "hangs");
  const failed = runs.filter(
    (run) => run.offset === offset && (run.isOnFailingMachine || failsByItself(run)),
  );
  return new Set(failed.map(({ attempt }) => attempt)).size >= settings.attempts;
}

/** A restore takes runs and acknowledgements back, so it only remains that the events which the log now has are handled. */
export function* checkRestoredGroup(
  { runs, move, end, discarded }: GroupFacts,
  log: ReadonlyMap<number, EventFacts>,
): Generator<string> {
  for (const [offset, event] of move === undefined ? log : []) {
    const hasRun = runs.some((run) => run.offset === offset && run.event === event);
    if (!hasRun && !end?.deadLetters.has(offset) && !discarded.has(offset))
      yield `${offset} has neither run nor is a dead letter after the restore`;
  }
}

/**
 * The runs of one key start in order and do not overlap, and none follows the acknowledgement of its event. They go back
 * only over a batch whose worker was cut off, and only once, because the events of that batch then run alone.
 */
function* checkRuns(runs: readonly RunFacts[], hasBatches: boolean): Generator<string> {
  for (const line of Map.groupBy(runs, ({ event, offset }) => event.key ?? offset).values()) {
    for (const [at, { offset, startedAt, isRetried }] of line.entries()) {
      for (const earlier of line.slice(0, at)) {
        const { endedAt = Number.POSITIVE_INFINITY, isAcknowledged, process } = earlier;
        const mayRepeat =
          hasBatches &&
          earlier.isCutOff &&
          earlier.attempt === 1 &&
          !isAcknowledged &&
          line.some((run) => run.offset === offset && run.process === process && run.hasSucceeded);
        if (earlier.offset > offset && !isRetried && !mayRepeat)
          yield `${offset} has started after ${earlier.offset}, which has the same key`;
        // A paused process cannot abort the runs whose lease has ended.
        if (endedAt > startedAt && !overlaps(process.pauses, startedAt, startedAt))
          yield `${offset} has started at ${startedAt}, while ${earlier.offset} held its key`;
        if (earlier.offset === offset && isAcknowledged)
          yield `${offset} has run again at ${startedAt}, although it was acknowledged`;
      }
    }
  }
}

/** Whether an earlier event of its key has started again after a run, which shows that both were in one batch. */
export function isRepeatedInBatch(run: RunFacts, runs: readonly RunFacts[]): boolean {
  const { key } = run.event;
  if (key === undefined || !run.isCutOff) return false;
  return runs
    .slice(runs.indexOf(run))
    .some(
      ({ event, offset, attempt, isRetried }) =>
        event.key === key && offset < run.offset && attempt > 1 && !isRetried,
    );
}

/** A batch is repeated to its end, so that its last event has the last word. The crash counts against none of its events. */
function* checkRepeats({ runs, errors, attempts, discarded }: GroupFacts): Generator<string> {
  for (const run of runs.filter((run) => isRepeatedInBatch(run, runs))) {
    const { offset } = run;
    const error = errors.get(offset)?.error;
    const runsAgain = runs.findLast((other) => other.offset === offset) !== run;
    if (!runsAgain && error === undefined && !discarded.has(offset))
      yield `${offset} was not repeated, although an earlier event of its batch was`;
    if (error?.includes("has lost its worker") && (attempts.get(offset) ?? 0) <= queueLimits.losses)
      yield `${offset} was blamed for the crash of its batch`;
  }
}

/** Whatever has aborted a handler, even a move, it keeps its key until it returns, or for one lease period. */
function* checkHandlers(runs: readonly RunFacts[]): Generator<string> {
  for (const [key, line] of Map.groupBy(runs, ({ event }) => event.key)) {
    for (const [at, { offset, startedAt }] of key === undefined ? [] : line.entries()) {
      for (const earlier of line.slice(0, at)) {
        const { abortedAt = Number.POSITIVE_INFINITY, goneAt = Number.POSITIVE_INFINITY } = earlier;
        // The data nodes agree on the time only nearly.
        const freeAt = Math.min(goneAt, abortedAt + settings.leaseMs - 20);
        if (freeAt > startedAt && !overlaps(earlier.process.pauses, earlier.startedAt, startedAt))
          yield `${offset} has started at ${startedAt}, before the handler of ${earlier.offset} had returned`;
      }
    }
  }
}

/** A gap is reported again if its run is lost. */
function distinct(gaps: readonly EventGap[]): EventGap[] {
  return [...new Map(gaps.map((gap) => [`${gap.from} ${gap.to} ${gap.key}`, gap])).values()];
}

/** An event that nobody has seen may have any key. */
function isInGap(offset: number, { from, to, key }: EventGap, { log }: Journal): boolean {
  const event = log.get(offset);
  return (
    from <= offset && offset < to && (key === undefined || event === undefined || event.key === key)
  );
}

/** Whether a move has gone back over an event that the log no longer had, so that the group has kept its copy, if any. */
function mayBeCarriedOver(offset: number, { move }: GroupFacts): boolean {
  if (move === undefined || offset < move.offset) return false;
  return offset < Math.min(move.firstOffset, move.result?.from ?? Number.POSITIVE_INFINITY);
}

function* checkGaps(
  journal: Journal,
  gaps: readonly EventGap[],
  runs: readonly RunFacts[],
  isExact: (offset: number) => boolean,
): Generator<string> {
  for (const gap of gaps) {
    const what = `the gap from ${gap.from} to ${gap.to}`;
    const has = (offset: number): boolean => isInGap(offset, gap, journal) && isExact(offset);
    if (runs.some(({ offset }) => has(offset))) yield `${what} has an event that has run`;
    const mayOverlap = ({ key }: EventGap): boolean =>
      key === undefined || gap.key === undefined || key === gap.key;
    if (gaps.some((other) => other !== gap && mayOverlap(other) && has(other.from)))
      yield `${what} overlaps with another`;
  }
}

/**
 * Every event was handled, is a dead letter, lies in a reported gap or was reported as discarded. From the position of a
 * move on, it was handled again. Each acknowledgement took effect once.
 */
function* checkOutcomes(
  { journal }: Stage<unknown>,
  name: GroupName,
  ending: Ending,
): Generator<string> {
  const group = journal.groups[name];
  const { runs, gaps: allGaps, move, end, discarded } = group;
  const { from: movedAt = 0, offset: position = 0, calls = 0, result } = move ?? {};
  const gaps = distinct(allGaps);
  const removedBefore = Math.max(0, ...journal.removals.map(({ before }) => before));
  // A run from before the move counts too if it may have had the only copy of its event, and was carried over.
  const counts = ({ offset, startedAt }: RunFacts): boolean =>
    offset < position ||
    startedAt >= movedAt - (mayBeCarriedOver(offset, group) ? settings.hangMs : 0);
  const succeeded = new Set(
    runs.filter((run) => run.hasSucceeded && counts(run)).map((run) => run.offset),
  );
  const skipped: number[] = [];
  for (let offset = 0; offset < ending.nextOffset; offset++) {
    const moves = offset < position ? 0 : calls;
    const effects = ending.effects.get(`${name} ${offset}`) ?? 0;
    const acknowledges = journal.log.get(offset)?.behaviour.startsWith("acknowledges") === true;
    if (effects > 1 + moves) yield `the transaction of ${offset} took effect ${effects} times`;
    if (effects > moves && end?.deadLetters.has(offset))
      yield `${offset} was acknowledged, but is a dead letter`;
    const isHandled = acknowledges ? effects > 0 : succeeded.has(offset);
    if (isHandled || end?.deadLetters.has(offset) || discarded.has(offset)) continue;
    if (gaps.some((gap) => isInGap(offset, gap, journal))) continue;
    if (offset < position) skipped.push(offset);
    else yield `${offset} was not handled, is no dead letter, lies in no gap and was not discarded`;
  }
  const missed = gaps.flatMap((gap) =>
    range(gap.from, gap.to)
      .filter((offset) => isInGap(offset, gap, journal))
      // The gap of a key may span an event that was discarded while it waited.
      .map(
        (offset) => gap.key === undefined || (journal.log.has(offset) && !discarded.has(offset)),
      ),
  );
  const [least, most] = [missed.filter((isCertain) => isCertain).length, missed.length];
  const reported = end?.status.missed ?? -1;
  if (move === undefined && (reported < least || reported > most))
    yield `its gaps have ${least} to ${most} events, but its status says ${reported}`;
  if (move === undefined || result === undefined) return;
  // A pending gap that a move discards counts as one event, however many it stands for.
  const counted = skipped.filter((offset) => result.discarded === 0 || offset >= removedBefore);
  if (counted.length > result.discarded)
    yield `the move has reported ${result.discarded} events as discarded, but [${counted}] were never handled`;
  const hasDiscardedAll = result.discarded > Math.max(0, result.to - result.from);
  const late = runs.find(
    ({ offset, startedAt, isRetried }) =>
      startedAt > move.to &&
      offset < position &&
      !isRetried &&
      (hasDiscardedAll || offset >= result.from),
  );
  if (late) yield `${late.offset} has run after the move to ${position} had discarded it`;
}

/** The periods in which no event can run, because handlers hang in all slots. A worker counts from its first run on. */
function standstillsOf({ runs, workers }: GroupFacts): Period[] {
  const spans = [...workers].flatMap(([process, { concurrency, leftAt = Infinity }]) => {
    const own = runs.filter((run) => run.process === process);
    const hangs = own
      .filter(({ event, attempt }) => event.behaviour === "hangs" && attempt === 1)
      .map(({ startedAt, goneAt = leftAt }) => ({
        from: startedAt,
        to: Math.min(goneAt, leftAt),
        slots: -1,
      }));
    return [{ from: own[0]?.startedAt ?? leftAt, to: leftAt, slots: concurrency }, ...hangs];
  });
  const slotsAt = (at: number): number =>
    spans.reduce((sum, { from, to, slots }) => (from <= at && at < to ? sum + slots : sum), 0);
  const times = [...new Set(spans.flatMap(({ from, to }) => [from, to]))].sort((a, b) => a - b);
  return times
    .map((from, index) => ({ from, to: times[index + 1] ?? from }))
    .filter(({ from }) => slotsAt(from) === 0);
}

/** Nothing holds back an event without a key that all releases can read, so later events do not overtake it for long. */
function* checkPrefetching(group: GroupFacts, { faults }: Ending): Generator<string> {
  const standstills = standstillsOf(group);
  const free = group.runs.filter(({ event }) => event.key === undefined && isOldFormat(event));
  const firstRuns = free.filter((run) => free.find(({ event }) => event === run.event) === run);
  for (const { event, offset, startedAt } of firstRuns) {
    if (!isCalm(faults, event.beganAt, startedAt)) continue;
    const ahead = firstRuns.filter((run) => run.offset > offset && run.startedAt < startedAt);
    const [from, to] = [ahead[0]?.startedAt ?? 0, ahead.at(-1)?.startedAt ?? 0];
    let forMs = to - from;
    for (const still of standstills)
      forMs -= Math.max(0, Math.min(to, still.to) - Math.max(from, still.from));
    if (forMs > heldUpMsMax) yield `${offset} was held up while later events ran for ${forMs} ms`;
  }
}
