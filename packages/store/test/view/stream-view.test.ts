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
    const view = (await viewer(cluster)).views.fold(Total);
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
    const view = node.views.fold(Total);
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
    const view = (await viewer(cluster)).views.fold(Total);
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
    const view = node.views.fold(Total);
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
    const view = (await viewer(cluster)).views.fold(Total);
    expect(() => view.get()).toThrow("is not ready");
    await view.when.ready();
    expect([view.get(), view.missed, view.partial]).toEqual([1, 0, true]);
  }));
