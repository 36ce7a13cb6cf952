import { rawCodec } from "@mosaik/primitives";
import { describe, expect, it, vi } from "vitest";
import { KeptBudget, keptLimits } from "../src/environment/kept-budget.ts";
import { type ConsumeOptions, defineStream, type ProduceOptions } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";
import { warningsAndErrors } from "./logs.ts";

const Quotes = defineStream<{ n: number }>("quotes");
const alwaysOnline = { onlineWhen: { atLeast: 0 } };
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n);
const problemsOf = ({ status }: Node) => status.value.problems.map(({ name }) => name);

/** Reads a consumer with a plain loop. */
function read(consumer: AsyncIterable<{ n: number }>): number[] {
  const got: number[] = [];
  void (async () => {
    for await (const { n } of consumer) got.push(n);
  })();
  return got;
}

/** A producer, and a consumer on another node that nobody reads yet. */
async function subscribed(
  cluster: Cluster,
  produce: ProduceOptions<{ n: number }> = alwaysOnline,
  consume: ConsumeOptions<{ n: number }> = {},
) {
  const { log, lines } = warningsAndErrors("data loss");
  const [feed, trader] = [await cluster.node(), await cluster.nodeWith({ log })];
  const producer = feed.streams.produce(Quotes, produce);
  const consumer = trader.streams.consume(Quotes, consume);
  await consumer.when.subscribed();
  const send = (count: number) => {
    const { sequence } = producer.position;
    return producer.sendMany(range(sequence, sequence + count).map((n) => ({ n })));
  };
  /** Sends five items into a dead connection, and five more once the producer has noticed. */
  const outage = async (absentMs: number, meanwhile?: () => unknown): Promise<void> => {
    const cut = cluster.memory.partition([trader.peer]);
    await send(5);
    await cluster.until(() => producer.consumers.every(({ peer }) => peer !== trader.peer), 10_000);
    await send(5);
    await cluster.sleep(absentMs);
    await meanwhile?.();
    cut[Symbol.dispose]();
    await cluster.sleep(30_000);
  };
  return { trader, producer, consumer, lines, send, outage };
}

describe("a consumer whose connection is lost", () => {
  it("gets its unconfirmed and its later items once and in order", () =>
    inCluster(async (cluster) => {
      const { consumer, lines, send, outage } = await subscribed(cluster);
      const got = read(consumer);
      await send(3);
      await cluster.until(() => got.length === 3);
      await outage(10_000);
      await outage(0);
      expect(got).toEqual(range(0, 23));
      expect(lines).toEqual([]);
    }));

  it("gets the newest items that fit into its lag limit", () =>
    inCluster(async (cluster) => {
      const lag = { maxItems: 7 };
      const { consumer, send, outage } = await subscribed(cluster, { ...alwaysOnline, lag });
      const got = read(consumer);
      await outage(0, () => send(3));
      expect(got).toEqual(range(6, 13));
    }));

  it(
    "gets every item of a producer that has filled its queue behind the items under way",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const lag = { policy: "wait", maxItems: 100 } as const;
        const { trader, consumer, send } = await subscribed(cluster, { lag });
        const got = read(consumer);
        const cut = cluster.memory.partition([trader.peer]);
        const sending = send(20_000);
        await cluster.sleep(10_000);
        cut[Symbol.dispose]();
        await cluster.within(30_000, sending);
        await cluster.until(() => got.at(-1) === 19_999);
        expect(got).toEqual(range(0, 20_000));
      }),
  );

  it("shares the memory of its items with a crowd that returns together", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const Files = defineStream<Uint8Array>("files", { codec: rawCodec });
      const feed = await cluster.node();
      const files = feed.streams.produce(Files, alwaysOnline);
      const tuning = { windowBytes: 1_024 };
      for (let count = 0; count < 3; count++) {
        const { streams } = await cluster.node();
        for (let each = 0; each < 8; each++) streams.consume(Files, { tuning });
      }
      await files.when.subscribed({ atLeast: 24 });
      const cut = cluster.memory.partition([feed.peer]);
      await cluster.until(() => files.consumers.length === 0, 10_000);
      await files.sendMany(Array(70).fill(new Uint8Array(100_000)));
      cut[Symbol.dispose]();
      await cluster.until(() => files.consumers.length === 24, 25_000);
      feed.streams.produce(Quotes, { recent: { items: 1 } }).trySend({ n: 1 });
      const got = read((await cluster.node()).streams.consume(Quotes, { start: "first" }));
      await cluster.until(() => got.length === 1, 5_000);
    }),
  );

  it("gets its items in the version that it reads", () =>
    inCluster(async (cluster) => {
      const previous = { 1: { write: ({ m }: { m: number }) => ({ n: m }) } };
      const Newer = defineStream<{ m: number }>("quotes", { version: 2, previous });
      const [feed, trader] = [await cluster.node(), await cluster.node()];
      const producer = feed.streams.produce(Newer);
      const got = read(
        trader.streams.consume(defineStream<{ n: number }>("quotes", { version: 1 })),
      );
      await producer.when.subscribed();
      const cut = cluster.memory.partition([trader.peer]);
      await producer.send({ m: 7 });
      await cluster.sleep(10_000);
      cut[Symbol.dispose]();
      await cluster.until(() => got.length > 0, 30_000);
      expect(got).toEqual([7]);
    }));

  it.each<ConsumeOptions<{ n: number }>>([
    { filter: { n: { $gte: 0 } } },
    { passive: true },
    { lag: "latest" },
    { lag: { sample: { everyMs: 10 } } },
    { lag: "drop-oldest" },
  ])("has nothing kept for it with %j, and only a filter makes that a problem", (options) =>
    inCluster(async (cluster) => {
      const { consumer, lines, outage } = await subscribed(cluster, alwaysOnline, options);
      const got = read(consumer);
      await outage(0);
      expect(got).toEqual([]);
      expect(consumer.totals.gaps).toBe(10);
      expect(lines).toHaveLength(options.filter ? 1 : 0);
    }),
  );

  it("makes send() wait if it is the only consumer, and does not delay close()", () =>
    inCluster(async (cluster) => {
      const { trader, producer, send } = await subscribed(cluster, {});
      await send(1);
      cluster.kill(trader);
      await cluster.until(() => !producer.online, 10_000);
      expect(producer.trySend({ n: 1 })).toBe("offline");
      await cluster.within(10, producer.close());
    }));

  it("does not get its items once it has been refused, even if it is allowed again", () =>
    inCluster(async (cluster) => {
      let isAllowed = true;
      const options = { ...alwaysOnline, allow: () => isAllowed };
      const { trader, producer, consumer, send } = await subscribed(cluster, options);
      const got = read(consumer);
      const cut = cluster.memory.partition([trader.peer]);
      await cluster.until(() => producer.consumers.length === 0, 10_000);
      isAllowed = false;
      await send(5);
      cut[Symbol.dispose]();
      await cluster.until(() => [...consumer.refusals.values()].includes("not-allowed"), 15_000);
      isAllowed = true;
      trader.discovery.addTags("paid"); // makes it try again at once
      await cluster.until(() => consumer.totals.gaps === 5, 5_000);
      expect(got).toEqual([]);
    }));

  it("shares its items with no other consumer, not even on its own node", () =>
    inCluster(async (cluster) => {
      const { trader, consumer, outage } = await subscribed(cluster);
      const customer = await cluster.node();
      let others: number[][] = [];
      await outage(0, async () => {
        await consumer.close();
        others = [trader, customer].map(({ streams }) =>
          read(streams.consume(Quotes, { start: "first" })),
        );
      });
      expect(others).toEqual([[], []]);
    }));
});

describe("a producer that closes while a consumer is away", () => {
  /** Returns what it logs about items that were sent before and after it has noticed the outage. */
  async function linesOf(
    cluster: Cluster,
    options: ConsumeOptions<{ n: number }>,
    [unnoticed, noticed]: readonly [number, number],
  ) {
    const { log, lines } = warningsAndErrors();
    const [feed, trader] = [await cluster.nodeWith({ log }), await cluster.node()];
    const producer = feed.streams.produce(Quotes, alwaysOnline);
    read(trader.streams.consume(Quotes, options));
    await producer.when.subscribed();
    const cut = cluster.memory.partition([trader.peer]);
    await producer.sendMany(range(0, unnoticed).map((n) => ({ n })));
    await cluster.until(() => producer.consumers.length === 0, 10_000);
    await producer.sendMany(range(0, noticed).map((n) => ({ n })));
    await producer.close();
    cut[Symbol.dispose]();
    return lines
      .filter(({ facts }) => facts?.["consumer"] === trader.peer)
      .map(({ level, facts }) => `${level} ${facts?.["items"]}`);
  }

  it.each<[ConsumeOptions<{ n: number }>, [number, number], string[]]>([
    [{}, [3, 4], ["error 7"]],
    [{}, [3, 0], ["warn 3"]],
    [{}, [0, 0], []],
    [{ lag: { latestBy: "n" } }, [0, 4], ["error 4"]],
    [{ recordsInto: "history" }, [0, 4], ["error 4"]],
    [{ lag: "drop-oldest" }, [3, 4], []],
  ])("counts what it has kept for %j of %j items", (options, counts, expected) =>
    inCluster(async (cluster) => expect(await linesOf(cluster, options, counts)).toEqual(expected)),
  );
});

describe("items that are missing after 30 seconds", () => {
  it("are logged with their count, and are a problem for five minutes", () =>
    inCluster(async (cluster) => {
      const { trader, consumer, lines, outage } = await subscribed(cluster);
      const got = read(consumer);
      await outage(30_001);
      expect(got).toEqual([]);
      expect(lines).toMatchObject([{ facts: { items: 10 } }]);
      await cluster.sleep(260_000);
      expect(problemsOf(trader)).toEqual(["stream.items-missed"]);
      await cluster.until(() => problemsOf(trader).length === 0, 45_000);
    }));

  it("are left to a program that reads gaps", () =>
    inCluster(async (cluster) => {
      const { trader, consumer, lines, outage } = await subscribed(cluster);
      const first = consumer.deliveries()[Symbol.asyncIterator]().next();
      await outage(30_001);
      expect((await first).value).toMatchObject({ kind: "gap", count: 10 });
      expect(consumer.tryReceive()).toBeUndefined();
      expect([...lines, ...problemsOf(trader)]).toEqual([]);
    }));
});

it.each([1, 40])(
  "a quiet stream keeps nothing five seconds after its last item, even if its %i consumers do not read",
  (consumers) =>
    inCluster(async (cluster) => {
      using count = vi.spyOn(KeptBudget.prototype, "count");
      const keptBytes = () => count.mock.calls.reduce((sum, [bytes]) => sum + bytes, 0);
      const { producer, send } = await subscribed(cluster);
      const others = [await cluster.node(), await cluster.node()];
      for (let count = 1; count < consumers; count++) others[count % 2]?.streams.consume(Quotes);
      await producer.when.subscribed({ atLeast: consumers });
      await send(3);
      await cluster.sleep(100);
      expect(keptBytes()).toBeGreaterThan(0);
      await cluster.sleep(4_900);
      expect(keptBytes()).toBe(0);
    }),
);

describe("the budget of a node", { tags: "slow" }, () => {
  const item = new Uint8Array(2 ** 20);
  const share = keptLimits.bytesPerPeerMax / item.byteLength;

  /** Sends so many items to each of some absent peers, on a stream for each, and returns how many each gets. */
  async function keptOf(cluster: Cluster, counts: readonly number[]): Promise<number[]> {
    const feed = await cluster.node();
    const pairs = [];
    for (const [index, count] of counts.entries()) {
      const Files = defineStream<Uint8Array>(`files-${index}`, { codec: rawCodec });
      const producer = feed.streams.produce(Files, { ...alwaysOnline, lag: { maxBytes: 2 ** 30 } });
      const consumer = (await cluster.node()).streams.consume(Files);
      await consumer.when.subscribed();
      void consumer.readable().pipeTo(new WritableStream());
      pairs.push({ producer, consumer, count });
    }
    const cut = cluster.memory.partition([feed.peer]);
    await cluster.sleep(8_000);
    for (const { producer, count } of pairs) await producer.sendMany(Array(count).fill(item));
    cut[Symbol.dispose]();
    for (const { consumer, count } of pairs)
      await cluster.until(() => consumer.totals.items + consumer.totals.gaps === count, 30_000);
    return pairs.map(({ consumer }) => consumer.totals.items);
  }

  it("gives one peer only its share, at no cost to another", () =>
    inCluster(async (cluster) => {
      const [modest, greedy = 0] = await keptOf(cluster, [2, share + 20]);
      expect(modest).toBe(2);
      expect(Math.abs(greedy - share)).toBeLessThanOrEqual(4);
    }));

  it("limits all peers together, and takes from those that have the most", () =>
    inCluster(async (cluster) => {
      const kept = await keptOf(cluster, [2, ...Array(5).fill(share - 4)]);
      const total = kept.reduce((sum, each) => sum + each);
      expect(kept[0]).toBe(2);
      expect(Math.abs(total - keptLimits.bytesMax / item.byteLength)).toBeLessThanOrEqual(4);
    }));
});
