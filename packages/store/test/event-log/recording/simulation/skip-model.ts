// Nothing is skipped that a healthy recorder had, if the others have to ask that recorder and no limit has ended their wait.
import { overlaps } from "@mosaik/simulator";
import type { Arrival, History, RecordedItem, RecorderLife, Run } from "./history.ts";
import { afterCalm, waitMsMax, waitMsMin, writeMsMax } from "./timing.ts";

/** A recorder learns of a gap at most so long before it reads the next item, in milliseconds. */
const gapLeadMs = 500;
/** A shorter pause ends no connection and no wait, in milliseconds. */
const longPauseMs = 3_000;

/** A recorder, with what it has read of one run. */
interface Reading {
  readonly recorder: RecorderLife;
  readonly arrivals: readonly Arrival[];
}

/** The time in which an item may have been skipped, and the recorders that may have skipped it. */
interface Skip {
  readonly from: number;
  readonly to: number;
  readonly suspects: readonly RecorderLife[];
  /** True if the log has no earlier item of the run. */
  readonly isBeforeFirstItem: boolean;
}

/** Describes, for each recorder, the first item of a run that it had and that the log lacks without an excuse. */
export function* checkSkips(
  history: History,
  run: Run,
  events: readonly RecordedItem[],
  count: (what: string) => void,
): Iterable<string> {
  const recorded = new Set(events.map(({ number }) => number));
  const readings = history.recorders.map((recorder) => ({
    recorder,
    arrivals: recorder.arrivals.filter((arrival) => arrival.run === run.name),
  }));
  for (const reading of readings) {
    const { recorder, arrivals } = reading;
    const lost = arrivals.filter(({ number }) => !recorded.has(number) && !run.refused.has(number));
    for (const arrival of lost) {
      const skip = skipOf(history, arrival, recorder, readings, events);
      const excuse = excuseOf(history, reading, skip);
      if (excuse !== undefined) {
        count(`skipped: ${excuse}`);
        continue;
      }
      const when = `between ${Math.round(skip.from)} and ${Math.round(skip.to)}`;
      const suspects = skip.suspects.map(({ name }) => name).join(" or ") || "a recorder";
      yield `${suspects} has skipped item ${arrival.number} of ${run.name} ${when}, which ${recorder.name} had at ${Math.round(arrival.at)}`;
      break;
    }
  }
}

function skipOf(
  history: History,
  { number, at }: Arrival,
  holder: RecorderLife,
  readings: readonly Reading[],
  events: readonly RecordedItem[],
): Skip {
  const next = events.find((event) => event.number > number);
  // At the end of a run, no event tells the time.
  const to = next?.at ?? afterCalm(history, holder, at, waitMsMax);
  const passings = readings.flatMap(({ recorder, arrivals }) => {
    const first = arrivals.find((arrival) => arrival.number >= number);
    const hasPassed = first !== undefined && first.number > number && first.at < to + gapLeadMs;
    return hasPassed ? [{ recorder, at: first.at }] : [];
  });
  const passedAt = passings.length > 0 ? Math.min(...passings.map((passing) => passing.at)) : at;
  return {
    from: passedAt - gapLeadMs,
    to,
    suspects: passings.map(({ recorder }) => recorder),
    isBeforeFirstItem: events[0] === next,
  };
}

/** Why the log may lack an item that a recorder had. */
function excuseOf(history: History, reading: Reading, skip: Skip): string | undefined {
  const { recorder } = reading;
  const { from, to, suspects } = skip;
  if (recorder.crashedAt < to) return "its recorder had crashed";
  const longPauses = recorder.pauses.filter((pause) => pause.to - pause.from >= longPauseMs);
  if (overlaps(longPauses, from - writeMsMax, to)) return "its recorder was paused";
  if (!counts(history, reading, skip)) return "its recorder did not count";
  const isUnlisted = ({ unlisted }: RecorderLife): boolean =>
    unlisted.get(recorder)?.some((at) => at >= from && at <= to) ?? false;
  if (suspects.some(isUnlisted)) return "its recorder was not in the catalog";
  // An outage that began before the wait is no excuse, because nobody can have been asked during it.
  // A silence is the exception. It spares a process that starts during it, which can then ask while the others cannot write.
  const wasSpared = ({ processStartedAt: at }: RecorderLife): boolean =>
    history.silences.some(
      (silence) => silence.from <= at && at <= silence.to && from <= silence.to,
    );
  const wasHeldUp =
    // A recorder that has got only a gap at the end of a run has read no item that would make it a suspect.
    (suspects.length > 0 ? suspects : history.recorders).some(wasSpared) ||
    history.outages.some((outage) => outage.from >= from && outage.from <= to) ||
    overlaps(recorder.pauses, from, to);
  return wasHeldUp && to - from - gapLeadMs >= waitMsMin ? "the wait was over" : undefined;
}

/** Whether the others certainly have to ask a recorder: it has written the run, or has no `peers` and the run has no item yet. */
function counts(history: History, { recorder, arrivals }: Reading, skip: Skip): boolean {
  const isKnown = (since: number): boolean =>
    afterCalm(history, recorder, since, writeMsMax) <= skip.from;
  if (skip.isBeforeFirstItem) return !recorder.hasPeers && isKnown(recorder.startedAt);
  return arrivals[0] !== undefined && isKnown(arrivals[0].at);
}
