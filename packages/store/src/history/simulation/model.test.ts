import { simulate } from "@mosaik/simulator";
import { expect, inject, test } from "vitest";
import { streams } from "./workload.ts";

// More seeds: pnpm sim streams --seeds 200
test.each([1, 8, 4, 2, 3].slice(0, inject("casesMax")))(
  "streams, consumer groups, keepers and views keep their promises in seed %i",
  async (seed) => {
    const outcome = await simulate([streams], seed);
    expect(outcome).toMatchObject({ violations: [], errors: [] });
    expect(outcome.counts["replayed"]).toBeGreaterThan(0);
  },
);
