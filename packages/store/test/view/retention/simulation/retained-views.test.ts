/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { retainedViews } from "./workload.ts";

it.each([51, 2, 5].slice(0, inject("casesMax")))(
  "exact views outlive a retention, two migrations and a rollback (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([retainedViews], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const count of ["closes", "crashes", "expiredEvents", "checkedAnswers", "agreements"])
      expect(counts[count], count).toBeGreaterThan(0);
  },
);
