/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { liveness } from "./liveness.ts";

// More seeds: pnpm sim liveness --seeds 200. The seeds take the trials in turn.
test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])("writes resume in time in seed %i", async (seed) => {
  expect(await simulate([liveness], seed)).toMatchObject({ violations: [], errors: [] });
});
