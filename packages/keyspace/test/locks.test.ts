import { describe, expect, test } from "vitest";
import { call, countEntries, type Lock } from "../src/index.ts";
import { leasesCollection } from "../src/kinds/leases.ts";
import { locksCollection } from "../src/kinds/locks.ts";
import { type Client, inCluster } from "./cluster.ts";

/** The number of leases and of entries of locks in the key space. */
async function leftovers({ data: { client } }: Client): Promise<number> {
  const leases = await client.run(call(leasesCollection, countEntries, null));
  return leases + (await client.run(call(locksCollection, countEntries, null)));
}

describe("node.lock", () => {
  test("serves waiters in the order in which they asked, with rising tokens", () =>
    inCluster(async (cluster) => {
      await cluster.dataNodes(1);
      const nodes = [await cluster.client(), await cluster.client()] as const;
      const first = await nodes[0].lock("invoice");
      const order: number[] = [];
      const tokens = [first.token];
      let holder: Lock = first;
      const waits: Promise<void>[] = [];
      for (let place = 0; place < 40; place++) {
        const take = async () => {
          await using lock = await nodes[place % 2 === 0 ? 0 : 1].lock("invoice");
          expect(holder.signal.aborted).toBe(true);
          holder = lock;
          order.push(place);
          tokens.push(lock.token);
          await cluster.sleep(5);
        };
        waits.push(take());
        await cluster.sleep(place < 2 ? 500 : 10);
      }
      await first.release();
      await cluster.within(1_000, Promise.all(waits));
      expect(order).toEqual([...waits.keys()]);
      expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
      expect(await leftovers(nodes[0])).toBe(0);
    }));
});
