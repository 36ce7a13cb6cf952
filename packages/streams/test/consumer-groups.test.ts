import { rawCodec } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { type Consumer, defineStream } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Count = defineStream<number>("count");

interface Member {
  readonly node: Node;
  readonly consumer: Consumer<number>;
  readonly items: number[];
}

/** Starts nodes whose consumers share a stream. Each item takes a while. */
async function membersOf(
  cluster: Cluster,
  count: number,
  itemMs: (index: number) => number = () => 0,
): Promise<Member[]> {
  const nodes = await Promise.all(Array.from({ length: count }, () => cluster.node()));
  return nodes.map((node, index) => {
    const consumer = node.streams.consume(Count, { group: "workers" });
    const items: number[] = [];
    void (async () => {
      for await (const item of consumer) {
        items.push(item);
        if (itemMs(index) > 0) await cluster.sleep(itemMs(index));
      }
    })();
    return { node, consumer, items };
  });
}

const numbers = (count: number) => Array.from({ length: count }, (_, index) => index);
const sorted = (members: readonly Member[]) =>
  members.flatMap(({ items }) => items).sort((a, b) => a - b);

describe("the members of a consumer group", () => {
  it("share the items of a stream, while other consumers get all", () =>
    inCluster(async (cluster) => {
      const hub = await cluster.node();
      const producer = hub.streams.produce(Count);
      const members = await membersOf(cluster, 3, () => 10);
      const other = (await cluster.node()).streams.consume(Count);
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 4 }));
      for (const number of numbers(300)) await producer.send(number);
      await cluster.until(() => sorted(members).length >= 300, 20_000);
      expect(sorted(members)).toEqual(numbers(300));
      for (const { items } of members) expect(items.length).toBeGreaterThan(80);
      expect(await other.receive()).toBe(0);
      await cluster.until(() => other.stats.items === 300);
    }));

  it("get work as fast as they do it", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count);
      const members = await membersOf(cluster, 2, (index) => (index === 0 ? 200 : 10));
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      for (const number of numbers(200)) await producer.send(number);
      await cluster.until(() => sorted(members).length >= 200, 20_000);
      expect(members[0]?.items.length).toBeLessThan(20);
    }));

  it("take over what a member that dies had not acknowledged", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count);
      const members = await membersOf(cluster, 2, (index) => (index === 0 ? 1e9 : 1));
      const [stuck, other] = members;
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      for (const number of numbers(100)) await producer.send(number);
      // The other one has an item in progress, and at most two ahead.
      await cluster.until(() => other !== undefined && other.items.length >= 97, 20_000);
      const held = numbers(100).filter((number) => !other?.items.includes(number));
      expect(held).toEqual(expect.arrayContaining(stuck?.items ?? []));
      if (stuck) cluster.kill(stuck.node);
      await cluster.until(() => new Set(other?.items).size === 100, 20_000);
      expect(other?.items.toSorted((a, b) => a - b)).toEqual(numbers(100));
    }));

  it("drop what waits for them once they are back after a lost connection: the others have it", () =>
    inCluster(async (cluster) => {
      const hub = await cluster.node();
      const producer = hub.streams.produce(Count);
      const [slow, other] = await membersOf(cluster, 2, (index) => (index === 0 ? 120_000 : 1));
      if (slow === undefined || other === undefined) throw new Error("no members");
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      for (const number of numbers(100)) await producer.send(number);
      await cluster.until(() => other.items.length >= 97, 20_000);
      const cut = cluster.memory.partition([slow.node.peer]);
      await cluster.until(() => other.items.length === 100, 60_000);
      cut[Symbol.dispose]();
      await cluster.within(30_000, producer.when.subscribed({ atLeast: 2 }));
      await cluster.sleep(150_000);
      expect(slow.items).toHaveLength(1);
    }));

  it("get each item once when one closes, and it processes no more than it began", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count);
      const members = await membersOf(cluster, 2, () => 50);
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      for (const number of numbers(50)) await producer.send(number);
      await cluster.until(() => sorted(members).length >= 10, 20_000);
      const began = members[0]?.items.length;
      await members[0]?.consumer.close();
      expect(members[0]?.items.length).toBe(began);
      await cluster.until(() => sorted(members).length >= 50, 20_000);
      expect(sorted(members)).toEqual(numbers(50));
    }));

  it("finish what a producer sent before it closed, and then it closes at once", () =>
    inCluster(async (cluster) => {
      const hub = await cluster.node();
      const producer = hub.streams.produce(Count);
      const members = await membersOf(cluster, 2, () => 20);
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      for (const number of numbers(50)) await producer.send(number);
      await cluster.within(1_000, producer.close());
      expect(sorted(members)).toEqual(numbers(50));
    }));

  it("close at once when they have nothing to do", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count);
      const [member] = await membersOf(cluster, 1);
      await cluster.within(5_000, producer.when.subscribed());
      await producer.send(0);
      await cluster.until(() => member?.items.length === 1);
      await cluster.within(20, member?.consumer.close() ?? Promise.reject());
      expect(member?.consumer.producers).toEqual([]);
    }));

  it("get together no more bytes per second than the producer may send", () =>
    inCluster(async (cluster) => {
      const hub = await cluster.node();
      const nodes = await Promise.all([cluster.node(), cluster.node()]);
      const Bytes = defineStream<Uint8Array>("bytes", { codec: rawCodec });
      const producer = hub.streams.produce(Bytes, { egress: { bytesPerSecond: 100_000 } });
      const members = nodes.map(({ streams }) => streams.consume(Bytes, { group: "workers" }));
      await cluster.within(5_000, producer.when.subscribed({ atLeast: 2 }));
      for (const member of members) {
        void (async () => {
          for await (const _ of member);
        })();
      }
      const sending = (async () => {
        for (let count = 0; count < 2_000; count++) await producer.send(new Uint8Array(996));
      })();
      await cluster.sleep(10_000);
      const items = members.map(({ stats }) => stats.items);
      const sum = items.reduce((all, one) => all + one, 0);
      expect(Math.abs(sum - 1_000)).toBeLessThan(50); // of 1,000 bytes with framing
      expect(Math.min(...items)).toBeGreaterThan(400);
      await sending;
    }));

  it("get items in spite of a key that cannot be read", () =>
    inCluster(async (cluster) => {
      const [hub, node] = await Promise.all([cluster.node(), cluster.node()]);
      const Orders = defineStream<{ customer?: { id: number } }>("orders", {
        partitionBy: ({ customer }) => {
          if (customer === undefined) throw new Error("an order without a customer");
          return customer.id;
        },
      });
      const producer = hub.streams.produce(Orders);
      const consumer = node.streams.consume(Orders, { group: "workers" });
      for (const order of [{}, { customer: { id: 1 } }]) {
        await cluster.within(5_000, producer.send(order));
        expect(await cluster.within(1_000, consumer.receive())).toEqual(order);
      }
    }));

  it("apply their filter to the items that they get", () =>
    inCluster(async (cluster) => {
      const [hub, node] = await Promise.all([cluster.node(), cluster.node()]);
      const Orders = defineStream<{ total: number }>("orders");
      const producer = hub.streams.produce(Orders);
      const options = { group: "workers", filter: { total: { $lt: 3 } } } as const;
      const consumer = node.streams.consume(Orders, options);
      const items: number[] = [];
      void (async () => {
        for await (const { total } of consumer) items.push(total);
      })();
      for (const total of numbers(10)) await cluster.within(5_000, producer.send({ total }));
      await cluster.within(500, producer.close()); // the others are acknowledged too
      expect(items).toEqual([0, 1, 2]);
    }));

  it("find what was left when all were away for a while", () =>
    inCluster(async (cluster) => {
      const producer = (await cluster.node()).streams.produce(Count, {
        onlineWhen: { atLeast: 0 },
      });
      const before = await membersOf(cluster, 1, () => 1e9);
      await cluster.within(5_000, producer.when.subscribed());
      await producer.send(0);
      await cluster.until(() => before[0]?.items.length === 1);
      if (before[0]) cluster.kill(before[0].node);
      await cluster.within(60_000, producer.when.unsubscribed());
      await producer.send(1);
      const after = await membersOf(cluster, 1);
      await cluster.until(() => after[0]?.items.length === 2, 20_000);
      expect(after[0]?.items).toEqual([0, 1]);
    }));

  it("may leave a loop: the item that was not acknowledged comes again", () =>
    inCluster(async (cluster) => {
      const [hub, node] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = hub.streams.produce(Count);
      const consumer = node.streams.consume(Count, { group: "workers" });
      for (const number of numbers(3)) await cluster.within(5_000, producer.send(number));
      const items: number[] = [];
      for await (const item of consumer) if (items.push(item) === 2) break;
      for await (const item of consumer) if (items.push(item) === 4) break;
      expect(items).toEqual([0, 1, 1, 2]);
    }));

  it("may leave loops as often as they like, however small their window is", () =>
    inCluster(async (cluster) => {
      const [hub, node] = await Promise.all([cluster.node(), cluster.node()]);
      const Texts = defineStream<string>("texts");
      const producer = hub.streams.produce(Texts);
      const consumer = node.streams.consume(Texts, {
        group: "workers",
        tuning: { windowBytes: 1_024 },
      });
      const texts = numbers(8).map((number) => `${number}`.repeat(300));
      for (const text of texts) await cluster.within(5_000, producer.send(text));
      for (let round = 0; round < 8; round++) {
        const loop = consumer[Symbol.asyncIterator]();
        expect((await cluster.within(20_000, loop.next())).value).toBe(texts[0]);
        await cluster.sleep(100); // the next item arrives
        await loop.return?.();
      }
    }));

  it("work on as many items at a time as they have loops", () =>
    inCluster(async (cluster) => {
      const [hub, node] = await Promise.all([cluster.node(), cluster.node()]);
      const producer = hub.streams.produce(Count);
      const consumer = node.streams.consume(Count, { group: "workers" });
      const busy = new Set<number>();
      let most = 0;
      const work = async () => {
        for await (const item of consumer) {
          busy.add(item);
          most = Math.max(most, busy.size);
          await cluster.sleep(1_000);
          busy.delete(item);
        }
      };
      for (let loop = 0; loop < 8; loop++) void work();
      for (const number of numbers(40)) await cluster.within(10_000, producer.send(number));
      await cluster.sleep(3_000);
      expect(most).toBe(8);
    }));
});
