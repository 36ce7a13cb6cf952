/** @module-tag slow */
import { describe, expect, inject, test } from "vitest";
import { z } from "zod";
import { defineEventLog, defineQueue, defineStream, silentLogger } from "../../src/index.ts";
import { createTestCluster, type TestClusterOptions, type TestNode } from "../../src/testing.ts";

const hourMs = 3_600_000;
const Mails = defineQueue("mails", { schema: z.number() });
const Payments = defineEventLog("payments", { schema: z.number() });
const Orders = defineStream<number>("orders");

/** Records when something happens, in seconds since it was created. */
function stopwatch(node: TestNode) {
  const startMs = node.now();
  const seconds: number[] = [];
  const record = (): number => seconds.push((node.now() - startMs) / 1_000);
  return {
    record,
    failing: (times: number) => (): void => {
      if (record() <= times) throw new Error("not yet");
    },
    expect: (count: number, withinSeconds: number): void => {
      expect(seconds).toHaveLength(count);
      expect(seconds.at(-1)).toBeLessThan(withinSeconds);
    },
  };
}

const latencies = [
  [0, 0],
  [1, 20],
  [20, 80],
  [1, 200],
] as const;
const sweep = Array.from({ length: 16 }, (_, seed) => ({
  seed,
  dataNodes: seed % 3 === 2 ? 3 : 1,
  latencyMs: latencies[seed % latencies.length],
}));
const networks: TestClusterOptions[] = [
  { seed: 8, dataNodes: 1, latencyMs: [1, 20] },
  { seed: 1, dataNodes: 1, latencyMs: [200, 300] },
  ...sweep.slice(0, inject("seedsMax")),
];

describe.each(networks)("with %j, no skip passes over", (network) => {
  const start = () => createTestCluster({ ...network, log: silentLogger });

  test("the retries of a job", async () => {
    await using cluster = await start();
    const node = await cluster.addNode();
    const mails = await node.open(Mails);
    const attempts = stopwatch(node);
    mails.work(attempts.failing(5));
    await mails.add(1);
    await cluster.advance(hourMs);
    attempts.expect(6, 60);
  });

  test("the sleeps and retries of a workflow", async () => {
    await using cluster = await start();
    const node = await cluster.addNode();
    const mails = await node.open(Mails);
    const attempts = stopwatch(node);
    mails.work(
      async (_, run) => {
        for (const ms of [2_500, 7_750, 90_000]) await run.sleep(`for ${ms}`, ms);
        await run.step("send", attempts.failing(5));
      },
      { steps: ["for *", "send"] },
    );
    await mails.add(1);
    await cluster.advance(hourMs);
    attempts.expect(6, 170);
  });

  test("the retries of an event", async () => {
    await using cluster = await start();
    const node = await cluster.addNode();
    const payments = await node.open(Payments);
    const attempts = stopwatch(node);
    payments.work("bank", attempts.failing(5));
    await payments.append(1);
    await cluster.advance(hourMs);
    attempts.expect(6, 60);
  });

  test("the runs of a schedule", async () => {
    await using cluster = await start();
    const node = await cluster.addNode();
    const lateMs: number[] = [];
    void node.schedule("report", "@hourly", ({ scheduledAt }) =>
      lateMs.push(node.now() - scheduledAt.getTime()),
    );
    await cluster.advance(6.5 * hourMs);
    expect(lateMs).toHaveLength(6);
    expect(Math.max(...lateMs)).toBeLessThan(2_000);
  });

  test("the redeliveries of an item", async () => {
    await using cluster = await start();
    const [source, worker] = [await cluster.addNode(), await cluster.addNode()];
    const attempts = stopwatch(worker);
    worker.streams.work(Orders, "ledger", attempts.failing(12));
    await source.streams
      .produce(Orders, { requiredGroups: ["ledger"] })
      .send(1, { until: "queued" });
    await cluster.advance(hourMs);
    attempts.expect(13, 30);
  });

  test("the end of the hold on a lost member's key", async () => {
    await using cluster = await start();
    const [source, lost] = [await cluster.addNode(), await cluster.addNode()];
    const Keyed = defineStream<number>("keyed", { partitionBy: String });
    lost.streams.work(Keyed, "ledger", () => lost.sleep(Number.POSITIVE_INFINITY));
    await source.streams
      .produce(Keyed, { requiredGroups: ["ledger"] })
      .send(1, { until: "queued" });
    await cluster.advance(hourMs);
    const attempts = stopwatch(source);
    cluster.dataNodes[0]?.streams.work(Keyed, "ledger", attempts.failing(0));
    cluster.crash(lost);
    await cluster.advance(hourMs);
    attempts.expect(1, 30);
  });

  test("the end of a closing producer's wait for a required group", async () => {
    await using cluster = await start();
    const source = await cluster.addNode();
    const producer = source.streams.produce(Orders, { requiredGroups: ["ledger"] });
    await producer.send(1, { until: "queued" });
    const closed = stopwatch(source);
    void producer.close().then(closed.record).catch(closed.record);
    await cluster.advance(hourMs);
    closed.expect(1, 26);
  });

  test("the deadline of a closing node", async () => {
    await using cluster = await start();
    const node = await cluster.addNode();
    node.beforeClose(() => node.sleep(Number.POSITIVE_INFINITY));
    const closed = stopwatch(node);
    void node.close({ timeoutMs: 100_000 }).then(closed.record);
    await cluster.advance(hourMs);
    closed.expect(1, 60);
  });

  test("the trials of a queue's worker", async () => {
    await using cluster = await start();
    const node = await cluster.addNode();
    const mails = await node.open(Mails);
    mails.work(() => node.sleep(hourMs / 2), { concurrency: 1 });
    for (let mail = 0; mail < 23; mail++) await mails.add(mail, { retry: { attempts: 1 } });
    const attempts = stopwatch(node);
    const broken = await cluster.addNode();
    (await broken.open(Mails)).work(attempts.failing(21), { concurrency: 1 });
    await cluster.advance(hourMs);
    attempts.expect(22, 120);
  });

  test("the trials of a consumer group's member", async () => {
    await using cluster = await start();
    const [source, node] = [await cluster.addNode(), await cluster.addNode()];
    const producer = source.streams.produce(Orders, { requiredGroups: ["ledger"] });
    source.streams.work(Orders, "ledger", () => source.sleep(hourMs / 2), { concurrency: 1 });
    const handled = stopwatch(node);
    const mendedAtMs = node.now() + 25_000;
    const handle = (): void => {
      if (node.now() < mendedAtMs) throw new Error("not yet");
      handled.record();
    };
    node.streams.work(Orders, "ledger", handle, { concurrency: 1 });
    for (let order = 0; order < 60; order++) await producer.send(order, { until: "queued" });
    await cluster.advance(hourMs);
    handled.expect(59, 120);
  });
});
