/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { greedy } from "./greedy.ts";

// More seeds: pnpm sim greedy --seeds 200
// The test of the planted bug runs a seed without faults.
test("greedy clients take turns with a polite client under faults", async () => {
  const { violations, errors, counts } = await simulate([greedy], 2);
  expect([...errors, ...violations]).toEqual([]);
  expect(Object.keys(counts)).toEqual(expect.arrayContaining(["writes", "politeWrites"]));
});
