import { describe, expect, it } from "vitest";
import type { ProduceOptions, StreamStart } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";
import { Feed, Ticks } from "./feed.ts";

interface Setup {
  readonly main?: ProduceOptions<number>;
  readonly others?: ProduceOptions<number>;
  readonly start?: StreamStart;
  readonly best?: number;
}

/** Three producers of one feed, and a consumer that has read it for two seconds. */
async function setUp(cluster: Cluster, setup: Setup = {}) {
  const feed = new Feed(cluster);
  const home = await cluster.node();
  const sources = {
    main: await feed.source(0, setup.main),
    standby: await feed.source(1, setup.others),
    third: await feed.source(2, setup.others),
  };
  await cluster.sleep(2_000);
  const { consumer, deliveries } = feed.read(home, setup.best ?? 1, setup.start);
  await feed.run(2_000);
  const names = new Map(Object.entries(sources).map(([name, { node }]) => [node.peer, name]));
  return {
    ...sources,
    feed,
    home,
    consumer,
    deliveries,
    subscribed: () => consumer.producers.map(({ peer }) => names.get(peer)).sort(),
    ticks: () => deliveries.flatMap((each) => (each.kind === "item" ? each.item : [])),
    /** The deliveries so far, with one name for each run of items from a producer. */
    story: () =>
      deliveries
        .map(({ kind, producer }) => (kind === "item" ? names.get(producer) : kind))
        .filter((word, index, all) => word === "gap" || word !== all[index - 1])
        .join(" "),
  };
}

const keeping = { recent: { items: 1_000 } };

describe("a consumer of the best producers", () => {
  it("stays with an offline producer, also takes the next, and returns when the first is online", () =>
    inCluster(async (cluster) => {
      const main = { onlineWhen: { tags: ["archive"] } };
      const { feed, home, story, subscribed } = await setUp(cluster, { main });
      expect(subscribed()).toEqual(["main", "standby"]);
      home.discovery.addTags("archive");
      await feed.run(2_000);
      expect(subscribed()).toEqual(["main"]);
      home.discovery.removeTags("archive");
      await feed.run(2_000);
      expect(subscribed()).toEqual(["main", "standby"]);
      expect(story()).toBe("standby gap main gap standby");
    }));

  it.each(["crashes", "closes", "is outranked"])("reports a gap if its producer %s", (event) =>
    inCluster(async (cluster) => {
      const { feed, main, standby, story, deliveries } = await setUp(cluster);
      if (event === "crashes") feed.crash(main);
      else if (event === "closes") await main.producer.close();
      else standby.node.discovery.addTags("promoted");
      await feed.run(2_000);
      expect(story()).toBe("main gap standby");
      expect(deliveries).toContainEqual({
        kind: "gap",
        count: undefined,
        producer: standby.node.peer,
      });
    }),
  );

  it("returns to a producer that has restarted, although its score is only a little lower", () =>
    inCluster(async (cluster) => {
      const { feed, main, story } = await setUp(cluster);
      await main.producer.close();
      feed.sources.delete(main);
      await feed.run(1_000);
      feed.sources.add({ node: main.node, producer: main.node.streams.produce(Ticks) });
      await feed.run(2_000);
      expect(story()).toBe("main gap standby gap main");
    }));

  it("takes the third producer at once while it is still dialling the first", () =>
    inCluster(async (cluster) => {
      const { feed, main, standby, story, consumer } = await setUp(cluster);
      cluster.memory.partition([main.node.peer]);
      await feed.run(9_000);
      feed.crash(standby);
      await feed.run(500);
      expect(story()).toBe("main gap standby gap third");
      expect(consumer.when.caughtUp().met).toBe(true);
    }));

  it("has not caught up while a producer has failed and nothing replaces it", () =>
    inCluster(async (cluster) => {
      const feed = new Feed(cluster);
      await feed.source(0, keeping);
      const { node } = await feed.source(1, { ...keeping, maxConsumers: 1 });
      const occupant = node.streams.consume(Ticks);
      const home = await cluster.node();
      await feed.run(2_000);
      const { consumer } = feed.read(home, 2, "first");
      await feed.run(1_000);
      expect(consumer.refusals.get(node.peer)).toBe("no-capacity");
      expect(consumer.when.caughtUp().met).toBe(false);
      await occupant.close();
      await cluster.until(() => consumer.when.caughtUp().met, 60_000);
      expect(consumer.producers).toHaveLength(2);
    }));

  it("reports a gap for a replacement, but not for the second of two producers", () =>
    inCluster(async (cluster) => {
      const { feed, main, third, deliveries, subscribed } = await setUp(cluster, { best: 2 });
      feed.crash(main);
      await feed.run(1_000);
      expect(subscribed()).toEqual(["standby", "third"]);
      expect(deliveries.filter(({ kind }) => kind === "gap")).toMatchObject([
        { producer: third.node.peer },
      ]);
    }));

  it("gets no stale items from a producer that it had left", () =>
    inCluster(async (cluster) => {
      const { feed, standby, story, ticks, consumer } = await setUp(cluster, { main: keeping });
      standby.node.discovery.addTags("promoted");
      await feed.run(3_000);
      feed.crash(standby);
      await feed.run(1_000);
      expect(story()).toBe("main gap standby gap main");
      expect(ticks()).toEqual(ticks().sort((a, b) => a - b));
      expect(consumer.totals.gaps).toBe(0);
    }));

  it(
    "reports no gap if recent items make up for a switch and for the return",
    { tags: "slow" },
    () =>
      inCluster(async (cluster) => {
        const setup = { main: keeping, others: keeping, start: "first" } as const;
        const { feed, main, story, ticks } = await setUp(cluster, setup);
        cluster.memory.partition([main.node.peer]);
        await feed.run(9_000);
        cluster.memory.heal();
        await feed.run(15_000);
        expect(story()).toBe("main standby main");
        expect(new Set(ticks()).size).toBe(feed.tick);
      }),
  );

  it("reports a gap if the recent items of the new producer begin too late", () =>
    inCluster(async (cluster) => {
      const { feed, main, deliveries } = await setUp(cluster, { start: "first" });
      const late = await feed.source(0.5, keeping);
      await feed.run(2_000);
      cluster.memory.partition([main.node.peer]);
      await feed.run(9_000);
      expect(deliveries.find(({ producer }) => producer === late.node.peer)?.kind).toBe("gap");
    }));

  it("gets a new state instead of a gap at each switch", () =>
    inCluster(async (cluster) => {
      const main = { ...keeping, initialState: () => [0] };
      const { feed, standby, story } = await setUp(cluster, {
        main,
        others: main,
        start: "initial-state",
      });
      standby.node.discovery.addTags("promoted");
      await feed.run(2_000);
      feed.crash(standby);
      await feed.run(1_000);
      expect(story()).toBe("initial-state main initial-state standby initial-state main");
    }));
});

it("a consumer that its own rule closes does not subscribe", () =>
  inCluster(async (cluster) => {
    const [hub, home] = [await cluster.node(), await cluster.node()];
    const peers = (): boolean => {
      consumer.close();
      return true;
    };
    const consumer = home.streams.consume(Ticks, { peers });
    const producer = hub.streams.produce(Ticks);
    await cluster.sleep(5_000);
    expect(producer.consumers).toEqual([]);
  }));
