/**
 * {@link CronTimes} computes when a cron expression is due in a time zone. Cron jobs and the schedules of queues
 * use it.
 *
 * @module
 */

import { Cron } from "croner";

/**
 * The times of a cron expression in a time zone, in milliseconds since 1970.
 *
 * An expression has five fields (minute, hour, day of month, month, day of week), or six with seconds before them, or
 * is a nickname such as `@daily`.
 *
 * Daylight saving time follows Vixie cron. If the expression names its times of day, a time that the clocks skip in
 * spring moves to the end of the gap, and a time that occurs twice in autumn counts only the first time. There is one
 * exception: if the gap ends at midnight, as in Greenland, a skipped time is left out. An expression with a wildcard or
 * a step in its second, minute or hour keeps its rhythm in real time.
 *
 * @example
 * ```ts
 * import { CronTimes } from "@mosaik/primitives/cron";
 *
 * const next = new CronTimes("0 3 * * *", "Europe/Berlin").next(Date.UTC(2026, 6, 1));
 * console.log(new Date(next).toISOString()); // 2026-07-01T01:00:00.000Z
 * ```
 */
export class CronTimes {
  readonly #cron: Cron;

  /**
   * @param timeZone - an IANA name, such as `Europe/Berlin` or `UTC`.
   * @throws `RangeError` if the expression or the time zone is not valid.
   */
  constructor(expression: string, timeZone: string) {
    try {
      // Croner would take an empty name for the zone of this machine.
      new Intl.DateTimeFormat("en-US", { timeZone });
    } catch (cause) {
      const message = `the time zone "${timeZone}" is not valid: use an IANA name, such as "Europe/Berlin" or "UTC"`;
      throw new RangeError(message, { cause });
    }
    try {
      // Croner would take any text with a colon for a single date.
      if (expression.includes(":")) throw new Error("it contains a colon");
      // By default it would treat a list of hours, as in `0 2,14 * * *`, as a rhythm instead of times of day.
      this.#cron = new Cron(expression, {
        timezone: timeZone,
        fixedTimeRule: "no-wildcard",
        paused: true,
      });
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new RangeError(
        `the cron expression "${expression}" is not valid: write minute, hour, day, month and weekday, such as "0 3 * * *" (${reason})`,
        { cause },
      );
    }
  }

  /** The first time after `afterMs`, or `Infinity` if there is none, as for 31 February. */
  next(afterMs: number): number {
    return this.#cron.nextRun(new Date(afterMs))?.getTime() ?? Number.POSITIVE_INFINITY;
  }

  /** The last time after `afterMs` and up to `untilMs`, or `undefined` if there is none. */
  last(afterMs: number, untilMs: number): number | undefined {
    let found = this.next(afterMs);
    if (found > untilMs) return undefined;
    // A binary search, because years of times may lie in between. No time lies after `high` and up to `untilMs`.
    for (let high = untilMs; found < high; ) {
      const middle = Math.floor((found + high) / 2);
      const later = this.next(middle);
      if (later <= untilMs) found = later;
      else high = middle;
    }
    return found;
  }
}
