import { expect, it } from "vitest";
import { commitArrivalsMax } from "../../config.ts";
import { Staleness } from "./staleness.ts";

it("a state is as old as the latest commit position that it includes", () => {
  const staleness = new Staleness();
  staleness.received(10, 100, 0);
  staleness.received(20, 200, 0);
  staleness.received(20, 300, 0);
  const ages = [9, 10, 19, 20].map((applied) => staleness.ageMs(applied, 1_000));
  expect(ages).toEqual([Number.POSITIVE_INFINITY, 900, 900, 800]);
  staleness.received(20, 990, 20);
  expect(staleness.ageMs(20, 1_000)).toBe(10);
});

it("a member that lags by more positions than it remembers never understates the age", () => {
  const staleness = new Staleness();
  const last = 3 * commitArrivalsMax;
  for (let position = 1; position <= last; position++) staleness.received(position, position, 0);
  for (let applied = 1; applied < last; applied++)
    expect(staleness.ageMs(applied, last)).toBeGreaterThanOrEqual(last - applied);
  expect(staleness.ageMs(last, last)).toBe(0);
});
