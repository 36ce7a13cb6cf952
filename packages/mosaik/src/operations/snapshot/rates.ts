import { rateHistoryMs, rateSpanMs } from "../config.ts";
import type { NodeReport, ReportField } from "../report.ts";
import type { Earlier } from "./flow-rate.ts";

/** A report, with the values that its sections had some time ago. Rates are computed from them. */
export interface ComparedReport extends NodeReport {
  readonly earlier?:
    | { readonly [Field in ReportField]?: Earlier<NonNullable<NodeReport[Field]>> | undefined }
    | undefined;
}

/** The earlier samples that a reader keeps of something that it reads again and again. */
export interface RateWindow<Sample> {
  /** The sample to compare with. Except at the beginning, it is at least {@link rateSpanMs} old. */
  readonly before: Sample;
  /** The sample that takes its place once it is old enough. */
  readonly next: Sample;
  /** The samples that came before these two, oldest first, if the reader keeps them. */
  readonly older?: readonly Sample[];
}

/**
 * Moves a window on to the latest sample. `ageOf` tells how many milliseconds before that one another was taken. With
 * `keep`, which reduces a sample to what rates need, the window also holds the samples of {@link rateHistoryMs}.
 */
export function advanceWindow<Sample>(
  window: RateWindow<Sample> | undefined,
  latest: Sample,
  ageOf: (sample: Sample) => number,
  keep?: (sample: Sample) => Sample,
): RateWindow<Sample> {
  if (window === undefined) return { before: latest, next: latest };
  const { before, next, older = [] } = window;
  const ageMs = ageOf(next);
  if (Math.abs(ageMs) < rateSpanMs) return window;
  // A negative age means that the clock was set back.
  if (keep === undefined || ageMs < 0 || before === next) return { before: next, next: latest };
  const all = [...older, keep(before)];
  const start = [...all, next].findLastIndex((sample) => ageOf(sample) >= rateHistoryMs);
  return { before: next, next: latest, older: all.slice(Math.max(0, start)) };
}

/** The samples of a window, oldest first. */
export function samplesIn<Sample>({ older = [], before, next }: RateWindow<Sample>): Sample[] {
  return before === next ? [before] : [...older, before, next];
}

/** The part of a report that has the counters of flows. The rest is too large to keep for long. */
export function flowsOfReport({ peer, readAt, streams, groups }: NodeReport): NodeReport {
  return {
    peer,
    ...(readAt && { readAt }),
    ...(streams && { streams }),
    ...(groups && { groups }),
  };
}

/** Adds the values of an earlier report of the same node to a report, and those of all reports that were `kept`. */
export function withEarlier(
  report: NodeReport,
  before: NodeReport | undefined,
  kept?: readonly NodeReport[],
): ComparedReport {
  if (report.readAt === undefined || before?.readAt === undefined) return report;
  const { peer, readAt, ...sections } = before;
  const pastOf = (past: NodeReport, field: ReportField) => {
    const value = past[field];
    return value && { value, elapsedMs: Number(report.readAt) - Number(past.readAt) };
  };
  const fields = Object.keys(sections) as ReportField[]; // The other keys were taken out above.
  const earlier = fields.map((field) => {
    const then = pastOf(before, field);
    const history = kept?.flatMap((past) => pastOf(past, field) ?? []);
    return [field, then && history ? { ...then, history } : then];
  });
  return { ...report, earlier: Object.fromEntries(earlier) };
}

/** Compares each report with the report of the same node in an earlier list. */
export function compareReports(
  reports: readonly NodeReport[],
  before: readonly NodeReport[] = [],
): ComparedReport[] {
  const byPeer = new Map(before.map((report) => [report.peer, report]));
  return reports.map((report) => withEarlier(report, byPeer.get(report.peer)));
}

/** The rate of a counter between two reports. It is `undefined` without an earlier report, or if the counter was reset. */
export function perSecond(
  now: number,
  before: number | undefined,
  elapsedMs: number | undefined,
): number | undefined {
  if (before === undefined || now < before) return undefined;
  if (elapsedMs === undefined || elapsedMs <= 0) return undefined;
  return ((now - before) * 1_000) / elapsedMs;
}

/** The sum of the known figures, or `undefined` if there are none. Rates with different spans need `totalRate` instead. */
export function sumOf(rates: readonly (number | undefined)[]): number | undefined {
  const known = rates.filter((rate) => rate !== undefined);
  return known.length === 0 ? undefined : known.reduce((sum, rate) => sum + rate, 0);
}
