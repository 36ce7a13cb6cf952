import { describe, expect, it } from "vitest";
import { type ConsumeOptions, type Consumer, defineStream } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

interface Quote {
  readonly symbol: string;
  readonly price: number;
}
const Quotes = defineStream<Quote>("quotes");
const symbols = ["EURUSD", "GBPUSD", "USDJPY", "USDCHF"];
const quote = (number: number): Quote => ({
  symbol: symbols[number % symbols.length] ?? "",
  price: number,
});

/** A producer with one consumer that chooses. */
async function pair(cluster: Cluster, options: ConsumeOptions<Quote>, produce = {}) {
  const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
  const producer = n0.streams.produce(Quotes, produce);
  const consumer = n1.streams.consume(Quotes, options);
  await cluster.within(3_000, producer.when.subscribed());
  return { n0, n1, producer, consumer };
}

/** Reads prices, each of which takes some time. */
function readPrices(cluster: Cluster, consumer: Consumer<Quote>, eachMs = 0): number[] {
  const prices: number[] = [];
  void (async () => {
    for await (const { price } of consumer) {
      prices.push(price);
      if (eachMs > 0) await cluster.sleep(eachMs);
    }
  })();
  return prices;
}

describe("a filter", () => {
  it("lets only matching items pass, with their sequence, and both sides count the others", () =>
    inCluster(async (cluster) => {
      const { n0, n1, producer, consumer } = await pair(cluster, { filter: { symbol: "USDJPY" } });
      const all = n1.streams.consume(Quotes);
      await cluster.within(3_000, producer.when.subscribed({ atLeast: 1 }));
      await cluster.until(() => producer.consumers.length === 2);
      for (let number = 0; number < 1_000; number++) await producer.send(quote(number));
      await producer.flush();
      const deliveries = consumer.deliveries()[Symbol.asyncIterator]();
      for (let sequence = 2; sequence < 1_000; sequence += 4) {
        const { value } = await deliveries.next();
        expect(value).toMatchObject({ kind: "item", sequence, item: quote(sequence) });
      }
      await cluster.until(() => all.totals.items === 1_000);
      await producer.close();
      await cluster.until(() => consumer.totals.filtered === 750);
      expect(consumer.totals).toMatchObject({ items: 250, gaps: 0 });
      expect(all.totals).toMatchObject({ items: 1_000, gaps: 0, filtered: 0 });
      expect(n0.peer).not.toBe(n1.peer);
    }));

  it("does not count what it leaves out as missed, after a lost connection", () =>
    inCluster(async (cluster) => {
      const { n0, n1, producer, consumer } = await pair(
        cluster,
        { filter: { symbol: "USDJPY" } },
        { onlineWhen: { atLeast: 0 } },
      );
      const prices = readPrices(cluster, consumer);
      const send = async (from: number, to: number) => {
        for (let number = from; number < to; number++) await producer.send(quote(number));
      };
      await send(0, 7); // 2 and 6 match
      await cluster.until(() => prices.length === 2);
      const cut = cluster.memory.partition([n0.peer], [n1.peer]);
      await send(7, 11); // sent, and lost on the way
      await cluster.until(() => producer.consumers.length === 0, 20_000);
      await send(11, 40);
      cut[Symbol.dispose]();
      await cluster.until(() => producer.consumers.length === 1, 60_000);
      await send(40, 47);
      await cluster.until(() => prices.at(-1) === 46);
      expect(prices).toEqual([2, 6, 42, 46]);
      expect(consumer.totals).toEqual({
        items: 4,
        bytes: consumer.totals.bytes,
        gaps: 8, // 10, 14, … 38
        filtered: 35,
      });
    }));

  it("is applied by the consumer if the producer sends another version", () =>
    inCluster(async (cluster) => {
      const [n0, n1] = await Promise.all([cluster.node(), cluster.node()]);
      const Next = defineStream<{ readonly pair: string }>("quotes", {
        version: 2,
        previous: { 1: { read: ({ symbol }: Quote) => ({ pair: symbol }) } },
      });
      const producer = n0.streams.produce(Quotes);
      const consumer = n1.streams.consume(Next, { filter: { pair: "GBPUSD" } });
      await cluster.within(3_000, producer.when.subscribed());
      for (let number = 0; number < 8; number++) await producer.send(quote(number));
      expect([
        await consumer.receive({ timeoutMs: 60_000 }),
        await consumer.receive({ timeoutMs: 60_000 }),
      ]).toEqual([{ pair: "GBPUSD" }, { pair: "GBPUSD" }]);
      await cluster.until(() => consumer.totals.items === 8);
      expect([consumer.tryReceive(), consumer.totals.filtered]).toEqual([undefined, 6]);
    }));

  it("costs nothing on the wire while no item matches", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster, { filter: { price: { $lt: 0 } } });
      for (let number = 0; number < 100; number++) await producer.send(quote(number));
      await producer.flush();
      const [there] = producer.consumers;
      expect(there).toMatchObject({ items: 0, bytes: 0, filtered: 100 });
      expect(consumer.totals).toMatchObject({ items: 0, bytes: 0, filtered: 0 });
    }));
});

describe("a consumer that chooses", () => {
  it("`latest` always reads the newest item, and knows how many it did not get", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster, { lag: "latest" });
      const prices = readPrices(cluster, consumer, 100);
      for (let number = 0; number < 1_000; number++) {
        await producer.send(quote(number));
        await cluster.sleep(1);
      }
      await cluster.until(() => prices.at(-1) === 999);
      expect(prices.length).toBeLessThan(15);
      for (const [index, price] of prices.slice(1, -1).entries()) {
        expect(price - (prices[index] ?? 0)).toBeGreaterThan(95); // not older than the read before it
      }
      expect(consumer.totals).toMatchObject({ items: prices.length, gaps: 1_000 - prices.length });
      const [there] = producer.consumers;
      expect(there).toMatchObject({ items: prices.length, dropped: 1_000 - prices.length });
    }));

  it("`latestBy` reads the newest item of each key", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster, { lag: { latestBy: "symbol" } });
      for (let number = 0; number < 100; number++) {
        await producer.send(quote(number));
        await cluster.sleep(1);
      }
      const first = await consumer.receive({ timeoutMs: 60_000 }); // arrived before the consumer was slow
      const prices = readPrices(cluster, consumer);
      await cluster.until(() => prices.includes(99));
      expect(first).toEqual(quote(0));
      expect(prices).toEqual([96, 97, 98, 99]);
      expect(consumer.totals).toMatchObject({ items: 5, gaps: 95 });
    }));

  it("`sample` reads the newest item once in a while", () =>
    inCluster(async (cluster) => {
      const { producer, consumer } = await pair(cluster, { lag: { sample: { everyMs: 200 } } });
      const prices = readPrices(cluster, consumer);
      for (let number = 0; number < 1_000; number++) {
        await producer.send(quote(number));
        await cluster.sleep(1);
      }
      await cluster.until(() => prices.at(-1) === 999);
      expect(prices.length).toBeGreaterThanOrEqual(6);
      expect(prices.length).toBeLessThanOrEqual(7);
      expect(consumer.totals.gaps).toBe(1_000 - prices.length);
    }));

  it("`wait` is refused, unless the producer allows it", () =>
    inCluster(async (cluster) => {
      const [n0, n1, n2] = await Promise.all([cluster.node(), cluster.node(), cluster.node()]);
      n0.streams.produce(Quotes);
      n1.streams.produce(Quotes, { lag: { allowWait: true } });
      const consumer = n2.streams.consume(Quotes, { lag: "wait" });
      await cluster.until(() => consumer.refusals.get(n0.peer) === "not-allowed");
      await cluster.until(() => consumer.producers.length === 1);
      expect(consumer.producers[0]?.peer).toBe(n1.peer);
    }));

  it("wrongly gets an error that says what is allowed", () =>
    inCluster(async (cluster) => {
      const node = await cluster.node();
      const consume = (options: unknown) => () =>
        node.streams.consume(Quotes, options as ConsumeOptions<Quote>);
      expect(consume({ lag: "newest" })).toThrow(/unknown lag policy "newest": expected "latest"/);
      expect(consume({ lag: { sample: { everyMs: 0 } } })).toThrow(/lag.sample.everyMs/);
      expect(consume({ filter: { $where: "true" } })).toThrow(/unknown operator "\$where"/);
      // @ts-expect-error a price is a number
      const wrong: ConsumeOptions<Quote> = { filter: { price: "1" } };
      await node.streams.consume(Quotes, wrong).close();
    }));
});

it("a filter gets the right items after the only other filter has ended in the middle of a pack", () =>
  inCluster(async (cluster) => {
    const node = await cluster.node();
    const producer = node.streams.produce(Quotes);
    const first = node.streams.consume(Quotes, { filter: { symbol: "USDJPY" } });
    node.streams.consume(Quotes);
    await producer.when.subscribed({ atLeast: 2 });
    const send = (...numbers: number[]) => numbers.map((number) => producer.trySend(quote(number)));

    // The producer learns of the end after these items, but before it ends their pack.
    void first.close();
    send(0, 1);
    await cluster.until(() => producer.consumers.length === 1);

    const second = node.streams.consume(Quotes, { filter: { symbol: "EURUSD" } });
    await producer.when.subscribed({ atLeast: 2 });
    send(3, 4, 5, 6, 7, 8, 9);
    expect([
      await second.receive({ timeoutMs: 60_000 }),
      await second.receive({ timeoutMs: 60_000 }),
    ]).toEqual([quote(4), quote(8)]);
  }));

it("two pending reads of a consumer of the newest items both get an item", () =>
  inCluster(async (cluster) => {
    const { producer, consumer } = await pair(cluster, { lag: "latest" });
    const [first, second] = [
      consumer.receive({ timeoutMs: 60_000 }),
      consumer.receive({ timeoutMs: 60_000 }),
    ];
    await producer.send(quote(0));
    expect(await first).toEqual(quote(0));
    await producer.send(quote(1));
    expect(await cluster.within(3_000, second)).toEqual(quote(1));
  }));
