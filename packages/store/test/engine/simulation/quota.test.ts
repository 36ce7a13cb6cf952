/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, test } from "vitest";
import { quota } from "./workload.ts";

test.each([1, 3].slice(0, inject("seedsMax")))(
  "the quota, limits and eviction do what their model says, seed %i",
  async (seed) => {
    const { violations, errors, counts } = await simulate([quota], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(Object.keys(counts)).toEqual(
      expect.arrayContaining(["written", "evicted", "ticket", "filled"]),
    );
  },
);
