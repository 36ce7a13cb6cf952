/** @module-tag slow */

import { simulate } from "@mosaik/simulator";
import { expect, it } from "vitest";
import { workflows } from "./workload.ts";

// Seed 5 has random workflows, 3, 11 and 75 have loops over races, and 7 has retries. The even seeds are spread
// over the sweep, and have each of its faults.
it.each([5, 3, 11, 75, 7, 40, 162, 404, 566, 828])(
  "with faults at the boundaries of steps, workflows keep their promises (seed %i)",
  async (seed) => {
    const { violations, errors, counts } = await simulate([workflows], seed);
    expect([...errors, ...violations]).toEqual([]);
    expect(counts["executions"]).toBeGreaterThan(0);
  },
);

it("no workflow waits for a worker whose handlers throw", async () => {
  const plan: typeof workflows.plan = (dice, seed) => ({
    ...workflows.plan(dice, seed),
    kind: "random",
    workers: 3,
    workflows: [],
    strikes: [],
    hasFailingWorker: true,
  });
  const { violations, errors, counts } = await simulate([{ ...workflows, plan }], 1);
  expect([...errors, ...violations]).toEqual([]);
  expect(counts["thrownByFault"]).toBeGreaterThan(0);
});
