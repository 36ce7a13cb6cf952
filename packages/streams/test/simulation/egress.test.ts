import { describe, inject, it } from "vitest";
import { inCluster } from "../cluster.ts";
import { egressStory } from "./egress-story.ts";

describe("a producer keeps its bandwidth limits, and they cost no healthy consumer an item", () => {
  it.each([1, 2, 3, 4].slice(0, inject("casesMax")))("seed %i", { tags: "slow" }, (seed) =>
    inCluster(egressStory, { seed, latencyMs: [1, 30] }),
  );
});
