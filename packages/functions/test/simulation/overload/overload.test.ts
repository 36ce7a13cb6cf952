import { simulate } from "@mosaik/simulator";
import { expect, inject, test } from "vitest";
import { overload } from "./workload.ts";

// More seeds: pnpm sim overload --seeds 200
test.each([1, 2, 3].slice(0, inject("seedsMax")))(
  "bounded pools survive a slow call and a spike, in which the function keeps answering (seed %i)",
  { tags: "slow" },
  async (seed) => {
    const { violations, errors, counts } = await simulate([overload], seed);
    expect([...errors, ...violations]).toEqual([]);
    for (const what of ["poolCalls", "refusals"]) expect(counts[what], what).toBeGreaterThan(0);
  },
);
