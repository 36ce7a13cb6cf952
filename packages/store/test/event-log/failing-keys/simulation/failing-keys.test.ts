/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { failingKeys } from "./workload.ts";

// More seeds: pnpm sim failing-keys --seeds 100
it("hundreds of failing keys keep their order across the rise from level 2, and then hold up no other key", async () => {
  const { violations, errors, counts } = await simulate([failingKeys], 24);
  expect([...errors, ...violations]).toEqual([]);
  for (const count of ["healthyEventsInTime", "gapsOfKeys", "moves", "fullSpaces"])
    expect(counts[count], count).toBeGreaterThan(0);
});
