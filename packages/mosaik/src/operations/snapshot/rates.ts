import { rateSpanMs } from "../config.ts";
import type { NodeReport, ReportField } from "../report.ts";

/** A report, with the values that its sections had some time ago. Rates are computed from them. */
export interface ComparedReport extends NodeReport {
  readonly earlier?:
    | { readonly [Field in ReportField]?: Earlier<NonNullable<NodeReport[Field]>> | undefined }
    | undefined;
}

/** An earlier value of a section. Each has its own age, because the inspector reads each section at its own pace. */
interface Earlier<Value> {
  readonly value: Value;
  readonly elapsedMs: number;
}

/** The earlier samples that a reader keeps of something that it reads again and again. */
export interface RateWindow<Sample> {
  /** The sample to compare with. Except at the beginning, it is at least {@link rateSpanMs} old. */
  readonly before: Sample;
  /** The sample that takes its place once it is old enough. */
  readonly next: Sample;
}

/** Moves a window on to the latest sample. `ageOf` tells how many milliseconds before that one another was taken. */
export function advanceWindow<Sample>(
  window: RateWindow<Sample> | undefined,
  latest: Sample,
  ageOf: (sample: Sample) => number,
): RateWindow<Sample> {
  if (window === undefined) return { before: latest, next: latest };
  // A negative age means that the clock was set back.
  return Math.abs(ageOf(window.next)) >= rateSpanMs
    ? { before: window.next, next: latest }
    : window;
}

/** Adds the values of an earlier report of the same node to a report. */
export function withEarlier(report: NodeReport, before: NodeReport | undefined): ComparedReport {
  if (report.readAt === undefined || before?.readAt === undefined) return report;
  const { peer, readAt, ...sections } = before;
  const elapsedMs = report.readAt.getTime() - readAt.getTime();
  const earlier = Object.entries(sections).map(([field, value]) => [
    field,
    value && { value, elapsedMs },
  ]);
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

/** The sum of the known rates, or `undefined` if there are none. */
export function sumOf(rates: readonly (number | undefined)[]): number | undefined {
  const known = rates.filter((rate) => rate !== undefined);
  return known.length === 0 ? undefined : known.reduce((sum, rate) => sum + rate, 0);
}
