import { rateHistoryMs, rateSpanMs } from "../config.ts";

/** A value as it was some time ago. */
export interface PastValue<Value> {
  readonly value: Value;
  readonly elapsedMs: number;
}

/** An earlier value of a section. Each has its own age, because the inspector reads each section at its own pace. */
export interface Earlier<Value> extends PastValue<Value> {
  /** All values that the reader has kept, oldest first. A reader that has looked only twice has none. */
  readonly history?: readonly PastValue<Value>[] | undefined;
  /** Set by a reader that follows all nodes at once, so that the values of several nodes can be lined up. */
  readonly reporting?: Reporting | undefined;
}

/** The latest report of a node, from which the ages of its values count. */
interface Reporting {
  /** The time of that report on the reader's clock, in milliseconds. */
  readonly atMs: number;
  /** The time since the report before it, or 0 if that is unknown. */
  readonly everyMs: number;
}

/** A counter with its recent past. Rates must not be added, but counters can be: see `totalRate`. */
export interface Counter {
  /** Its values since it last began anew, oldest first, ending with the present one. */
  readonly counts: readonly PastValue<number>[];
  /** False if the reader has looked only twice and will not look again. */
  readonly isWatched: boolean;
  /** True if something is known to block the flow, so that a short quiet look already means zero. */
  readonly isHeldUp: boolean;
  readonly reporting?: Reporting | undefined;
}

/** The part of a counter's past over which its rate is measured. */
interface Span {
  readonly start: PastValue<number>;
  readonly end: PastValue<number>;
  /** The time between the two, and the time for which the next increase has been overdue. */
  readonly lengthMs: number;
}

/** How a counter has grown from `start` to its `last` increase. */
interface Rhythm {
  readonly kind: keyof typeof pausesUntilStopped;
  readonly start: PastValue<number>;
  readonly last: PastValue<number>;
  /** The longest time between two increases. */
  readonly pauseMs: number;
  /** The quiet time after which the flow counts as stopped. */
  readonly stoppedAfterMs: number;
}

/** A rate spans this many increases of its counter: 15 seconds of a fast flow, or a minute of one item in ten seconds. */
const increasesPerRate = 6;
/** A flow has stopped when it has been quiet for this many times its longest recent pause, and for five seconds. */
const pausesUntilStopped = { lone: 2, repeated: 3, even: 1.5 } as const;
const stoppedAfterMinMs = 2 * rateSpanMs;
/** A flow is even if it has grown in this many samples in a row. */
const increasesOfEvenFlow = 4;
/** A flow is far larger than the next if its span has this many times as much. Batches of one flow stay below that. */
const farLargerTimes = 10;
/** A shorter look cannot tell a slow flow from none. A flow that pauses for longer rounds to 0.0 a second. */
const longLookMs = 20_000;

/**
 * A counter with the values that a reader has kept of it.
 *
 * @param countOf - Finds the counter in an earlier value.
 */
export function counterOf<Value>(
  count: number,
  earlier: Earlier<Value> | undefined,
  countOf: (value: Value) => number | undefined,
  isHeldUp = false,
): Counter {
  const counts = countsSinceReset(count, earlier, countOf);
  const isWatched = earlier?.history !== undefined;
  return { counts, isWatched, isHeldUp, reporting: earlier?.reporting };
}

/**
 * The rate of a counter per second, over a time that suits its flow. It is measured from one increase to another, so it
 * does not depend on whether a rare item or a batch has just arrived. It is `undefined` until the reader has seen enough.
 * A reader without a history has looked only twice and will not look again, so it gets the rate between its looks.
 */
export function flowRate(counter: Counter): number | undefined {
  const span = spanOf(counter);
  if (span === undefined) return undefined;
  return span === "idle" ? 0 : ((span.end.value - span.start.value) * 1_000) / span.lengthMs;
}

/** The span that suits a counter's flow. It is `undefined` until the reader has seen enough. */
export function spanOf({ counts: all, isWatched, isHeldUp }: Counter): Span | "idle" | undefined {
  const counts = countsSinceStop(all);
  const [oldest] = counts;
  const count = counts.at(-1)?.value ?? 0;
  if (oldest === undefined || oldest.elapsedMs <= 0) return undefined;
  const rhythm = rhythmOf(counts);
  const isShortLook = isWatched && oldest.elapsedMs < longLookMs;
  if (rhythm === undefined) return isShortLook && count > 0 && !isHeldUp ? undefined : "idle";
  const { start, last, pauseMs, stoppedAfterMs, kind } = rhythm;
  if (kind === "lone" && isShortLook && (count - oldest.value <= 1 || hasPause(counts)))
    return undefined;
  if (last.elapsedMs >= stoppedAfterMs) return "idle";
  const overdueMs = Math.max(0, last.elapsedMs - Math.max(rateSpanMs, pauseMs));
  const lengthMs = start.elapsedMs - last.elapsedMs + overdueMs;
  return lengthMs > 0 ? { start, end: last, lengthMs } : undefined;
}

/** The rhythm of a counter's latest increases, or `undefined` if it has not grown. */
function rhythmOf(counts: readonly PastValue<number>[]): Rhythm | undefined {
  const increases = counts
    .filter(({ value }, at) => value > (counts[at - 1]?.value ?? value))
    .slice(-increasesPerRate - 1);
  const [oldest, first, last] = [counts[0], increases[0], increases.at(-1)];
  if (oldest === undefined || first === undefined || last === undefined) return undefined;
  // A lone increase has no rhythm. All that is known is the pause before it.
  const isLone = first.elapsedMs - last.elapsedMs < rateSpanMs;
  const marks = isLone ? [oldest, last] : increases;
  const [start = first] = marks;
  const pauseMs = Math.max(
    ...marks.map(({ elapsedMs }, at) => (marks[at - 1] ?? start).elapsedMs - elapsedMs),
  );
  const isEven =
    increases.length >= increasesOfEvenFlow &&
    !hasPause(counts.slice(counts.indexOf(first), counts.indexOf(last) + 1));
  const kind = isLone ? "lone" : isEven ? "even" : "repeated";
  const stoppedAfterMs = Math.max(stoppedAfterMinMs, pausesUntilStopped[kind] * pauseMs);
  return { start, last, pauseMs, stoppedAfterMs, kind };
}

/**
 * Leaves out a flow that had stopped before the present one began, whose rate would otherwise return with the next item.
 * A batch stops too, but its successor belongs to the same flow. So the former flow must have been even, or far larger.
 */
function countsSinceStop(counts: readonly PastValue<number>[]): readonly PastValue<number>[] {
  const count = counts.at(-1)?.value ?? 0;
  for (let at = counts.length - 1; at > 0; at--) {
    const [quiet, resumed] = [counts[at - 1], counts[at]];
    if (quiet === undefined || resumed === undefined || resumed.value <= quiet.value) continue;
    const former = rhythmOf(counts.slice(0, at));
    if (former === undefined) break;
    const { start, last, stoppedAfterMs, kind } = former;
    const isFarLarger = last.value - start.value > farLargerTimes * (count - last.value);
    // The pause ended between two samples. Flows of a like size get the benefit of that doubt.
    const pauseMs = last.elapsedMs - (isFarLarger ? resumed : quiet).elapsedMs;
    // Of a flow at the edge of the history, too little is left to see that it was even. A long pause then decides.
    const isLongAgo =
      start.elapsedMs >= rateHistoryMs - 2 * rateSpanMs && pauseMs >= rateHistoryMs / 2;
    if ((kind === "even" || isFarLarger || isLongAgo) && pauseMs >= stoppedAfterMs)
      return counts.slice(counts.indexOf(last));
  }
  return counts;
}

/** True if the counter has stood still from one sample to the next. The present value may be too close to tell. */
function hasPause(counts: readonly PastValue<number>[]): boolean {
  return counts.some(({ value, elapsedMs }, at) => {
    const before = counts[at - 1];
    return before?.value === value && before.elapsedMs - elapsedMs >= rateSpanMs;
  });
}

/** The values of the last minute, oldest first, beginning with the one that held when that minute began. */
export function recentValues<Value>(earlier: Earlier<Value> | undefined): PastValue<Value>[] {
  const all = earlier === undefined ? [] : (earlier.history ?? [earlier]);
  const start = all.findLastIndex(({ elapsedMs }) => elapsedMs >= rateHistoryMs);
  return all.slice(Math.max(0, start));
}

/** The recent values of a counter since it last began anew, ending with the present one. */
function countsSinceReset<Value>(
  count: number,
  earlier: Earlier<Value> | undefined,
  countOf: (value: Value) => number | undefined,
): PastValue<number>[] {
  let later = { value: count, elapsedMs: 0 };
  const counts = [later];
  for (const past of recentValues(earlier).reverse()) {
    const value = countOf(past.value);
    // A sample that seems newer than its successor was taken before the clock was set back.
    if (value === undefined || value > later.value || past.elapsedMs < later.elapsedMs) break;
    later = { value, elapsedMs: past.elapsedMs };
    counts.push(later);
  }
  return counts.reverse();
}
