import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { wiredDataNode } from "@mosaik/store/internal";
import { defineStream, streams } from "@mosaik/streams";
import { diagnostics } from "@mosaik/transport";
import { readReport, watchNetwork } from "mosaik/operations";
import { createTestCluster } from "mosaik/testing";
import { expect, test } from "vitest";
import { SimulatedNetwork } from "../../../discovery/test/simulated-network.ts";

test("a watch knows when a problem began, even if its owner did not ask at that time", {
  tags: "slow",
}, async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const node = await network.start({
      discovery: discovery(),
      diagnostics: diagnostics(),
      streams: streams(),
    });
    using watch = watchNetwork(node);
    await watch.settle();
    await network.sleep(10_000);
    const startedAt = node.clock.now();
    node.streams.consume(defineStream("alarms"));
    await network.sleep(60_000);
    const [problem] = watch.assess().problems;
    expect(problem?.title).toBe("alarms has no producer");
    expect(problem?.since?.getTime()).toBeLessThanOrEqual(startedAt + 2_000);
  });
});

test("a node without diagnostics is a problem for which no read key is asked", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const bare = await network.start({ discovery: discovery() });
    const node = await network.start({ discovery: discovery(), diagnostics: diagnostics() });
    await node.connect(bare.addresses[0] ?? "");
    using watch = watchNetwork(node);
    await watch.settle();
    await network.sleep(10_000);
    expect(watch.assess()).toMatchObject({
      state: "degraded",
      problems: [
        {
          title: "1 of 2 nodes has no diagnostics service",
          remedy: expect.stringMatching(/^add diagnostics\(\)/),
        },
      ],
    });
  });
});

test("a watch ends with its node, and does not call the network healthy afterwards", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const node = await network.start({ discovery: discovery(), diagnostics: diagnostics() });
    const watch = watchNetwork(node);
    const settling = expect(watch.settle()).rejects.toThrow("the watch or its node was closed");
    await node.close();
    await settling;
    expect(() => watch.assess()).toThrow("the watch or its node was closed");
  });
});

test("a network is not healthy while its data nodes have not started yet", {
  tags: "slow",
}, async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const node = await network.start({
      discovery: discovery(),
      diagnostics: diagnostics(),
      groups: groups(),
      dataNode: wiredDataNode({ founders: 3 }),
    });
    using watch = watchNetwork(node);
    expect((await watch.settle()).state).toBe("failing");
  });
});

test("unknown options are refused", async () => {
  const network = new SimulatedNetwork();
  await network.run(async () => {
    const node = await network.start({ discovery: discovery(), diagnostics: diagnostics() });
    expect(() => watchNetwork(node, { every: 5 } as never)).toThrow('did you mean "everyMs"?');
    using watch = watchNetwork(node);
    await expect(watch.settle({ abort: 1 } as never)).rejects.toThrow('did you mean "signal"?');
  });
});

test("a watch that runs out of time returns what it knows, and names the silent node", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster();
  const node = await cluster.addNode();
  const frozen = await cluster.addNode({ name: "frozen" });
  await cluster.advanceUntil(() => node.discovery.catalog.value.peers.has(frozen.peer));
  cluster.pause(frozen);
  using watch = watchNetwork(node);
  const { groups: healths, problems } = await cluster.advanceUntil(
    watch.settle({ timeoutMs: 1_000 }),
  );
  expect(healths).toMatchObject([{ canCommit: true }]);
  expect(problems).toMatchObject([{ causedBy: [frozen.peer] }]);
});

test("a watch and a report use the clock of a test node, also after time was skipped", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster();
  const node = await cluster.addNode();
  await cluster.advance(3_600_000);
  await using client = await node.diagnostics.inspect(node.peer);
  const report = await readReport(client);
  expect(report.readAt?.getTime()).toBeCloseTo(report.node?.now ?? 0, -2);
  using watch = watchNetwork(node);
  expect((await cluster.advanceUntil(watch.settle())).problems).toEqual([]);
});
