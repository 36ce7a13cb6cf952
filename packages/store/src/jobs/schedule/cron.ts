import { Cron } from "croner";

/** No time zone changes its offset twice within a day, or by more than a day. */
const dayMs = 86_400_000;
/** The bound on the search for a time. It takes about three steps for each change of the clocks that is in its way. */
const searchStepsMax = 40;

/**
 * The times of a cron expression in a time zone, in milliseconds since 1970.
 *
 * An expression has five fields (minute, hour, day of month, month, day of week), or six with seconds before them, or
 * is a nickname such as `@daily`.
 *
 * Daylight saving time follows Vixie cron. If the expression names its times of day, a time that the clocks skip in
 * spring moves to the end of the gap, and a time that occurs twice in autumn counts only the first time. An expression
 * with a wildcard or a step in its second, minute or hour keeps its rhythm in real time.
 */
export class CronTimes {
  /** It matches only the readings of the local clocks. Time zones are applied here, at a bounded cost. */
  readonly #cron: Cron;
  readonly #zone: Intl.DateTimeFormat;
  readonly #namesTimesOfDay: boolean;

  /**
   * @param timeZone - an IANA name, such as `Europe/Berlin` or `UTC`.
   * @throws `RangeError` if the expression or the time zone is not valid.
   */
  constructor(expression: string, timeZone: string) {
    this.#zone = zoneOf(timeZone);
    const fields = expression.trim().split(/\s+/);
    this.#namesTimesOfDay =
      !/@hourly/i.test(expression) && !/[*?/]/.test(fields.slice(0, -3).join());
    try {
      // Croner would take any text with a colon for a single date.
      if (expression.includes(":")) throw new Error("it contains a colon");
      // Two of its extensions, a field for years and "+" before the weekday, make the search for a time costly.
      if (expression.includes("+")) throw new Error("it contains a plus sign");
      this.#cron = new Cron(expression, { utcOffset: 0, mode: "5-or-6-parts", paused: true });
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
    let fromMs = afterMs;
    let offsetMs = this.#offsetAt(fromMs);
    for (let step = 0; step < searchStepsMax; step++) {
      const reading = this.#cron.nextRun(new Date(fromMs + offsetMs));
      if (reading === null) break;
      // This is the time, unless the clocks change before it.
      const atMs = reading.getTime() - offsetMs;
      const change = this.#changeIn(fromMs, Math.min(atMs, fromMs + dayMs), offsetMs);
      if (change !== undefined) {
        const isSkipped = atMs < change.atMs + change.byMs;
        if (isSkipped && this.#namesTimesOfDay) return change.atMs;
        fromMs = change.atMs - 1;
        offsetMs += change.byMs;
      } else if (atMs > fromMs + dayMs) {
        // Nothing matches in between, so only a change on the last day can still matter.
        fromMs = Math.max(fromMs + dayMs, atMs - dayMs - 1);
        offsetMs = this.#offsetAt(fromMs);
      } else {
        const recent = this.#namesTimesOfDay ? this.#changeIn(atMs - dayMs, atMs) : undefined;
        const repeatsUntilMs = recent === undefined ? atMs : recent.atMs - recent.byMs;
        if (atMs >= repeatsUntilMs) return atMs;
        fromMs = repeatsUntilMs - 1;
      }
    }
    return Number.POSITIVE_INFINITY;
  }

  /** The last time after `afterMs` and up to `untilMs`, or `undefined` if there is none. */
  last(afterMs: number, untilMs: number): number | undefined {
    let found = this.next(afterMs);
    if (found > untilMs) return undefined;
    if (this.next(found) > untilMs) return found;
    // A binary search, because years of times may lie in between. No time lies after `high` and up to `untilMs`.
    for (let high = untilMs; found < high; ) {
      const middle = Math.floor((found + high) / 2);
      const later = this.next(middle);
      if (later <= untilMs) found = later;
      else high = middle;
    }
    return found;
  }

  /** When and by how much the clocks change in a period of at most a day, which begins with `offsetMs`. */
  #changeIn(
    afterMs: number,
    untilMs: number,
    offsetMs = this.#offsetAt(afterMs),
  ): { atMs: number; byMs: number } | undefined {
    const byMs = this.#offsetAt(untilMs) - offsetMs;
    if (byMs === 0) return undefined;
    let [low, high] = [Math.floor(afterMs), Math.floor(untilMs)];
    while (high - low > 1) {
      const middle = low + Math.floor((high - low) / 2);
      if (this.#offsetAt(middle) === offsetMs) low = middle;
      else high = middle;
    }
    return { atMs: high, byMs };
  }

  /** How far the local clocks are ahead of UTC, in milliseconds. */
  #offsetAt(atMs: number): number {
    const match = /GMT([+-])(\d\d):(\d\d)/.exec(this.#zone.format(atMs));
    if (match === null) return 0; // a plain "GMT"
    const [, sign, hours, minutes] = match;
    return (sign === "-" ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
  }
}

/** A formatter is costly to create. Its key is the name of its zone in lower case, so there are only a few hundred. */
const zones = new Map<string, Intl.DateTimeFormat>();

function zoneOf(timeZone: string): Intl.DateTimeFormat {
  try {
    if (!/^[a-z]/i.test(timeZone)) throw new Error("it is not a name");
    const key = timeZone.toLowerCase();
    const zone =
      zones.get(key) ?? new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
    zones.set(key, zone);
    return zone;
  } catch (cause) {
    const message = `the time zone "${timeZone}" is not valid: use an IANA name, such as "Europe/Berlin" or "UTC"`;
    throw new RangeError(message, { cause });
  }
}
