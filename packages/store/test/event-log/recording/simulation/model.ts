import type { History, RecordedItem } from "./history.ts";
import { checkArrivalOrder } from "./order-model.ts";
import { checkSkips } from "./skip-model.ts";

/** Counts how often a check had something to judge. */
type Count = (what: string, times?: number) => void;

/** Describes each broken promise of a recording. */
export function* checkRecording(history: History, count: Count): Iterable<string> {
  if (history.log === undefined) return; // the run has ended early
  const { events, missingItems } = history.log;
  const byRun = Map.groupBy(events, ({ run }) => run);
  count("recordedItems", events.length);

  const disorders = [...byRun.values()].flatMap((ofRun) => [...checkRunOrder(ofRun)]);
  // The other checks rely on the order of each run.
  if (disorders.length > 0) return yield* disorders;

  let [counted, missingEnds] = [0, 0];
  for (const run of history.runs.values()) {
    const ofRun = byRun.get(run.name) ?? [];
    yield* checkCounts(ofRun);
    yield* checkSkips(history, run, ofRun, count);
    for (const { missingBefore } of ofRun) counted += missingBefore;
    missingEnds += run.sent - 1 - (ofRun.at(-1)?.number ?? run.sent - 1);
  }
  count("missingItems", counted);
  // The total has the missing end of a run only if a recorder knows of it.
  if (!(missingItems >= counted && missingItems <= counted + missingEnds))
    yield `the total is ${missingItems}, but the events count ${counted} items, and the ends of the runs lack ${missingEnds}`;

  yield* checkArrivalOrder(history, byRun, count);
}

/** No item is recorded twice, or out of its run's order. */
function* checkRunOrder(ofRun: readonly RecordedItem[]): Iterable<string> {
  const offsets = new Map<number, number>();
  let latest = -1;
  for (const { run, number, offset } of ofRun) {
    if (offsets.has(number))
      yield `item ${number} of ${run} is recorded twice, at ${offsets.get(number)} and ${offset}`;
    else if (number < latest) yield `item ${number} of ${run} is recorded after item ${latest}`;
    offsets.set(number, offset);
    latest = Math.max(latest, number);
  }
}

/** Each event counts what the log lacks since the previous event of its run. What precedes the first is not counted. */
function* checkCounts(ofRun: readonly RecordedItem[]): Iterable<string> {
  for (const [at, { run, number, missingBefore }] of ofRun.entries()) {
    const lacking = number - 1 - (ofRun[at - 1]?.number ?? number - 1);
    if (missingBefore !== lacking)
      yield `item ${number} of ${run} counts ${missingBefore} missing items, but the log lacks ${lacking} before it`;
  }
}
