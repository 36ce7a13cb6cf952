import { ClientSection } from "@mosaik/store/internal";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineEventLog, defineQueue, defineStream, defineView } from "../../src/index.ts";
import { createTestCluster, createTestNode, type TestNode } from "../../src/testing.ts";

const schema = z.string();
const Orders = defineQueue("orders", { schema });
const Labels = defineQueue("labels", { schema });
const Payments = defineEventLog("payments", { schema });

async function reportOf(node: TestNode) {
  await using own = await node.diagnostics.inspect(node.peer);
  return await own.read(ClientSection);
}

test("each node reports what it adds, what it takes, and which data node it uses", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster();
  const [web, worker] = [await cluster.addNode(), await cluster.addNode()];
  const working = (await worker.open(Orders)).work(
    async (item, run) => {
      await run.startChild("label", Labels, item);
    },
    { steps: ["label"] },
  );
  (await worker.open(Payments)).work("billing", () => {});
  await cluster.advance(1_000);
  const orders = await web.open(Orders);
  await orders.add("lamp");
  await orders.addMany([{ value: "desk" }, { value: "chair" }]);
  const payments = await web.open(Payments);
  await payments.append("paid");
  for await (const _ of payments.read({ start: "first" })) break;
  await cluster.advance(1_000);

  const { dataNode, flows } = await reportOf(web);
  expect(cluster.dataNodes.map(({ peer }) => peer)).toContain(dataNode);
  expect(flows).toEqual([
    { name: "orders", kind: "queue", added: 3, taken: 0, workers: 0, space: "default" },
    { name: "payments", kind: "event-log", added: 1, taken: 1, workers: 0, space: "default" },
  ]);
  expect((await reportOf(worker)).flows).toEqual([
    { name: "orders", kind: "queue", added: 0, taken: 3, workers: 1, space: "default" },
    { name: "payments#billing", kind: "queue", added: 0, taken: 1, workers: 1, space: "default" },
    { name: "labels", kind: "queue", added: 3, taken: 0, workers: 0, space: "default" },
  ]);
  await working.close();
  await cluster.advance(1_000);
  expect((await reportOf(worker)).flows[0]).toMatchObject({ name: "orders", workers: 0 });
});

test("a worker that has lost its registration in an outage is still reported", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster();
  const worker = await cluster.addNode();
  (await worker.open(Orders)).work(() => {});
  await cluster.advance(1_000);
  for (const node of cluster.dataNodes) cluster.crash(node);
  await cluster.advance(60_000);
  expect((await reportOf(worker)).flows).toMatchObject([{ workers: 0, unregistered: 1 }]);
});

test("a node reports its recorders until they close, and which events its views have read", async () => {
  await using node = await createTestNode();
  const Sales = defineStream("sales", { schema });
  const recorder = node.streams.record(Sales, await node.open(Payments), { unknownFields: "drop" });
  const initial = () => 0;
  node.views.fold(defineView("count", { from: Payments, initial, reduce: (count) => count + 1 }));
  await node.streams.produce(Sales).sendMany(["lamp", "desk"]);
  await node.advance(3_000);
  for await (const _ of (await node.open(Payments)).read({ start: "first" })) break;

  expect(await reportOf(node)).toMatchObject({
    recorders: [
      { stream: "sales", log: "payments", state: "running", producers: 1, backlogBytes: 0 },
    ],
    flows: [{ name: "payments", taken: 3, folded: 2 }],
  });
  await recorder.close();
  await node.advance(1_000);
  expect((await reportOf(node)).recorders).toEqual([]);
});

test("a node reports at most 256 queues, and never forgets a queue that it works on", {
  tags: "slow",
}, async () => {
  await using node = await createTestNode();
  (await node.open(Orders)).work(() => {});
  await node.advance(1_000);
  for (let tenant = 0; tenant < 300; tenant++)
    await (await node.open(defineQueue(`tenant-${tenant}`, { schema }))).add("job");
  const names = (await reportOf(node)).flows.map(({ name }) => name);
  expect([names.length, names[0], names.at(-1)]).toEqual([256, "orders", "tenant-299"]);
});
