// A consumer's `filter` and `lag` apply to the items as it reads them, whatever the schema of their producer.
import { describe, expect, it } from "vitest";
import { z } from "zod";
import {
  type ConsumeOptions,
  defineStream,
  type ProduceOptions,
  type StreamDefinition,
} from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { warningsAndErrors } from "./logs.ts";

type Item = Record<string, unknown>;
type Definition = StreamDefinition<unknown, never>;

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, n) => from + n);

/** A producer, and a consumer on another node that spends `readMs` on each item. */
async function pair(
  cluster: Cluster,
  [produced, consumed]: readonly [Definition, Definition],
  choice: ConsumeOptions,
  { readMs = 0, ...options }: ProduceOptions<never> & { readonly readMs?: number } = {},
) {
  const { log, lines } = warningsAndErrors("data loss");
  const [feed, page] = [await cluster.nodeWith({ log }), await cluster.nodeWith({ log })];
  const producer = feed.streams.produce(produced as StreamDefinition<unknown>, options);
  const consumer = page.streams.consume(consumed, choice);
  const seen = { items: [] as Item[], gaps: 0, reasons: [] as unknown[] };
  void (async () => {
    for await (const delivery of consumer.deliveries()) {
      if (delivery.kind === "gap") {
        seen.gaps += delivery.count ?? Number.NaN;
        if (delivery.reason !== undefined) seen.reasons.push(delivery.reason);
        continue;
      }
      seen.items.push(delivery.item as Item);
      if (readMs > 0) await cluster.sleep(readMs);
    }
  })();
  await producer.when.subscribed();
  return { producer, consumer, seen, lines, peers: [feed.peer, page.peer] as const };
}

describe("a new field with a default", () => {
  const Order = z.object({ id: z.number() });
  const withRegion = () => Order.extend({ region: z.string().default("eu") });
  const Old = defineStream("orders", { schema: Order });
  const New = defineStream("orders", { schema: withRegion() });
  const Untyped = defineStream("orders");
  const orders = range(0, 100).map((id) => ({ id }));

  it.each<[string, Definition, ConsumeOptions, number[]]>([
    ["matches", Old, { filter: { region: "eu" } }, range(0, 100)],
    ["matches without a producer's schema", Untyped, { filter: { region: "eu" } }, range(0, 100)],
    ["does not count as missing", Old, { filter: { region: { $ne: "eu" } } }, []],
    ["matches in $or", Old, { filter: { $or: [{ id: 3 }, { region: "us" }] } }, [3]],
    ["is a key", Old, { lag: { latestBy: "region" } }, [99]],
    [
      "lets no unwanted item replace a match",
      Old,
      { filter: { $or: [{ id: 3 }, { region: { $ne: "eu" } }] }, lag: "latest" },
      [3],
    ],
  ])("%s", (_, produced, choice, ids) =>
    inCluster(async (cluster) => {
      const { producer, seen } = await pair(cluster, [produced, New], choice, { readMs: 100 });
      await producer.sendMany(orders);
      await cluster.sleep(11_000);
      // The first item of a quiet stream leaves alone.
      const items = choice.lag ? seen.items.filter(({ id }) => id !== 0) : seen.items;
      expect(items).toEqual(ids.map((id) => ({ id, region: "eu" })));
    }),
  );

  it("does not keep the producer from filtering by the fields that an item has", () =>
    inCluster(async (cluster) => {
      const filter = { region: "eu", id: { $gte: 98 } };
      const { producer, consumer } = await pair(cluster, [Old, New], { filter });
      await producer.sendMany(orders);
      await cluster.sleep(1_000);
      expect(consumer.totals).toMatchObject({ items: 2, filtered: 98, gaps: 0 });
    }));

  it("lets no delay of one sample make the later samples stale", () =>
    inCluster(async (cluster) => {
      const choice = { filter: { id: { $gte: 0 } }, lag: { sample: { everyMs: 1_000 } } };
      const { producer, seen, peers } = await pair(cluster, [Old, New], choice);
      const ages: number[] = [];
      for (let id = 0; id < 200; id++) {
        if (id === 39) cluster.memory.stall(...peers);
        if (id === 54) cluster.memory.heal();
        await producer.send({ id } as never);
        await cluster.sleep(50);
        for (const item of seen.items.splice(0)) ages.push(id - Number(item["id"]));
      }
      expect(Math.max(...ages)).toBeGreaterThan(10);
      expect(ages.slice(-4)).toEqual([0, 0, 0, 0]);
    }));

  it("leaves equal Zod schemas their savings, also for items without the field", () =>
    inCluster(async (cluster) => {
      const define = () =>
        defineStream("orders", { schema: Order.extend({ note: z.string().optional() }) });
      const filter = { note: "urgent" };
      const { producer, consumer } = await pair(cluster, [define(), define()], { filter });
      await producer.sendMany([...orders, { id: 100, note: "urgent" }]);
      await cluster.sleep(1_000);
      expect(consumer.totals).toMatchObject({ items: 1, filtered: 100 });
    }));
});

const First = defineStream("quotes", { schema: z.object({ symbol: z.string(), n: z.number() }) });
const Second = defineStream("quotes", {
  version: 2,
  schema: z.object({ ticker: z.string(), n: z.number() }),
  previous: {
    1: {
      read: ({ symbol, n }: { symbol: string; n: number }) => ({ ticker: symbol, n }),
      write: ({ ticker, n }) => ({ symbol: ticker, n }),
    },
  },
});

describe.each<[string, readonly [Definition, Definition], string, string]>([
  ["an older", [First, Second], "symbol", "ticker"],
  ["a newer", [Second, First], "ticker", "symbol"],
])("beside a producer of %s version", (_, versions, sentKey, key) => {
  const quotes = (from: number, to: number) =>
    range(from, to).map((n) => ({ [sentKey]: `S${n % 2}`, n }));
  const tuning = { windowBytes: 4_096 };
  const slow = { readMs: 1_000, lag: { policy: "wait", maxItems: 100 } } as const;

  it.each<[string, ConsumeOptions, number[], number]>([
    ["latest", { lag: "latest" }, [999], 8],
    ["latestBy", { lag: { latestBy: key } }, [998, 999], 10],
    ["sample", { lag: { sample: { everyMs: 3_000 } } }, [999], 3],
    ["latest with a filter", { lag: "latest", filter: { [key]: "S0" } }, [998], 8],
    [
      "sample with a filter",
      { lag: { sample: { everyMs: 3_000 } }, filter: { [key]: "S0" } },
      [998],
      3,
    ],
    ["a filter", { filter: { [key]: "S1", n: { $in: [1, 2, 3, 999] } } }, [1, 3, 999], 3],
  ])("a slow consumer with %s gets its items, and holds up nobody", (_, choice, last, countMax) =>
    inCluster(async (cluster) => {
      const both = await pair(cluster, versions, { ...choice, tuning }, slow);
      const { producer, consumer, seen, lines } = both;
      for (let n = 0; n < 1_000; n += 20) {
        await cluster.within(10, producer.sendMany(quotes(n, n + 20)));
        await cluster.sleep(100);
      }
      await cluster.sleep(4_000);
      expect(seen.items.slice(-last.length)).toEqual(last.map((n) => ({ [key]: `S${n % 2}`, n })));
      expect(seen.items.length).toBeLessThanOrEqual(countMax);
      expect(seen.items.length + seen.gaps + consumer.totals.filtered).toBe(1_000);
      expect([...lines, ...seen.reasons]).toEqual([]);
    }),
  );

  it("a board stays current although its keys do not fit into its window", () =>
    inCluster(async (cluster) => {
      const choice = { lag: { latestBy: key }, tuning: { windowBytes: 1_024 } };
      const { producer, seen } = await pair(cluster, versions, choice, { readMs: 100 });
      await producer.sendMany(range(0, 600).map((n) => ({ [sentKey]: `S${n % 30}`, n })));
      await cluster.sleep(7_000);
      expect(seen.items.slice(-30).map(({ n }) => n)).toEqual(range(570, 600));
    }));

  it("a board gets the newest items of a producer that closes", () =>
    inCluster(async (cluster) => {
      const { producer, seen } = await pair(cluster, versions, { lag: { latestBy: key } }, slow);
      await producer.sendMany(quotes(0, 50));
      await producer.close();
      await cluster.sleep(5_000);
      expect(seen.items.slice(-2).map(({ n }) => n)).toEqual([48, 49]);
    }));

  it.each<ConsumeOptions>([{ lag: { latestBy: key } }, { lag: "latest", filter: { n: 30 } }])(
    "both ends report what the lag limit drops for %j",
    (choice) =>
      inCluster(async (cluster) => {
        const both = await pair(cluster, versions, { ...choice, tuning }, slow);
        await both.producer.sendMany(quotes(0, 1_000));
        await cluster.sleep(5_000);
        expect(both.seen.reasons).toMatchObject([{ code: "OVERLOADED" }]);
        expect(both.lines).toHaveLength(2);
      }),
  );
});
