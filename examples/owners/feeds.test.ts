/** @module-tag slow */
import { createTestCluster } from "mosaik/testing";
import { expect, test } from "vitest";
import { followVenues, Trades } from "./feeds.ts";

const venues = Array.from({ length: 12 }, (_, number) => `venue-${number}`);

test("a new worker takes some feeds, its crash gives them back, and each trade is logged once", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, seed: 1 });
  const followers = new Map<string, string>();
  const addWorker = (name: string) =>
    cluster.addNode({
      setup: (node) =>
        followVenues(node, venues, async (venue, id, signal) => {
          followers.set(venue, name);
          await node.sleep(4_000, signal);
          return [{ venue, id, cents: 100 }];
        }),
    });
  const workersInUse = () => [...new Set(followers.values())].sort();

  const first = await addWorker("first");
  await cluster.advance(1_000);
  const second = await addWorker("second");
  await cluster.advance(30_000);
  expect(workersInUse()).toEqual(["first", "second"]);
  cluster.crash(second);
  await cluster.advance(16_000);
  expect(workersInUse()).toEqual(["first"]);

  const trades: { venue: string; id: number }[] = [];
  for await (const { value } of (await first.open(Trades)).read({ follow: false }))
    trades.push(value);
  for (const venue of venues) {
    const ids = trades.filter((trade) => trade.venue === venue).map(({ id }) => id);
    expect(ids.length).toBeGreaterThanOrEqual(7);
    expect(ids).toEqual([...ids.keys()]);
  }
});
