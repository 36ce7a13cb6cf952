import { invariant } from "@mosaik/primitives/internal";
import { defineMap, defineStream } from "mosaik";
import { commandVerdict } from "mosaik/internal";
import { watchNetwork } from "mosaik/operations";
import { createTestCluster } from "mosaik/testing";
import { expect, test } from "vitest";
import { z } from "zod";

const Mails = defineStream("mails", { schema: z.number() });
const Carts = defineMap("carts", { schema: z.number() });

test("a node that hands over its backlog while it closes is no problem, for an old watch or a new one", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1 });
  const [mailer, old, next] = [
    await cluster.addNode(),
    await cluster.addNode(),
    await cluster.addNode(),
  ];
  const tool = await cluster.addNode({ listen: [], tags: ["mosaik=tool"] });
  mailer.streams.work(Mails, "mailers", () => mailer.sleep(500));
  next.streams.produce(Mails, { requiredGroups: ["mailers"] });
  const mails = old.streams.produce(Mails, { requiredGroups: ["mailers"] });
  await (await old.open(Carts)).set("ann", 1);
  using watch = watchNetwork(tool);
  await cluster.advanceUntil(watch.settle());
  for (let n = 0; n < 20; n++) await mails.send(n, { until: "queued" });

  let isClosed = false;
  const closed = old.close().then(() => {
    isClosed = true;
  });
  for (let step = 0; step < 40; step++) {
    await cluster.advance(100);
    expect(watch.assess()).toMatchObject({ problems: [], inDoubt: false });
  }
  using fresh = watchNetwork(tool, { everyMs: commandVerdict.everyMs });
  const health = await cluster.advanceUntil(fresh.settle({ timeoutMs: commandVerdict.timeoutMs }));
  expect(health).toMatchObject({ state: "healthy", problems: [] });
  expect(isClosed).toBe(false);
  await cluster.advanceUntil(closed);
});

test("a data node whose storage has closed is still read, and the verdict is as after it has left", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster({ dataNodes: 3 });
  const [old] = cluster.dataNodes;
  invariant(old !== undefined, "the cluster has data nodes");
  const mailer = await cluster.addNode();
  const tool = await cluster.addNode({ listen: [], tags: ["mosaik=tool"] });
  mailer.streams.work(Mails, "mailers", () => mailer.sleep(500));
  const options = { requiredGroups: ["mailers"] };
  mailer.streams.produce(Mails, options);
  const mails = old.streams.produce(Mails, options);
  using watch = watchNetwork(tool);
  await cluster.advanceUntil(watch.settle());
  for (let n = 0; n < 30; n++) await mails.send(n, { until: "queued" });

  const closed = old.close();
  const during = new Set<string>();
  for (let step = 0; step < 120; step++) {
    await cluster.advance(100);
    for (const { title } of watch.assess().problems) during.add(title);
  }
  const { sections } = await tool.diagnostics.inspect(old.peer);
  expect([...sections.keys()].filter((name) => name.startsWith("keyspace"))).toEqual([]);
  await cluster.advanceUntil(closed);
  const { problems } = await cluster.advanceUntil(watch.settle());
  expect(problems.map(({ title }) => title)).toEqual(expect.arrayContaining([...during]));
});
