// limiter.mts — npm install mosaik zod
import { createNode, defineMap, lanTimings, stretchGroupKey } from "mosaik";
import { z } from "zod";

const limit = { requests: 5, windowMs: 60_000 };
const none = { sinceMs: 0, requests: 0 };

/** Counts a request. Runs on all members in the same order, so no two servers give away the fifth one. */
const take = (used = none, nowMs: number) =>
  nowMs - used.sinceMs < limit.windowMs
    ? { ...used, requests: used.requests + 1 }
    : { sinceMs: nowMs, requests: 1 };

const Used = defineMap("used", {
  durability: "memory",
  schema: z.object({ sinceMs: z.number(), requests: z.number() }),
  updates: { take },
});
const seeds = process.argv.slice(2);
const node = await createNode({ network: "limiter", seeds });
const key = stretchGroupKey("a passphrase of your own", node.name);
const used = await node.collections.writer(Used, { key, timings: lanTimings });
await used.when.online();

async function isAllowed(client: string): Promise<boolean> {
  const nowMs = Date.now();
  const { previous } = await used.update(client, "take", nowMs);
  return take(previous, nowMs).requests <= limit.requests;
}

for (let request = 1; request <= 3; request++)
  console.log(`request ${request} of ann: ${(await isAllowed("ann")) ? "allowed" : "refused"}`);
console.log(`now run: node limiter.mts ${node.invite()}`);
