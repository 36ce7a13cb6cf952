/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { consumerGroups } from "./group-story.ts";

// More seeds: pnpm sim consumer-groups --seeds 200
it.each([1, 2, 3, 4])(
  "a group handles every item in order, gives each producer its turn and leaves no worker idle (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([consumerGroups], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["judgedWaits"]).toBeGreaterThan(10);
  },
);
