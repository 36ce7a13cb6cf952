/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { machines } from "./workload.ts";

it.each([
  [3, "refusals"],
  [7, "halts"],
  [8, "lateRollbacks"],
  [10, "orderlyDeploys"],
])(
  "neither callers nor deploys change a machine's past (seed %i, with %s)",
  async (seed, count) => {
    const { violations, errors, counts } = await simulate([machines], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts[count]).toBeGreaterThan(0);
  },
);
