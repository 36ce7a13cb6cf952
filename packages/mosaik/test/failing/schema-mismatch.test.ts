import { StreamsSection } from "@mosaik/streams/internal";
import { expect, test } from "vitest";
import { z } from "zod";
import { defineStream, defineTopic, silentLogger } from "../../src/index.ts";
import { streamsOf } from "../../src/operations/snapshot/streams.ts";
import { createTestCluster, type TestNode } from "../../src/testing.ts";

const [sent, expected] = [{ schema: z.number() }, { schema: z.string() }];

test("the figures of a stream include the items that a consumer cannot read", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const [feed, board] = [await cluster.addNode(), await cluster.addNode()];
  const producer = feed.streams.produce(defineStream("prices", sent));
  const deliveries = board.streams.consume(defineStream("prices", expected)).deliveries();
  for (const price of [1, 2, 3]) {
    await producer.send(price);
    await cluster.advanceUntil(deliveries[Symbol.asyncIterator]().next());
  }
  const reportOf = async ({ peer, diagnostics }: TestNode) => {
    const client = await diagnostics.inspect(peer);
    return { peer, streams: await client.read(StreamsSection) };
  };
  const reports = await cluster.advanceUntil(Promise.all([feed, board].map(reportOf)));
  expect(streamsOf(reports)).toMatchObject([
    {
      subscriptions: [{ dropped: 0, unreadable: 3 }],
      consumers: [{ unreadable: { lastHour: 3 } }],
    },
  ]);
});

test("a subscriber that cannot read a message is reported while it uses the topic", async () => {
  await using cluster = await createTestCluster({ dataNodes: 1, log: silentLogger });
  const [feed, board] = [await cluster.addNode(), await cluster.addNode()];
  const subscription = await board.topics.subscribe(defineTopic("prices", expected), "gold", {
    onMessage: () => {},
  });
  await feed.topics.publish(defineTopic("prices", sent), "gold", 1);
  await cluster.advance(100);
  expect(board.status.value.problems).toMatchObject([
    { name: "schema.mismatch", facts: { kind: "topic", name: "prices" } },
  ]);
  await subscription.close();
  await cluster.advance(100);
  expect(board.status.value.problems).toEqual([]);
});
