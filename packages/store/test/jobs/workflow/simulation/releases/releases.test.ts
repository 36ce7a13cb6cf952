/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { workflowReleases } from "./workload.ts";

// The even seeds have only deploys, and the odd seeds have crashes too.
it.each([3, 4])(
  "through deploys and rollbacks, no step repeats and none is left half done (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([workflowReleases], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["jobsOfSeveralReleases"]).toBeGreaterThan(0);
  },
);
