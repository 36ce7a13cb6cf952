import { Cron, CronPattern } from "croner";

const dayMs = 86_400_000;

/**
 * The times of a cron expression in a time zone, in milliseconds since 1970.
 *
 * An expression has five fields (minute, hour, day of month, month, day of week), or six with seconds before them, or
 * is a nickname such as `@daily`.
 *
 * Daylight saving time: an expression that names hours means local times of day. A time that the clocks skip in spring
 * moves to the end of the gap, and a time that occurs twice in autumn counts only the first time. An expression that
 * matches every hour keeps its rhythm through both changes.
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
  readonly #zone: Intl.DateTimeFormat;
  readonly #isHourly: boolean;
  /** It yields instants if the expression matches every hour, and otherwise local times, written as if they were UTC. */
  readonly #cron: Cron;

  /**
   * @param timeZone - an IANA name, such as `Europe/Berlin` or `UTC`.
   * @throws `RangeError` if the expression or the time zone is not valid.
   */
  constructor(expression: string, timeZone: string) {
    try {
      this.#zone = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
    } catch (cause) {
      const message = `the time zone "${timeZone}" is not valid: use an IANA name, such as "Europe/Berlin" or "UTC"`;
      throw new RangeError(message, { cause });
    }
    try {
      // Croner would take any text with a colon for a single date.
      if (expression.includes(":")) throw new Error("it contains a colon");
      this.#isHourly = new CronPattern(expression).hour.every(Boolean);
      this.#cron = new Cron(expression, {
        timezone: this.#isHourly ? timeZone : "UTC",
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
    if (this.#isHourly) return this.#match(afterMs);
    // Croner applies the rule for local times of day only if a single hour is named, so it is applied here.
    for (let localMs = afterMs + this.#offsetAt(afterMs); ; ) {
      localMs = this.#match(localMs);
      if (localMs === Number.POSITIVE_INFINITY) return localMs;
      const atMs = this.#firstInstantOf(localMs);
      // While an hour is repeated, the first occurrences of its times are already over.
      if (atMs > afterMs) return atMs;
    }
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

  #match(afterMs: number): number {
    return this.#cron.nextRun(new Date(afterMs))?.getTime() ?? Number.POSITIVE_INFINITY;
  }

  /** The first instant at which the clocks of the zone show a local time or a later one. */
  #firstInstantOf(localMs: number): number {
    const before = this.#offsetAt(localMs - dayMs);
    const after = this.#offsetAt(localMs + dayMs);
    for (const offset of [before, after]) {
      if (this.#offsetAt(localMs - offset) === offset) return localMs - offset;
    }
    // The clocks skip this time. They jump at some instant between its two possible readings.
    let low = localMs - after;
    let high = localMs - before;
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (this.#offsetAt(middle) === before) low = middle;
      else high = middle;
    }
    return high;
  }

  /** How far the clocks of the zone are ahead of UTC at an instant, in milliseconds. */
  #offsetAt(ms: number): number {
    // The text ends in `GMT+02:00`, or in a bare `GMT`.
    const [, sign, hours = 0, minutes = 0] =
      /GMT([+-])(\d+):(\d+)/.exec(this.#zone.format(ms)) ?? [];
    return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  }
}
