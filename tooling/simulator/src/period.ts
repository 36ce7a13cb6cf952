/** A stretch of virtual time, in milliseconds. While it lasts, `to` is `Infinity`. */
export interface Period {
  readonly from: number;
  to: number;
}

/** Whether any of some periods touches the time between two moments. */
export function overlaps(periods: readonly Period[], from: number, to: number): boolean {
  return periods.some((period) => period.from <= to && period.to >= from);
}
