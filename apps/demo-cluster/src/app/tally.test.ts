import { expect, test } from "vitest";
import { addReadings, createTally, formatTally } from "./tally.ts";

/** The tally of readings such as `a1`, which is the first reading of the sensor `a`. */
function tallyOf(...names: string[]): string {
  const tally = createTally();
  const readings = names.map((name) => ({
    sensor: name.slice(0, 1),
    number: Number(name.slice(1)),
    megabytes: 1,
  }));
  addReadings(tally, readings);
  return formatTally(tally);
}

test("a reading that arrives again is counted once", () => {
  expect(tallyOf("a1", "b1", "a2", "a1", "a2", "a3")).toBe("4 readings, 0 missing");
});

test("the readings that a sensor's numbers skip are missing, including its first", () => {
  expect(tallyOf("a1", "a4", "b2")).toBe("3 readings, 3 missing");
});

test("a reading that arrives late is no longer missing", () => {
  expect(tallyOf("a1", "a3", "a2", "a2")).toBe("3 readings, 0 missing");
});
