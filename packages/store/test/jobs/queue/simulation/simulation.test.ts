/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { queue } from "./workload.ts";

it.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
  "with hostile handlers, reused ids and faults, a queue keeps its promises (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([queue], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["runs"]).toBeGreaterThan(0);
  },
);
