import { expect, it } from "vitest";
import { simulate } from "./workflows/simulation.ts";

// Odd seeds have random workflows. The even ones are spread over the sweep, and have each of its faults.
it.each([1, 3, 5, 7, 9, 40, 162, 404, 566, 828])(
  "with faults at the boundaries of steps, workflows keep their promises (seed %i)",
  async (seed) => {
    const { violations, counts } = await simulate(seed);
    expect(violations).toEqual([]);
    expect(counts["executions"]).toBeGreaterThan(0);
  },
);
