import { watchNetwork } from "mosaik/operations";
import { createTestCluster } from "mosaik/testing";
import { expect, test } from "vitest";

test.for([
  { holders: ["a", "b", "c"], other: "a", severities: [] },
  { holders: ["a", "a", "b"], other: "c", severities: ["warning"] },
  { holders: ["a", "a", "b"], other: "", severities: ["notice"] },
  { holders: ["a", "a", "a"], other: "", severities: [] },
  { holders: ["", "", "a"], other: "b", severities: [] },
])(
  "voters in the domains $holders beside a machine in $other give $severities",
  { tags: "slow" },
  async ({ holders, other, severities }) => {
    await using cluster = await createTestCluster();
    for (const [at, node] of cluster.dataNodes.entries())
      node.discovery.addTags(`failure-domain=${holders[at]}`);
    // It does not list the default space, so the planner cannot move a replica to it.
    const outsider = await cluster.addNode({ space: "events", tags: [`failure-domain=${other}`] });
    const { problems } = await cluster.advanceUntil(watchNetwork(outsider).settle());
    const found = problems.filter(
      ({ title }) => title === "The space default depends on one failure domain",
    );
    expect(found.map(({ severity }) => severity)).toEqual(severities);
  },
);
