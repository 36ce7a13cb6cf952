import { rawCodec } from "@mosaik/primitives";
import { expect, it } from "vitest";
import { defineStream, type EgressOptions } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });

/** Sends as fast as it can for ten seconds. Returns the bytes that each consumer got from the second one on. */
async function sendTenSeconds(
  cluster: Cluster,
  egress: EgressOptions,
  consumers: number,
  size: number,
) {
  const nodes = await Promise.all(Array.from({ length: consumers + 1 }, () => cluster.node()));
  const [first, ...others] = nodes;
  const producer = first?.streams.produce(Bytes, { egress });
  if (producer === undefined) throw new Error("no node");
  for (const node of others) {
    const consumer = node.streams.consume(Bytes);
    void (async () => {
      for await (const _ of consumer.batches());
    })();
  }
  await cluster.within(3_000, producer.when.subscribed({ atLeast: consumers }));
  const end = cluster.world.elapsedMs + 11_000;
  const sending = (async () => {
    while (cluster.world.elapsedMs < end) await producer.send(new Uint8Array(size));
  })();
  await cluster.sleep(1_000);
  const before = producer.consumers.map(({ bytes }) => bytes);
  await cluster.sleep(10_000);
  const received = producer.consumers.map(({ bytes }, index) => bytes - (before[index] ?? 0));
  await sending;
  return received;
}

it("the limit of a consumer is kept over ten seconds", () =>
  inCluster(async (cluster) => {
    const received = await sendTenSeconds(cluster, { bytesPerSecondEach: 100_000 }, 2, 996);
    expect(received).toHaveLength(2);
    for (const bytes of received) expect(Math.abs(bytes / 996_000 - 1)).toBeLessThan(0.05);
  }));

it("the limit of a producer is kept over ten seconds, in equal shares", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    const received = await sendTenSeconds(cluster, { bytesPerSecond: 1_000_000 }, 4, 9_996);
    const total = received.reduce((sum, bytes) => sum + bytes, 0);
    expect(Math.abs(total / 9_996_000 - 1)).toBeLessThan(0.05);
    for (const bytes of received) expect(Math.abs(bytes / (total / 4) - 1)).toBeLessThan(0.05);
  }),
);

it.each([{ bytesPerSecond: 100_000 }, { bytesPerSecondEach: 100_000 }])(
  "a consumer that waits seconds for each item under %j is not too slow",
  { tags: "slow" },
  (egress) =>
    inCluster(async (cluster) => {
      const [first, second] = await Promise.all([cluster.node(), cluster.node()]);
      // With recent items, a producer may go on without its only consumer.
      const producer = first.streams.produce(Bytes, { egress, recent: { items: 1 } });
      const received: unknown[] = [];
      void (async () => {
        for await (const item of second.streams.consume(Bytes)) received.push(item[0]);
      })();
      await cluster.within(3_000, producer.when.subscribed());
      const numbers = Array.from({ length: 24 }, (_, number) => number);
      for (const number of numbers) await producer.send(new Uint8Array(500_000).fill(number));
      await cluster.sleep(120_000);
      expect(received).toEqual(numbers);
    }),
);
