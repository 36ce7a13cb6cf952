import { describe, expect, it } from "vitest";
import { type Consumer, defineStream } from "../src/index.ts";
import { inCluster } from "./cluster.ts";

const News = defineStream<number>("news");

/** Closes a consumer, and returns what it had received: items, and gaps as text. */
async function received(consumer: Consumer<number>): Promise<(number | string)[]> {
  await consumer.close();
  const all: (number | string)[] = [];
  for await (const each of consumer.deliveries()) {
    all.push(each.kind === "item" ? each.item : `gap of ${each.count}`);
  }
  return all;
}

/** A rule that allows every peer, after some time. */
const slowly = (sleep: () => Promise<unknown>) => () => sleep().then(() => true);

describe("the first items of a new producer", () => {
  it("reach all consumers that were waiting, on several nodes and on one", () =>
    inCluster(async (cluster) => {
      const [source, one, two] = await Promise.all([
        cluster.node(),
        cluster.node(),
        cluster.node(),
      ]);
      const peers = slowly(() => cluster.sleep(300));
      const consumers = [
        source.streams.consume(News),
        one.streams.consume(News),
        two.streams.consume(News),
        two.streams.consume(News, { peers }),
      ];
      await cluster.sleep(3_000);
      const producer = source.streams.produce(News);
      await cluster.within(900, producer.send(1));
      await producer.close();
      expect(await Promise.all(consumers.map(received))).toEqual([[1], [1], [1], [1]]);
    }));

  it("reach a waiting consumer that a new node does not know yet when its own one subscribes", () =>
    inCluster(async (cluster) => {
      const waiting = (await cluster.node()).streams.consume(News);
      await cluster.sleep(3_000);
      const source = await cluster.node();
      const own = source.streams.consume(News);
      const producer = source.streams.produce(News);
      await producer.send(1);
      await producer.close();
      expect([await received(own), await received(waiting)]).toEqual([[1], [1]]);
    }));

  it("leave as soon as a new node has joined, if its consumers subscribed before that", () =>
    inCluster(async (cluster) => {
      await cluster.node();
      const source = await cluster.node();
      const own = source.streams.consume(News);
      const producer = source.streams.produce(News);
      await cluster.within(500, producer.send(1));
      await producer.close();
      expect(await received(own)).toEqual([1]);
    }));

  it("wait a second at most, and are a gap for a consumer that takes longer", () =>
    inCluster(async (cluster) => {
      const [source, one, two] = await Promise.all([
        cluster.node(),
        cluster.node(),
        cluster.node(),
      ]);
      const quick = one.streams.consume(News);
      const slow = two.streams.consume(News, { peers: slowly(() => cluster.sleep(3_000)) });
      await cluster.sleep(3_000);
      const producer = source.streams.produce(News);
      await cluster.within(1_500, Promise.all([producer.send(1), producer.send(2)]));
      await producer.when.subscribed({ atLeast: 2 });
      await producer.send(3);
      await producer.close();
      expect(await received(quick)).toEqual([1, 2, 3]);
      expect(await received(slow)).toEqual(["gap of 2", 3]);
    }));

  it("do not wait for a consumer that is refused", () =>
    inCluster(async (cluster) => {
      const [source, hub, other] = await Promise.all([
        cluster.node(),
        cluster.node("hub"),
        cluster.node(),
      ]);
      for (const node of [hub, other]) node.streams.consume(News);
      await cluster.sleep(3_000);
      const producer = source.streams.produce(News, { allow: (peer) => peer.tags.has("hub") });
      await cluster.within(900, producer.send(1));
    }));

  it("are a gap for a waiting consumer, and once for a group, if the producer never waits", () =>
    inCluster(async (cluster) => {
      const [source, other] = await Promise.all([cluster.node(), cluster.node()]);
      const waiting = other.streams.consume(News);
      const members = [1, 2].map(() => other.streams.work(News, "workers", () => {}));
      await cluster.sleep(3_000);
      const producer = source.streams.produce(News, { onlineWhen: { atLeast: 0 } });
      expect([producer.trySend(1), producer.trySend(2)]).toEqual(["sent", "sent"]);
      await cluster.sleep(3_000);
      expect(await received(waiting)).toEqual(["gap of 2"]);
      expect(members.map(({ totals }) => totals.gaps).sort()).toEqual([0, 2]);
    }));

  it("are no gap for a consumer that started later, or that did not want the producer then", () =>
    inCluster(async (cluster) => {
      const [source, other] = await Promise.all([cluster.node(), cluster.node()]);
      const choosy = other.streams.consume(News, { peers: (peer) => peer.tags.has("ready") });
      await cluster.sleep(3_000);
      const producer = source.streams.produce(News, { onlineWhen: { atLeast: 0 } });
      await producer.send(1);
      await cluster.sleep(3_000);
      const late = other.streams.consume(News);
      source.discovery.addTags("ready");
      await producer.when.subscribed({ atLeast: 2 });
      await producer.send(2);
      await producer.close();
      expect([await received(choosy), await received(late)]).toEqual([[2], [2]]);
    }));
});

describe("the items that a node produces itself", () => {
  it("reach its consumers without delay, except those with own: false", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const all = streams.consume(News);
      const others = streams.consume(News, { own: false });
      const producer = streams.produce(News);
      await cluster.within(100, Promise.all([producer.send(1), producer.send(2)]));
      await producer.close();
      expect([await received(all), await received(others)]).toEqual([[1, 2], []]);
    }));

  it("reach its consumers that have a filter or want only the latest", () =>
    inCluster(async (cluster) => {
      const { streams } = await cluster.node();
      const Numbers = defineStream<{ n: number }>("numbers");
      const odd = streams.consume(Numbers, { filter: { n: { $in: [1, 3] } } });
      const latest = streams.consume(Numbers, { lag: "latest" });
      const producer = streams.produce(Numbers);
      await Promise.all([0, 1, 2, 3].map((n) => producer.send({ n })));
      await cluster.sleep(100);
      expect([odd.tryReceive(), odd.tryReceive()]).toEqual([{ n: 1 }, { n: 3 }]);
      expect(odd.totals).toMatchObject({ items: 2, filtered: 2, gaps: 0 });
      let last = await latest.receive({ timeoutMs: 60_000 });
      while (last?.n !== 3) last = await latest.receive({ timeoutMs: 60_000 });
      expect(latest.totals.items + latest.totals.gaps).toBe(4);
    }));

  it("are shared between its members of a group and those of other nodes", () =>
    inCluster(async (cluster) => {
      const nodes = await Promise.all([cluster.node(), cluster.node()]);
      const shares = nodes.map(({ streams }) => {
        const share: number[] = [];
        const handle = async (item: number) => {
          share.push(item);
          await cluster.sleep(100);
        };
        streams.work(News, "workers", handle);
        return share;
      });
      await cluster.sleep(3_000);
      const producer = nodes[0].streams.produce(News);
      const items = Array.from({ length: 20 }, (_, item) => item);
      for (const item of items) await producer.send(item);
      await cluster.until(() => shares.flat().length === items.length);
      expect(shares.flat().sort((a, b) => a - b)).toEqual(items);
      expect(shares.map((share) => share.length > 0)).toEqual([true, true]);
    }));
});
