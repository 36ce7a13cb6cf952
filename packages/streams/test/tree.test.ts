import { rawCodec } from "@mosaik/primitives";
import { describe, expect, inject, it } from "vitest";
import { type Consumer, defineStream, type Producer } from "../src/index.ts";
import { Account, numbered } from "./account.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });

interface Receiver {
  readonly node: Node;
  readonly consumer: Consumer<Uint8Array>;
  readonly account: Account;
}

interface Tree {
  readonly source: Node;
  readonly producer: Producer<Uint8Array>;
  readonly receivers: Receiver[];
  /** Items that were sent. */
  total: number;
}

/** A producer with `fanout: "tree"` whose consumers have found their parents. */
async function grow(cluster: Cluster, count: number): Promise<Tree> {
  const source = await cluster.node();
  const producer = source.streams.produce(Bytes, { fanout: "tree", onlineWhen: { atLeast: 0 } });
  const receivers: Receiver[] = [];
  for (let index = 0; index < count; index++) {
    const node = await cluster.node();
    const consumer = node.streams.consume(Bytes);
    receivers.push({ node, consumer, account: new Account(consumer) });
  }
  await cluster.until(() => producer.consumers.length === count, 60_000);
  const tree = { source, producer, receivers, total: 0 };
  await send(cluster, tree, 1); // the accounts begin with the first item
  await cluster.until(() => receivers.every(({ account }) => account.book.items === 1), 10_000);
  await cluster.sleep(20_000);
  return tree;
}

/** Sends an item every ten milliseconds. */
async function send(cluster: Cluster, tree: Tree, count: number): Promise<void> {
  for (let each = 0; each < count; each++) {
    if (tree.producer.trySend(numbered(tree.total)) === "sent") tree.total++;
    await cluster.sleep(10);
  }
}

/** Items that the producer itself has sent to all consumers. */
function sentBy({ producer }: Tree): number {
  return producer.consumers.reduce((sum, { items }) => sum + items, 0);
}

/** Waits until these have all items, and checks that none was missed, repeated or out of order. */
async function complete(cluster: Cluster, tree: Tree, receivers = tree.receivers): Promise<void> {
  const areComplete = () => receivers.every(({ account }) => account.book.next === tree.total);
  await cluster.until(areComplete, 30_000);
  for (const { account } of receivers) {
    expect(account.faults).toEqual([]);
    expect(account.book).toMatchObject({ items: tree.total, missed: 0 });
  }
}

describe("a producer that feeds its consumers through a tree", () => {
  it("sends each item to eight of them, and all of them get it", () =>
    inCluster(async (cluster) => {
      const tree = await grow(cluster, 20);
      const before = sentBy(tree);
      await send(cluster, tree, 100);
      await complete(cluster, tree);
      expect(sentBy(tree) - before).toBe(8 * 100);
      expect(tree.producer.consumers).toHaveLength(20);
    }));

  it.each([1, 2, 3].slice(0, inject("casesMax")))(
    "repairs it without a gap while consumers are killed (seed %i)",
    (seed) =>
      inCluster(
        async (cluster) => {
          const tree = await grow(cluster, 20);
          const random = cluster.world.random("kills");
          for (let round = 0; round < 5; round++) {
            const [killed] = tree.receivers.splice(
              Math.floor(random.next() * tree.receivers.length),
              1,
            );
            await send(cluster, tree, 40);
            if (killed !== undefined) cluster.kill(killed.node);
            await send(cluster, tree, 40);
          }
          await complete(cluster, tree);
          const before = sentBy(tree);
          await cluster.sleep(70_000);
          await send(cluster, tree, 50);
          await complete(cluster, tree);
          expect(sentBy(tree) - before).toBe(8 * 50);
        },
        { seed, latencyMs: [1, 20] },
      ),
  );

  it("takes the place of a consumer that gets items and passes none on", () =>
    inCluster(async (cluster) => {
      const tree = await grow(cluster, 14);
      const [frozen, ...others] = tree.receivers as [Receiver, ...Receiver[]];
      for (const { node } of others) cluster.memory.stall(frozen.node.peer, node.peer);
      await send(cluster, tree, 400);
      await complete(cluster, tree, others);
    }));

  it("still decides about each consumer", () =>
    inCluster(async (cluster) => {
      const source = await cluster.node();
      const producer = source.streams.produce(Bytes, {
        fanout: "tree",
        allow: ({ tags }) => !tags.has("banned"),
      });
      const nodes: Node[] = [];
      for (let index = 0; index < 14; index++) nodes.push(await cluster.node());
      const consumers = nodes.map(({ streams }) => streams.consume(Bytes));
      await cluster.until(() => producer.consumers.length === 14, 30_000);
      await cluster.sleep(20_000);
      for (const { discovery } of nodes.slice(7)) discovery.addTags("banned");
      await cluster.until(() => producer.consumers.length === 7, 5_000);
      await producer.send(numbered(0));
      await cluster.sleep(2_000);
      const received = consumers.map((consumer) => consumer.tryReceive() !== undefined);
      expect(received).toEqual(nodes.map((_, index) => index < 7));
    }));

  it("delivers everything before it closes", () =>
    inCluster(async (cluster) => {
      const tree = await grow(cluster, 12);
      for (let each = 0; each < 500; each++) {
        if (tree.producer.trySend(numbered(tree.total)) === "sent") tree.total++;
      }
      await tree.producer.close();
      await complete(cluster, tree);
    }));

  it("does not take options that need the producer to feed all consumers", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const options = { fanout: "tree", lag: { policy: "wait" } } as const;
      expect(() => streams.produce(Bytes, options)).toThrow(/exclude each other/);
      expect(() => streams.produce(Bytes, { fanout: "tree", priority: "low" })).toThrow(/exclude/);
      expect(() => streams.produce(Bytes, { fanout: "star" as "tree" })).toThrow(/unknown fanout/);
    }));
});
