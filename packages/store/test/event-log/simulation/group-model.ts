// What a consumer group promises, stated over the journal of a seed.
import { overlaps } from "@mosaik/simulator";
import type { EventGap } from "../../../src/work/event-log/index.ts";
import {
  type EventFacts,
  type GroupFacts,
  isOldFormat,
  type RunFacts,
  type Stage,
} from "./journal.ts";
import type { Behaviour, GroupName } from "./plan.ts";

/** The behaviours with which an event earns its dead letter. */
const guilty: readonly Behaviour[] = ["throws", "permanent", "kills"];
/** How long an event may lie with workers that have no slot for it, in milliseconds. It is less than a handler hangs. */
const heldUpMsMax = 2_500;

/** What is known once all groups have done their work. */
export interface Ending {
  readonly nextOffset: number;
  /** The entries of the map `Effects`. */
  readonly effects: ReadonlyMap<string, number>;
  /** Whether nothing but deploys and the events themselves has disturbed the workers. */
  readonly isCalm: boolean;
}

/** All broken promises. */
export function* checkGroup(stage: Stage, name: GroupName, ending: Ending): Generator<string> {
  const { journal } = stage;
  const group = journal.groups[name];
  const { move } = group;
  // A move begins everything anew, and it is not known to which side of it the runs belong that start meanwhile.
  const eras = [
    (at: number) => move === undefined || at < move.from,
    (at: number) => move !== undefined && at > move.to,
  ];
  for (const isInEra of eras) {
    const runs = group.runs.filter(({ startedAt }) => isInEra(startedAt));
    yield* checkRuns(runs);
    yield* checkGaps(distinct(group.gaps.filter(({ reportedAt }) => isInEra(reportedAt))), runs);
  }
  yield* checkOutcomes(stage, name, ending);
  if (!ending.isCalm) return;
  for (const [offset, error] of group.errors) {
    const behaviour = journal.log.get(offset)?.behaviour ?? "quick";
    if (!guilty.includes(behaviour)) yield `${offset} is ${behaviour}, but a dead letter: ${error}`;
  }
  const hasCrashes = journal.events.some(({ behaviour }) => behaviour.endsWith("kills"));
  if (!hasCrashes && move === undefined) yield* checkPrefetching(group);
}

/** A restore takes runs and acknowledgements back, so it only remains that the events which the log now has are handled. */
export function* checkRestoredGroup(
  { runs, move, end }: GroupFacts,
  log: ReadonlyMap<number, EventFacts>,
): Generator<string> {
  for (const [offset, event] of move === undefined ? log : []) {
    const hasRun = runs.some((run) => run.offset === offset && run.event === event);
    if (!hasRun && !end?.deadLetters.has(offset))
      yield `${offset} has neither run nor is a dead letter after the restore`;
  }
}

/** The runs of one key start in order and do not overlap, and none follows the acknowledgement of its event. */
function* checkRuns(runs: readonly RunFacts[]): Generator<string> {
  for (const line of Map.groupBy(runs, ({ event, offset }) => event.key ?? offset).values()) {
    for (const [at, { offset, startedAt, isRetried }] of line.entries()) {
      for (const earlier of line.slice(0, at)) {
        const { endedAt = Number.POSITIVE_INFINITY, isAcknowledged, process } = earlier;
        if (earlier.offset > offset && !isRetried)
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

/** A gap is reported again if its run is lost. */
function distinct(gaps: readonly EventGap[]): EventGap[] {
  return [...new Map(gaps.map((gap) => [`${gap.from} ${gap.to}`, gap])).values()];
}

const isInGap = (offset: number, { from, to }: EventGap) => from <= offset && offset < to;

function* checkGaps(gaps: readonly EventGap[], runs: readonly RunFacts[]): Generator<string> {
  for (const gap of gaps) {
    const what = `the gap from ${gap.from} to ${gap.to}`;
    if (runs.some(({ offset }) => isInGap(offset, gap))) yield `${what} has an event that has run`;
    if (gaps.some((other) => other !== gap && isInGap(other.from, gap)))
      yield `${what} overlaps with another`;
  }
}

/** Every event was handled, is a dead letter or lies in a reported gap, and each acknowledgement took effect once. */
function* checkOutcomes({ journal }: Stage, name: GroupName, ending: Ending): Generator<string> {
  const { runs, gaps, move, end } = journal.groups[name];
  const { from: movedAt = 0, offset: firstOffset = 0, calls: moves = 0 } = move ?? {};
  const ownGaps = distinct(gaps.filter(({ reportedAt }) => reportedAt >= movedAt));
  const ownRuns = runs.filter(({ startedAt }) => startedAt >= movedAt);
  const succeeded = new Set(ownRuns.filter((run) => run.hasSucceeded).map((run) => run.offset));
  for (let offset = firstOffset; offset < ending.nextOffset; offset++) {
    const effects = ending.effects.get(`${name} ${offset}`) ?? 0;
    const acknowledges = journal.log.get(offset)?.behaviour.startsWith("acknowledges") === true;
    if (effects > 1 + moves) yield `the transaction of ${offset} took effect ${effects} times`;
    const isHandled = acknowledges ? effects > 0 : succeeded.has(offset);
    if (!isHandled && !end?.deadLetters.has(offset) && !ownGaps.some((gap) => isInGap(offset, gap)))
      yield `${offset} was not handled, is no dead letter and lies in no gap`;
    if (effects > moves && end?.deadLetters.has(offset))
      yield `${offset} was acknowledged, but is a dead letter`;
  }
  const missed = ownGaps.reduce((sum, { from, to }) => sum + to - from, 0);
  if (move === undefined && end?.status.missed !== missed)
    yield `its gaps have ${missed} events, but its status says ${end?.status.missed}`;
  const skipped = runs.find((run) => move && run.startedAt > move.to && run.offset < firstOffset);
  if (skipped) yield `${skipped.offset} has run after the move to ${firstOffset}`;
}

/** Nothing holds back an event without a key that all releases can read, so later events do not overtake it for long. */
function* checkPrefetching({ runs }: GroupFacts): Generator<string> {
  const free = runs.filter(({ event }) => event.key === undefined && isOldFormat(event));
  const firstRuns = free.filter((run) => free.find(({ event }) => event === run.event) === run);
  for (const { offset, startedAt } of firstRuns) {
    const ahead = firstRuns.filter((run) => run.offset > offset && run.startedAt < startedAt);
    const forMs = (ahead.at(-1)?.startedAt ?? 0) - (ahead[0]?.startedAt ?? 0);
    if (forMs > heldUpMsMax) yield `${offset} was held up while later events ran for ${forMs} ms`;
  }
}
