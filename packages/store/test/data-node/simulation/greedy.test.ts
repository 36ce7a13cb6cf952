/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { greedy } from "./greedy.ts";

// More seeds: pnpm sim greedy --seeds 200
test.each([
  ["without", 1],
  ["under", 2],
])("greedy clients take turns with a polite client %s faults", async (_, seed) => {
  const { violations, errors, counts } = await simulate([greedy], seed);
  expect([...errors, ...violations]).toEqual([]);
  expect(Object.keys(counts)).toEqual(expect.arrayContaining(["writes", "politeWrites"]));
});
