/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { updates } from "./updates.ts";

// More seeds: pnpm sim updates --seeds 200
test.each([1, 2])(
  "updates that commit together keep their own outcomes in seed %i",
  async (seed) => {
    const { violations, errors, counts } = await simulate([updates], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(Object.keys(counts)).toEqual(expect.arrayContaining(["applied", "failed"]));
  },
);
