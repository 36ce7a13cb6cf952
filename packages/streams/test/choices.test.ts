// What one consumer chooses must not harm the producer or other consumers, and must not lose items in silence.
import { rawCodec } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { warnings } from "../../discovery/test/cluster.ts";
import {
  type ConsumeOptions,
  type Consumer,
  defineStream,
  type ProduceOptions,
  type StreamDefinition,
} from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Anything = defineStream<unknown>("anything");

/** Reads all the time. Returns the items so far, and the gaps. */
function read<Item>(consumer: Consumer<Item>) {
  const items: Item[] = [];
  const gaps: { count: number | undefined; reason?: unknown }[] = [];
  void (async () => {
    for await (const each of consumer.deliveries()) {
      if (each.kind === "item") items.push(each.item);
      else gaps.push(each);
    }
  })();
  return { items, gaps };
}

/** A producer and a consumer that chooses, each with the warnings of its node. */
async function pair<Item>(
  cluster: Cluster,
  stream: StreamDefinition<Item>,
  choice: ConsumeOptions<Item>,
  options: ProduceOptions = {},
) {
  const [atProducer, atConsumer] = [warnings(), warnings()];
  const source = await cluster.nodeWith({ log: atProducer.log });
  const reader = await cluster.nodeWith({ log: atConsumer.log });
  const producer = source.streams.produce(stream, options);
  const consumer = reader.streams.consume(stream, choice);
  await producer.when.subscribed();
  const logged = () => [atProducer.lines, atConsumer.lines];
  return { source, reader, producer, consumer, logged };
}

describe("a consumer's choice does not disturb the producer or another consumer", () => {
  it.each<[string, ConsumeOptions]>([
    ["a filter through an array with null in it", { filter: { "seats.guest": "ada" } }],
    ["a filter by an inherited field", { filter: { "toString.caller": 1 } }],
    ["a filter with a bigint", { filter: { "seats.price": { $gt: 1n } } }],
    ["latestBy an inherited field", { lag: { latestBy: "toString.caller" } }],
    ["latestBy an array", { lag: { latestBy: "seats" } }],
  ])("%s", { tags: "slow" }, (_, choice) =>
    inCluster(async (cluster) => {
      const { reader, producer } = await pair(cluster, Anything, choice);
      const { items } = read(reader.streams.consume(Anything));
      await producer.when.subscribed({ atLeast: 2 });
      const odd = [{ seats: [{ guest: "ada" }, null] }, null, 7, [], { seats: null }];
      // The large item fills this turn, so that the second half waits and is sent outside of `send()`.
      const all = [...odd, "x".repeat(4 * 1024 * 1024 - 20), ...odd];
      await Promise.all(all.map((item) => producer.send(item)));
      await cluster.until(() => items.length === all.length);
      expect([items.slice(0, 5), items.slice(6)]).toEqual([odd, odd]);
    }),
  );

  it("sample, if the consumer has another version of the stream", () =>
    inCluster(async (cluster) => {
      const [source, reader] = await Promise.all([cluster.node(), cluster.node()]);
      const Next = defineStream("anything", {
        version: 2,
        previous: { 1: { read: (item) => item } },
      });
      const producer = source.streams.produce(Anything, { lag: { maxItems: 10 } });
      read(reader.streams.consume(Next, { lag: { sample: { everyMs: 3_600_000 } } }));
      const { items } = read(reader.streams.consume(Anything));
      await producer.when.subscribed({ atLeast: 2 });
      for (let item = 0; item < 100; item++) await cluster.within(3_000, producer.send(item));
      await cluster.until(() => items.length === 100);
    }));

  it("disconnect, if the producer drops items at an egress limit", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(
        cluster,
        Anything,
        { lag: "disconnect" },
        {
          lag: { policy: "drop-oldest", maxItems: 10 },
          egress: { bytesPerSecondEach: 100 },
        },
      );
      read(consumer);
      for (let item = 0; item < 100; item++) {
        expect(producer.trySend(item)).toBe("sent");
        await cluster.sleep(1);
      }
    }));

  it("latest, if an item has no bytes", () =>
    inCluster(async (cluster) => {
      const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });
      const { producer, consumer } = await pair(cluster, Bytes, { lag: "latest" });
      const { items } = read(consumer);
      for (const item of [[1], [], [], [2, 3]]) producer.trySend(Uint8Array.from(item));
      await cluster.sleep(1_000);
      expect(items.at(-1)).toEqual(Uint8Array.of(2, 3));
    }));
});

it("a filter selects by bigints, which compare with numbers by value", () =>
  inCluster(async (cluster) => {
    const Payments = defineStream<{ amount: bigint }>("payments");
    const { reader, producer, consumer } = await pair(cluster, Payments, {
      filter: { amount: 5n },
    });
    const others = [1n, 1].map((bound) =>
      reader.streams.consume(Payments, { filter: { amount: { $gt: bound as bigint } } }),
    );
    await producer.when.subscribed({ atLeast: 3 });
    for (const amount of [1n, 5n]) await producer.send({ amount });
    for (const each of [consumer, ...others])
      expect(await each.receive({ timeoutMs: 60_000 })).toEqual({ amount: 5n });
    expect(producer.consumers.map(({ filtered }) => filtered)).toEqual([1, 1, 1]);
  }));

describe("latestBy", () => {
  const State = defineStream<{ device: unknown; round: number; text?: string }>("state");
  const latestBy = { lag: { latestBy: "device" } } as const;

  it(
    "keeps the newest item of 3,000 keys of 4 kB by default, and calls no replaced item a loss",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const { producer, consumer, logged } = await pair(cluster, State, latestBy);
        const text = "x".repeat(4_000);
        for (const round of [1, 2]) {
          for (let device = 0; device < 3_000; device++)
            await producer.send({ device, round, text });
        }
        const { items, gaps } = read(consumer);
        await cluster.sleep(3_000);
        expect(items.filter(({ round }) => round === 2)).toHaveLength(3_000);
        expect(gaps.filter(({ reason }) => reason !== undefined)).toEqual([]);
        expect(logged()).toEqual([[], []]);
      }),
  );

  it("says at both ends that keys were lost when they exceed the limits", () =>
    inCluster(async (cluster) => {
      const { producer, consumer, logged } = await pair(cluster, State, latestBy, {
        lag: { maxItems: 10 },
      });
      for (let device = 0; device <= 30; device++) {
        await producer.send({ device, round: 1 }); // the first goes to the consumer at once
        await cluster.sleep(10);
      }
      const { items, gaps } = read(consumer);
      await cluster.until(() => items.length === 11);
      expect(gaps).toMatchObject([
        { count: 20, reason: { code: "OVERLOADED", data: { keys: 20 } } },
      ]);
      const loss = [{ message: expect.stringContaining("data loss") }];
      expect(logged()).toMatchObject([loss, loss]);
    }));

  it("says at both ends that keys were lost when the producer closes", () =>
    inCluster(async (cluster) => {
      const { producer, consumer, logged } = await pair(cluster, State, latestBy);
      for (let device = 0; device <= 3; device++) {
        await producer.send({ device, round: 1 });
        await cluster.sleep(10);
      }
      await producer.close();
      await cluster.sleep(100);
      const { gaps } = read(consumer);
      await cluster.until(() => gaps.length > 0);
      expect(gaps).toMatchObject([{ count: 3, reason: { data: { keys: 3 } } }]);
      expect(logged().map((lines) => lines.length)).toEqual([1, 1]);
    }));

  it("compares keys of any size by their content", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster, State, latestBy);
      await producer.send({ device: "first", round: 0 });
      await cluster.sleep(100);
      const reused = { id: 0 };
      for (const round of [1, 2]) {
        for (const device of [
          Uint8Array.of(1),
          new Date(5),
          5,
          ["x".repeat(300)],
          ["x".repeat(301)],
        ])
          await producer.send({ device, round });
        for (const id of [1, 2])
          await producer.send({ device: Object.assign(reused, { id }), round });
      }
      await cluster.sleep(100);
      const { items } = read(consumer);
      await cluster.sleep(100);
      expect(items.map(({ round }) => round)).toEqual([0, 2, 2, 2, 2, 2, 2, 2]);
    }));
});
