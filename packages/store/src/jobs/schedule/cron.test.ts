import { Cron } from "croner";
import { expect, it, vi } from "vitest";
import { CronTimes } from "./cron.ts";

/** The next times of an expression, each as month, day and time in UTC. */
function times(expression: string, timeZone: string, after: string, count: number): string[] {
  const cron = new CronTimes(expression, timeZone);
  let atMs = Date.parse(after);
  return Array.from({ length: count }, () => {
    atMs = cron.next(atMs);
    return new Date(atMs).toISOString().slice(5, 16);
  });
}

const spring = "2027-03-27T23:10Z"; // Berlin skips from 02:00 to 03:00 at 01:00 UTC
const autumn = "2027-10-30T23:10Z"; // Berlin goes back from 03:00 to 02:00 at 01:00 UTC

it.each([
  ["30 2 * * *", spring, ["03-28T01:00", "03-29T00:30"]],
  ["0 2,14 * * *", spring, ["03-28T01:00", "03-28T12:00", "03-29T00:00"]],
  ["0,30 2 * * *", spring, ["03-28T01:00", "03-29T00:00"]],
  ["0 1-3 * * *", spring, ["03-28T00:00", "03-28T01:00", "03-28T23:00"]],
  ["30 2 * * *", autumn, ["10-31T00:30", "11-01T01:30"]],
  ["30 2 * * *", "2027-10-31T01:10Z", ["11-01T01:30"]],
  ["0 2,14 * * *", autumn, ["10-31T00:00", "10-31T13:00", "11-01T01:00"]],
  ["0 1-3 * * *", autumn, ["10-31T00:00", "10-31T02:00", "11-01T00:00"]],
])("the times of day of %s count once each after %s in Berlin", (expression, after, expected) => {
  expect(times(expression, "Europe/Berlin", after, expected.length)).toEqual(expected);
});

it("zones west of Greenwich and changes by half an hour follow the same rule", () => {
  expect(times("30 1,2 * * *", "America/New_York", "2027-03-14T05:00Z", 3)).toEqual([
    "03-14T06:30",
    "03-14T07:00",
    "03-15T05:30",
  ]);
  expect(times("15 2,12 * * *", "Australia/Lord_Howe", "2027-10-02T12:00Z", 2)).toEqual([
    "10-02T15:30",
    "10-03T01:15",
  ]);
});

it("an expression for every hour keeps its rhythm when the clocks change", () => {
  const hours = (after: string) =>
    times("0 * * * *", "Europe/Berlin", after, 3).map((time) => time.slice(6));
  expect(hours(spring)).toEqual(["00:00", "01:00", "02:00"]);
  expect(hours(autumn)).toEqual(["00:00", "01:00", "02:00"]);
});

it("an hour that the clocks skip or repeat is passed in one step", () => {
  using searches = vi.spyOn(Cron.prototype, "nextRun");
  expect(times("* 2 * * *", "Europe/Berlin", spring, 1)).toEqual(["03-29T00:00"]);
  expect(times("0-59 2 * * *", "Europe/Berlin", "2027-10-31T01:00Z", 1)).toEqual(["11-01T01:00"]);
  expect(searches.mock.calls.length).toBeLessThan(6);
});

it("a time is found after the clocks have skipped a whole day", () => {
  expect(times("0 0 * * 0", "Pacific/Apia", "2011-12-28T00:00Z", 1)).toEqual(["12-31T10:00"]);
});

it("the last time of a period is found, however many lie before it", () => {
  const untilMs = Date.parse("2027-06-01T12:00:07.500Z");
  expect(new CronTimes("*/5 * * * * *", "UTC").last(0, untilMs)).toBe(untilMs - 2_500);
  const daily = new CronTimes("0 3 * * *", "Europe/Berlin");
  const lastMs = Date.parse("2027-06-01T01:00Z");
  expect(daily.last(0, untilMs)).toBe(lastMs);
  expect(daily.last(0, lastMs)).toBe(lastMs);
  expect(daily.last(lastMs, untilMs)).toBeUndefined();
});

it("an expression or time zone that is not valid is refused, with the reason", () => {
  expect(() => new CronTimes("61 * * * *", "UTC")).toThrow(/"61 \* \* \* \*" is not valid/);
  expect(() => new CronTimes("0 9:30 * * *", "UTC")).toThrow(/contains a colon/);
  expect(() => new CronTimes("0 3 * * *", "Europe/Atlantis")).toThrow(/Europe\/Atlantis/);
  expect(() => new CronTimes("0 3 * * *", "")).toThrow(/time zone "" is not valid/);
  expect(() => new CronTimes("0 0 1 * +MON", "UTC")).toThrow(/plus sign/);
  expect(() => new CronTimes("0 0 0 1 1 * 2030", "UTC")).toThrow(/5 or 6 parts/);
  expect(new CronTimes("0 0 30 2 *", "UTC").next(0)).toBe(Number.POSITIVE_INFINITY);
});
