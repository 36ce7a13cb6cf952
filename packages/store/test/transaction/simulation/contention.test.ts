/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { contention } from "./contention.ts";

// More seeds: pnpm sim contention --seeds 200
test.each([1, 2])("transactions commit beside busy writers in seed %i", async (seed) => {
  const { violations, errors, counts } = await simulate([contention], seed);
  expect([...errors, ...violations]).toEqual([]);
  expect(Object.keys(counts)).toEqual(
    expect.arrayContaining(["moves", "numbers", "signals", "slowOnes", "views"]),
  );
});
