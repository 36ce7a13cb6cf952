/** @module-tag slow */
import type { Node } from "mosaik";
import { createTestCluster, type TestCluster, type TestNode } from "mosaik/testing";
import { expect, inject, test } from "vitest";
import { type Order, Orders, place, startWorker } from "./exchange.ts";

async function addWorkers(cluster: TestCluster, count: number): Promise<TestNode[]> {
  const workers: TestNode[] = [];
  while (workers.length < count) workers.push(await cluster.addNode({ setup: startWorker }));
  return workers;
}

/** Places ten orders a second in 40 markets, until `stop` is called. No two orders have the same trader. */
async function startTrading(cluster: TestCluster) {
  const answers: { order: Order; number: number }[] = [];
  const failures: unknown[] = [];
  const calls: Promise<unknown>[] = [];
  let isOpen = true;
  const gateway = await cluster.addNode({
    setup: (node) =>
      void (async () => {
        for (let count = 0; isOpen; count++) {
          const order = { market: `market-${count % 40}`, trader: `trader-${count}`, cents: 100 };
          const answered = place(node, order).then((number) => answers.push({ order, number }));
          calls.push(answered.catch((error) => failures.push(error)));
          await node.sleep(100);
        }
      })(),
  });
  async function stop(): Promise<void> {
    isOpen = false;
    await cluster.advanceUntil(Promise.all([...calls, gateway.sleep(100)]));
  }
  return { gateway, answers, failures, stop };
}

/** Expects that each market's stored orders are numbered from 1, and have the numbers that their callers got. */
async function expectStored(node: Node, answers: readonly { order: Order; number: number }[]) {
  const stored: [readonly [number, string, number], Order][] = [];
  for await (const [key, order] of (await node.open(Orders)).entries()) stored.push([key, order]);
  for (const book of Map.groupBy(stored, ([, { market }]) => market).values())
    expect(book.map(([[, , number]]) => number - 1)).toEqual([...book.keys()]);
  const numbers = new Map(stored.map(([[, , number], { trader }]) => [trader, number]));
  expect(numbers.size).toBe(stored.length);
  expect(answers.filter(({ order, number }) => numbers.get(order.trader) !== number)).toEqual([]);
}

test.each([8, 20].slice(0, inject("seedsMax")))(
  "the exchange grows from 3 to %i workers and back, and no order is lost or numbered twice",
  async (workers) => {
    await using cluster = await createTestCluster({ dataNodes: 1, seed: 1, latencyMs: [1, 3] });
    await addWorkers(cluster, 3);
    const { gateway, answers, failures, stop } = await startTrading(cluster);
    const busyWorkers = () =>
      [...gateway.discovery.catalog.value.peers.values()].filter(({ offers }) =>
        [...offers].some(([kind, ids]) => kind.includes("function") && ids.size > 0),
      ).length;

    const added = await addWorkers(cluster, workers - 3);
    await cluster.advance(27_000);
    expect(busyWorkers()).toBeGreaterThanOrEqual(0.75 * workers);
    for (const worker of added) {
      await worker.close();
      await cluster.advance(300);
    }
    await cluster.advance(4_000);
    expect(busyWorkers()).toBe(3);
    await stop();

    expect(failures).toEqual([]);
    expect(answers.length).toBeGreaterThan(300 + 3 * added.length);
    await expectStored(gateway, answers);
  },
);

test("an owner that wakes up from a pause cannot number an order twice", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, seed: 1, latencyMs: [1, 3] });
  const paused = await cluster.addNode({ setup: startWorker });
  await addWorkers(cluster, 1);
  const { gateway, answers, stop } = await startTrading(cluster);
  await cluster.advance(5_000);
  cluster.pause(paused);
  await cluster.advance(15_000);
  const before = answers.length;
  cluster.resume(paused);
  await cluster.advance(5_000);
  await stop();

  expect(answers.length).toBeGreaterThan(before + 40);
  await expectStored(gateway, answers);
});

test("an order that cannot be stored is refused, and the other orders of its shard go on", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, seed: 1, latencyMs: [1, 3] });
  await addWorkers(cluster, 1);
  const gateway = await cluster.addNode();
  const order = { market: "tea", trader: "ann", cents: 100 };
  await place(gateway, order);

  for (const bad of [{ trader: "x".repeat(600_000) }, { market: "x".repeat(2_000) }]) {
    const refused = place(gateway, { ...order, ...bad }).catch((error) => error.code);
    const answer = place(gateway, order).catch((error) => error.code);
    expect(await Promise.all([refused, answer])).toEqual(["INVALID_VALUE", expect.any(Number)]);
  }
  // The largest order that the schema allows has three bytes for each character.
  const name = "€".repeat(100);
  expect(await place(gateway, { ...order, market: name, trader: name })).toBe(1);
});
