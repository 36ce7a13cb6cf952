import { expect, test } from "vitest";
import { viewLimits } from "../src/config.ts";
import { Cluster, inRegions } from "./cluster.ts";

test("two regions that start together, each with a seed, hear each other's changes at once", async () => {
  // Each region has just enough nodes to give all of them their neighbours.
  const names = Array.from({ length: 2 * (viewLimits.neighboursTarget + 1) }, (_, at) => `n${at}`);
  const cluster = new Cluster({ seed: 1, latencyMs: inRegions(names, 2) });
  const nodes = await cluster.startAll(names, { seeds: names.slice(0, 2) });
  await cluster.world.run(5_000);
  const author = nodes.at(-1);
  author?.discovery.addTags("changed");
  await cluster.world.run(1_000);
  const tags = nodes.slice(0, -1).map(({ discovery }) => {
    const entry = author && discovery.catalog.value.peers.get(author.peer);
    return [...(entry?.tags ?? [])];
  });
  expect(tags).toEqual(names.slice(1).map(() => ["changed"]));
  await cluster.close();
});
