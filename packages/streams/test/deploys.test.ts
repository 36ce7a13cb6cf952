import { describe, expect, it } from "vitest";
import { type ConsumeOptions, defineStream, type StreamStart } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Quotes = defineStream<{ n: number }>("quotes");
const secretKey = new Uint8Array(32).fill(5);
const quotes = (...numbers: number[]) => numbers.map((n) => ({ n }));

/** Starts a consumer on a new node, and describes each of its deliveries. */
async function watch(cluster: Cluster, options: ConsumeOptions<{ n: number }, StreamStart> = {}) {
  const consumer = (await cluster.node()).streams.consume(Quotes, options);
  const seen: (number | string)[] = [];
  void (async () => {
    for await (const delivery of consumer.deliveries()) {
      if (delivery.kind === "item") seen.push(delivery.item.n);
      else seen.push(delivery.kind === "gap" ? `gap of ${delivery.count}` : "state");
    }
  })();
  return seen;
}

describe("a producer that closes and returns with its key", () => {
  it.each<ConsumeOptions<{ n: number }, StreamStart>>([
    {},
    { start: "first" },
    { filter: { n: { $gte: 0 } } },
    { lag: "drop-oldest" },
    { best: 1 },
  ])("causes no gap for a consumer with %j", (options) =>
    inCluster(async (cluster) => {
      const seen = await watch(cluster, options);
      for (const n of [1, 2, 3]) {
        const feed = await cluster.nodeWith({ secretKey });
        await feed.streams.produce(Quotes).send({ n });
        await feed.close();
      }
      await cluster.sleep(1_000);
      expect(seen).toEqual([1, 2, 3]);
    }),
  );

  it("sends its new state without a gap", () =>
    inCluster(async (cluster) => {
      const seen = await watch(cluster, { start: "initial-state" });
      const { streams } = await cluster.node();
      for (const n of [1, 2]) {
        await using producer = streams.produce(Quotes, { initialState: () => quotes(n) });
        producer.trySend({ n });
        await producer.when.subscribed();
      }
      await cluster.sleep(1_000);
      expect(seen).toEqual(["state", "state"]);
    }));

  it.each([{}, { filter: { n: { $gte: 0 } } }])(
    "causes an exact gap for what it sends before a consumer with %j is back",
    (options) =>
      inCluster(async (cluster) => {
        const seen = await watch(cluster, options);
        const { streams } = await cluster.node();
        for (const n of [1, 2]) {
          await using producer = streams.produce(Quotes, { onlineWhen: { atLeast: 0 } });
          await producer.sendMany(quotes(7, 8, 9));
          await producer.when.subscribed();
          if (n === 2) await producer.send({ n });
        }
        await cluster.sleep(1_000);
        expect(seen).toEqual(["gap of 3", "gap of 3", 2]);
      }),
  );

  it("causes a gap of unknown size if the end of its run has not arrived", () =>
    inCluster(async (cluster) => {
      const seen = await watch(cluster);
      const feed = await cluster.node();
      const producer = feed.streams.produce(Quotes);
      await producer.send({ n: 1 });
      await cluster.until(() => seen.length === 1);
      const cut = cluster.memory.partition([feed.peer]);
      await cluster.sleep(10_000);
      await producer.close();
      cut[Symbol.dispose]();
      await cluster.within(30_000, feed.streams.produce(Quotes).send({ n: 2 }));
      await cluster.sleep(1_000);
      expect(seen).toEqual([1, "gap of undefined", 2]);
    }));
});
