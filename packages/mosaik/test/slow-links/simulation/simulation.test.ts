import { simulate } from "@mosaik/simulator";
import { expect, inject, test } from "vitest";
import { slowLinks } from "./workload.ts";

// In even seeds, the link turns slow in mid-flow. More seeds: pnpm sim slow-links --seeds 200
const seeds = [1, 2, 3, 4].slice(0, inject("casesMax"));
const regressions = [7, 22, 230, 278, 538, 361205064];

test.each([...seeds, ...regressions])(
  "a slow link loses nothing and raises no alarm (seed %i)",
  { tags: "slow" },
  async (seed) => {
    const { violations, errors, counts } = await simulate([slowLinks], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["items"]).toBeGreaterThan(0);
  },
);
