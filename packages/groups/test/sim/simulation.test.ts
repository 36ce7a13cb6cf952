import { describe, expect, inject, it } from "vitest";
import { regressions } from "./regressions.ts";
import { Simulation } from "./simulation.ts";

describe("the simulation of a deployment", () => {
  it("has no violation in a few seeds, nor in earlier regressions", { tags: "slow" }, async () => {
    const seeds = Array.from({ length: Math.min(6, inject("casesMax")) }, (_, seed) => ({ seed }));
    for (const plan of [...regressions, ...seeds]) {
      const { violation } = await new Simulation(plan).run();
      expect({ plan, violation }).toEqual({ plan, violation: undefined });
    }
  });

  // This tests the simulation itself; the test above checks the groups on every change.
  it("gives the same run for the same seed", { tags: "nightly" }, async () => {
    const first = await new Simulation({ seed: 7 }).run();
    const second = await new Simulation({ seed: 7 }).run();
    expect(second.traceHash).toBe(first.traceHash);
  });
});
