const compact = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });
const whole = new Intl.NumberFormat("en");

/** Formats a count with thousands separators. */
export function formatCount(count: number): string {
  return whole.format(count);
}

/** Formats a count with its noun, as `1 event` or `1,200 events`. */
export function formatCountOf(count: number, noun: string, plural = `${noun}s`): string {
  return `${formatCount(count)} ${count === 1 ? noun : plural}`;
}

/** Formats a rate as `12.3/s` or `0.03/s`, or a dash if it is unknown. Only a flow that stands still is `0.0/s`. */
export function formatRate(perSecond: number | undefined): string {
  if (perSecond === undefined) return "–";
  if (perSecond > 0 && perSecond < 0.005) return "< 0.01/s";
  if (perSecond > 0 && perSecond < 0.075) return `${perSecond.toFixed(2)}/s`;
  return `${perSecond < 10 ? perSecond.toFixed(1) : compact.format(perSecond)}/s`;
}

/** The viewer's time zone at a time, as `UTC`, `UTC+1` or `UTC-3:30`. Abbreviations such as CST are ambiguous. */
export function formatZone(at: Date | number): string {
  const minutes = -Math.round(new Date(at).getTimezoneOffset());
  if (minutes === 0 || Number.isNaN(minutes)) return "UTC";
  const [hours, rest] = [Math.floor(Math.abs(minutes) / 60), Math.abs(minutes) % 60];
  return `UTC${minutes > 0 ? "+" : "-"}${hours}${rest === 0 ? "" : `:${pad(rest)}`}`;
}

/** Formats a time of day without its zone. It is only for the axis of a chart whose caption names the zone. */
export function formatTick(at: Date | number): string {
  const date = new Date(at);
  return `${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`;
}

/** Formats a time of day for a live log, as `14:05:09.120 UTC+1`. */
export function formatClock(at: Date | number): string {
  return `${formatTick(at)}.${pad(new Date(at).getMilliseconds(), 3)} ${formatZone(at)}`;
}

/** Formats a time as ISO 8601. It is empty for a time out of range, which a peer may have sent. */
export function formatMoment(at: Date | number): string {
  return new Date(at).toJSON() ?? "";
}

/** Formats a time as `2026-03-01 14:05:09 UTC+1`, or a dash if there is none. */
export function formatDateTime(at: Date | number | undefined): string {
  // The Swedish form is ISO 8601 without the T.
  return at === undefined ? "–" : `${new Date(at).toLocaleString("sv-SE")} ${formatZone(at)}`;
}

/** Formats the distance of a time from now in one unit, as `3 min ago` or `in 2 h`. */
export function formatAge(at: Date | number, now: number): string {
  const seconds = Math.floor(Math.abs(now - Number(at)) / 1_000);
  // The page's clock advances once a second, so what has just happened may seem to lie ahead.
  if (seconds < 2) return "now";
  let span = `${formatCount(Math.floor(seconds / 86_400))} d`;
  if (seconds < 60) span = `${seconds} s`;
  else if (seconds < 3_600) span = `${Math.floor(seconds / 60)} min`;
  else if (seconds < 2 * 86_400) span = `${Math.floor(seconds / 3_600)} h`;
  return Number(at) < now ? `${span} ago` : `in ${span}`;
}

function pad(value: number, length = 2): string {
  return String(value).padStart(length, "0");
}

/** A count of losses, qualified if there may be more. */
export function formatLosses(count: number, mayBeMore: boolean): string {
  return `${mayBeMore && count > 0 ? "at least " : ""}${formatCount(count)}`;
}
