import { afterEach, expect, it, vi } from "vitest";
import { formatAge, formatClock, formatDateTime, formatMoment } from "./format.ts";

afterEach(() => void vi.unstubAllEnvs());

it.each([
  ["UTC", "2026-01-15", "2026-01-15 12:00:00 UTC"],
  ["Europe/Berlin", "2026-01-15", "2026-01-15 13:00:00 UTC+1"],
  ["Europe/Berlin", "2026-07-15", "2026-07-15 14:00:00 UTC+2"],
  ["America/St_Johns", "2026-01-15", "2026-01-15 08:30:00 UTC-3:30"],
])("a time in %s on %s has the offset of that day", (zone, day, text) => {
  vi.stubEnv("TZ", zone);
  expect(formatDateTime(Date.parse(`${day}T12:00:00Z`))).toBe(text);
});

it("an age has one unit, and says whether the time lies ahead", () => {
  const ages = [500, -59_999, -60_000, 7_200_000, -172_800_000].map((at) => formatAge(at, 0));
  expect(ages).toEqual(["now", "59 s ago", "1 min ago", "in 2 h", "2 d ago"]);
});

it("a time out of range does not throw", () => {
  for (const format of [formatClock, formatDateTime, formatMoment])
    expect(() => format(Number.MAX_SAFE_INTEGER)).not.toThrow();
});
