import { expect, test } from "vitest";
import { z } from "zod";
import { defineFunction, defineStream, defineTopic, silentLogger } from "../../src/index.ts";
import { createTestCluster } from "../../src/testing.ts";

const Rows = defineStream("rows", { schema: z.string() });
const News = defineTopic("news", { schema: z.string() });
const Download = defineFunction("download", { input: z.number(), output: z.string() });
const row = "x".repeat(10_000);

/** Two nodes with 1 Mbit/s between them. */
async function slowPair() {
  const cluster = await createTestCluster({ dataNodes: 1 });
  await cluster.advance(3_600_000); // skipped time sets the clocks of services apart from those of connections
  cluster.throttle({ bytesPerSecond: 125_000 });
  const [server, client] = [await cluster.addNode(), await cluster.addNode()];
  server.functions.serve(Download, (bytes) => "x".repeat(bytes));
  await client.functions.call(Download, 0);
  return { cluster, server, client, [Symbol.asyncDispose]: () => cluster.close() };
}

function collect(items: AsyncIterable<unknown>): unknown[] {
  const all: unknown[] = [];
  void (async () => {
    for await (const item of items) all.push(item);
  })();
  return all;
}

test("a test cluster has the bandwidth that it was last given", async () => {
  await using pair = await slowPair();
  const { cluster, client } = pair;
  const downloadSeconds = async (): Promise<number> => {
    const startedAt = cluster.now();
    await client.functions.call(Download, 500_000);
    return Math.round((cluster.now() - startedAt) / 1_000);
  };
  expect(await downloadSeconds()).toBe(4);
  cluster.throttle({ bytesPerSecond: 500_000 });
  expect(await downloadSeconds()).toBe(1);
  cluster.throttle({ bytesPerSecond: Number.POSITIVE_INFINITY });
  expect(await downloadSeconds()).toBe(0);
  expect(() => cluster.throttle({ bytesPerSecond: 0 })).toThrow(/above 0/);
});

test("a producer that closes after its last send loses nothing", { tags: "slow" }, async () => {
  await using pair = await slowPair();
  const rows = collect(pair.client.streams.consume(Rows));
  const producer = pair.server.streams.produce(Rows);
  for (let at = 0; at < 200; at++) await producer.send(row);
  await producer.close();
  expect(rows.length).toBe(200);
});

test("a closing node keeps its deadline although its items are still moving", async () => {
  await using pair = await slowPair();
  collect(pair.client.streams.consume(Rows));
  const producer = pair.server.streams.produce(Rows);
  for (let at = 0; at < 200; at++) await producer.send(row);
  const startedAt = pair.cluster.now();
  await pair.server.close({ timeoutMs: 5_000 });
  expect(Math.ceil((pair.cluster.now() - startedAt) / 1_000)).toBe(5);
});

test("a closing node delivers what it has published", { tags: "slow" }, async () => {
  await using pair = await slowPair();
  const news = collect(await pair.client.topics.subscribe(News, "today"));
  for (let at = 0; at < 150; at++) await pair.server.topics.publish(News, "today", row);
  await pair.server.close();
  expect(news.length).toBe(150);
});

test("a closing node delivers its large results", async () => {
  await using pair = await slowPair();
  const calls = [1, 2, 3].map(() => pair.client.functions.call(Download, 300_000));
  await pair.cluster.advance(100);
  const [results] = await Promise.all([Promise.all(calls), pair.server.close()]);
  expect(results.map(({ length }) => length)).toEqual([300_000, 300_000, 300_000]);
});

test("a consumer gets a gap if the closing producer's count of the rest cannot reach it", {
  tags: "slow",
}, async () => {
  await using pair = await slowPair();
  const deliveries = collect(pair.client.streams.consume(Rows).deliveries());
  const producer = pair.server.streams.produce(Rows);
  for (let at = 0; at < 3; at++) await producer.send(row.repeat(200));
  await pair.server.close({ timeoutMs: 5_000 });
  await pair.cluster.advance(10_000);
  expect(deliveries).toMatchObject([{ kind: "gap", count: undefined }]);
});

test("a loop that awaits each publish loses nothing while a distant connection warms up", {
  tags: "slow",
}, async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, latencyMs: [100, 100] });
  const [server, client] = [await cluster.addNode(), await cluster.addNode()];
  let received = 0;
  await client.topics.subscribe(News, "today", { onMessage: () => void received++ });
  // That is more than the queue for a slow node holds.
  for (let at = 0; at < 4_000; at++) await server.topics.publish(News, "today", row);
  await cluster.advance(30_000);
  expect(received).toBe(4_000);
});

test("a peer stays in the catalog while its announcements wait for a minute behind a window from faster times", {
  tags: "slow",
}, async () => {
  await using pair = await slowPair();
  const { cluster, server, client } = pair;
  const rows = collect(client.streams.consume(Rows));
  const producer = server.streams.produce(Rows);
  cluster.throttle({ bytesPerSecond: 1e9 });
  for (let at = 0; at < 8; at++) await producer.send(row.repeat(100));
  await producer.flush();
  cluster.throttle({ bytesPerSecond: 50_000 });
  const sizes = new Set<number>();
  for (const { discovery } of [server, client])
    discovery.catalog.subscribe(({ peers }) => sizes.add(peers.size));
  await producer.send(row.repeat(300));
  await cluster.advance(70_000);
  expect(rows).toHaveLength(9);
  expect(sizes).not.toContain(1);
});

test("an item that fails at one member after the other is no progress for a closing producer", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const [server, client] = [await cluster.addNode(), await cluster.addNode()];
  const producer = server.streams.produce(Rows);
  const fail = () => Promise.reject(new Error("failed"));
  const first = client.streams.work(Rows, "readers", fail);
  await producer.send(row);
  await cluster.advance(1_100);
  client.streams.work(Rows, "readers", fail);
  await cluster.advance(100);
  const startedAt = cluster.now();
  const closing = producer.close();
  await cluster.advance(700);
  await first.close();
  await closing;
  expect(cluster.now() - startedAt).toBe(2_000);
});
