/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { workflowReleases } from "./workload.ts";

// All three roll back. Seed 1 has crashes and a marker, 4 keeps old and new workers side by side, and 6 renames a step.
it.each([1, 4, 6])(
  "through deploys and rollbacks, no step repeats and none is left half done (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([workflowReleases], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["jobsOfSeveralReleases"]).toBeGreaterThan(0);
  },
);
