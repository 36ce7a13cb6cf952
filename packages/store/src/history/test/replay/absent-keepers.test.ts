import { MemoryDisk } from "@mosaik/primitives/storage/memory";
import { describe, expect, it } from "vitest";
import { Account, Bytes, numbered } from "./account.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";
import { on } from "./on-disk.ts";

/** Returns a function that starts a keeper, each time with the same key and disk. */
function keeperOf(cluster: Cluster, number: number) {
  const disk = new MemoryDisk({ random: cluster.world.random(`disk ${number}`) });
  return async () => {
    const clock = cluster.world.clock();
    const node = await cluster.node({ secretKey: new Uint8Array(32).fill(number), clock });
    return { node, clock, disk, history: await node.history.retain(Bytes, { storage: on(disk) }) };
  };
}

/** A producer with ten confirmed items, their only keeper, and a node for a reader. */
async function tenConfirmed(cluster: Cluster) {
  const [source, reader] = [await cluster.node(), await cluster.node()];
  const start = keeperOf(cluster, 1);
  const keeper = await start();
  const producer = source.streams.produce(Bytes, { confirm: true });
  for (let n = 0; n < 10; n++) await producer.send(numbered(n));
  return { reader, start, keeper, producer };
}

describe("a replay of confirmed items that begins while their only keeper is away", () => {
  it.each([
    ["closed", 3_000],
    ["closed", 20_000],
    ["crashed", 3_000],
    ["crashed", 20_000],
  ])("gets all of them if the keeper has %s and returns after %i ms", (how, awayMs) =>
    inCluster(async (cluster) => {
      const { reader, start, keeper, producer } = await tenConfirmed(cluster);
      if (how === "closed") await keeper.node.close();
      else {
        cluster.kill(keeper.node);
        keeper.clock.pause();
        keeper.disk.crash("dropped");
      }
      const account = new Account(reader.history.consume(Bytes, { start: "first" }));
      await cluster.sleep(awayMs);
      await start();
      await producer.send(numbered(10));
      await cluster.until(() => account.items + account.missed === 11);
      expect([account.items, account.missed, account.faults]).toEqual([11, 0, []]);
    }),
  );

  it.each([5_000, 20_000])("gets all of them if it cannot reach the keeper for %i ms", (silentMs) =>
    inCluster(async (cluster) => {
      const { reader, keeper } = await tenConfirmed(cluster);
      await cluster.sleep(2_000);
      cluster.memory.stall(reader.peer, keeper.node.peer);
      const account = new Account(reader.history.consume(Bytes, { start: "first" }));
      await cluster.sleep(silentMs);
      cluster.memory.heal();
      await cluster.until(() => account.items + account.missed === 10, 30_000);
      expect([account.items, account.missed, account.faults]).toEqual([10, 0, []]);
    }),
  );

  it.each([
    [{}, 30_000],
    [{ gapTimeoutMs: 5_000 }, 5_000],
  ])("reports a gap if the keeper stays away (tuning %j: after %i ms)", (tuning, waitMs) =>
    inCluster(async (cluster) => {
      const { reader, keeper } = await tenConfirmed(cluster);
      await keeper.node.close();
      const account = new Account(reader.history.consume(Bytes, { start: "first", tuning }));
      await cluster.sleep(waitMs);
      expect(account.story).toEqual([]);
      await cluster.sleep(3_000);
      expect(account.story).toEqual(["gap 0 to 10 (unreachable)"]);
    }),
  );
});

describe("a replay of items that only an absent keeper has", () => {
  const produce = (node: Node) => node.streams.produce(Bytes, { onlineWhen: { atLeast: 0 } });

  /** Each stores the items 0 to 9 at a keeper, stops it, and returns the function that starts it again. */
  const situations = {
    async "its producer has no `confirm`"(cluster: Cluster, source: Node) {
      const start = keeperOf(cluster, 1);
      const keeper = await start();
      const producer = produce(source);
      await producer.when.subscribed();
      for (let n = 0; n < 10; n++) await producer.send(numbered(n));
      await cluster.sleep(2_000);
      await keeper.node.close();
      void producer.when.subscribed().then(() => producer.send(numbered(10)));
      return start;
    },
    async "the producer is gone and another keeper answers"(cluster: Cluster, source: Node) {
      const [start, startOther] = [keeperOf(cluster, 1), keeperOf(cluster, 2)];
      const [keeper, other] = [await start(), await startOther()];
      await cluster.sleep(2_000);
      await other.node.close();
      const producer = source.streams.produce(Bytes, { confirm: true });
      for (let n = 0; n < 10; n++) await producer.send(numbered(n));
      await keeper.node.close();
      await startOther();
      await producer.send(numbered(10));
      await producer.close();
      return start;
    },
    async "the producer is gone and a history in memory answers"(cluster: Cluster, source: Node) {
      const start = keeperOf(cluster, 1);
      const keeper = await start();
      const producer = produce(source);
      await producer.when.subscribed();
      for (let n = 0; n < 10; n++) await producer.send(numbered(n));
      await cluster.sleep(2_000);
      await keeper.node.close();
      await (await cluster.node()).history.retain(Bytes);
      await producer.when.subscribed();
      await producer.send(numbered(10));
      await producer.close();
      return start;
    },
  };

  describe.each(Object.entries(situations))("if %s,", (_, prepare) => {
    it.each([
      ["gets them when the keeper returns", true, ["items 0 to 10"]],
      [
        "reports them as unreachable if it stays away",
        false,
        ["gap 0 to 10 (unreachable)", "items 10 to 10"],
      ],
    ])("%s", (_, returns, story) =>
      inCluster(async (cluster) => {
        const start = await prepare(cluster, await cluster.node());
        const account = new Account((await cluster.node()).history.consume(Bytes));
        await cluster.sleep(15_000);
        if (returns) await start();
        await cluster.until(() => account.items + account.missed === 11, 30_000);
        expect(account.story).toEqual(story);
      }),
    );
  });
});

describe("a replay", () => {
  it("does not wait for an absent keeper while another one has all the items", () =>
    inCluster(async (cluster) => {
      const { reader, keeper, producer } = await tenConfirmed(cluster);
      const { history } = await keeperOf(cluster, 2)();
      await cluster.until(() => history.status.value.durableItems === 10);
      expect(history.status.value.otherKeepers).toEqual([keeper.node.peer]);
      await keeper.node.close();
      await producer.send(numbered(10));
      const account = new Account(reader.history.consume(Bytes));
      await cluster.until(() => account.items === 11, 1_000);
    }));
});

describe("a new keeper", () => {
  it("copies the items of two keepers that were away in turn, and can replace both", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const [startOne, startOther] = [keeperOf(cluster, 1), keeperOf(cluster, 2)];
      const producer = source.streams.produce(Bytes, { confirm: true });
      let sent = 0;
      const sendFive = async () => {
        await cluster.sleep(3_000);
        for (let n = 0; n < 5; n++) await producer.send(numbered(sent++));
        await cluster.sleep(3_000);
      };
      let [one, other] = [await startOne(), await startOther()];
      await sendFive();
      await other.node.close();
      await sendFive();
      await one.node.close();
      other = await startOther();
      await sendFive();
      one = await startOne();
      await sendFive();

      const { history } = await keeperOf(cluster, 3)();
      await history.when.reaches(new Map([[source.peer, producer.position]]));
      await history.flush();
      await Promise.all([one.node.close(), other.node.close()]);
      const account = new Account(source.history.consume(Bytes, { start: "first" }));
      await cluster.until(() => account.items + account.missed === 20);
      expect([account.items, account.faults]).toEqual([20, []]);
    }));
});
