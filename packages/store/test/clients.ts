import { type Client, type Cluster, inCluster } from "./cluster.ts";

/** Runs a test with one data node and two clients, which is enough for everything but failures. */
export function withClients(
  test: (first: Client, second: Client, cluster: Cluster) => Promise<void>,
  seed = 1,
): Promise<void> {
  return inCluster(
    async (cluster) => {
      await cluster.dataNodes(1);
      await test(await cluster.client(), await cluster.client(), cluster);
    },
    { seed },
  );
}

export async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}
