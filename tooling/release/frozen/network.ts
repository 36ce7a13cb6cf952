import { createLogger, createNode, type Node, type NodeOptions } from "mosaik";

export const networkName = "frozen";
/** The secret of this test's network, which protects nothing else. */
export const secret = "6f1c0b7e5a9d4c38b2e7f0a1d3c5968e";
export const spaces: readonly string[] = ["default", "events"];

/** Data nodes on loopback, and a client of them. */
export interface Network {
  readonly client: Node;
  readonly dataNodes: readonly [Node, ...Node[]];
}

const shared: NodeOptions = {
  network: networkName,
  secret,
  mdns: false,
  log: createLogger((level, name, message) => {
    // Clocks that jump by years and holders that have vanished cause many warnings.
    if (level === "error") console.error(`${name}: ${message}`);
  }),
};

/** Starts a data node in each folder, and a client with a new identity. */
export async function startNetwork(folders: readonly [string, ...string[]]): Promise<Network> {
  const options = { ...shared, founders: folders.length, space: spaces, listen: ["127.0.0.1:0"] };
  const [first, ...others] = folders;
  const dataNodes: [Node, ...Node[]] = [await createNode({ ...options, dir: first })];
  const seeds = (): string[] => dataNodes.map((node) => node.invite());
  for (const dir of others) dataNodes.push(await createNode({ ...options, dir, seeds: seeds() }));
  return { dataNodes, client: await createNode({ ...shared, listen: [], seeds: seeds() }) };
}

export async function closeNetwork({ client, dataNodes }: Network): Promise<void> {
  await client.close();
  await Promise.all(dataNodes.map((node) => node.close()));
}
