import { createNode, defineMap, defineQueue, type Node } from "mosaik";
import { z } from "zod";

/** What a node needs to join the network. */
export interface Access {
  readonly network: string;
  readonly secret: string;
  readonly listen: readonly string[];
  readonly seeds: readonly string[];
}

export const Visits = defineMap("visits", { schema: z.number() });
export const Chores = defineQueue("chores", { schema: z.number() });

/**
 * Starts a client with a new identity, which watches, writes, reads, adds a job and takes a lock.
 * It gives nothing back, so the data nodes have to clean up after it.
 */
export async function visit(access: Access): Promise<Node> {
  const node = await createNode(access);
  try {
    const visits = await node.open(Visits);
    visits.watch();
    await visits.set("latest", Date.now());
    await visits.get("latest");
    await (await node.open(Chores)).add(0);
    await node.lock(crypto.randomUUID());
    return node;
  } catch (error) {
    await node.close();
    throw error;
  }
}
