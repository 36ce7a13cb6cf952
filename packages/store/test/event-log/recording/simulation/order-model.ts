// A recorder writes items in the order in which they arrived, except that other runs overtake a run that waits.
import type { Arrival, History, RecordedItem, RecorderLife } from "./history.ts";
import { afterCalm, writeMsMax } from "./timing.ts";

/** The events of each run, in order. */
type EventsByRun = ReadonlyMap<string, readonly RecordedItem[]>;

/** The clocks of two machines differ by less than this, in milliseconds. */
const skewMsMax = 100;

/**
 * The log does not say who has appended an event. So an event is out of order if each recorder that may have appended it
 * had read another item before, which did not wait and yet comes later in the log.
 */
export function* checkArrivalOrder(
  history: History,
  byRun: EventsByRun,
  count: (what: string, times: number) => void,
): Iterable<string> {
  const explained = new Set<RecordedItem>();
  const overtaken = new Map<RecordedItem, RecordedItem>();
  for (const recorder of history.recorders) {
    const waits = new Waits(history, recorder);
    /** The last in the log of the items so far that did not wait. */
    let latest: RecordedItem | undefined;
    for (const arrival of recorder.arrivals) {
      const next = byRun.get(arrival.run)?.find(({ number }) => number >= arrival.number);
      const mayWait = waits.add(arrival, next);
      if (next?.number !== arrival.number) continue;
      const isInOrder = latest === undefined || latest.offset < next.offset;
      if (arrival.at <= next.at + skewMsMax) {
        if (latest === undefined || isInOrder) explained.add(next);
        else overtaken.set(next, latest);
      }
      if (isInOrder && !mayWait) latest = next;
      count("arrivalsThatMayWait", Number(mayWait));
    }
  }
  for (const event of [...byRun.values()].flat()) {
    if (explained.has(event)) continue;
    const other = overtaken.get(event);
    return yield other === undefined
      ? `${describe(event)} was appended before any recorder had it`
      : `${describe(event)} has overtaken ${describe(other)}, which arrived first`;
  }
}

function describe({ number, run, offset, at }: RecordedItem): string {
  return `item ${number} of ${run} (offset ${offset}, appended at ${Math.round(at)})`;
}

/** Follows the arrivals of one recorder, and tells which of them may have had to wait for other recorders. */
class Waits {
  readonly #history: History;
  readonly #recorder: RecorderLife;
  readonly #runs = new Map<string, { next: number; waitsUntil: number }>();

  constructor(history: History, recorder: RecorderLife) {
    this.#history = history;
    this.#recorder = recorder;
  }

  /**
   * Returns whether an arrival may wait. A run waits from a gap of this recorder until soon after the log has passed that gap.
   *
   * @param passing - The first event of the run from this item on.
   */
  add({ run, number, at }: Arrival, passing: RecordedItem | undefined): boolean {
    const state = this.#runs.get(run) ?? { next: 0, waitsUntil: Number.NEGATIVE_INFINITY };
    this.#runs.set(run, state);
    const isRefused = this.#history.runs.get(run)?.refused.has(number);
    const isAlone = this.#history.recorders.length === 1;
    if ((number !== state.next || isRefused) && !isAlone) {
      const passedAt = Math.max(at, passing?.at ?? Number.POSITIVE_INFINITY);
      state.waitsUntil = afterCalm(this.#history, this.#recorder, passedAt, writeMsMax);
    }
    state.next = number + 1;
    return at <= state.waitsUntil;
  }
}
