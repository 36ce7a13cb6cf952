import { expect, it } from "vitest";
import { ageStepMs } from "../config.ts";
import { ItemAges } from "./item-ages.ts";

it("the ages of five hours of items are at most 5% too high, and take a few hundred records", () => {
  const turns = 600_000;
  const turnMs = 30;
  const ages = new ItemAges({ monotonic: () => turns * turnMs });
  for (let turn = 0; turn < turns; turn++) ages.add(2, turn * turnMs);
  for (let back = 1; back <= turns; back = Math.ceil(1.1 * back)) {
    const ageMs = ages.ageMsOf(2 * (turns - back) + 1);
    expect(ageMs).toBeGreaterThanOrEqual(back * turnMs);
    expect(ageMs).toBeLessThanOrEqual(1.05 * back * turnMs + ageStepMs);
  }
  expect(ages.ageMsOf(2 * turns)).toBe(0);
  expect(ages.size).toBeLessThan(400);
});
