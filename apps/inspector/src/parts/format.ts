const compact = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });
const whole = new Intl.NumberFormat("en");

/** Formats a count with thousands separators. */
export function formatCount(count: number): string {
  return whole.format(count);
}

/** Formats a rate as `12.3/s`, or a dash if it is unknown. */
export function formatRate(perSecond: number | undefined): string {
  if (perSecond === undefined) return "–";
  return `${perSecond < 10 ? perSecond.toFixed(1) : compact.format(perSecond)}/s`;
}

/** Formats a number of bytes in a suitable unit. */
export function formatBytes(bytes: number): string {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let value = bytes;
  let unit = 0;
  while (value >= 1_000 && unit < units.length - 1) {
    value /= 1_000;
    unit += 1;
  }
  return `${value < 10 && unit > 0 ? value.toFixed(1) : Math.round(value)} ${units[unit]}`;
}

/** Formats a round-trip time. */
export function formatRtt(ms: number | undefined): string {
  if (ms === undefined) return "–";
  if (ms >= 1_000) return `${(ms / 1_000).toFixed(1)} s`;
  return ms < 10 ? `${ms.toFixed(1)} ms` : `${Math.round(ms)} ms`;
}

/** Formats a time of day with milliseconds. */
export function formatClock(at: number): string {
  const date = new Date(at);
  const pad = (value: number, length = 2): string => String(value).padStart(length, "0");
  const time = [date.getHours(), date.getMinutes(), date.getSeconds()].map((each) => pad(each));
  return `${time.join(":")}.${pad(date.getMilliseconds(), 3)}`;
}

/** Formats a time as ISO 8601. */
export function formatMoment(at: number): string {
  return new Date(at).toISOString();
}

/** Formats a time that may be far from now, in the viewer's time zone, or a dash if there is none. */
export function formatDateTime(at: number | undefined): string {
  // The Swedish form is ISO 8601 without the T. Unlike `toISOString`, this does not throw for a time out of range.
  return at === undefined ? "–" : new Date(at).toLocaleString("sv-SE");
}
