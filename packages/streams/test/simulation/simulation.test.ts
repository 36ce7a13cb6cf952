/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { streams } from "./workload.ts";

it.each([1, 2, 3, 4, 5, 6, 7, 8])(
  "streams, their late consumers and consumer groups keep their promises (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([streams], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["consumed"]).toBeGreaterThan(0);
  },
);
