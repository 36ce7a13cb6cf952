import { expect, test } from "vitest";
import { localReadsMax } from "../../src/config.ts";
import { putEntry } from "../../src/engine/entry-operations.ts";
import { call, getEntry } from "../../src/internal.ts";
import { inCluster, leaderOf } from "../cluster.ts";

const prices = { name: "prices", kind: "map", codec: "raw", space: "default" };
const put = call(prices, putEntry, { key: "nail", value: Uint8Array.of(3) });
const get = call(prices, getEntry, "nail");

test("a sole data node answers its own reads at once, but a loop of them lets other work run", () =>
  inCluster(async (cluster) => {
    const node = leaderOf(await cluster.dataNodes(1));
    await node.data.client.run(put);
    let reads = 0;
    let readsBeforeOtherWork = 0;
    node.clock.soon(() => {
      readsBeforeOtherWork = reads;
    });
    for (; reads < 2 * localReadsMax; reads++)
      expect((await node.data.client.run(get))?.value[0]).toBe(3);
    expect(readsBeforeOtherWork).toBe(localReadsMax - 1);
  }));

test("a read inside a data node does not overtake a subscription", () =>
  inCluster(async (cluster) => {
    const { client } = leaderOf(await cluster.dataNodes(1)).data;
    const events: string[] = [];
    client.subscribe(
      prices,
      {},
      { changes: () => events.push("subscribed"), resync: () => {}, failed: () => {} },
    );
    await client.run(get);
    expect(events).toEqual(["subscribed"]);
  }));

test("a leader that has lost its majority does not answer its own reads", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const nodes = await cluster.dataNodes();
    const leader = leaderOf(nodes);
    await leader.data.client.run(put);
    for (const node of nodes) if (node !== leader) cluster.kill(node);
    await expect(leader.data.client.run(get)).rejects.toMatchObject({ code: "NO_QUORUM" });
  }),
);
