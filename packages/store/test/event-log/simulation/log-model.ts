// What an event log promises to its producers and readers. That all of them see the same event at each offset, and each
// event at one offset, is checked by the journal as they see it.
import { overlaps } from "@mosaik/simulator";
import type { EventLogStatus } from "../../../src/replay/event-log/index.ts";
import type { EventFacts, Reading, Stage } from "./journal.ts";
import type { Bookmark } from "./reader.ts";

/** How far the time of the data nodes may be from the true time, in milliseconds. */
const clockErrorMs = 100;
/** What an event adds to a log beside its padding, at most, in bytes. */
const eventOverheadBytes = 120;

/** All broken promises. `commits` has the serial numbers of the events whose transactions have committed. */
export function* checkLog(
  stage: Stage,
  end: EventLogStatus,
  commits: ReadonlyMap<string, number>,
): Generator<string> {
  const { journal } = stage;
  const placed = [...journal.log].sort(([a], [b]) => a - b).map(([, event]) => event);
  yield* checkOrder(placed);
  yield* checkExistence(stage, end, commits);
  yield* checkRetention(stage, end);
  for (const reading of journal.readings) {
    const { process, start, passed } = reading;
    for (const problem of checkReading(stage, reading))
      yield `${process.machine.name} read ${JSON.stringify({ start, passed })}, and ${problem}`;
  }
}

/** After a restore, a follower that has not been told of a loss has read the events that the log now has. */
export function* checkRestoredLog(
  kept: Bookmark,
  followers: Iterable<Bookmark>,
): Generator<string> {
  for (const follower of followers) {
    for (const [offset, event] of kept.events)
      if (follower.events.get(offset) !== event)
        yield `a follower has not read what is at ${offset}`;
  }
}

function* checkOrder(placed: readonly EventFacts[]): Generator<string> {
  // A transaction takes its place at its commit, and a repeated event with any of its calls.
  const isOneCall = ({ calls, isInTransaction }: EventFacts) => calls === 1 && !isInTransaction;
  for (const [at, later] of placed.entries()) {
    const { serial, process, confirmedAt = Number.POSITIVE_INFINITY } = later;
    for (const earlier of placed.slice(0, at)) {
      const pair = () => `event ${earlier.serial} lies before event ${serial}`;
      if (confirmedAt < earlier.beganAt) yield `${pair()}, which was confirmed before it began`;
      const isOfSameNode = earlier.process === process && isOneCall(earlier) && isOneCall(later);
      if (isOfSameNode && serial < earlier.serial) yield `${pair()}, which its node appended first`;
      if (later.atMs !== undefined && later.atMs < (earlier.atMs ?? 0))
        yield `${pair()}, but has a later time`;
    }
  }
}

function* checkExistence(
  { journal }: Stage,
  { nextOffset }: EventLogStatus,
  commits: ReadonlyMap<string, number>,
): Generator<string> {
  let [certain, possible] = [0, 0];
  for (const event of journal.events) {
    const { serial, offset, isInTransaction } = event;
    const isCommitted = commits.has(String(serial));
    const mustExist = isCommitted || event.confirmedAt !== undefined || offset !== undefined;
    const mayExist = event.refusals < event.calls && (isCommitted || !isInTransaction);
    if (mustExist && !mayExist) yield `event ${serial} exists, although its write has failed`;
    if (offset !== undefined && offset >= nextOffset) yield `event ${serial} was lost`;
    certain += Number(mustExist);
    possible += Number(mayExist);
  }
  // The retention may remove an event before anybody has learnt its offset, but it must have had one.
  if (nextOffset < certain || nextOffset > possible)
    yield `the log has had ${nextOffset} events, but ${certain} to ${possible} were appended`;
}

function* checkRetention({ sim, plan, journal }: Stage, end: EventLogStatus): Generator<string> {
  const { forMs = Number.POSITIVE_INFINITY, bytes = Number.POSITIVE_INFINITY } = plan.retain;
  for (const { before, seenAt } of journal.removals) {
    if (before > end.firstOffset) yield `a gap has reached ${before}, which was never removed`;
    let [newestAt, keptBytes] = [0, 0];
    for (const { offset = before, beganAt, paddingLength } of journal.events) {
      if (offset < before) newestAt = Math.max(newestAt, beganAt);
      else if (beganAt <= seenAt) keptBytes += paddingLength + eventOverheadBytes;
    }
    // An event that is appended while the data nodes do not know the time gets an earlier time.
    const isOld =
      seenAt - newestAt >= forMs - clockErrorMs ||
      (plan.retain.forMs !== undefined && overlaps(sim.timeUnknown, newestAt, seenAt));
    if (!isOld && keptBytes < bytes)
      yield `the events before ${before} were removed too early, by ${seenAt}`;
  }
}

/** Checks where a reading has begun and ended. That it has skipped nothing in between was checked as it went. */
function* checkReading({ journal }: Stage, reading: Reading): Generator<string> {
  const { start, passed, beganAt, process } = reading;
  const confirmed = [...journal.log].filter(
    ([, { confirmedAt = beganAt }]) => confirmedAt < beganAt,
  );
  const nextOffset = Math.max(0, ...confirmed.map(([offset]) => offset + 1));
  if (passed === undefined) {
    // With any other start, the log may have had nothing to yield.
    const isEmpty = typeof start === "string" || !("offset" in start) || start.offset >= nextOffset;
    if (reading.isComplete && !isEmpty) yield "got nothing";
    return;
  }
  if (reading.isComplete && passed.to < nextOffset) yield `ended before ${nextOffset}`;
  if (start === "first") return;
  // A reader from the present or from a time knows no offset at first, so its first gap has all removed events.
  if (start === "latest") {
    if (passed.from < nextOffset && !reading.beginsWithGap) yield `began before ${nextOffset}`;
    const skipped = journal.events.find(
      (event) =>
        event.process === process &&
        event.beganAt > beganAt &&
        (event.offset ?? passed.from) < passed.from,
    );
    if (skipped) yield `skipped the event ${skipped.serial}, which its node appended afterwards`;
  } else if ("since" in start) {
    const [before, first] = [passed.from - 1, passed.from].map((at) => journal.log.get(at)?.atMs);
    if (before !== undefined && before >= start.since.getTime()) yield "began too late";
    if (!reading.beginsWithGap && first !== undefined && first < start.since.getTime())
      yield "began too early";
  } else if (passed.from !== ("after" in start ? start.after.offset + 1 : start.offset))
    yield "began elsewhere";
}
