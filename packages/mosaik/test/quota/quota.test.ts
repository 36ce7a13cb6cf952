import { expect, test } from "vitest";
import { simulate } from "./simulation.ts";

test.each([1, 3])(
  "the quota, limits and eviction do what their model says, seed %i",
  async (seed) => {
    const { violations, counts } = await simulate(seed);
    expect(violations).toEqual([]);
    expect(Object.keys(counts)).toEqual(expect.arrayContaining(["written", "evicted", "filled"]));
  },
);
