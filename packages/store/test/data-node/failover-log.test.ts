import { createLogger } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { type Cluster, inCluster, leaderOf, type Server } from "../cluster.ts";

/** Starts three named data nodes, and collects the warnings of each. */
async function start(cluster: Cluster) {
  const warnings = new Map<Server, string[]>();
  for (const name of ["db-1", "db-2", "db-3"]) {
    const lines: string[] = [];
    const log = createLogger((level, _, message) => void (level === "warn" && lines.push(message)));
    warnings.set(await cluster.dataNode({}, { tags: [`name=${name}`], log }), lines);
  }
  await cluster.sleep(15_000);
  const leader = leaderOf([...warnings.keys()]);
  warnings.delete(leader);
  return { leader, warnings };
}

test.each([
  ["kill", "its connection was closed"],
  ["pause", "it has stopped answering"],
] as const)(
  "after a %s of the leader, the others log its loss and the election",
  { tags: "slow" },
  (fault, cause) =>
    inCluster(async (cluster) => {
      const { leader, warnings } = await start(cluster);
      cluster[fault](leader);
      await cluster.sleep(30_000);
      const next = leaderOf([...warnings.keys()]);
      const [lost, elected] = [leader, next].map((node) => node.nameOf(node.peer));
      expect(lost).toMatch(/^db-\d$/);
      const lines = [
        `lost the data node ${lost}, because ${cause}; 2 of 3 voting data nodes remain`,
        `the data nodes have elected ${elected} as their leader`,
        // Silence may also be the work of a firewall, so the dials that follow are reported too.
        ...(fault === "pause"
          ? [expect.stringContaining(`cannot connect to the peer ${lost} `)]
          : []),
      ];
      const logged = structuredClone([...warnings.values()]);
      if (fault === "pause") cluster.resume(leader);
      expect(logged).toEqual([lines, lines]);
    }),
);

test("the first election and a handover log no warning", () =>
  inCluster(async (cluster) => {
    const { leader, warnings } = await start(cluster);
    await leader.close();
    await cluster.sleep(30_000);
    expect([...warnings.values()]).toEqual([[], []]);
  }));
