// limiter.mts — npm install mosaik zod
import { createNode, defineMap } from "mosaik";
import { z } from "zod";

const Requests = defineMap("requests", { schema: z.number() });
const seeds = process.argv.slice(2);
const data = seeds.length === 0 ? "memory" : false; // the first server is the data node
const node = await createNode({ network: "limiter", seeds, data });
const requests = await node.open(Requests);

/** Allows five requests a minute. The first request creates the counter, and its TTL ends the minute. */
async function isAllowed(client: string): Promise<boolean> {
  return (await requests.increment(client, 1, { ttlMs: 60_000 })) <= 5;
}

for (let request = 1; request <= 3; request++)
  console.log(`request ${request} of ann: ${(await isAllowed("ann")) ? "allowed" : "refused"}`);
console.log(`now run: node limiter.mts ${node.invite()}`);
