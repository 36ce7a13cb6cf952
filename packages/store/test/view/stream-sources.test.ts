import type { PeerEntry } from "@mosaik/discovery";
import { defineStream, type ProduceOptions } from "@mosaik/streams";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog } from "../../src/replay/event-log/index.ts";
import { defineView, type FoldOptions } from "../../src/replay/view/index.ts";
import { type Cluster, inCluster } from "../cluster.ts";
import { problemsOf, viewer } from "./setup.ts";

const Amounts = defineStream("amounts", { schema: z.number() });
const sum = { initial: () => 0, reduce: (total: number, amount: number) => total + amount };
const Total = defineView("total", { from: Amounts, acceptPartial: true, ...sum });

const byTag = ({ tags }: PeerEntry): string => [...tags].join();

/** Starts a feed that is younger than all before it. A number is the state with which it begins. */
async function feed(cluster: Cluster, state?: number | ProduceOptions<number>, ...tags: string[]) {
  await cluster.sleep(100);
  const node = await viewer(cluster);
  node.discovery.addTags(...tags);
  let total = typeof state === "number" ? state : 0;
  let states = 0;
  const initialState = (): number[] => {
    states++;
    return [total];
  };
  const options = typeof state === "number" ? { initialState } : state;
  const producer = node.streams.produce(Amounts, options);
  await cluster.sleep(500);
  return {
    node,
    producer,
    states: () => states,
    async send(amount: number) {
      await producer.send(amount);
      total += amount;
      await cluster.sleep(100);
    },
  };
}

/** Begins a view, and collects the totals that it shows, in order. */
async function board(cluster: Cluster, producers: FoldOptions["producers"] = "one") {
  const node = await viewer(cluster);
  const view = node.views.fold(Total, { producers });
  const shown: (number | undefined)[] = [];
  void (async () => {
    for await (const _ of view.watch()) if (view.get() !== shown.at(-1)) shown.push(view.get());
  })();
  await view.when.ready();
  return { node, view, shown };
}

const loading = {
  initialState(): number[] {
    throw new Error("the state is still loading");
  },
};

test("only a view of a stream takes `producers`, and it needs them", () =>
  inCluster(async (cluster) => {
    const { views } = await viewer(cluster);
    const needs = 'needs the option producers: "all", "one" or a function';
    // @ts-expect-error the options are required
    expect(() => views.fold(Total)).toThrow(needs);
    // @ts-expect-error `producers` is required
    expect(() => views.fold(Total, { peers: () => true })).toThrow(needs);
    // @ts-expect-error there is no such value
    expect(() => views.fold(Total, { producers: "any" })).toThrow(`${needs}, not "any"`);
    const from = defineEventLog("amounts", { schema: z.number() });
    const Logged = defineView("logged", { from, ...sum });
    // @ts-expect-error a log has no producers
    expect(() => views.fold(Logged, { producers: "all" })).toThrow('has no option "producers"');
  }));

describe("among producers with a state", () => {
  test("a view stays with the old feed of an overlapping deploy until it closes", () =>
    inCluster(async (cluster) => {
      const old = await feed(cluster, 100);
      const { view, shown } = await board(cluster);
      const next = await feed(cluster, 200);
      await next.send(1);
      await old.send(2);
      await cluster.sleep(20_000);
      await old.node.close();
      await cluster.sleep(1_000);
      await next.send(4);
      expect([shown, view.missed]).toEqual([[100, 102, 201, 205], 0]);
    }));

  test("a view begins with the oldest, also on a node that produces before it has joined", () =>
    inCluster(async (cluster) => {
      for (const state of [1, 2, 4]) await feed(cluster, state);
      expect((await board(cluster)).view.get()).toBe(1);
      const node = await viewer(cluster, { seededWith: "all" });
      node.streams.produce(Amounts, { initialState: () => [8] });
      const view = node.views.fold(Total, { producers: "one" });
      await view.when.ready();
      expect(view.get()).toBe(1);
    }));

  test("a view leaves a silent feed for one that sends, and does not return", () =>
    inCluster(async (cluster) => {
      const [main, standby] = [await feed(cluster, 100), await feed(cluster, 200)];
      const { view, shown } = await board(cluster);
      await cluster.sleep(8_000);
      await standby.send(1);
      await cluster.sleep(2_500);
      expect(view.get()).toBe(100);
      await standby.send(2);
      await cluster.sleep(1_500);
      await main.send(4);
      await cluster.sleep(5_000);
      expect(shown).toEqual([100, 203]);
    }));

  test("quiet copies that send in any order are not asked for their states again", () =>
    inCluster(async (cluster) => {
      const copies = [await feed(cluster, 100), await feed(cluster, 100)];
      const { shown } = await board(cluster);
      for (let left = 3; left > 0; left--) {
        await cluster.sleep(30_000);
        for (const copy of copies.reverse()) await copy.send(1);
      }
      await cluster.sleep(30_000);
      expect(shown).toEqual([100, 101, 102, 103]);
      expect(copies.map(({ states }) => states())).toEqual([1, 1]);
    }));

  test("a copy that refuses is neither awaited nor a problem", () =>
    inCluster(async (cluster) => {
      await feed(cluster, 100);
      await feed(cluster, loading);
      const node = await viewer(cluster);
      const view = node.views.fold(Total, { producers: "one" });
      await cluster.sleep(1_000);
      expect(view.get()).toBe(100);
      await cluster.sleep(20_000);
      expect(problemsOf(node)).toEqual([]);
    }));

  test.each([
    ["refuses", loading],
    ["does not allow it", { allow: () => false }],
  ])("a view is first ready with the next feed if the oldest %s", (_, options) =>
    inCluster(async (cluster) => {
      await feed(cluster, options);
      await feed(cluster, 200);
      const { node, view } = await board(cluster);
      expect([view.get(), problemsOf(node)]).toEqual([200, []]);
    }),
  );

  test("a source whose copies all refuse is one problem, and holds up the others only once", () =>
    inCluster(async (cluster) => {
      await feed(cluster, loading, "bonn");
      await feed(cluster, loading, "bonn");
      await feed(cluster, 100, "lyon");
      const node = await viewer(cluster);
      const view = node.views.fold(Total, { producers: byTag });
      await cluster.sleep(11_000);
      expect([view.get(), problemsOf(node)]).toEqual([100, ["view.lacks-producer"]]);
    }));
});

describe("among producers without a state", () => {
  const recent = { recent: { items: 100 } };

  test("a switch keeps all that the former feed has sent, including its last items", () =>
    inCluster(async (cluster) => {
      const [main, standby] = [await feed(cluster), await feed(cluster)];
      const { view } = await board(cluster);
      await standby.send(1_000);
      await main.producer.sendMany(Array.from({ length: 50 }, () => 1));
      await main.producer.close();
      await cluster.sleep(100);
      await standby.send(100);
      expect(view.get()).toBe(150);
    }));

  test("quiet copies that send in any order count each item once", () =>
    inCluster(async (cluster) => {
      const copies = [await feed(cluster), await feed(cluster)];
      const { view } = await board(cluster);
      for (const amount of [1, 2, 4]) {
        await cluster.sleep(30_000);
        for (const copy of copies.reverse()) await copy.send(amount);
      }
      expect(view.get()).toBe(7);
    }));

  test("the recent items of a new copy do not count as sending", () =>
    inCluster(async (cluster) => {
      await (await feed(cluster, recent)).send(1);
      const { view } = await board(cluster);
      await cluster.sleep(30_000);
      const late = await viewer(cluster);
      late.streams.produce(Amounts, recent).trySend(1);
      await cluster.sleep(5_000);
      expect(view.get()).toBe(1);
    }));

  test("a view that has waited for the oldest in vain gets the recent items of the next", () =>
    inCluster(async (cluster) => {
      await feed(cluster, loading);
      await (await feed(cluster, recent)).send(5);
      expect((await board(cluster)).view.get()).toBe(5);
    }));

  test.each(["before", "after"])(
    "the state of a successor that starts %s the end replaces the items",
    (when) =>
      inCluster(async (cluster) => {
        const old = await feed(cluster);
        const { shown } = await board(cluster);
        await old.send(5);
        if (when === "after") await old.node.close();
        await feed(cluster, 6);
        await old.node.close();
        await cluster.sleep(1_000);
        expect(shown).toEqual([5, 6]);
      }),
  );
});

describe("a function that names the sources", () => {
  test("follows the tags of a peer as they change", () =>
    inCluster(async (cluster) => {
      await feed(cluster, 1, "bonn");
      const moving = await feed(cluster, 2, "bonn");
      await feed(cluster, 4, "lyon");
      const { shown } = await board(cluster, byTag);
      moving.node.discovery.addTags("north");
      await cluster.sleep(2_000);
      moving.node.discovery.removeTags("north");
      await cluster.sleep(2_000);
      expect(shown).toEqual([5, 7, 5]);
    }));

  test("forgets the former source of a peer, so a new feed of that source needs no pass", () =>
    inCluster(async (cluster) => {
      const moving = await feed(cluster, 1, "bonn");
      const { view } = await board(cluster, byTag);
      moving.node.discovery.addTags("north");
      await cluster.sleep(2_000);
      await feed(cluster, 2, "bonn");
      await cluster.sleep(2_000);
      expect([view.get(), moving.states()]).toEqual([3, 1]);
    }));

  test.each<[string, () => unknown]>([
    ["throws", () => JSON.parse("")],
    ["returns nothing", () => undefined],
    ["returns a promise", async () => "bonn"],
  ])("leaves out a producer for which it %s, with a problem", (_, fail) =>
    inCluster(async (cluster) => {
      const untagged = await feed(cluster, 1);
      const node = await viewer(cluster);
      const producers = (peer: PeerEntry) => byTag(peer) || (fail() as string);
      const view = node.views.fold(Total, { producers });
      await cluster.sleep(2_000);
      expect([view.when.ready().met, problemsOf(node)]).toEqual([false, ["view.lacks-producer"]]);
      await feed(cluster, 2, "lyon");
      expect(view.get()).toBe(2);
      untagged.node.discovery.addTags("bonn");
      await cluster.sleep(2_000);
      expect([view.get(), problemsOf(node)]).toEqual([3, []]);
    }),
  );

  test("is not asked about a producer that `peers` leaves out", () =>
    inCluster(async (cluster) => {
      await feed(cluster, 1);
      await feed(cluster, 2, "lyon");
      const asked = new Set<string>();
      const view = (await viewer(cluster)).views.fold(Total, {
        peers: ({ tags }) => tags.size > 0,
        producers: (peer) => String(asked.add(byTag(peer)).size),
      });
      await view.when.ready();
      expect([view.get(), ...asked]).toEqual([2, "lyon"]);
    }));
});
