import { simulate } from "@mosaik/simulator";
import { expect, test } from "vitest";
import { liveness } from "./liveness.ts";

// More seeds: pnpm sim liveness --seeds 200. The tests of the planted bugs run the other trials.
test.each([1, 2, 3, 4, 5, 8, 9, 10])("writes resume in time in seed %i", async (seed) => {
  expect(await simulate([liveness], seed)).toMatchObject({ violations: [], errors: [] });
});
