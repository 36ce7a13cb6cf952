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
