import { rateHistoryMs, rateSpanMs } from "../config.ts";
import { type Counter, flowRate, type PastValue, spanOf } from "./flow-rate.ts";
import { sumOf } from "./rates.ts";

/** A node that has not reported for this many of its intervals is not waited for. It counts as doing nothing. */
const intervalsUntilSilent = 1.5;

/**
 * The rate of the sum of some counters per second, or `undefined` until the reader has seen enough.
 *
 * Their own rates do not add up to it. A caller stays with one handler for seconds, so each handler has bursts and
 * pauses, and a span of its own, even if the calls are steady.
 */
export function totalRate(counters: readonly Counter[]): number | undefined {
  return sharesOf(counters)(counters);
}

/**
 * Finds the one span that suits the sum of some counters. The function that it returns tells the rate of some of these
 * counters over that span, so the rates of all parts add up to the {@link totalRate}.
 */
export function sharesOf(
  counters: readonly Counter[],
): (part: readonly Counter[]) => number | undefined {
  const ownRates = (part: readonly Counter[]) => sumOf(part.map(flowRate));
  const nowMs = Math.max(0, ...counters.map(({ reporting }) => reporting?.atMs ?? 0));
  const grown = new Map(counters.filter(hasGrown).map((one) => [one, lineUp(one, nowMs)]));
  const [first, ...others] = grown.values();
  // A reader that has looked only twice has no choice of spans.
  if (first === undefined || !counters.some(({ isWatched }) => isWatched)) return ownRates;

  const endMs = others.length === 0 ? 0 : Math.max(...[first, ...others].map(delayOf));
  const span = spanOf(others.length === 0 ? first : addUp([first, ...others], endMs));
  return (part) => {
    if (span === undefined || part.every(({ counts }) => counts.length < 2)) return undefined;
    if (span === "idle") return 0;
    const lines = part.flatMap((one) => grown.get(one) ?? []);
    const growth =
      sumAt(lines, endMs + span.end.elapsedMs) - sumAt(lines, endMs + span.start.elapsedMs);
    return (growth * 1_000) / span.lengthMs;
  };
}

function hasGrown({ counts }: Counter): boolean {
  return counts.some(({ value }) => value !== counts[0]?.value);
}

/** A counter whose ages count from the latest report of any node. */
interface Line extends Counter {
  /** The age of the latest report of its own node. */
  readonly lagMs: number;
  /** The rate that it is assumed to have had before its first value. */
  readonly ownPerSecond: number;
}

function lineUp(counter: Counter, nowMs: number): Line {
  const lagMs = nowMs - (counter.reporting?.atMs ?? nowMs);
  const aged = counter.counts.map(({ value, elapsedMs }) => ({
    value,
    elapsedMs: elapsedMs + lagMs,
  }));
  const counts = [...aged, { value: aged.at(-1)?.value ?? 0, elapsedMs: 0 }];
  return { ...counter, counts, lagMs, ownPerSecond: flowRate(counter) ?? 0 };
}

/** The time for which a counter may have grown without the reader knowing it yet. The sum ends before that. */
function delayOf({ counts, lagMs, reporting }: Line): number {
  const silentMs = Math.max(rateSpanMs, intervalsUntilSilent * (reporting?.everyMs ?? 0));
  const grownMs = counts.find(({ value }) => value === counts.at(-1)?.value)?.elapsedMs ?? 0;
  return [grownMs, lagMs].find((ms) => ms < silentMs) ?? 0;
}

/** The sum of some counters as one counter, whose ages count from `endMs` ago. */
function addUp(lines: readonly Line[], endMs: number): Counter {
  const knownMs = Math.max(...lines.map(({ counts }) => counts[0]?.elapsedMs ?? 0)) - endMs;
  const oldestMs = Math.min(knownMs, rateHistoryMs);
  const agesMs = [];
  for (let ms = 0; ms < oldestMs; ms += rateSpanMs) agesMs.push(ms);
  const counts = [...agesMs, oldestMs]
    .reverse()
    .map((elapsedMs) => ({ value: sumAt(lines, endMs + elapsedMs), elapsedMs }));
  return { counts, isWatched: true, isHeldUp: lines.some(({ isHeldUp }) => isHeldUp) };
}

function sumAt(lines: readonly Line[], elapsedMs: number): number {
  return lines.reduce((sum, line) => sum + valueAt(line, elapsedMs), 0);
}

/** The value that a counter had some time ago. Nodes are not read at the same moments, so it is interpolated. */
function valueAt({ counts, ownPerSecond }: Line, elapsedMs: number): number {
  const at = counts.findIndex((count) => count.elapsedMs <= elapsedMs);
  const [before, after = zero] = [counts[at - 1], counts[at]];
  const earlyMs = elapsedMs - after.elapsedMs;
  // The counter is younger than the sum. Either the reader has found it late, or it has only just begun at zero.
  if (before === undefined) return Math.max(0, after.value - (ownPerSecond * earlyMs) / 1_000);
  const share = earlyMs / (before.elapsedMs - after.elapsedMs);
  return after.value - share * (after.value - before.value);
}

const zero: PastValue<number> = { value: 0, elapsedMs: 0 };
