import { expect, test } from "vitest";
import { defineStream, silentLogger } from "../../src/index.ts";
import { watchNetwork } from "../../src/operations/index.ts";
import { createTestCluster } from "../../src/testing.ts";

test("a required group without workers is reported on time, although the test kit skips idle time", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const source = await cluster.addNode();
  const Orders = defineStream<number>("orders");
  const producer = source.streams.produce(Orders, { requiredGroups: ["ledger"] });
  await cluster.advance(600_000);
  await producer.send(1, { until: "queued" });
  await cluster.advance(31_000);
  expect(source.status.value.problems).toMatchObject([{ name: "stream.no-worker" }]);
  source.streams.work(Orders, "ledger", () => {});
  await cluster.advanceUntil(producer.flush());
  expect(source.status.value.problems).toEqual([]);
});

test("the verdict names the stream of a group without workers, and not its healthy producer", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const source = await cluster.addNode();
  const Orders = defineStream<number>("orders");
  const producer = source.streams.produce(Orders, { requiredGroups: ["ledger"] });
  await producer.send(1, { until: "queued" });
  await cluster.advance(40_000);
  using watch = watchNetwork(source);
  const { problems } = await cluster.advanceUntil(watch.settle());
  expect(problems).toMatchObject([
    {
      title: "The consumer group ledger of orders has no worker",
      subject: { kind: "stream", id: Orders.id },
    },
  ]);
  source.streams.work(Orders, "ledger", () => {});
});
