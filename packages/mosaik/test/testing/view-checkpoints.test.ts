import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, defineView, silentLogger } from "../../src/index.ts";
import { metricsHandler } from "../../src/operations/index.ts";
import { createTestCluster } from "../../src/testing.ts";

const Pages = defineEventLog("pages", { schema: z.string() });

test("a view saves during a long first fold, and its gauge shows the lag meanwhile", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const node = await cluster.addNode();
  const pages = await node.open(Pages);
  await pages.appendMany(Array.from({ length: 5_000 }, () => ({ value: "x".repeat(1_000) })));
  cluster.throttle({ bytesPerSecond: 125_000 });
  const view = node.views.fold(
    defineView("count", { from: Pages, version: 1, initial: () => 0, reduce: (n) => n + 1 }),
  );
  const lag = async (): Promise<number> => {
    const response = await metricsHandler(node).fetch(new Request("http://localhost/metrics"));
    return Number(
      /^mosaik_view_lag\{.*view="count.v1".*\} (\d+)/m.exec(await response.text())?.[1],
    );
  };
  await cluster.advance(8_000);
  expect(await lag()).toBeGreaterThan(500);
  await view.when.ready();
  // The save that follows the first fold takes several round trips, so this one came before.
  expect(view.report().checkpoint?.nextOffset).toBeLessThan(5_000);
  expect(await lag()).toBe(0);
});

test("a distant view loads its checkpoint in fewer round trips than it has chunks", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster({
    dataNodes: 1,
    latencyMs: [75, 75],
    log: silentLogger,
  });
  const Texts = defineView("texts", {
    from: Pages,
    version: 1,
    key: (page) => page,
    initial: () => "x".repeat(100_000),
    reduce: (text) => text,
  });
  const [first, second] = [await cluster.addNode(), await cluster.addNode()];
  const pages = await second.open(Pages);
  await pages.appendMany(Array.from({ length: 40 }, (_, n) => ({ value: `${n}` })));
  first.views.fold(Texts);
  await cluster.advance(25_000);
  const [startMs, view] = [second.now(), second.views.fold(Texts)];
  await view.when.ready();
  expect([view.size, view.report().checkpoint?.nextOffset]).toEqual([40, 40]);
  // A simulated link carries two of the 40 chunks in a round trip, however many are asked for.
  expect(second.now() - startMs).toBeLessThan(32 * 150);
});

test("a terminating node saves its exact view, which goes on answering", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const from = defineEventLog("visits", { schema: z.string(), retain: { forMs: 3_600_000 } });
  const Count = defineView("count", { from, version: 1, initial: () => 0, reduce: (n) => n + 1 });
  const [node, next] = [await cluster.addNode(), await cluster.addNode()];
  const visits = await next.open(from);
  const view = node.views.fold(Count);
  await visits.append("home");
  await cluster.advance(1_000);
  await view.when.reaches((await visits.append("about")).offset);
  expect(view.report().checkpoint?.nextOffset).toBe(1);

  await node["~termination"].advance("hand-over", 25_000);
  expect(view.get()).toBe(2);
  const successor = next.views.fold(Count);
  await successor.when.ready();
  expect(successor.report().checkpoint?.nextOffset).toBe(2);
});
