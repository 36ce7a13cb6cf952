/** A stretch of virtual time, in milliseconds. While it lasts, `to` is `Infinity`. */
export interface Period {
  readonly from: number;
  to: number;
}

/** Whether any of some periods touches the time between two moments. */
export function overlaps(periods: readonly Period[], from: number, to: number): boolean {
  return periods.some((period) => period.from <= to && period.to >= from);
}

/**
 * For how long after its end a fault still excuses delays and failed calls, in milliseconds. In this time, the nodes
 * connect again, elect a leader and send what was held back.
 */
const aftermathMsDefault = 10_000;

/**
 * Whether neither one of some faults nor the recovery from it touches the time between two moments. A model asks this
 * before it insists on a promise that holds only in a healthy cluster, so that no fault excuses the rest of its seed.
 */
export function isCalm(
  faults: readonly Period[],
  from: number,
  to: number,
  aftermathMs = aftermathMsDefault,
): boolean {
  return !overlaps(faults, from - aftermathMs, to);
}

/** The moment after which none of some faults is an excuse any more. */
export function calmAfter(faults: readonly Period[]): number {
  return Math.max(0, ...faults.map(({ to }) => to + aftermathMsDefault));
}
