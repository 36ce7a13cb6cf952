// The engine's conversions between dates and text are general and slow: they would take a third of the time that rows
// with dates spend in the codec. These functions give the same results, and leave all unusual dates to the engine.

const dayMs = 86_400_000;
const year10000Ms = 253_402_300_800_000;
const [zero, dash, colon, dot, letterT, letterZ] = [0x30, 0x2d, 0x3a, 0x2e, 0x54, 0x5a];

/** The same as `new Date(timeMs).toISOString()`, for the time of a valid date. */
export function formatDateText(timeMs: number): string {
  if (timeMs < 0 || timeMs >= year10000Ms) return new Date(timeMs).toISOString();
  const days = Math.floor(timeMs / dayMs);
  const ms = (timeMs - days * dayMs) | 0;
  // Both estimates are never too high.
  let year = 1970 + (((days - 1) / 365.25) | 0);
  while (daysBefore(year + 1, 1) <= days) year++;
  let month = 1 + (((days - daysBefore(year, 1)) / 31) | 0);
  while (month < 12 && daysBefore(year, month + 1) <= days) month++;
  const day = 1 + days - daysBefore(year, month);
  const hour = (ms / 3_600_000) | 0;
  const minute = ((ms / 60_000) | 0) % 60;
  const second = ((ms / 1_000) | 0) % 60;
  // A template would make a tree of strings, which `JSON.stringify` has to flatten.
  // biome-ignore format: each line is one field
  return String.fromCharCode(
    digit(year, 1_000), digit(year, 100), digit(year, 10), digit(year, 1), dash,
    digit(month, 10), digit(month, 1), dash,
    digit(day, 10), digit(day, 1), letterT,
    digit(hour, 10), digit(hour, 1), colon,
    digit(minute, 10), digit(minute, 1), colon,
    digit(second, 10), digit(second, 1), dot,
    digit(ms, 100), digit(ms, 10), digit(ms, 1), letterZ,
  );
}

/** Engines disagree about days that a month lacks, so this matches only the days that it has in every year. */
const usualDate =
  /^[1-9]\d{3}-(?!02-29|02-3|0[469]-31|11-31)(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d\.\d{3}Z$/;

/** The same as `Date.parse(text)`: milliseconds since 1970, or `NaN`. */
export function parseDateText(text: string): number {
  if (!usualDate.test(text)) return Date.parse(text);
  const year = 100 * twoDigits(text, 0) + twoDigits(text, 2);
  const days = daysBefore(year, twoDigits(text, 5)) + twoDigits(text, 8) - 1;
  const seconds = 3_600 * twoDigits(text, 11) + 60 * twoDigits(text, 14) + twoDigits(text, 17);
  const ms = 10 * twoDigits(text, 20) + text.charCodeAt(22) - zero;
  return days * dayMs + 1_000 * seconds + ms;
}

/** The days from the start of 1970 to the start of a month, which is 1 for January. The year must be positive. */
function daysBefore(year: number, month: number): number {
  // Counting from March of the year 0, which is 719,468 days before 1970, puts each leap day at the end of a year.
  const years = month > 2 ? year : year - 1;
  const months = month > 2 ? month - 3 : month + 9;
  const leapDays = ((years / 4) | 0) - ((years / 100) | 0) + ((years / 400) | 0);
  // From March on, the lengths of the months repeat after five months, or 153 days.
  return 365 * years + leapDays + (((153 * months + 2) / 5) | 0) - 719_468;
}

/** The character code of the digit that counts the ones, tens, hundreds or thousands of a number. */
function digit(value: number, unit: number): number {
  return zero + (((value / unit) | 0) % 10);
}

function twoDigits(text: string, at: number): number {
  return 10 * (text.charCodeAt(at) - zero) + text.charCodeAt(at + 1) - zero;
}
