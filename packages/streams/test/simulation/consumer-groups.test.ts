/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, inject, it } from "vitest";
import { consumerGroups } from "./group-story.ts";

// Seed 14 has a dozen backlogs and a handler that keeps stalling, and seed 30 has large items.
// More seeds: pnpm sim consumer-groups --seeds 200
it.each([14, 30, 8, 12, 19].slice(0, inject("casesMax")))(
  "a group handles every item in order, gives each producer its turn and leaves no worker idle (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([consumerGroups], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["judgedWaits"]).toBeGreaterThan(10);
  },
);
