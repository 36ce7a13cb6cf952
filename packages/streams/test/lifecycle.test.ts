import { rawCodec } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { warnings } from "../../discovery/test/cluster.ts";
import {
  type Consumer,
  type Delivery,
  defineStream,
  streams as streamsService,
} from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const Text = defineStream<string>("text");
const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const got: Item[] = [];
  for await (const item of items) got.push(item);
  return got;
}

describe("a program that sends and exits", () => {
  it("has delivered all items when its node is closed", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const consumer = n1.streams.consume(Text);
      const producer = n0.streams.produce(Text);
      for (let number = 0; number < 5; number++) await producer.send(`item ${number}`);
      await n0.close();
      const items: (string | undefined)[] = [];
      for (let number = 0; number < 5; number++)
        items.push(await consumer.receive({ timeoutMs: 60_000 }));
      expect(items).toEqual(["item 0", "item 1", "item 2", "item 3", "item 4"]);
    }));

  it("has delivered all items when its producer is closed", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const consumer = n1.streams.consume(Bytes);
      const producer = n0.streams.produce(Bytes);
      for (let number = 0; number < 2_000; number++) await producer.send(new Uint8Array(1_000));
      await producer.close();
      expect(consumer.totals).toMatchObject({ items: 2_000, gaps: 0 });
    }));

  it("waits for consumers without room, up to a deadline", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      n1.streams.consume(Bytes, { tuning: { windowBytes: 1024 } });
      const producer = n0.streams.produce(Bytes);
      for (let number = 0; number < 100; number++) await producer.send(new Uint8Array(100));
      const before = cluster.world.elapsedMs;
      await producer.close();
      expect(cluster.world.elapsedMs - before).toBeCloseTo(2_000, -1);
    }));

  it("can wait until all items were passed to the network", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const consumer = n1.streams.consume(Bytes, { tuning: { windowBytes: 1024 } });
      const producer = n0.streams.produce(Bytes);
      await producer.flush();
      for (let number = 0; number < 100; number++) await producer.send(new Uint8Array(100));
      let flushed = false;
      const flush = producer.flush().then(() => {
        flushed = true;
      });
      const stop = new AbortController();
      const aborted = producer.flush({ signal: stop.signal });
      await cluster.sleep(1_000);
      expect(flushed).toBe(false);
      stop.abort(new Error("enough"));
      await expect(aborted).rejects.toThrow("enough");
      for (let number = 0; number < 100; number++) await consumer.receive({ timeoutMs: 60_000 });
      await cluster.within(3_000, flush);
    }));
});

describe("a producer that is closed", () => {
  it("returns the items that it did not send", () =>
    inCluster(async (cluster) => {
      const n0 = await cluster.node();
      const producer = n0.streams.produce(Text);
      const waiting = producer.send("waiting");
      const refused = expect(waiting).rejects.toMatchObject({
        code: "CLOSED",
        data: { item: "waiting" },
      });
      await producer.close();
      await refused;
      expect(producer.trySend("late")).toBe("closed");
      await expect(producer.send("late")).rejects.toMatchObject({
        code: "CLOSED",
        data: { item: "late" },
      });
      expect([producer.online, producer.consumers.length]).toEqual([false, 0]);
      await producer.when.offline();
    }));

  it("withdraws its offer and ends its subscriptions", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Text);
      const consumer = n1.streams.consume(Text);
      const offered = () => n1.discovery.catalog.value.offering("stream.producer", Text.id).length;
      await cluster.within(3_000, consumer.when.subscribed());
      expect(offered()).toBe(1);
      await producer.close();
      await cluster.within(3_000, consumer.when.unsubscribed());
      await cluster.until(() => offered() === 0);
      expect(consumer.refusals.size).toBe(0);
    }));

  it("can be closed repeatedly", () =>
    inCluster(async (cluster) => {
      const n0 = await cluster.node();
      const producer = n0.streams.produce(Text);
      await producer.close();
      await producer.close();
      n0.streams.produce(Text);
      await producer.close();
      expect(() => n0.streams.produce(Text)).toThrow(/already produces/);
    }));

  it("can be used while it is closing", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      n1.streams.consume(Bytes, { tuning: { windowBytes: 1024 } });
      const producer = n0.streams.produce(Bytes);
      for (let number = 0; number < 100; number++) await producer.send(new Uint8Array(100));
      const closing = producer.close();
      expect(producer.trySend(new Uint8Array())).toBe("closed");
      await Promise.all([closing, producer.close(), n0.close()]);
    }));

  it("is closed at the end of its scope", () =>
    inCluster(async (cluster) => {
      const n0 = await cluster.node();
      let outside: { trySend(item: string): string };
      {
        await using producer = n0.streams.produce(Text);
        outside = producer;
      }
      expect(outside.trySend("late")).toBe("closed");
    }));
});

describe("a consumer that is closed", () => {
  it("still returns the items it had received, then ends all iterations", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const consumer = n1.streams.consume(Text);
      const producer = n0.streams.produce(Text);
      for (const item of ["a", "b", "c"]) await producer.send(item);
      await cluster.until(() => consumer.totals.items === 3);
      await consumer.close();
      expect(await collect(consumer)).toEqual(["a", "b", "c"]);
      expect(await collect(consumer.batches())).toEqual([]);
      expect(await consumer.receive({ timeoutMs: 60_000 })).toBeUndefined();
    }));

  it("ends pending reads", () =>
    inCluster(async (cluster) => {
      const n0 = await cluster.node();
      const consumer = n0.streams.consume(Text);
      const waiting = [
        consumer.receive({ timeoutMs: 60_000 }),
        collect(consumer),
        collect(consumer.deliveries()),
      ];
      await consumer.close();
      expect(await Promise.all(waiting)).toEqual([undefined, [], []]);
    }));

  it("ends its subscriptions and withdraws its offer", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Text);
      const consumer = n1.streams.consume(Text);
      await cluster.within(3_000, consumer.when.subscribed());
      await consumer.close();
      await cluster.within(3_000, producer.when.unsubscribed());
      const offered = () => n0.discovery.catalog.value.offering("stream.consumer", Text.id).length;
      await cluster.until(() => offered() === 0);
      expect([consumer.online, consumer.producers.length]).toEqual([false, 0]);
    }));

  it("can be closed repeatedly", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const consumers = [n1.streams.consume(Text), n1.streams.consume(Text)];
      const producer = n0.streams.produce(Text);
      await cluster.within(3_000, producer.when.subscribed({ atLeast: 2 }));
      await consumers[0]?.close();
      await consumers[0]?.close();
      await cluster.sleep(1_000);
      const offers = n0.discovery.catalog.value.offering("stream.consumer", Text.id);
      expect([producer.consumers.length, offers.length]).toEqual([1, 1]);
    }));

  it("can be closed while it subscribes", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Text);
      const consumer = n1.streams.consume(Text);
      await cluster.sleep(3);
      await consumer.close();
      await cluster.sleep(3_000);
      expect([producer.consumers.length, consumer.producers.length]).toEqual([0, 0]);
    }));

  it("is closed at the end of its scope", () =>
    inCluster(async (cluster) => {
      const n0 = await cluster.node();
      let outside: Consumer<string>;
      {
        await using consumer = n0.streams.consume(Text);
        outside = consumer;
      }
      expect(await outside.receive({ timeoutMs: 60_000 })).toBeUndefined();
    }));
});

describe("a streams service that is closed", () => {
  it("creates no more producers and consumers", () =>
    inCluster(async (cluster) => {
      const n0 = await cluster.node();
      await n0.close();
      expect(() => n0.streams.produce(Text)).toThrow(/closed/);
      expect(() => n0.streams.consume(Text)).toThrow(/closed/);
    }));
});

describe("options out of range", () => {
  it("are rejected immediately", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const wrong = [
        () => streams.produce(Text, { maxConsumers: -1 }),
        () => streams.produce(Text, { lag: { maxItems: 0 } }),
        () => streams.produce(Text, { lag: { maxBytes: 1.5 } }),
        () => streams.produce(Text, { onlineWhen: { atLeast: -1 } }),
        () => streams.consume(Text, { tuning: { windowBytes: 1023 } }),
        () => streams.consume(Text, { onlineWhen: { atLeast: 0.5 } }),
        () => streams.consume(Text).batches({ maxItems: 0 }),
        () => streams.consume(Text).when.subscribed({ atLeast: -1 }),
        () => defineStream("a", { version: 2, previous: { 2: {} } }),
        () => defineStream("a", { version: 99, previous: Array.from({ length: 65 }, () => ({})) }),
        () => streamsService({ tuning: { closeTimeoutMs: -1 } }),
        () => streamsService({ tuning: { maxQueuedBytes: Number.NaN } }),
      ];
      for (const call of wrong) expect(call).toThrow(RangeError);
    }));
});

describe("a subscription that was lost", () => {
  it("is established again immediately, with a gap of exactly the items that were not kept", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = n0.streams.produce(Text, { onlineWhen: { atLeast: 0 } });
      const consumer = n1.streams.consume(Text, { lag: "drop-oldest" });
      await cluster.within(3_000, consumer.when.subscribed());
      await producer.send("before");
      await cluster.until(() => consumer.totals.items === 1);
      cluster.memory.change({ connectFailure: 1 });
      cluster.memory.stall(n0.peer, n1.peer);
      await cluster.within(20_000, consumer.when.unsubscribed());
      await cluster.within(20_000, producer.when.unsubscribed());
      for (let number = 0; number < 7; number++) expect(producer.trySend("lost")).toBe("sent");
      cluster.memory.heal();
      cluster.memory.change({ connectFailure: 0 });
      await cluster.within(20_000, consumer.when.subscribed());
      await cluster.within(20_000, producer.when.subscribed());
      await producer.send("after");
      const seen: Delivery<string>[] = [];
      for await (const delivery of consumer.deliveries()) {
        seen.push(delivery);
        if (seen.length === 3) break;
      }
      expect(seen).toMatchObject([
        { kind: "item", item: "before", sequence: 0 },
        { kind: "gap", count: 7, producer: n0.peer },
        { kind: "item", item: "after", sequence: 8 },
      ]);
    }));

  it("reports a gap of unknown size if the producer has crashed and is back", () =>
    inCluster(async (cluster) => {
      const consumerNode = await cluster.node();
      const secretKey = new Uint8Array(32).fill(5);
      const first = await cluster.nodeWith({ secretKey });
      const consumer = consumerNode.streams.consume(Text);
      const deliveries = consumer.deliveries()[Symbol.asyncIterator]();
      await cluster.within(3_000, first.streams.produce(Text).send("first"));
      expect((await deliveries.next()).value).toMatchObject({ item: "first", sequence: 0 });
      cluster.kill(first);
      await cluster.sleep(100);
      const second = await cluster.nodeWith({ secretKey });
      await cluster.within(15_000, second.streams.produce(Text).send("second"));
      expect((await deliveries.next()).value).toMatchObject({ kind: "gap", count: undefined });
      expect((await deliveries.next()).value).toMatchObject({ item: "second", sequence: 0 });
      expect(consumer.totals.gaps).toBe(0);
    }));

  it("is still a single subscription after a hundred losses", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const consumerNode = await cluster.node();
      const secretKey = new Uint8Array(32).fill(5);
      const consumer = consumerNode.streams.consume(Text);
      for (let round = 0; round < 100; round++) {
        const node = await cluster.nodeWith({ secretKey });
        const producer = node.streams.produce(Text);
        await cluster.within(3_000, producer.send(`round ${round}`));
        expect(await cluster.within(3_000, consumer.receive({ timeoutMs: 60_000 }))).toBe(
          `round ${round}`,
        );
        expect([producer.consumers.length, consumer.producers.length]).toEqual([1, 1]);
        cluster.kill(node);
        await cluster.within(10_000, consumer.when.unsubscribed());
      }
    }),
  );
});

describe("an item that does not match the consumer's schema", () => {
  it("is a gap of one with the reason, and the next items follow", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const Loose = defineStream<unknown>("text");
      const Strict = defineStream("text", { schema: z.string() });
      const producer = n0.streams.produce(Loose);
      const consumer = n1.streams.consume(Strict, { tuning: { windowBytes: 4_096 } });
      for (const item of ["good", 42, "next"]) await cluster.within(3_000, producer.send(item));
      const deliveries = consumer.deliveries()[Symbol.asyncIterator]();
      const seen = [];
      for (let count = 0; count < 3; count++) seen.push((await deliveries.next()).value);
      expect(seen).toMatchObject([
        { item: "good", sequence: 0 },
        {
          kind: "gap",
          count: 1,
          producer: n0.peer,
          reason: { code: "INVALID_VALUE", detail: "schema" },
        },
        { item: "next", sequence: 2 },
      ]);
      expect(consumer.totals).toMatchObject({ items: 3, gaps: 1 });
      expect(consumer.refusals).toEqual(new Map());
      // The credit of the item was returned: any number of them does not stop the stream.
      const last = consumer.receive({ timeoutMs: 60_000 });
      for (let n = 0; n < 10_000; n++) if (producer.trySend(n) !== "sent") await producer.send(n);
      await producer.send("last");
      expect(await cluster.within(10_000, last)).toBe("last");
    }),
  );
});

describe("two versions of a stream", () => {
  const Old = defineStream("order", {
    schema: z.strictObject({ id: z.number(), name: z.string() }),
  });
  const schema = z.strictObject({ id: z.number(), customer: z.string(), city: z.string() });
  type Order = z.infer<typeof schema>;
  const read = ({ name, ...order }: { id: number; name: string }): Order => {
    return { ...order, customer: name, city: "unknown" };
  };
  const write = ({ id, customer }: Order) => ({ id, name: customer });
  const New = defineStream("order", { version: 2, schema, previous: { 1: { read, write } } });

  it("are exchanged both ways if the later definition reads and writes the earlier one", () =>
    inCluster(async (cluster) => {
      const [n0, n1, n2, n3] = await Promise.all([
        cluster.node(),
        cluster.node(),
        cluster.node(),
        cluster.node(),
      ]);
      const upgraded = n0.streams.produce(New, { onlineWhen: { atLeast: 2 } });
      const old = n1.streams.produce(Old, { onlineWhen: { atLeast: 2 } });
      const oldConsumer = n2.streams.consume(Old);
      const newConsumer = n3.streams.consume(New);
      await cluster.within(3_000, upgraded.send({ id: 1, customer: "Bob", city: "Ulm" }));
      expect(await oldConsumer.receive({ timeoutMs: 60_000 })).toEqual({ id: 1, name: "Bob" });
      expect(await newConsumer.receive({ timeoutMs: 60_000 })).toEqual({
        id: 1,
        customer: "Bob",
        city: "Ulm",
      });
      await cluster.within(3_000, old.send({ id: 2, name: "Eve" }));
      expect(await oldConsumer.receive({ timeoutMs: 60_000 })).toEqual({ id: 2, name: "Eve" });
      expect(await newConsumer.receive({ timeoutMs: 60_000 })).toEqual({
        id: 2,
        customer: "Eve",
        city: "unknown",
      });
    }));

  it("have a gap where the function fails or makes too much, and the producer logs why", () =>
    inCluster(async (cluster) => {
      const { log, lines } = warnings();
      const failing = (order: Order) => {
        if (order.id === 1) throw new Error("no name");
        return order.id === 2 ? { id: 2, name: "x".repeat(5_000_000) } : write(order);
      };
      const Failing = defineStream("order", {
        version: 2,
        schema,
        previous: { 1: { write: failing } },
      });
      const producer = (await cluster.nodeWith({ log })).streams.produce(Failing);
      const consumer = (await cluster.node()).streams.consume(Old);
      const order = { customer: "Bob", city: "Ulm" };
      for (const id of [1, 2, 3]) await cluster.within(3_000, producer.send({ id, ...order }));
      expect(await cluster.within(3_000, consumer.receive({ timeoutMs: 60_000 }))).toEqual({
        id: 3,
        name: "Bob",
      });
      expect(consumer.totals).toMatchObject({ items: 3, gaps: 2 });
      expect(lines).toMatchObject([{ facts: { version: 1, error: new Error("no name") } }]);
    }));

  it("are not exchanged without a function for it", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      n0.streams.produce(defineStream("order", { version: 2, schema, previous: { 1: { read } } }));
      const consumer = n1.streams.consume(Old);
      await cluster.until(() => consumer.refusals.get(n0.peer) === "incompatible");
    }));
});

it("record() leaves no consumer open if the log refuses the recording", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const Readings = defineStream<number>("readings");
    const log = {
      name: "history",
      append: async () => ({ offset: 0 }),
      "~record": () => {
        throw new Error("refused");
      },
    };
    expect(() => node.streams.record(Readings, log, { unknownFields: "drop" })).toThrow("refused");
    const { catalog } = node.discovery;
    await cluster.sleep(1_000);
    expect([...(catalog.value.me.offers.get("stream.consumer") ?? [])]).toEqual([]);
  }));
