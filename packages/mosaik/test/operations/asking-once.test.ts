import { defineMap, defineStream, silentLogger } from "mosaik";
import { commandVerdict } from "mosaik/internal";
import { type NetworkHealth, watchNetwork } from "mosaik/operations";
import { createTestCluster, type TestCluster, type TestNode } from "mosaik/testing";
import { expect, test } from "vitest";
import { z } from "zod";

const Carts = defineMap("carts", { schema: z.number() });
const Quotes = defineStream("quotes", { schema: z.string() });
const seeds = [1, 2, 3];
const slow = { tags: "slow" };

const addTool = (cluster: TestCluster) => cluster.addNode({ listen: [], tags: ["mosaik=tool"] });

/** Asks for a verdict as `mosaik status` does. */
async function status(tool: TestNode): Promise<NetworkHealth & { readonly tookMs: number }> {
  const startMs = tool.now();
  using watch = watchNetwork(tool, { everyMs: commandVerdict.everyMs });
  const health = await watch.settle({ timeoutMs: commandVerdict.timeoutMs });
  return { ...health, tookMs: tool.now() - startMs };
}

/** Lets time pass in small steps, so that none of it is skipped. */
async function pass(cluster: TestCluster, ms: number): Promise<void> {
  for (let passedMs = 0; passedMs < ms; passedMs += 100) await cluster.advance(100);
}

/** Runs `story` while commands keep asking and a watch keeps looking, and expects only prompt and healthy verdicts. */
async function expectHealthyDuring(
  cluster: TestCluster,
  story: () => Promise<void>,
): Promise<void> {
  const tool = await addTool(cluster);
  using watch = watchNetwork(tool);
  await cluster.advanceUntil(watch.settle());
  const verdicts: NetworkHealth[] = [];
  const commands: ReturnType<typeof status>[] = [];
  let isOver = false;
  const looking = (async () => {
    while (!isOver) {
      verdicts.push(watch.assess());
      commands.push(status(tool));
      await tool.sleep(700);
    }
  })();
  await story();
  isOver = true;
  await cluster.advanceUntil(looking);
  const answers = await cluster.advanceUntil(Promise.all(commands));
  const problems = [...verdicts, ...answers].flatMap((health) => health.problems);
  expect(problems.filter(({ severity }) => severity !== "notice")).toEqual([]);
  expect(answers.length).toBeGreaterThan(5);
  expect(Math.max(...answers.map(({ tookMs }) => tookMs))).toBeLessThan(5_000);
}

test.for(seeds)("a graceful rolling deploy raises no alarm (seed %i)", slow, async (seed) => {
  await using cluster = await createTestCluster({ seed, dataNodes: 1, latencyMs: [1, 20] });
  const deploy = async (name: string): Promise<TestNode> => {
    const node = await cluster.addNode({ name });
    node.streams.produce(Quotes);
    node.streams.consume(Quotes);
    const carts = await cluster.advanceUntil(node.open(Carts));
    await cluster.advanceUntil(carts.set(name, 1));
    return node;
  };
  const old = [await deploy("old-1"), await deploy("old-2"), await deploy("old-3")];
  await expectHealthyDuring(cluster, async () => {
    for (const [index, node] of old.entries()) {
      await deploy(`new-${index}`);
      await pass(cluster, 300 * seed);
      await cluster.advanceUntil(node.close());
      await pass(cluster, 1_000);
    }
    await pass(cluster, 3_000);
  });
});

test.for(seeds)("pages and commands come and go without an alarm (seed %i)", slow, async (seed) => {
  await using cluster = await createTestCluster({ seed, dataNodes: 1, latencyMs: [1, 20] });
  let page = await cluster.addNode({ listen: [] });
  await expectHealthyDuring(cluster, async () => {
    // There is always a page, for longer than any grace period.
    for (const endMs = cluster.now() + 20_000; cluster.now() < endMs; ) {
      const [next, command] = [await cluster.addNode({ listen: [] }), await addTool(cluster)];
      await pass(cluster, 600 * seed);
      await cluster.advanceUntil(Promise.all([page.close(), command.close()]));
      page = next;
    }
  });
});

test("a command learns that the only data node died before it started", slow, async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const web = await cluster.addNode();
  const carts = await cluster.advanceUntil(web.open(Carts));
  const tool = await addTool(cluster);
  for (const node of cluster.dataNodes) cluster.crash(node);
  await pass(cluster, 15_000);
  carts.set("ann", 1).catch(() => {});
  await pass(cluster, 1_000);
  expect(await cluster.advanceUntil(status(tool))).toMatchObject({
    state: "failing",
    problems: [{ title: "The network has no data node" }],
  });
});

test(
  "a command learns that the data nodes were stopped, although all clients are idle",
  slow,
  async () => {
    await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
    const [web, tool] = [await cluster.addNode(), await addTool(cluster)];
    await (await web.open(Carts)).set("ann", 1);
    await cluster.advance(300_000);
    await cluster.advanceUntil(Promise.all(cluster.dataNodes.map((node) => node.close())));
    await cluster.advance(300_000);
    expect(await cluster.advanceUntil(status(tool))).toMatchObject({
      state: "failing",
      problems: [{ title: "The network has no data node", remedy: "start the data nodes again" }],
    });
  },
);

test("a command learns of a node that has just frozen", slow, async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const [web, tool] = [await cluster.addNode(), await addTool(cluster)];
  await pass(cluster, 1_000);
  cluster.pause(web);
  expect(await cluster.advanceUntil(status(tool))).toMatchObject({
    state: "degraded",
    problems: [{ causedBy: [web.peer] }],
  });
});

test("a consumer that was disconnected for lag is reported for five minutes", slow, async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const [feed, tool] = [await cluster.addNode(), await addTool(cluster)];
  const [fast, idle] = [await cluster.addNode(), await cluster.addNode({ tags: ["name=idle"] })];
  const producer = feed.streams.produce(Quotes, { lag: { maxItems: 16 } });
  void (async () => {
    for await (const _ of fast.streams.consume(Quotes));
  })().catch(() => {});
  const lagging = idle.streams.consume(Quotes);
  await pass(cluster, 1_000);
  const isReported = () => feed.status.value.problems.length > 0;
  for (let sent = 0; sent < 500 && !isReported(); sent++)
    await cluster.advanceUntil(producer.sendMany(Array(8).fill("x".repeat(10_000))));
  await cluster.advanceUntil(lagging.close());

  await cluster.advanceUntil(feed.sleep(285_000), { withinMs: 300_000 });
  expect(await cluster.advanceUntil(status(tool))).toMatchObject({
    state: "degraded",
    problems: [{ title: "idle loses items of quotes" }],
  });
  await pass(cluster, 15_000);
  expect((await cluster.advanceUntil(status(tool))).problems).toEqual([]);
});
