import { StreamsSection } from "@mosaik/streams/internal";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineStream, silentLogger } from "../../src/index.ts";
import { streamsOf } from "../../src/operations/snapshot/streams.ts";
import { createTestCluster, type TestNode } from "../../src/testing.ts";

const Prices = defineStream("prices", { schema: z.number() });

test("each consumer and worker of a node is reported with its own figures", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const [feed, board] = [await cluster.addNode(), await cluster.addNode()];
  const producer = feed.streams.produce(Prices);
  const strict = board.streams.consume(defineStream("prices", { schema: z.number().min(2) }));
  await strict.when.subscribed();
  await board.streams.consume(Prices).when.subscribed();
  for (const group of ["archive", "archive", "search"]) {
    const worker = board.streams.work(Prices, group, () => board.sleep(500), { concurrency: 2 });
    await worker.when.subscribed();
  }
  for (const price of [1, 2]) await producer.send(price);
  await strict.receive({ timeoutMs: 60_000 });
  await cluster.advance(100);
  const reportOf = async ({ peer, diagnostics }: TestNode) => {
    const client = await diagnostics.inspect(peer);
    return { peer, streams: await client.read(StreamsSection) };
  };
  const [stream] = streamsOf(await cluster.advanceUntil(Promise.all([feed, board].map(reportOf))));
  expect(
    stream?.subscriptions.map((one) => [one.group, one.unacknowledged, one.unreadable]),
  ).toEqual([
    [undefined, undefined, 1],
    [undefined, undefined, 0],
    ["archive", 1, 0],
    ["archive", 1, 0],
    ["search", 2, 0],
  ]);
  expect(stream?.producers[0]?.groups?.[0]?.members).toEqual({ [board.peer]: 2 });
});
