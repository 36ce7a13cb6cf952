/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { leaders } from "./workload.ts";

// More seeds: pnpm sim leaders --seeds 200
test.each([
  { kind: "group.lead", seed: 1 },
  { kind: "node.lead", seed: 2 },
])("the work of a leader moves as promised with $kind (seed $seed)", async ({ seed }) => {
  const { violations, errors, counts } = await simulate([leaders], seed);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts["commits"]).toBeGreaterThan(500);
  expect(counts["blocksAfterTheirRun"]).toBeGreaterThan(0);
});
