import { describe, inject, it } from "vitest";
import { inCluster } from "../cluster.ts";
import { groupStory } from "./group-story.ts";

describe("a group acknowledges every item, while members come, go and fail", () => {
  it.each([158, 10, 1, 2, 3, 4, 5, 6, 7, 8, 9, 11, 12].slice(0, inject("casesMax")))(
    "seed %i",
    { tags: "slow" },
    (seed) => inCluster((cluster) => groupStory(cluster, seed), { seed, latencyMs: [1, 30] }),
  );
});
