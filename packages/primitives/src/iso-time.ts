/**
 * Formats a time in milliseconds since 1970 in UTC, as in `2030-01-31T03:00:00.000Z`. It reads neither the clock nor
 * the time zone, so deterministic code may call it. Throws a `RangeError` beyond 8.64e15 ms in either direction.
 */
export function formatIsoTime(ms: number): string {
  return new Date(ms).toISOString();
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
