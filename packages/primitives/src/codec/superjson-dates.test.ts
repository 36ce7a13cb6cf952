import fc from "fast-check";
import { expect, it } from "vitest";
import { formatDateText, parseDateText } from "./superjson-dates.ts";

function agreesWithEngine(timeMs: number): boolean {
  const text = new Date(timeMs).toISOString();
  return formatDateText(timeMs) === text && parseDateText(text) === timeMs;
}

it("any date is written and read as the engine does it", () => {
  const near = fc.integer({ min: Date.UTC(-1), max: Date.UTC(10_001) });
  const any = fc.integer({ min: -8.64e15, max: 8.64e15 });
  fc.assert(fc.property(fc.oneof(near, any), agreesWithEngine), { numRuns: 2_000 });
});

it("the first and last milliseconds of each month are written and read as the engine does it", () => {
  const years = [1000, 9999, 10_000, ...Array.from({ length: 440 }, (_, at) => 1969 + at)];
  const starts = years.flatMap((year) =>
    Array.from({ length: 12 }, (_, month) => Date.UTC(year, month)),
  );
  expect(starts.filter((ms) => !agreesWithEngine(ms) || !agreesWithEngine(ms - 1))).toEqual([]);
});

it("a date with one wrong character means what it means to the engine", () => {
  for (const date of ["2023-02-20T20:50:50.000Z", "1024-10-31T14:00:00.000Z"]) {
    for (let at = 0; at <= date.length; at++) {
      for (const char of ["", ..."0123456789 -:z\n"]) {
        const text = date.slice(0, at) + char + date.slice(at + 1);
        expect(parseDateText(text), text).toBe(Date.parse(text));
      }
    }
  }
});
