import type { TestCluster, TestNode } from "mosaik/testing";

/** What the data nodes hold of a map. This counts expired entries too, until they are really removed. */
export async function spaceOf(node: Pick<TestNode, "data">, name: string) {
  const info = (await node.data.list()).find((collection) => collection.name === name);
  return { entries: info?.entries, bytes: info?.bytes };
}

/** Crashes two of the three data nodes, and returns a function that restarts them. */
export async function loseQuorum(cluster: TestCluster): Promise<() => Promise<void>> {
  const crashed = cluster.dataNodes.slice(1);
  for (const node of crashed) cluster.crash(node);
  await cluster.advance(5_000);
  return async () => {
    for (const node of crashed) await cluster.restart(node);
    await cluster.leader();
  };
}
