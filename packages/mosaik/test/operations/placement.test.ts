/** @module-tag slow */

import { expect, inject, onTestFinished, test } from "vitest";
import { z } from "zod";
import { defineMap } from "../../src/index.ts";
import { watchNetwork } from "../../src/operations/index.ts";
import { createTestCluster, type TestCluster, type TestNode } from "../../src/testing.ts";

async function startCluster(options?: Parameters<typeof createTestCluster>[0]) {
  const cluster = await createTestCluster(options);
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Watches the network from a node of its own. */
async function observe(cluster: TestCluster) {
  const observer = await cluster.addNode();
  const watch = watchNetwork(observer);
  onTestFinished(() => watch.close());
  // The watch would take skipped time for silence, and a stream of timers leaves none to skip.
  void (async () => {
    for (;;) await observer.sleep(100);
  })().catch(() => {});
  await cluster.advanceUntil(watch.settle());
  return watch;
}

const drain = (cluster: TestCluster, node: TestNode) =>
  cluster.advanceUntil(node.dataNode?.leave() ?? Promise.reject());

test.each([2, 5].slice(0, inject("seedsMax")))(
  "growing by %i data nodes, and draining one leader after another, raises no alarm",
  async (count) => {
    const space = ["default", "events"];
    const cluster = await startCluster({ space, latencyMs: [1, 5] });
    const watch = await observe(cluster);
    for (let added = 0; added < count; added++) await cluster.addNode({ space });
    await cluster.advance(20_000);
    for (let drained = 0; drained < count; drained++) await drain(cluster, await cluster.leader());
    await cluster.advance(15_000);
    expect(watch.assess()).toMatchObject({ state: "healthy", problems: [], past: [] });
  },
);

test("a data node that holds nothing can be stopped, even beside a holder that is down", async () => {
  const cluster = await startCluster();
  const [down, holder] = cluster.dataNodes as [TestNode, TestNode];
  const empty = await cluster.addNode({ space: "default" });
  const watch = await observe(cluster);
  cluster.crash(down);
  const whyNotStop = ({ peer }: TestNode) => cluster.advanceUntil(watch.whyNotStop(peer));
  expect(await whyNotStop(empty)).toBeUndefined();
  expect(await whyNotStop(holder)).toContain("needs 2 of its 3 voters");
  cluster.crash(empty);
  await cluster.advance(30_000);
  expect(await whyNotStop(empty)).toBeUndefined();
});

test("a name of 63 characters can be stopped, and an unknown one is refused without waiting", async () => {
  const cluster = await startCluster();
  const name = "n".repeat(63);
  await cluster.addNode({ tags: [`name=${name}`], space: "default" });
  const watch = await observe(cluster);
  expect(await cluster.advanceUntil(watch.whyNotStop(name))).toBeUndefined();
  const refusal = watch.whyNotStop(name.slice(1), { timeoutMs: 300_000 });
  expect(await cluster.advanceUntil(refusal, { withinMs: 10_000 })).toBe(
    `no present or disappeared node has the name or id '${name.slice(1)}'`,
  );
});

test.each(["default", "events"])(
  "the space %s is an error without its holders, although they left gracefully and no client waits",
  async (space) => {
    const cluster = await startCluster({ space: ["default", "events"] });
    const client = await cluster.addNode();
    await (await client.open(defineMap("a", { schema: z.string(), space }))).set("a", "1");
    await cluster.advanceUntil(client.close());
    const holders = [...cluster.dataNodes];
    await cluster.addNode({ space: ["default", "events"] });
    const watch = await observe(cluster);
    await cluster.advanceUntil(Promise.all(holders.map((node) => node.close())));
    await cluster.advance(10_000);
    const { state, problems } = watch.assess();
    expect(state).toBe("failing");
    expect(problems).toContainEqual(
      expect.objectContaining({
        title: `The space ${space} has no data node`,
        remedy: expect.stringContaining(`mosaik data recreate ${space}`),
      }),
    );
  },
);
