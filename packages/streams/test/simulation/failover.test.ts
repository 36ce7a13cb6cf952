import { describe, inject, it } from "vitest";
import { inCluster } from "../cluster.ts";
import { failoverStory } from "./failover-story.ts";

describe("consumers follow the best online producers, and no switch loses items silently", () => {
  it.each([1, 2, 3, 4].slice(0, inject("casesMax")))("seed %i", { tags: "slow" }, (seed) =>
    inCluster(failoverStory, { seed, latencyMs: [1, 30] }),
  );
});
