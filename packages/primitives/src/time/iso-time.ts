/**
 * Formats a time in milliseconds since 1970 in UTC, as in `2030-01-31T03:00:00.000Z`. It reads neither the clock nor
 * the time zone, so deterministic code may call it. Throws a `RangeError` beyond 8.64e15 ms in either direction.
 */
export function formatIsoTime(ms: number): string {
  return new Date(ms).toISOString();
}

const isoTime = /^(\d{4}-\d\d-\d\d)T([01]\d|2[0-3]):\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/i;

/**
 * Parses a time as RFC 3339 writes it, such as `2030-01-31T12:00:00Z`, and returns `undefined` for anything else. It
 * demands a time zone, because the result would otherwise depend on the machine.
 */
export function parseIsoTime(given: unknown): Date | undefined {
  const [text, day] = (typeof given === "string" && isoTime.exec(given)) || [];
  if (text === undefined || day === undefined) return undefined;
  const date = new Date(text.toUpperCase());
  if (Number.isNaN(date.getTime())) return undefined;
  // JavaScript would take the 30th of February for a day in March.
  return new Date(day).toISOString().startsWith(day) ? date : undefined;
}

/** Creates the date of a time in milliseconds since 1970. It reads no clock, so pure code may call it. */
export function createDate(timeMs: number): Date {
  return new Date(timeMs);
}

/** A `Date` holds at most this many milliseconds before or after 1970. */
const dateMsMax = 8.64e15;

/**
 * Like {@link createDate}, for a time that may be out of range, such as one that a peer has sent. It returns the
 * nearest valid date, because an invalid date fails every comparison, and throws when it is printed.
 */
export function clampedDate(timeMs: number): Date {
  return new Date(Math.min(Math.max(timeMs, -dateMsMax), dateMsMax));
}
