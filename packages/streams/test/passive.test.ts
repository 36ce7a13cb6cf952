import { rawCodec } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { warnings } from "../../discovery/test/cluster.ts";
import { type Consumer, defineStream, type ProduceOptions } from "../src/index.ts";
import { itemBytes, numbered } from "./account.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });
const tuning = { windowBytes: 10_000 };

async function readAll(consumer: Consumer<Uint8Array>): Promise<void> {
  for await (const _ of consumer);
}

/** A producer with a passive consumer, and a third node. */
async function watched(cluster: Cluster, options: ProduceOptions<Uint8Array> = {}) {
  const { log, lines } = warnings();
  const [source, tool, other] = await Promise.all([
    cluster.nodeWith({ log }),
    cluster.node(),
    cluster.node(),
  ]);
  const producer = source.streams.produce(Bytes, options);
  const passive = tool.streams.consume(Bytes, { passive: true, tuning });
  await cluster.within(3_000, passive.when.subscribed());
  const send = async (count: number): Promise<void> => {
    for (let number = 0; number < count; number++) await producer.send(numbered(number));
    await producer.flush();
  };
  return { source, tool, other, producer, passive, send, lines };
}

describe("a passive consumer", () => {
  it("is listed, meets no condition, and learns whether the producer is online", () =>
    inCluster(async (cluster) => {
      const { tool, other, producer, passive } = await watched(cluster);
      await cluster.sleep(5_000);
      expect(producer.consumers).toMatchObject([{ peer: tool.peer, passive: true }]);
      expect(producer.when.subscribed().met).toBe(false);
      expect(producer.trySend(numbered(0))).toBe("offline");
      expect(passive.areProducersOffline).toBe(true);
      const consumer = other.streams.consume(Bytes);
      await cluster.until(() => !passive.areProducersOffline);
      await consumer.close();
      await cluster.until(() => passive.areProducersOffline);
    }));

  it("does not make the producer leave slow workers behind", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { other, producer, passive, send } = await watched(cluster, { lag: { maxItems: 20 } });
      void readAll(passive);
      let handled = 0;
      other.streams.work(Bytes, "indexers", () => cluster.sleep(100).then(() => handled++));
      await cluster.until(() => producer.consumers.length === 2);
      await cluster.within(60_000, send(200));
      expect([handled, passive.totals.items]).toEqual([200, 200]);
    }),
  );

  it.each(["wait", "disconnect", "drop-oldest"] as const)(
    "that does not read delays nothing under %s, and gets gaps without a warning",
    (policy) =>
      inCluster(async (cluster) => {
        const options = { lag: { policy, maxItems: 20 }, onlineWhen: { atLeast: 0 } };
        const { producer, passive, send, lines } = await watched(cluster, options);
        await cluster.within(1, send(1_000));
        expect(producer.consumers[0]?.dropped).toBeGreaterThan(0);
        await cluster.within(1, producer.close());
        await cluster.until(() => passive.totals.items + passive.totals.gaps === 1_000);
        expect(lines).toEqual([]);
      }),
  );

  it("gets only the bandwidth that the others leave unused", () =>
    inCluster(async (cluster) => {
      const egress = { bytesPerSecond: 100 * itemBytes };
      const { other, producer, passive, send } = await watched(cluster, { egress });
      void readAll(passive);
      void readAll(other.streams.consume(Bytes));
      await cluster.until(() => producer.consumers.length === 2);
      await cluster.within(5_500, send(500));
      expect(passive.totals.items).toBeLessThan(50);
      await cluster.sleep(6_000);
      expect(passive.totals.items).toBe(500);
    }));

  it("is not awaited by a new producer", () =>
    inCluster(async (cluster) => {
      const [source, tool, other] = await Promise.all([
        cluster.node(),
        cluster.node(),
        cluster.node(),
      ]);
      for (const node of [source, tool, other])
        node.streams.consume(Bytes, { passive: true, peers: () => false });
      other.streams.consume(Bytes);
      await cluster.sleep(5_000);
      await cluster.within(900, source.streams.produce(Bytes).when.online());
    }));

  it("does not hide that the recent items have reached no consumer", () =>
    inCluster(async (cluster) => {
      const { producer, send, lines } = await watched(cluster, { recent: { items: 10 } });
      await send(1);
      await producer.close();
      expect(lines).toMatchObject([{ message: expect.stringContaining("before any consumer") }]);
    }));

  it("gives its place to a consumer, and is then refused by the full producer", () =>
    inCluster(async (cluster) => {
      const { other, producer, passive } = await watched(cluster, { maxConsumers: 1 });
      await cluster.within(3_000, other.streams.consume(Bytes).when.subscribed());
      await cluster.sleep(10_000);
      expect(producer.consumers).toMatchObject([{ peer: other.peer }]);
      expect([...passive.refusals.values()]).toEqual(["no-capacity"]);
    }));

  it("needs the right to consume for as long as it looks", () =>
    inCluster(async (cluster) => {
      let isAllowed = true;
      const { source, producer, passive } = await watched(cluster, { allow: () => isAllowed });
      isAllowed = false;
      await cluster.until(() => passive.refusals.get(source.peer) === "not-allowed");
      await cluster.sleep(10_000);
      expect(producer.consumers).toEqual([]);
    }));
});
