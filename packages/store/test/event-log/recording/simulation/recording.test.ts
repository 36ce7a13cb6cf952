/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { recording } from "./workload.ts";

it.each([1, 6, 17])(
  "a log has what its recorders had, and counts the rest (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([recording], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const count of ["faults", "recordedItems", "missingItems"])
      expect(counts[count], count).toBeGreaterThan(0);
  },
);
