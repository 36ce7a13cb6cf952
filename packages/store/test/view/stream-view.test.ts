import { defineStream } from "@mosaik/streams";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineView } from "../../src/replay/view/index.ts";
import { type Cluster, inCluster } from "../cluster.ts";
import { viewer } from "./setup.ts";

const Amounts = defineStream("amounts", { schema: z.number() });
const Total = defineView("total", {
  from: Amounts,
  acceptPartial: true,
  initial: () => 0,
  reduce: (total, amount) => {
    if (amount < 0) throw new RangeError("a negative amount");
    return total + amount;
  },
});

const parts = { producers: "all" } as const;

/** Starts a producer whose state is the sum of what it has sent, beginning with `total`. */
async function withState(cluster: Cluster, total: number) {
  const node = await viewer(cluster);
  const start = () => node.streams.produce(Amounts, { initialState: () => [total] });
  let producer = start();
  return {
    node,
    async send(amount: number) {
      await producer.send(amount);
      total += amount;
    },
    async restart() {
      await producer.close();
      producer = start();
    },
  };
}

test("without a data node, a view folds the recent items and counts those that it lacks", () =>
  inCluster(async (cluster) => {
    const producer = (await viewer(cluster)).streams.produce(Amounts, { recent: { items: 3 } });
    for (const amount of [1, 2, 4, -1, 8]) await producer.send(amount);
    await cluster.sleep(100);
    const view = (await viewer(cluster)).views.fold(Total, parts);
    await view.when.ready();
    expect([view.get(), view.missed, view.partial]).toEqual([12, 3, true]);
    await producer.send(16);
    await cluster.sleep(100);
    expect([view.get(), view.missed]).toEqual([28, 3]);
  }));

test("a state is not counted twice after a lost connection or a restart of its producer", () =>
  inCluster(async (cluster) => {
    const [a, b] = [await withState(cluster, 1), await withState(cluster, 100)];
    const node = await viewer(cluster);
    const view = node.views.fold(Total, parts);
    await view.when.ready();
    expect(view.get()).toBe(101);
    let highest = 0;
    void (async () => {
      for await (const _ of view.watch()) highest = Math.max(highest, view.get() ?? 0);
    })();

    cluster.memory.partition([a.node.peer]);
    await cluster.sleep(20_000);
    await a.send(2);
    cluster.memory.heal();
    await cluster.sleep(60_000);
    expect([view.get(), view.missed]).toEqual([103, 0]);

    await b.restart();
    await b.send(200);
    await cluster.sleep(5_000);
    expect([view.get(), view.missed, highest]).toEqual([303, 0, 303]);
  }));

test("a view keeps the last state while no producer runs, and a new node's state replaces it", () =>
  inCluster(async (cluster) => {
    const view = (await viewer(cluster)).views.fold(Total, parts);
    const first = await withState(cluster, 5);
    await view.when.ready();
    await first.node.close();
    await cluster.sleep(30_000);
    expect(view.get()).toBe(5);
    await withState(cluster, 6);
    await cluster.sleep(5_000);
    expect([view.get(), view.missed]).toEqual([6, 0]);
  }));

test("a view counts the items that it lacks of a producer without a state that has restarted unseen", () =>
  inCluster(async (cluster) => {
    const [source, node] = [await viewer(cluster), await viewer(cluster)];
    const start = () => source.streams.produce(Amounts, { recent: { items: 1 } });
    const first = start();
    await first.send(1);
    const view = node.views.fold(Total, parts);
    await view.when.ready();
    cluster.memory.partition([source.peer]);
    await cluster.sleep(20_000);
    await first.close();
    const second = start();
    for (const amount of [2, 4, 8]) await second.send(amount);
    cluster.memory.heal();
    await cluster.sleep(60_000);
    expect([view.get(), view.missed, view.partial]).toEqual([9, 2, true]);
  }));

test("a view of a live stream has to accept partial answers, and never claims to be complete", () =>
  inCluster(async (cluster) => {
    const options = { from: Amounts, initial: () => 0, reduce: () => 0 };
    // @ts-expect-error the option is required
    expect(() => defineView("total", options)).toThrow("needs acceptPartial: true");

    const source = await viewer(cluster);
    const first = source.streams.produce(Amounts, { recent: {} });
    await first.send(100);
    await first.close();
    await source.streams.produce(Amounts, { recent: {} }).send(1);
    const view = (await viewer(cluster)).views.fold(Total, parts);
    expect(() => view.get()).toThrow("is not ready");
    await view.when.ready();
    expect([view.get(), view.missed, view.partial]).toEqual([1, 0, true]);
  }));

/** Starts a producer that refuses to give its state until it is mended. */
async function broken(cluster: Cluster, total: number) {
  const node = await viewer(cluster);
  let isBroken = true;
  const initialState = (): number[] => {
    if (isBroken) throw new Error("the state is still loading");
    return [total];
  };
  node.streams.produce(Amounts, { initialState });
  return { node, mend: () => (isBroken = false) };
}

function problemsOf({ status }: Awaited<ReturnType<typeof viewer>>): string[] {
  return status.value.problems.map(({ name }) => name);
}

test("a view waits for a feed that starts slowly", () =>
  inCluster(async (cluster) => {
    await withState(cluster, 1);
    const slow = await broken(cluster, 100);
    const node = await viewer(cluster);
    const view = node.views.fold(Total, parts);
    await cluster.sleep(3_000);
    slow.mend();
    await view.when.ready();
    expect([view.get(), problemsOf(node)]).toEqual([101, []]);
  }));

test.each(["answers", "leaves"])(
  "a refusing feed is left out, and is a problem until it %s",
  (end) =>
    inCluster(async (cluster) => {
      const [healthy, other] = [await withState(cluster, 1), await broken(cluster, 100)];
      const node = await viewer(cluster);
      const view = node.views.fold(Total, parts);
      await cluster.sleep(9_500);
      expect([view.when.ready().met, problemsOf(node)]).toEqual([false, []]);
      await cluster.sleep(1_500);
      expect([view.get(), problemsOf(node)]).toEqual([1, ["view.lacks-producer"]]);

      await healthy.restart();
      await healthy.send(2);
      await cluster.sleep(5_000);
      expect(problemsOf(node)).toEqual(["view.lacks-producer"]);
      await cluster.sleep(6_000);
      expect(view.get()).toBe(3);

      if (end === "answers") other.mend();
      else await other.node.close();
      await cluster.sleep(16_000);
      expect([view.get(), problemsOf(node)]).toEqual([end === "answers" ? 103 : 3, []]);
    }),
);

test(
  "a view follows frequent deploys, and never counts a feed together with its successor",
  { tags: "slow" },
  () =>
    inCluster(async (cluster) => {
      await broken(cluster, 0);
      let feed = await withState(cluster, 100);
      const view = (await viewer(cluster)).views.fold(Total, parts);
      await view.when.ready();
      for (let total = 101; total <= 112; total++) {
        await feed.node.close();
        feed = await withState(cluster, total);
        await cluster.sleep(2_000);
        expect(view.get()).toBeLessThanOrEqual(total);
      }
      expect(view.get()).toBeGreaterThan(101);
    }),
);

test("refusing feeds that keep appearing do not prolong the wait", () =>
  inCluster(async (cluster) => {
    await withState(cluster, 1);
    await broken(cluster, 0);
    const view = (await viewer(cluster)).views.fold(Total, parts);
    for (let left = 3; left > 0; left--) {
      await cluster.sleep(4_000);
      await broken(cluster, 0);
    }
    expect(view.get()).toBe(1);
  }));

test("a view makes room for itself at a producer that allows one consumer", () =>
  inCluster(async (cluster) => {
    const { streams } = await viewer(cluster);
    const start = (total: number) =>
      streams.produce(Amounts, { initialState: () => [total], maxConsumers: 1 });
    const other = await withState(cluster, 100);
    start(1);
    const node = await viewer(cluster);
    const view = node.views.fold(Total, parts);
    await view.when.ready();
    await other.node.close();
    await cluster.sleep(30_000);
    expect([view.get(), problemsOf(node)]).toEqual([1, []]);
  }));

test("a feed that does not allow the node is a problem without a wait, unless `peers` leaves it out", () =>
  inCluster(async (cluster) => {
    await withState(cluster, 1);
    const closed = await viewer(cluster);
    closed.streams.produce(Amounts, { initialState: () => [100], allow: () => false });
    const [all, choosy] = [await viewer(cluster), await viewer(cluster)];
    const view = all.views.fold(Total, parts);
    choosy.views.fold(Total, { ...parts, peers: ({ peer }) => peer !== closed.peer });
    await cluster.sleep(2_000);
    expect(view.get()).toBe(1);
    await cluster.sleep(10_000);
    expect([all, choosy].map(problemsOf)).toEqual([["view.lacks-producer"], []]);
    await view.close();
    await cluster.sleep(100);
    expect(problemsOf(all)).toEqual([]);
  }));
