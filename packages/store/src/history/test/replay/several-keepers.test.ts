// The simulation reaches these situations too rarely, and a seed that does stops doing so with any change of timing.
import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { defineStream } from "@mosaik/streams";
import { expect, it } from "vitest";
import { type Cluster, inCluster, type Node } from "./cluster.ts";
import { on } from "./on-disk.ts";

const Orders = defineStream<number>("orders");
const keyOf = (byte: number) => new Uint8Array(32).fill(byte);

/** What a durable consumer group has got: the items in their order, and the sizes of the gaps that have one. */
interface Received {
  readonly items: number[];
  readonly gaps: number[];
}

/** Starts a member of a group that one keeper coordinates. */
async function joinAt(cluster: Cluster, keeper: Node): Promise<Received> {
  const received: Received = { items: [], gaps: [] };
  (await cluster.node()).history.work(Orders, (item) => received.items.push(item), {
    group: "shipping",
    peers: ({ peer }) => peer === keeper.peer,
    onGap: ({ count }) => count !== undefined && received.gaps.push(count),
  });
  return received;
}

/** Starts a producer's node and two future keepers. The `slow` one stores its first items five seconds late. */
async function withSlowKeeper(cluster: Cluster) {
  const shop = await cluster.node();
  const [slow, silent, leader] = [await cluster.node(), await cluster.node(), await cluster.node()];
  const sendRunTo = async (keeper: Node, item: number): Promise<void> => {
    await using producer = shop.streams.produce(Orders, {
      allow: ({ peer }) => peer === keeper.peer,
    });
    await producer.send(item);
  };
  await silent.history.retain(Orders, { peers: "own" });
  await cluster.sleep(1_000);
  // A keeper holds live items back for five seconds while another history does not say whether it has earlier ones.
  cluster.memory.stall(silent.peer, slow.peer);
  return { slow, leader, sendRunTo };
}

it("a new group waits for a keeper that has received an earlier run and not yet stored it", () =>
  inCluster(async (cluster) => {
    const { slow, leader, sendRunTo } = await withSlowKeeper(cluster);
    await slow.history.retain(Orders);
    await sendRunTo(slow, 1);
    await leader.history.retain(Orders);
    await sendRunTo(leader, 2);
    const received = await joinAt(cluster, leader);
    await cluster.sleep(40_000);
    expect(received).toEqual({ items: [1, 2], gaps: [] });
  }));

it("a running group does not pass over a run that a keeper has received and not yet stored", () =>
  inCluster(async (cluster) => {
    const { slow, leader, sendRunTo } = await withSlowKeeper(cluster);
    await leader.history.retain(Orders);
    await sendRunTo(leader, 1);
    const received = await joinAt(cluster, leader);
    await cluster.until(() => received.items.length === 1, 40_000);
    await slow.history.retain(Orders);
    await sendRunTo(slow, 2);
    await sendRunTo(leader, 3);
    await cluster.sleep(40_000);
    expect(received).toEqual({ items: [1, 2, 3], gaps: [] });
  }));

it("a group that continues from a stored position is told of a run that it has passed without knowing it", () =>
  inCluster(async (cluster) => {
    await cluster.node(); // the seed of all others
    const keeperWith = (secretKey: Uint8Array) => {
      const disk = new MemoryDisk();
      return async (): Promise<Node> => {
        const node = await cluster.node({ secretKey });
        await node.history.retain(Orders, { storage: on(disk) });
        return node;
      };
    };
    const [startLeader, startStranger] = [keeperWith(keyOf(1)), keeperWith(keyOf(2))];
    // The keepers take turns and the producer restarts, so that neither keeper hears of the other.
    for (const [index, start] of [startLeader, startStranger, startLeader].entries()) {
      const keeper = await start();
      const shop = await cluster.node({ secretKey: keyOf(3) });
      await shop.streams.produce(Orders, { confirm: true }).send(index + 1);
      await shop.close();
      await keeper.close();
    }
    const leader = await startLeader();
    const received = await joinAt(cluster, leader);
    await cluster.sleep(40_000);
    await leader.close();
    await startLeader();
    await cluster.sleep(15_000);
    await startStranger();
    await cluster.sleep(15_000);
    expect(received).toEqual({ items: [1, 3], gaps: [1] });
  }));

it("a keeper does not restart a group that has come no further at another keeper", () =>
  inCluster(async (cluster) => {
    const [shop, near, far] = [await cluster.node(), await cluster.node(), await cluster.node()];
    const begun: number[] = [];
    const handle = async (item: number): Promise<void> => {
      begun.push(item);
      if (item === 2) await cluster.sleep(3_000);
    };
    for (const keeper of [near, far]) {
      await keeper.history.retain(Orders);
      keeper.history.work(Orders, handle, {
        group: "shipping",
        peers: ({ peer }) => peer === keeper.peer,
      });
    }
    const producer = shop.streams.produce(Orders);
    await cluster.sleep(5_000);
    // The far keeper hears of the near keeper's position just before it would save the same position itself.
    cluster.memory.change({
      latencyMs: (from, to) => (from === shop.peer && to === far.peer ? 50 : 1),
    });
    await Promise.all([producer.send(1), producer.send(2)]);
    await cluster.sleep(10_000);
    expect(begun).toEqual([1, 2, 1, 2]);
  }));
