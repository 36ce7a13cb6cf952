import { silentLogger } from "mosaik";
import { createTestCluster } from "mosaik/testing";
import { expect, it } from "vitest";

it.each([1, 2, 3])(
  "three data nodes found their group at a round trip of 320 ms (seed %i)",
  { tags: "slow" },
  async (seed) => {
    await using cluster = await createTestCluster({
      seed,
      latencyMs: [160, 160],
      log: silentLogger,
    });
    expect(cluster.dataNodes).toHaveLength(3);
  },
);
