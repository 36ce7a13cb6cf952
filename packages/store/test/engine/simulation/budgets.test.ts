/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { smallBudgets } from "./budgets.ts";

test("the writes of each client keep their order when most frames are cut short", async () => {
  const { violations, errors, counts } = await simulate([smallBudgets], 1);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts).toHaveProperty("applied");
});
